import EventLog
import OrderBook
import Primitives
import Storage

/// One inconsistency in a node's file.
package struct Damage: Hashable, Sendable {
  package enum Kind: String, Hashable, Sendable, CaseIterable {
    /// Damaged pages, or an index that disagrees with its table.
    case pages = "pages"
    /// A damaged commit precedes intact ones. The file was checked without them.
    case journal = "journal"
    // The log
    case batchMissing = "batch missing"
    case batchOverlaps = "batch overlaps"
    case batchBytes = "batch bytes"
    case batchHash = "batch hash"
    case batchColumn = "batch column"
    case batchOrder = "batch order"
    case signature = "signature"
    case beyondEnd = "beyond the end"
    case logBase = "log base"
    // Views
    case decision = "decision"
    case decidedBase = "decided base"
    case snapshotBase = "snapshot base"
    // Derived data
    case checkpointRow = "checkpoint row"
    case checkpoint = "checkpoint"
    case checkpointMissing = "checkpoint missing"
    case checkpointExtra = "checkpoint extra"
    case checkpointRecord = "checkpoint record"
    case snapshot = "snapshot"
    case derivedRow = "derived row"
    case derivedCounts = "derived counts"
    /// Rows of the history differ from the transfers that the book has forgotten. The file cannot derive them again.
    case forgottenTransfers = "forgotten transfers"
    /// The log itself leads to a ledger that does not add up: a fault of the program.
    case ledger = "ledger"
    /// The file `accounts` beside the database cannot be decoded.
    case accountKeys = "account keys"
  }

  package var kind: Kind
  package var origin: OriginIndex?
  /// First and last sequence concerned.
  package var first: UInt64?
  package var last: UInt64?
  /// The number of a checkpoint or snapshot.
  package var number: UInt64?
  package var order: Dot?
  package var fill: UInt64?
  package var table: String?
  package var found: String?
  package var expected: String?
  /// For a person: what is wrong, in one sentence.
  package var text: String

  /// Whether the file agrees with its own log, and only a majority of the members reports another hash.
  package var isMajorityClaim: Bool { kind == .checkpoint && found == nil }
}

/// The result of a verification.
package struct VerificationReport: Sendable {
  package struct Counts: Hashable, Sendable {
    package var batches: UInt64 = 0
    package var entries: UInt64 = 0
    package var bytes: UInt64 = 0
    package var signatures: UInt64 = 0
    package var setAside: UInt64 = 0
    /// Entries that were applied again, and fills that came of it.
    package var replayed: UInt64 = 0
    package var fills: UInt64 = 0
    package var checkpoints: UInt64 = 0
    package var attestations: UInt64 = 0
    package var snapshots: UInt64 = 0
    package var rows: UInt64 = 0

    mutating func add(_ row: LogRow) {
      batches += 1
      bytes += UInt64(row.bytes.count)
      entries += row.lastSequence >= row.firstSequence ? row.lastSequence - row.firstSequence + 1 : 0
    }
  }

  package internal(set) var counts = Counts()
  /// The first ones of each kind, the first cause first.
  package private(set) var damages: [Damage] = []
  private var counted: [Damage.Kind: UInt64] = [:]
  package var damageCount: UInt64 { counted.values.reduce(0, +) }
  /// Observations that are not damage.
  package internal(set) var notes: [String] = []
  /// The sums of each asset at the end of the replay.
  package internal(set) var assets: [AssetAudit] = []
  /// The checkpoints derived from the log; nil if there was no replay.
  var derivedCheckpoints: CheckpointList?
  /// False if a majority attests a checkpoint that the log does not lead to.
  var isAttested = true
  /// Entries that the derived tables have but an otherwise intact log lacks: the end of the log is lost.
  package internal(set) var entriesLost: UInt64 = 0
  /// The error, if pages of the file or the journal are damaged.
  package internal(set) var damagedPages: StoreError?
  let damagesMax: Int

  init(damagesMax: Int) { self.damagesMax = damagesMax }

  /// The report for a file with damaged pages.
  package init(_ damagedPages: StoreError) {
    self.init(damagesMax: 1)
    self.damagedPages = damagedPages
    add(Damage(kind: .pages, text: "\(damagedPages)"))
  }

  package var isSound: Bool { damageCount == 0 }

  package func count(_ kind: Damage.Kind) -> UInt64 { counted[kind, default: 0] }

  package mutating func addDamagedKeys(_ text: String) { add(Damage(kind: .accountKeys, text: text)) }

  /// At most `damagesMax` of a kind are listed; all are counted.
  mutating func add(_ damage: Damage, counting more: UInt64 = 1) {
    if count(damage.kind) < UInt64(damagesMax) { damages.append(damage) }
    count(damage.kind, more)
  }

  /// Sorts one log's damages, from `index` on, by sequence. Signatures are checked after later rows have been read, and
  /// a bad one may be the cause of the other damage.
  mutating func sortBatches(from index: Int) {
    let found = damages[index...].enumerated().map { offset, damage in
      (key: (damage.first ?? damage.last ?? 0, damage.first == nil ? 1 : 0, offset), damage: damage)
    }
    damages.replaceSubrange(index..., with: found.sorted { $0.key < $1.key }.map(\.damage))
  }

  /// Counts damages that are not worth a line.
  mutating func count(_ kind: Damage.Kind, _ more: UInt64) { counted[kind, default: 0] += more }
}

/// The progress of a verification.
package struct VerificationProgress: Sendable {
  package enum Phase: String, Sendable {
    case log = "checking the log"
    case replay = "replaying the log"
    case tables = "comparing tables"
  }
  package var phase: Phase
  package var done: UInt64
  package var total: UInt64
}
