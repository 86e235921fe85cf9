import EventLog
import Gossip
import NIOCore
import Primitives
import Replica
import RialtoClient
import Runtime
import Storage
import Transport
import Wire

/// The work of a node that no order passes through. The server calls it on its event loop.
package protocol NodeDelegate: AnyObject {
  // MARK: Life cycle

  /// Loads the replica from disk.
  func recover() throws
  /// Replaces a damaged file with one that has its readable parts.
  func replaceStore(after error: StoreError) throws
  func willReadLog()
  func noticed(_ notice: Notice)
  func noticed(_ event: RuntimeEvent)
  func left()
  func closeFiles()

  // MARK: Peers

  func dial(_ text: String)
  func addLink(_ connection: Connection, to key: PublicKey, boot: UInt64)
  func handshakeFailed(_ connection: Connection, reason: String)
  /// The link has closed.
  func noteIfOutdated(_ peer: PeerIndex, _ link: Connection)
  /// The peer has named its version.
  func sendEvidence(to peer: PeerIndex)
  func receiveEvidence(_ frame: Frame, from peer: PeerIndex, over link: Connection) throws(CodecError)
  func compareWaitingExtents()
  func receiveKeys(_ frame: Frame, from link: Connection)
  /// Called once a second.
  func reviewPeers(at now: NIODeadline)
  func rememberAddresses()

  // MARK: Clients and tables

  func receive(_ query: Query, _ call: ClientCall)
  func endBackup(_ cause: RefusalCause, _ reason: String)
  func tendRepair()
  /// Asks the peers for a complete present.
  func fetchPresent()

  // MARK: In each turn or tick. These MUST return at once if they have nothing to do.

  var hasWorkForTicks: Bool { get }
  /// - Returns: whether the tables are under repair. The present and the subscribers then do not get the run.
  func takeForRepair(_ run: AppliedRun) -> Bool
  func serveInspections()
  func shareKeys()
  func tendHistory()
  /// The stamp that should become final, for reads or for a backup.
  func stampAwaited(byReads stamp: Stamp?) -> Stamp?
  /// - Returns: how far the tables may be written.
  func tendBackup(at now: NIODeadline) -> FinalPosition
}
