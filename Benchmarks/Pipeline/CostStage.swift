import Measuring
import Primitives

/// The stages that an order passes in a cluster.
public enum CostStage: String, Sendable, CaseIterable {
  case request
  case encode
  case hash
  case sign
  case verify
  case decode
  case order
  case match
  case journal
  case store
  case send

  /// How often a cluster of three does it for one order.
  public var timesOfThree: Int {
    switch self {
    case .request, .encode, .sign: 1
    case .verify, .decode, .send: 2
    case .hash, .order, .match, .journal, .store: 3
    }
  }

  public var explanation: String {
    switch self {
    case .request: "a client's frame of 1,000 commands is decoded"
    case .encode: "entries become the canonical bytes of a batch"
    case .hash: "the hash chain is extended by a batch"
    case .sign: "a batch's head is signed"
    case .verify: "a batch's signature is checked"
    case .decode: "a batch's bytes become entries again"
    case .order:
      "stamps, sequencing, frontiers, finality, effects, and the entries that fills are published in: what is left of "
        + "the replica's step without encode, hash, sign, match and journal"
    case .match: "the book takes the entries; undo log and marks are on"
    case .journal: "undo records of what is final are let go, a second of stamp time at once"
    case .store: "batches go into the journal, 8 at once, synced, and from there into SQLite"
    case .send: "a batch's frame is made and written to a socket"
    }
  }

  /// The least work for the same bytes.
  public var floor: String {
    switch self {
    case .request: "memcpy of the frame's bytes"
    case .encode, .decode: "memcpy of the batch's bytes"
    case .hash: "SHA-256 by OpenSSL over the same bytes in one piece"
    case .sign: "one Ed25519 signature by libsodium a batch, key at hand"
    case .verify: "one Ed25519 check by libsodium a batch, key at hand"
    case .order: "a merge of three ascending lists of stamps by the smallest head"
    case .match: "one cache line, at a random place of a table as large as the resting orders, read and written"
    case .journal: "memcpy of the undo records, 16 bytes each"
    case .store: "INSERT of one blob of the size of a batch into a bare SQLite table, as many a transaction, synced"
    case .send: "write() of the same bytes to the same socket"
    }
  }
}

/// The measurements of all stages. Everything but the times is determined by the number of operations and the seed.
public struct CostReport: Sendable {
  public struct Figure: Sendable {
    public var stage: CostStage
    /// CPU of all operations, of each repetition.
    public var nanoseconds: [UInt64] = []
    public var floorNanoseconds: [UInt64] = []
  }

  /// The cost of an order at one length of history.
  public struct HistoryPoint: Hashable, Sendable {
    /// In the log: orders, fills, attestations.
    public var entries: UInt64
    /// CPU of the replica's step for one operation, picoseconds.
    public var corePicoseconds: UInt64
    /// CPU of the log's commits for one operation, picoseconds.
    public var storePicoseconds: UInt64
    /// The memory of this process.
    public var residentBytes: UInt64
    var picoseconds: UInt64 { corePicoseconds + storePicoseconds }
  }

  public let operations: Int
  public let seed: UInt64
  public let flow: PipelineFlow
  public let repetitions: Int
  public internal(set) var batches = 0
  public internal(set) var bytes = 0
  public internal(set) var requestBytes = 0
  public internal(set) var journalRecords = 0
  /// The flow's own entries, fills and attestations.
  public internal(set) var logEntries: UInt64 = 0
  /// CPU of the replica's whole step, of each repetition.
  public internal(set) var stepNanoseconds: [UInt64] = []
  /// CPU of the last repetition: the step that keeps final entries, rolling back and reapplying, and the book hashes.
  var keptStepNanoseconds: UInt64 = 0
  var rollbackNanoseconds: UInt64 = 0
  var hashingNanoseconds: UInt64 = 0
  var fills = 0
  var restingOrders = 0
  public internal(set) var chainHash = Hash256.zero
  public internal(set) var bookHash = Hash256.zero
  public internal(set) var figures: [Figure] = CostStage.allCases.map { Figure(stage: $0) }
  public internal(set) var history: [HistoryPoint] = []

  mutating func add(_ stage: CostStage, _ nanoseconds: UInt64, floor: UInt64) {
    guard let index = figures.firstIndex(where: { $0.stage == stage }) else { return }
    figures[index].nanoseconds.append(nanoseconds)
    figures[index].floorNanoseconds.append(floor)
  }

  /// Picoseconds of one operation: the median of the repetitions.
  public func picoseconds(_ stage: CostStage) -> UInt64 { perOperation(figure(stage).nanoseconds) }
  public func floorPicoseconds(_ stage: CostStage) -> UInt64 { perOperation(figure(stage).floorNanoseconds) }

  /// The replica's whole step, submit to final.
  public var stepPicoseconds: UInt64 { perOperation(stepNanoseconds) }
  public var keptStepPicoseconds: UInt64 { perOperation([keptStepNanoseconds]) }
  public var rollbackPicoseconds: UInt64 { perOperation([rollbackNanoseconds]) }
  public var hashingPicoseconds: UInt64 { perOperation([hashingNanoseconds]) }

  /// The sum of all stages, each as often as three nodes run it.
  public var clusterPicoseconds: UInt64 {
    CostStage.allCases.reduce(0) { $0 + UInt64($1.timesOfThree) * picoseconds($1) }
  }
  public var clusterFloorPicoseconds: UInt64 {
    CostStage.allCases.reduce(0) { $0 + UInt64($1.timesOfThree) * floorPicoseconds($1) }
  }

  private func figure(_ stage: CostStage) -> Figure { figures.first { $0.stage == stage } ?? Figure(stage: stage) }

  private func perOperation(_ runs: [UInt64]) -> UInt64 { runs.upperMedian * 1_000 / UInt64(operations) }
}
