import EventLog
import Primitives
import Storage

/// One thing in a node's file that is not what it must be.
public struct Damage: Hashable, Sendable {
  public enum Kind: String, Hashable, Sendable, CaseIterable {
    /// Of the file itself: SQLite cannot read past them, and nothing else was checked.
    case pages = "pages"
    /// A commit in it, before others that are sound: the rest was checked without these.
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
    // What was decided
    case decision = "decision"
    case decidedBase = "decided base"
    case snapshotBase = "snapshot base"
    // What follows
    case checkpointRow = "checkpoint row"
    case checkpoint = "checkpoint"
    case checkpointMissing = "checkpoint missing"
    case checkpointExtra = "checkpoint extra"
    case checkpointRecord = "checkpoint record"
    case snapshot = "snapshot"
    case derivedRow = "derived row"
    case derivedCounts = "derived counts"
  }

  public var kind: Kind
  public var origin: OriginIndex?
  /// First and last sequence concerned.
  public var first: UInt64?
  public var last: UInt64?
  /// Of a checkpoint or snapshot.
  public var number: UInt64?
  public var order: Dot?
  public var fill: UInt64?
  public var table: String?
  public var found: String?
  public var expected: String?
  /// For a person: what is wrong, in one sentence.
  public var text: String
}

/// What a verification found.
public struct VerificationReport: Sendable {
  public struct Counts: Hashable, Sendable {
    public var batches: UInt64 = 0
    public var entries: UInt64 = 0
    public var bytes: UInt64 = 0
    public var signatures: UInt64 = 0
    public var setAside: UInt64 = 0
    /// Entries that were applied again, and fills that came of it.
    public var replayed: UInt64 = 0
    public var fills: UInt64 = 0
    public var checkpoints: UInt64 = 0
    public var attestations: UInt64 = 0
    public var snapshots: UInt64 = 0
    public var rows: UInt64 = 0

    mutating func add(_ row: LogRow) {
      batches += 1
      bytes += UInt64(row.bytes.count)
      entries += row.lastSequence >= row.firstSequence ? row.lastSequence - row.firstSequence + 1 : 0
    }
  }

  public internal(set) var counts = Counts()
  /// The first ones of each kind, the first cause first.
  public private(set) var damages: [Damage] = []
  private var counted: [Damage.Kind: UInt64] = [:]
  public var damageCount: UInt64 { counted.values.reduce(0, +) }
  /// What is not damage and worth knowing.
  public internal(set) var notes: [String] = []
  /// What the log leads to; nil if nothing was derived.
  var derivedCheckpoints: CheckpointList?
  /// No majority attests anything else than what the log leads to, as far as the log goes.
  var isAttested = true
  /// Entries that the derived tables know and the log, sound as far as it goes, has not: its end is gone.
  public internal(set) var entriesLost: UInt64 = 0
  /// What SQLite said, if it cannot read past damaged pages of the file; or that the journal is damaged.
  public internal(set) var damagedPages: StoreError?
  let damagesMax: Int

  init(damagesMax: Int) { self.damagesMax = damagesMax }

  /// Of a file whose pages are damaged.
  public init(_ damagedPages: StoreError) {
    self.init(damagesMax: 1)
    self.damagedPages = damagedPages
    add(Damage(kind: .pages, text: "\(damagedPages)"))
  }

  public var isSound: Bool { damageCount == 0 }

  public func count(_ kind: Damage.Kind) -> UInt64 { counted[kind, default: 0] }

  /// At most `damagesMax` of a kind are listed; all are counted.
  mutating func add(_ damage: Damage, counting more: UInt64 = 1) {
    if count(damage.kind) < UInt64(damagesMax) { damages.append(damage) }
    count(damage.kind, more)
  }

  /// Of one log, the damages from `place` on: the one that comes first in it, first. Signatures are checked after more
  /// has been read, and what does not follow from the log may follow from a bad one.
  mutating func sortBatches(from place: Int) {
    let found = damages[place...].enumerated().map { offset, damage in
      (key: (damage.first ?? damage.last ?? 0, damage.first == nil ? 1 : 0, offset), damage: damage)
    }
    damages.replaceSubrange(place..., with: found.sorted { $0.key < $1.key }.map(\.damage))
  }

  /// Counts damages that are not worth a line.
  mutating func count(_ kind: Damage.Kind, _ more: UInt64) { counted[kind, default: 0] += more }
}

/// How far a verification has come.
public struct VerificationProgress: Sendable {
  public enum Phase: String, Sendable {
    case log = "checking the log"
    case replay = "deriving it again"
    case tables = "comparing tables"
  }
  public var phase: Phase
  public var done: UInt64
  public var total: UInt64
}
