import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import RialtoClient
import Wire

/// Each stage of an order's way, run alone over one seeded flow, with its floor right after it.
///
/// CPU time; repetitions take turns with all stages, so that what else the machine does falls on all of them.
public struct CostMeasurement {
  /// Batches in one commit.
  public static let commitBatches = 8
  static let cluster = Hash256.zero

  let pipeline: Pipeline
  let repetitions: Int
  /// For databases, which are removed again.
  let directory: String
  let progress: (String) -> Void

  /// - Parameter directory: exists; on the disk that is to be measured.
  /// - Precondition: `operations > 0`, `repetitions > 0`.
  public init(
    operations: Int, seed: UInt64, flow: PipelineFlow, repetitions: Int, directory: String,
    progress: @escaping (String) -> Void
  ) {
    precondition(repetitions > 0, "there must be something to measure")
    pipeline = Pipeline(operations: operations, seed: seed, flow: flow)
    self.repetitions = repetitions
    self.directory = directory
    self.progress = progress
  }

  /// - Parameter history: entries of history at which an order's cost is measured, ascending.
  /// - Throws: `PipelineError`.
  public func measure(history: [UInt64] = []) throws(PipelineError) -> CostReport {
    var report = CostReport(
      operations: pipeline.operations, seed: pipeline.seed, flow: pipeline.flow, repetitions: repetitions)
    let work = try StageWork(pipeline)
    report.batches = work.batches.count
    report.bytes = work.byteCount
    report.requestBytes = work.requests.reduce(0) { $0 + $1.count }
    for repetition in 1...repetitions {
      progress("stages: run \(repetition) of \(repetitions)")
      report.core = try pipeline.measure()
      try run(work, &report)
    }
    if let most = history.max() {
      var runs: [[CostReport.HistoryPoint]] = []
      for repetition in 1...repetitions {
        progress("an order's cost along a history of \(most) entries: run \(repetition) of \(repetitions)")
        let measurement = HistoryMeasurement(flow: pipeline.flow, seed: pipeline.seed, directory: directory)
        runs.append(try measurement.measure(history.sorted()))
      }
      report.history = CostReport.medians(runs)
    }
    return report
  }

  private func run(_ work: StageWork, _ report: inout CostReport) throws(PipelineError) {
    let floors = StageFloors(work: work)
    report.add(.request, try work.readRequests(), floor: floors.copy(work.requests))
    let encode = work.encode()
    report.add(.encode, encode, floor: floors.copy(work.encoded))
    let hash = work.hash()
    report.add(.hash, hash, floor: try floors.hash())
    let sign = work.sign()
    report.add(.sign, sign, floor: try floors.sign())
    report.add(.verify, try work.verify(), floor: try floors.verify())
    report.add(.decode, try work.decode(), floor: floors.copy(work.encoded))
    let book = work.match()
    report.journalRecords = book.records
    report.add(.match, book.match, floor: floors.touch(lines: report.core.restingOrders))
    report.add(.journal, book.journal, floor: floors.copyRecords(book.records))
    // The sequencer cannot run alone, so its cost is the rest of the whole step.
    let alone = try pipeline.replicateAlone(work.entries, hash: report.core.replicaHash)
    report.logEntries = alone.entries
    report.stepNanoseconds.append(alone.nanoseconds)
    let whole = alone.nanoseconds
    let others = encode + hash + sign + book.match + book.journal
    report.add(.order, whole > others ? whole - others : 0, floor: floors.merge())
    let disk = StageDisk(batches: work.batches, directory: directory)
    report.add(.store, try disk.store(), floor: try disk.insert())
    let socket = try StageSocket()
    defer { socket.close() }
    report.add(.send, try socket.send(work.batches), floor: try socket.write(work.frameSizes))
  }
}

/// The flow in every form that a stage takes, and the stages themselves. Times are nanoseconds of this thread's CPU.
struct StageWork {
  let key: Ed25519
  let origin: Origin
  let entries: [ContiguousArray<Entry>]
  let encoded: [[UInt8]]
  let decoded: [EntryList]
  let batches: [Batch]
  /// Bodies of submit frames.
  let requests: [[UInt8]]
  var byteCount: Int { encoded.reduce(0) { $0 + $1.count } }
  var frameSizes: [Int] { batches.map { PeerMessage.batch($0.sealed).body.count + Frame.headerByteCount } }

  init(_ pipeline: Pipeline) throws(PipelineError) {
    guard let key = Ed25519(seed: [UInt8](repeating: 7, count: Ed25519.seedByteCount)) else {
      preconditionFailure("a seed has so many bytes")
    }
    self.key = key
    origin = Origin(node: key.publicKey.nodeID, incarnation: 0)
    entries = pipeline.stampedFlow()
    encoded = Self.encoded(entries)
    decoded = try Self.decoded(encoded)
    let sha = SHA256()
    var hash = Hash256.zero
    var sequence: UInt64 = 1
    var batches: [Batch] = []
    var requests: [[UInt8]] = []
    for (place, bytes) in encoded.enumerated() {
      hash = HashChain.link(previous: hash, bytes: bytes, sha)
      let list = decoded[place]
      let head = Head(sequence: sequence + UInt64(list.count) - 1, hash: hash)
      let message = HashChain.signedHead(cluster: CostMeasurement.cluster, origin: origin, view: 0, head: head)
      batches.append(
        Batch(
          origin: Pipeline.origin, firstSequence: sequence, entries: list, bytes: bytes, hash: hash, view: 0,
          signature: key.sign(message)))
      requests.append(Self.request(list, first: sequence))
      sequence += UInt64(list.count)
    }
    self.batches = batches
    self.requests = requests
  }

  private static func request(_ list: EntryList, first: UInt64) -> [UInt8] {
    let commands = list.compactMap { entry -> Command? in
      if case .command(let command) = entry.payload { command } else { nil }
    }
    var writer = ByteWriter(reserving: 64 * commands.count)
    ClientRequest.submit(SubmitRequest(firstRequest: first, commands: commands)).write(to: &writer)
    return Array(writer.bytes.dropFirst(Frame.headerByteCount))
  }

  private static func encoded(_ entries: [ContiguousArray<Entry>]) -> [[UInt8]] {
    var encoded: [[UInt8]] = []
    encoded.reserveCapacity(entries.count)
    var sequence: UInt64 = 1
    for batch in entries {
      var builder = BatchBuilder(origin: Pipeline.origin, firstSequence: sequence)
      for entry in batch { builder.append(entry) }
      encoded.append(builder.canonicalBytes())
      sequence = builder.nextSequence
    }
    return encoded
  }

  private static func decoded(_ encoded: [[UInt8]]) throws(PipelineError) -> [EntryList] {
    var decoded: [EntryList] = []
    decoded.reserveCapacity(encoded.count)
    for bytes in encoded {
      do throws(CodecError) {
        decoded.append(try bytes.withReader { (reader) throws(CodecError) in try reader.readBatch().1 })
      } catch {
        throw .undecodable(error)
      }
    }
    return decoded
  }

  // MARK: Stages

  func readRequests() throws(PipelineError) -> UInt64 {
    var commands = 0
    let start = CPUTime.now()
    for body in requests {
      let result = body.withUnsafeBytes { raw -> Result<ClientRequest, CodecError> in
        do throws(CodecError) {
          return .success(try ClientRequest.decode(type: ClientFrame.submit.rawValue, body: raw))
        } catch {
          return .failure(error)
        }
      }
      switch result {
      case .success(.submit(let submit)): commands += submit.commands.count
      case .success: break
      case .failure(let error): throw .undecodable(error)
      }
    }
    let time = CPUTime.now() - start
    guard commands == entries.reduce(0, { $0 + $1.count }) else { throw .decodedOtherwise }
    return time
  }

  func encode() -> UInt64 {
    let start = CPUTime.now()
    let again = Self.encoded(entries)
    let time = CPUTime.now() - start
    precondition(again.count == encoded.count, "every batch is encoded")
    return time
  }

  func hash() -> UInt64 {
    let sha = SHA256()
    var hash = Hash256.zero
    let start = CPUTime.now()
    for bytes in encoded { hash = HashChain.link(previous: hash, bytes: bytes, sha) }
    let time = CPUTime.now() - start
    precondition(hash == batches.last?.hash, "a chain has one value")
    return time
  }

  private func head(_ batch: Batch) -> [UInt8] {
    HashChain.signedHead(
      cluster: CostMeasurement.cluster, origin: origin, view: 0,
      head: Head(sequence: batch.lastSequence, hash: batch.hash))
  }

  func sign() -> UInt64 {
    var isSame = true
    let start = CPUTime.now()
    for batch in batches where key.sign(head(batch)) != batch.signature { isSame = false }
    let time = CPUTime.now() - start
    precondition(isSame, "Ed25519 signatures are what they are")
    return time
  }

  func verify() throws(PipelineError) -> UInt64 {
    var isValid = true
    let start = CPUTime.now()
    for batch in batches where !key.isValid(batch.signature, of: head(batch), by: key.publicKey) { isValid = false }
    let time = CPUTime.now() - start
    guard isValid else { throw .decodedOtherwise }
    return time
  }

  func decode() throws(PipelineError) -> UInt64 {
    let start = CPUTime.now()
    let again = try Self.decoded(encoded)
    let time = CPUTime.now() - start
    guard again.count == decoded.count else { throw .decodedOtherwise }
    return time
  }

  /// The book as a replica runs it where nothing comes too late.
  func match() -> (match: UInt64, journal: UInt64, records: Int) {
    var engine = MatchingEngine()
    var tape = EventTape()
    var match: UInt64 = 0
    var journal: UInt64 = 0
    var settled = engine.undoMark
    var records: UInt64 = 0
    for (number, batch) in batches.enumerated() {
      let start = CPUTime.now()
      batch.entries.withPacked { entries, count in
        for place in 0..<count {
          let entry = entries + place
          if entry.pointee.otherPlace == nil {
            engine.apply(entry, into: &tape)
          } else if case .command(let command) = batch.entries[place].payload {
            engine.apply(command, at: entry.pointee.entryDot, stamp: entry.pointee.entryStamp, into: &tape)
          }
        }
      }
      tape.removeAll()
      match += CPUTime.now() - start
      guard number % Pipeline.settledBatches == 0 || number == batches.count - 1 else { continue }
      let mark = engine.undoMark
      records += mark - settled
      settled = mark
      let settling = CPUTime.now()
      engine.settle(through: mark)
      journal += CPUTime.now() - settling
    }
    return (match, journal, Int(records))
  }
}
