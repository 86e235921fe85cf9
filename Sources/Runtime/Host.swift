import EventLog
import Gossip
import Membership
import Primitives
import Replica

/// What a node's clocks show.
package protocol Clock: AnyObject {
  func now() -> LogicalTime
  /// Asks for `Runtime.read` in a moment, so that other work comes in between.
  func readSoon(_ reading: LogReading)
}

/// Links to other nodes, and sessions of clients.
package protocol Network: AnyObject {
  func send(_ message: PeerMessage, to peer: PeerIndex)
  func dial(_ address: String)
  func disconnect(_ peer: PeerIndex, reason: String)
  /// What was sent leaves now: a commit may take long.
  func flush()

  func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp])
  func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason)
  func report(_ reports: [OrderReport], to session: SessionID)
}

/// The process around a runtime: its disk, clocks and network, and who is told how it stands.
package protocol Host: Clock, Network {
  associatedtype File: Disk
  var disk: File { get }
  /// False once nothing more may be written or said.
  var isRunning: Bool { get }
  /// One that no other store ever had.
  func newToken() -> StoreToken

  func noticed(_ notice: Notice)
  func noticed(_ event: RuntimeEvent)
  /// The log is read into a new replica, from the snapshot that it starts from on; perhaps a second time.
  func willReadLog()
  /// Final entries may wait in `Runtime.replica.takeFinalRun`.
  func becameFinal()
  /// What is on disk has changed below the replica: it must be recovered again, after the present turn.
  func mustRecover()
  /// The replica would break a promise if it went on.
  func halt(_ reason: String)
  /// The node has left the cluster.
  func left()
}

/// What happened between a replica and its disk.
package enum RuntimeEvent: Sendable {
  case snapshotDamaged(number: UInt64, reason: String)
  /// The log does not begin at its start, and there is no snapshot: both are set aside.
  case baseLost
  case logDamaged(LogDamage)
  /// Batches of an origin that the stored view does not admit yet were set aside. They are fetched again.
  case earlyBatches(OriginIndex, count: Int)
  /// The disk has lost what this node vouched for: it joins again under a new name.
  case nameLost
  case logRead(RecoveryReport, snapshot: UInt64)
  /// The log could not be read a second time.
  case unreadable(String)
  case snapshotKept(SnapshotInfo)
  /// Fetched from others, and on disk.
  case snapshotInstalled(SnapshotInfo)
}
