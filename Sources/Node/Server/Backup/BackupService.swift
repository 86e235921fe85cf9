import Backups
import EventLog
import Glibc
import NIOCore
import Replica
import RialtoClient
import Runtime

/// Sends backups, one at a time.
final class BackupService: NodePart {
  /// A shorter write-ahead log never ends a backup.
  private static let walBytesIgnored: UInt64 = 128 << 20

  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let history: HistoryKeeper
  private let reads: Gatekeeper
  private let keys: KeySharing
  /// The newest backup that a client has asked for.
  private var backup: BackupSender?
  /// The content of the node's `LastBackupFile`.
  private var lastBackupMilliseconds: UInt64

  init(_ driver: ReplicaDriver, _ disk: NodeDisk, _ history: HistoryKeeper, _ reads: Gatekeeper, _ keys: KeySharing) {
    (self.driver, self.disk, self.history, self.reads, self.keys) = (driver, disk, history, reads, keys)
    lastBackupMilliseconds = LastBackupFile(in: driver.configuration.dataDirectory).load()
  }

  var isSending: Bool { backup?.isInFlight == true }

  func send(slice: UInt64, _ call: ClientCall) {
    if slice == 0 {
      if let refusal = backupRefusal { return call.refuse(refusal) }
      backup = BackupSender(
        call.session, covering: (replica.finalKey, replica.finalEntries), stored: driver.runtime.storedFinal,
        configuration, loop: driver.loop
      ) { [weak driver] in if driver?.phase.isServing == true { driver?.scheduleTurn() } }
    }
    guard let backup, backup.session === call.session else {
      return call.refuse(.notFound, "this node has ended the backup; begin again")
    }
    if slice == RialtoClient.backupConfirmation, backup.isSent { remember(backup) }
    backup.receive(slice: slice, call)
  }

  private func remember(_ backup: BackupSender) {
    let (file, time) = (LastBackupFile(in: configuration.dataDirectory), driver.now().wallMilliseconds)
    let began = time - min(time, backup.ageMilliseconds)
    lastBackupMilliseconds = began
    do { try disk.writeSmallFile { () throws(StartError) in try file.save(began) } } catch {
      logger.warning("cannot save the time of this backup, so a restart will lose it: \(error)")
    }
  }

  func end(_ cause: RefusalCause, _ reason: String) { backup?.end(cause, reason) }

  private var backupRefusal: RequestRefusal? {
    if let backup, backup.session.isClosed { backup.end(.notFound, "the client has gone") }
    if isSending { return RequestRefusal(.busy, "this node is sending another backup; retry later") }
    if let fault = keys.fileFault { return RequestRefusal(.storage, fault + ". Take the backup from another member") }
    return phase.isStopping ? RequestRefusal(.shuttingDown, "this node is stopping") : nil
  }

  /// The earliest timestamp that a read or a backup waits for. An idle cluster closes the checkpoint of its last second
  /// only if a node requests that.
  func stampAwaited(byReads stamp: Stamp?) -> Stamp? {
    guard backup?.awaitsCheckpoint == true else { return stamp }
    let boundary = Checkpoint.boundary(Checkpoint.number(closing: replica.finalKey.stamp))
    return replica.viewStamp < boundary ? min(boundary, stamp ?? boundary) : stamp
  }

  /// - Returns: how far the history tables and the saved read model may advance.
  func tend(at now: NIODeadline) -> FinalPosition {
    guard let backup, backup.isInFlight else { return driver.runtime.storedFinal }
    history.excuseReader(at: now)
    backup.yieldsToOrders = !history.isNodeIdle
    if backup.awaitsCheckpoint { driver.runtime.storeCheckpoints() }
    backup.tend(reads, checkpoint: replica.checkpoints.newest?.number ?? 0, isReadOnly: phase.outage != nil, at: now)
    // The write-ahead log grows with every order until the backup ends, and must not fill the disk.
    var space = statvfs()
    if disk.history.walHeldBytes > Self.walBytesIgnored, statvfs(configuration.dataDirectory, &space) == 0,
      disk.history.walBytes > UInt64(space.f_bavail) * UInt64(space.f_frsize)
    {
      backup.end(.storage, "this node's disk has too little room for the orders that arrive during a backup")
    }
    return backup.limit(driver.runtime.storedFinal)
  }
}

extension BackupService: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.lastBackupMilliseconds = lastBackupMilliseconds
  }
}
