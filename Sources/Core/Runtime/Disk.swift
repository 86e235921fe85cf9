import EventLog
import Gossip
import Primitives
import Replica

/// The changes of one atomic commit.
package struct DiskWrite: Sendable {
  package var batches: [Batch] = []
  /// Logs that are sealed after the batches are written. Rows beyond the end are set aside.
  package var ends: [(origin: OriginIndex, sequence: UInt64)] = []
  package var records: [(key: String, value: [UInt8])] = []
  package var checkpoints: CheckpointList?
  /// Everything up to here is final, and is in this write or an earlier one.
  package var final = Stamp.zero

  init() {}
}

/// The state of a disk write: durable, in flight or failed.
package enum DiskProgress: Sendable {
  /// How long a node waits for a write before it continues without it.
  package static let patienceMicroseconds: UInt64 = 5_000

  case durable
  /// The write is in progress. The host calls `Runtime.commitEnded` when it is durable, and no other write begins
  /// before that.
  case inFlight
  /// The host knows, and does not run on.
  case failed
}

/// A node's storage: logs, records, snapshots, and the history derived from them.
///
/// During start-up, an error aborts the start. While the node runs, the implementation handles its own errors: a result
/// of nil or false means only that the operation was not performed.
package protocol Disk: AnyObject {
  associatedtype Reader: LogReader

  // MARK: At a start

  func record(_ key: String) throws -> [UInt8]?
  /// Makes records durable at once, and removes others.
  func keep(_ records: [(key: String, value: [UInt8])], removing keys: [String]) throws
  /// Oldest first.
  var snapshots: [SnapshotInfo] { get }
  func snapshot(_ info: SnapshotInfo) throws -> Snapshot
  func drop(_ info: SnapshotInfo) throws
  /// Whether some log does not begin at its start any more.
  var isCompacted: Bool { get }
  /// Sets the logs, the snapshots and the history aside.
  func forgetLog() throws
  /// Up to where the history is written. It may be any number of entries behind the log.
  var historyKey: OrderKey { get }
  var historyEntries: UInt64 { get }
  /// Reads the log as `LogRecovery` does, and truncates the damaged parts.
  /// - Parameters:
  ///   - own: damage in this origin's log is an error; nil for no origin.
  ///   - willCut: called with the damage before the truncation. Its writes become durable first.
  func recover(
    own: OriginIndex?, from bases: [LogBase], chainStart: (OriginIndex) -> Hash256,
    willCut: ([LogDamage]) throws -> Void, _ body: (Batch) throws -> Void
  ) throws -> RecoveryReport
  /// The intact batches of a void tail.
  func voidBatches(
    of origin: OriginIndex, from first: UInt64, through last: UInt64, chainStart: Hash256
  ) throws
    -> [Batch]
  /// Ends of logs that are gone without a trace in the log: only the history knows of them.
  func lostEnds(besides holes: [LogHole]) -> [LogHole]
  /// Writes the list if none is stored.
  func restoreCheckpoints(_ list: CheckpointList) throws

  // MARK: While the node runs

  func write(_ write: DiskWrite) -> DiskProgress
  /// Where an origin's log begins; nil for its start.
  func base(of origin: OriginIndex) -> LogBase?
  /// Last sequence that is stored.
  func end(of origin: OriginIndex) -> UInt64
  /// Whole batches of a range, up to a damaged one; at least one, and about `bytesMax`.
  func soundBatches(_ range: LogRange, chainStart: Hash256, bytesMax: Int) -> [SealedBatch]
  /// Reads the log beside other work, a batch at a time.
  func reader(from bases: [LogBase], chainStart: @escaping (OriginIndex) -> Hash256) throws -> Reader
  /// Continues a scrub of the stored log; nil if the log cannot be read now.
  /// - Parameter end: up to where a log is known to be stored.
  func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, end: (OriginIndex) -> Head?,
    isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) -> [LogHole]?
  /// Stores batches in a hole of the log, if they fill it.
  func repair(_ hole: LogHole, _ batches: [Batch]) -> Bool?
  /// Lets a log begin after a hole that nobody can fill, if a snapshot stands for what is below.
  func beginLog(after hole: LogHole) -> Bool?

  func piece(of info: SnapshotInfo, at offset: UInt64) -> [UInt8]?
  func write(_ snapshot: Snapshot, pieces: Range<Int>) -> Bool
  /// Makes a snapshot whose pieces are written one of those that are kept. It is asked again until it is.
  func finish(_ snapshot: Snapshot) -> Bool
  func dropSnapshots(after number: UInt64) -> Bool
  /// Puts a snapshot of other nodes in the place of what is missing here.
  func install(
    _ snapshot: Snapshot, _ contents: consuming SnapshotContents, ends: [(origin: OriginIndex, sequence: UInt64)],
    records: [(key: String, value: [UInt8])]
  ) -> Bool
  /// Drops entries that no restart needs: below the oldest snapshot, all but the newest of each origin.
  func compact(retaining entries: UInt64, of unneeded: [UInt64])
}

/// Reads a stored log in order of (first timestamp, origin), and verifies each batch.
package protocol LogReader {
  mutating func next() throws -> Batch?
  /// The damage found in the part read so far.
  var damages: [LogDamage] { get }
}
