import EventLog
import Gossip
import Membership
import Primitives
import Replica

/// The environment of a `Runtime`: its disk, clocks and network, and the receiver of its notices.
package protocol Host: AnyObject {
  associatedtype File: Disk
  var disk: File { get }
  /// False once nothing more may be written or said.
  var isRunning: Bool { get }
  /// Returns a token that no other store ever had.
  func newToken() -> StoreToken
  func now() -> LogicalTime
  /// Asks for `Runtime.read` in a moment, so that other work comes in between.
  func readSoon(_ reading: LogReading)

  func send(_ message: PeerMessage, to peer: PeerIndex)
  func dial(_ address: String)
  func disconnect(_ peer: PeerIndex, reason: String)
  /// Sends buffered messages now, because a commit may take long.
  func flush()

  func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp])
  func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason)
  func report(_ reports: [OrderReport], to session: SessionID)

  func noticed(_ notice: Notice)
  func noticed(_ event: RuntimeEvent)
  /// The log is read into a new replica, from the snapshot that it starts from on; perhaps a second time.
  func willReadLog()
  /// Final entries wait in `Runtime.replica.takeFinalRun`.
  func becameFinal()
  /// The disk has changed underneath the replica, which must recover again after this turn.
  func mustRecover()
  /// The replica would break a promise if it continued.
  func halt(_ reason: String)
  /// The node has left the cluster.
  func left()
  /// The node may end now, as `Input.handOver` asked.
  func handedOver()
}

/// An event that concerns recovery or the disk.
package enum RuntimeEvent: Sendable {
  case snapshotDamaged(number: UInt64, reason: String)
  /// The log does not begin at its start, and there is no snapshot: both are set aside.
  case baseLost
  case logDamaged(LogDamage)
  /// Batches of an origin that the stored view does not admit yet were set aside. They are fetched again.
  case earlyBatches(OriginIndex, count: Int)
  /// Acknowledged entries are missing from disk, so the node rejoins as a new origin.
  case nameLost
  case logRead(RecoveryReport, snapshot: UInt64)
  /// The log could not be read a second time.
  case unreadable(String)
  case snapshotKept(SnapshotInfo)
  /// Fetched from others, and on disk.
  case snapshotInstalled(SnapshotInfo)
}
