import Glibc
import Logging
import NIOCore
import Replica
import Resources
import RialtoClient
import Runtime
import Storage

/// Owns a node's phase, which only this file changes. Other components request a stop or a reload here.
final class Lifecycle {
  fileprivate(set) var phase = NodePhase.running
  let leaving = PendingLeave()
  /// Whether the node has stopped for a cause that a restart would meet again.
  private(set) var needsOperator = false
  fileprivate var onStop: (_ reason: String?) -> Void = { _ in }
  fileprivate var onReload: (_ damage: StoreError?) -> Void = { _ in }
  private let disk: NodeDisk
  private let logger: Logger
  /// The node's SQLite file, the write-ahead log of that, and the journal.
  private let paths: [String]
  /// The directory's lock file, which stays the same file for as long as the directory exists.
  private let lock: (path: String, inode: ino_t?)
  private var nextLook = NIODeadline.distantPast

  init(_ disk: NodeDisk, _ logger: Logger) {
    (self.disk, self.logger) = (disk, logger)
    let directory = String(disk.path.dropLast(Store.fileName.count))
    paths = [disk.path, disk.path + "-wal", directory + JournalFiles.directoryName]
    lock = (directory + Store.lockFileName, Self.inode(of: directory + Store.lockFileName))
  }

  private static func inode(of path: String) -> ino_t? {
    var status = stat()
    return stat(path, &status) == 0 ? status.st_ino : nil
  }

  /// Whether the directory was removed and made again, so that its paths name the files of another node.
  fileprivate var isDirectoryReplaced: Bool { Self.inode(of: lock.path).map { $0 != lock.inode } ?? false }

  var isAboutToStop: Bool { phase.isStopping || leaving.isHandingOver }

  /// - Parameter reason: nil if the node was asked to stop.
  func stopNow(_ reason: String?, hasFailed: Bool = false) {
    if let reason { logger.critical("stopping: \(reason)") }
    if leaving.mark != nil, let call = leaving.end() {
      logger.warning("\(PendingLeave.unconfirmedText)")
      call.refuse(.notReady, PendingLeave.unconfirmedText)
    }
    if phase.beginStop(hasFailed: hasFailed) { onStop(reason) }
  }

  /// Answers the request to leave, and stops.
  func stopAsLeft() {
    leaving.end()?.answer(.done)
    stopNow(nil)
  }

  /// Stops without writing or sending anything more, because the node cannot keep a promise.
  func fail(_ reason: String) { stopNow(reason, hasFailed: true) }

  /// Stops for a cause that only an operator can remove.
  func stopForGood(_ reason: String, hasFailed: Bool = false) {
    needsOperator = true
    stopNow(reason, hasFailed: hasFailed)
  }

  /// Stops if somebody has removed the node's files. Open files still take writes, but no restart would find them.
  /// - Parameter error: of a write that has just failed.
  /// - Returns: whether they are gone.
  @discardableResult func stopsIfRemoved(after error: StoreError? = nil) -> Bool {
    var gone = paths.first { access($0, F_OK) != 0 && errno == ENOENT }
    if case .missing(let path)? = error { gone = gone ?? path }
    if gone == nil, isDirectoryReplaced { gone = disk.path }
    guard let gone else { return false }
    let reason =
      "\(gone) was removed or moved while this node ran, so it can store nothing more; move the data directory back, "
      + "or start the node with an empty one to join its cluster again. Without other members, restore a backup"
    if phase.isStopping { stopNow(nil, hasFailed: true) } else { stopForGood(reason, hasFailed: true) }
    return true
  }

  /// Each commit finds a removal by itself. An idle node looks once a second.
  func lookForFiles(at now: NIODeadline) {
    guard now >= nextLook else { return }
    nextLook = now + .seconds(1)
    stopsIfRemoved()
  }

  /// Schedules a reload from disk.
  /// - Parameter damage: the file is salvaged first.
  func reload(after damage: StoreError? = nil) {
    phase.beginReload()
    onReload(damage)
  }

  /// Schedules a salvage of the file and a reload, if the error means that pages are damaged.
  /// - Returns: whether it does.
  func salvages(after error: StoreError) -> Bool {
    // After page damage a store refuses all writes, and that error hides the cause.
    let error = disk.pageDamage ?? error
    guard error.needsSalvage, !phase.isStopping else { return false }
    if !phase.isReloading, !stopsIfRemoved() { reload(after: error) }
    return true
  }
}

/// Carries out the changes of the phase.
extension NodeServer {
  /// How long a node that stops waits for its last commits.
  private static let lastCommitMilliseconds: Int64 = 700

  func followLifecycle() {
    (life.onStop, life.onReload) = (shutDown, scheduleReload)
    disk.connect(
      readModel: { [readModel] in readModel.image() }, isTruncating: { [runtime] in runtime.isTruncating },
      isReadOnly: { [weak life] in life?.phase.outage != nil }, onFailure: { [weak self] in self?.cannotWrite($0, $1) })
  }

  // MARK: Loading

  /// Page damage may show only while the log is read.
  func recoverAtStart(_ settings: ReplicaConfiguration) throws {
    do {
      try recover(settings)
    } catch {
      guard let damage = DiskLoader.damage(error) ?? disk.pageDamage else { throw error }
      try replaceStore(after: damage)
      // The file is salvaged, so a reload that was scheduled for that has nothing to do.
      life.phase.endReload()
      try recover()
    }
  }

  private var loader: DiskLoader { DiskLoader(configuration, addresses) }

  private func recover() throws { try recover(try loader.settings(from: disk)) }

  private func recover(_ settings: ReplicaConfiguration) throws {
    disk.restoreChangedRows()
    try runtime.begin(without: try runtime.recover(settings))
    MemoryWatch.returnMemory(freedBytes: disk.snapshots.reduce(0) { $0 + 2 * Int(clamping: $1.byteCount) })
    replica.beginTurn()
    // The replica gets a fresh budget whenever the loop has looked at its sockets.
    meter.onPoll = { [weak runtime] in runtime?.replica.beginTurn() }
    health.resetHistory(replica.status)
    members.reportDepartures()
  }

  private func replaceStore(after error: StoreError) throws {
    runtime.dropEverything()
    reads.forgetFile()
    try disk.replace { try loader.salvage(after: error) }
  }

  private func scheduleReload(after damage: StoreError?) {
    loop.execute { [self] in
      if let damage {
        // The start may have salvaged the file meanwhile.
        guard phase.isReloading else { return }
        do { try replaceStore(after: damage) } catch { return life.fail("\(error)") }
      }
      reloadFromDisk()
    }
  }

  /// Replaces the replica with one that is loaded from disk, as a restart would.
  func reloadFromDisk() {
    guard !phase.isStopping else { return }
    meter.begin(.reload)
    logUnfinishedSnapshot()
    sessions.dropAll("this node is reloading from disk; reconnect")
    for link in links.removeAll() { link.close(reason: "reloading") }
    runtime.dropEverything()
    _ = orders.takeAll()
    market.removeAll()
    market.dropTrades()
    followers.removeAll()
    life.phase.endReload()
    do {
      try recover()
    } catch {
      life.fail("cannot read the log: \(error)")
    }
  }

  private func logUnfinishedSnapshot() {
    guard let number = replica.snapshotStatus(driver.now()).inProgress else { return }
    logger.info("snapshot \(number) is dropped unfinished; the node makes one again when it has read its log")
  }

  // MARK: Disk outages

  /// After a failed write or sync the disk's content is unknown, so the node stops: it might acknowledge lost entries.
  /// A full or locked disk still holds all earlier writes, so the node only becomes read-only.
  private func cannotWrite(_ failure: String, _ error: any Error) {
    // The other writes of the same turn fail as well.
    guard phase.outage == nil, !life.stopsIfRemoved(after: error as? StoreError) else { return }
    if let error = error as? StoreError, life.salvages(after: error) { return }
    switch error as? StoreError {
    case .full?:
      logger.critical("\(failure): \(error)")
      becomeReadOnly(.full)
      logger.critical("Orders that got no answer may or may not exist after the restart.")
      if configuration.stopsIfDiskIsFull { life.fail("\(failure): \(error)") }
    case .locked?:
      logger.error("\(failure): \(error)")
      becomeReadOnly(.locked)
    default: life.fail("\(failure): \(error)")
    }
  }

  /// The history thread has failed permanently, so a node in a temporary outage would wait forever.
  func historyThreadFailed(_ error: StoreError) {
    if phase.outage?.isTemporary == true { life.phase.setOutage(nil) }
    cannotWrite("cannot write the history tables", error)
  }

  /// Discards everything unsent and drops all connections. Peers then drop this node as a writer.
  func becomeReadOnly(_ outage: DiskOutage) {
    life.phase.setOutage(outage)
    logger.critical("\(outage.text)")
    runtime.dropEverything()
    _ = orders.takeAll()
    for link in links.removeAll() { link.abort(reason: outage.text) }
    // Some clients wait for answers that will never come. When they reconnect, they are advised to use another node.
    sessions.dropAll(outage.text)
  }

  /// - Returns: whether a temporary outage has ended; the node then reloads.
  func resumeIfUnlocked() -> Bool {
    guard phase.outage?.isTemporary == true, disk.isUnlocked() else { return false }
    life.phase.setOutage(nil)
    logger.notice("the database file is writable and has caught up; reloading from disk")
    life.reload()
    return true
  }

  // MARK: Stopping

  /// Completes when the node has stopped, and ends its threads. Call it once.
  /// - Returns: nil if the node was asked to stop, else why it had to.
  public func waitUntilStopped() async throws -> String? {
    let reason = try await stopped.futureResult.get()
    hasLoop.withLock { $0 = false }
    try await group.shutdownGracefully()
    return reason
  }

  /// Hands over, notifies the clients and closes everything. The node stays a member.
  ///
  /// To hand over, the node makes its accepted orders final and has itself dropped as a writer. So the other nodes do
  /// not wait for it, and it keeps its origin.
  public func stop() { loop.execute { self.handOver() } }

  private func handOver() {
    // A clean stop writes files.
    if life.isDirectoryReplaced { life.stopsIfRemoved() }
    guard !phase.isStopping, life.leaving.beginHandOver() else { return }
    guard phase == .running else { return life.stopNow(nil) }
    members.rememberAddresses()
    // Orders that were gathered are taken while the node still writes.
    if orders.waitingCommands > 0 { driver.turn() }
    driver.input(.handOver)
    driver.scheduleTurn()
    loop.scheduleTask(in: .milliseconds(PendingLeave.handOverMillisecondsMax)) { [self] in life.stopNow(nil) }
  }

  private func shutDown(_ reason: String?) {
    driver.cancelTick()
    addresses.listeners.close()
    guard reason == nil else { return sayGoodbye(reason) }
    runtime.input(.stop)
    finishCommits(until: .now() + .milliseconds(Self.lastCommitMilliseconds))
  }

  /// Runs the last turns. A commit that is not durable by the deadline is never acknowledged.
  private func finishCommits(until deadline: NIODeadline) {
    driver.turn()
    guard phase.isActive, runtime.isCommitting, .now() < deadline else { return sayGoodbye(nil) }
    loop.scheduleTask(in: .milliseconds(1)) { [self] in finishCommits(until: deadline) }
  }

  private func sayGoodbye(_ reason: String?) {
    logUnfinishedSnapshot()
    for session in sessions.all { session.send(.goodbye(reason == nil ? "the node is stopping" : "the node failed")) }
    outbox.flush()
    for connection in connections.all { connection.close(reason: "stopping") }
    // The sockets need a moment to send the goodbyes.
    loop.scheduleTask(in: .milliseconds(50)) { [self] in
      for connection in connections.all { connection.abort(reason: "stopping") }
      if closeFiles() { stopped.succeed(reason) }
    }
  }

  func abandonStart(after error: any Error) {
    _ = closeFiles()
    stopped.fail(error)
  }

  /// - Returns: false if they were already closed.
  private func closeFiles() -> Bool {
    // A clean stop writes the history that is in memory, so that readers of the directory find all of it.
    let rest = phase == .stopping(nil) ? history.backlog.prefix(through: runtime.storedFinal.key) : nil
    guard life.phase.endStop() else { return false }
    backups.end(.shuttingDown, "this node is stopping")
    reads.close()
    keys.close()
    disk.close(writing: rest)
    (life.onStop, life.onReload, driver.callbacks) = ({ _ in }, { _ in }, .init())
    return true
  }
}
