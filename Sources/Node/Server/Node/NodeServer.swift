import Logging
import NIOCore
import NIOPosix
import Primitives
import Replica
import RialtoClient
import Runtime
import Storage
import Wire

/// One running node: a runtime on a file, sockets and the system's clock.
///
/// Each part owns its state, and none refers back to the server. The extensions pass events to the parts and carry out
/// what they return. Only this file changes the phase. Everything runs on one event loop.
///
/// A write to a socket can close it, and the server hears of that during the write. So code that borrows the replica
/// must not write to a socket: it returns its answer instead.
public final class NodeServer: @unchecked Sendable {
  /// How long a node that stops waits for its last commits.
  private static let lastCommitMilliseconds: Int64 = 700

  // First, so that its offset does not change when other parts change size.
  /// Where a command on this host reaches this node.
  public let address: Address
  let configuration: NodeConfiguration
  let cluster: Hash256
  let group: MultiThreadedEventLoopGroup
  let loop: any EventLoop
  let logger: Logger
  private let stopped: EventLoopPromise<String?>
  private(set) var phase = NodePhase.running

  let runtime: Runtime<NodeServer>
  let timer: TurnTimer
  let meter: TurnMeter
  let health: HealthMonitor
  var memory = MemoryGuard()

  package let disk: NodeDisk
  let tables: TableKeeper
  let present = NodePresent()

  let addresses: NodeAddresses
  let outbox = Outbox()
  let connections: ConnectionTable
  let links: PeerLinks
  let access: AccessControl
  let leaving = PendingLeave()
  /// Whether the node has stopped for a cause that a restart would meet again. Read it after `waitUntilStopped`.
  package private(set) var needsOperator = false
  let lostDisks = LostDisks()
  let parted = PartedPeers()
  let incidents: KnownIncidents

  let sessions: ClientSessions
  let orders: OrderIntake
  let market = MarketSubscriptions()
  let followers: FinalSubscriptions
  let reads: Gatekeeper
  var looks = FinalLooks()
  var hashPause = HashPause()
  let auditor = FundsAuditor()
  var tradesHash = TradesHashReader()
  let slicer: TimeSlicer

  /// Tells this process from others with the same key.
  let boot = UInt64.random(in: 1 ... .max)
  let started = NIODeadline.now()
  let dials: DialHistory
  let keyExchange: SharedKeyExchange?
  /// The content of the node's `AddressFile`; nil if it keeps none.
  var savedAddresses: AddressFile?
  let inspector: NodeInspector
  let peerQueries: PeerQueries
  let tableRepair: TableRepair
  let pruner: HistoryPruner
  let fetcher: HistoryFetcher
  let adminFetcher: AdminFetcher
  /// The newest backup that a client has asked for.
  var backup: BackupSender?
  /// The content of the node's `LastBackupFile`.
  var lastBackupMilliseconds: UInt64 = 0

  init(
    configuration: NodeConfiguration, group: MultiThreadedEventLoopGroup, meter: TurnMeter, disk: NodeDisk,
    settings: ReplicaConfiguration, addresses: NodeAddresses, expelled: [PublicKey], incidents: KnownIncidents
  ) {
    self.incidents = incidents
    (self.configuration, self.group, self.disk, self.addresses) = (configuration, group, disk, addresses)
    (loop, logger, cluster) = (group.next(), configuration.logger, configuration.genesis.clusterID)
    address = addresses.local
    stopped = loop.makePromise(of: String?.self)
    runtime = Runtime(settings, signatures: configuration.key)
    runtime.retainedEntries = configuration.retainedEntries
    timer = TurnTimer(on: loop)
    self.meter = meter
    slicer = TimeSlicer(on: loop)
    health = HealthMonitor(configuration)
    sessions = ClientSessions(outbox: outbox, logger: logger)
    orders = OrderIntake(gatherMicroseconds: configuration.gatherMicroseconds) { [sessions] in sessions[$0]?.holder }
    connections = ConnectionTable(sessions: sessions, logger: logger)
    links = PeerLinks(outbox: outbox)
    access = AccessControl(configuration, expelled: expelled, sessions: sessions)
    reads = Gatekeeper(directory: configuration.dataDirectory, on: loop)
    tables = TableKeeper(disk, configuration)
    followers = FinalSubscriptions(present: present)
    dials = DialHistory(logger: logger)
    keyExchange =
      configuration.isSecure && configuration.wantsMembership ? SharedKeyExchange(configuration, access: access) : nil
    inspector = NodeInspector(name: configuration.name)
    peerQueries = PeerQueries(configuration, group: group)
    tableRepair = TableRepair(disk, tables, reads, peerQueries, logger: logger)
    pruner = HistoryPruner(disk, configuration)
    fetcher = HistoryFetcher(disk, peerQueries, logger: logger)
    adminFetcher = AdminFetcher(disk, peerQueries, logger: logger)
    runtime.host = self
    reads.node = self
    links.isHeardByOthers = { [unowned self] in runtime.isHeardByOthers($0, inLast: $1) }
    disk.connect(
      present: { [present] in present.image() }, isCutting: { [runtime] in runtime.isCutting },
      onFailure: { [unowned self] in cannotWrite($0, $1) })
    disk.syncer.onLateEnd = { [weak self, loop] in loop.execute { [weak self] in self?.turn() } }
  }

  public var name: String { configuration.name }
  public var clusterID: Hash256 { cluster }
  /// Where this node listens, as text for people.
  public var listening: String { addresses.listening }
  /// Where other hosts reach this node, as far as it knows without asking them.
  package var outsideAddress: Address? { addresses.initial }
  /// A warning about what other hosts can do; nil if they cannot reach this node or must authenticate.
  package var exposure: String? { addresses.exposure }
  /// Whether a write has been waiting for the disk for long. Any thread may ask.
  package var isDiskStalled: Bool { disk.syncer.thread.isStalled }
  /// The credential for this node's own requests; nil if the cluster needs none.
  package var credential: Credential? { configuration.credential() }

  var replica: Replica {
    _read { yield runtime.replica }
    _modify { yield &runtime.replica }
  }

  // MARK: Reloading

  package func mustRecover() {
    phase.beginReload()
    loop.execute { [self] in reloadFromDisk() }
  }

  /// The start has salvaged the file itself, so a reload that was scheduled for that has nothing to do.
  func cancelReload() { phase.endReload() }

  /// Replaces the replica with one that is loaded from disk, as a restart would.
  func reloadFromDisk() {
    guard !phase.isStopping else { return }
    meter.begin(.reload)
    sessions.dropAll("this node is reloading from disk; reconnect")
    for link in links.removeAll() { link.close(reason: "reloading") }
    runtime.dropEverything()
    _ = orders.takeAll()
    market.removeAll()
    market.dropTrades()
    followers.removeAll()
    phase.endReload()
    do {
      try recover()
    } catch {
      fail("cannot read the log: \(error)")
    }
  }

  /// Schedules a salvage of the file and a reload, if the error means that pages are damaged.
  /// - Returns: whether it does.
  func salvages(after error: StoreError) -> Bool {
    // After page damage a store refuses all writes, and that error hides the cause.
    let error = disk.pageDamage ?? error
    guard error.needsSalvage, !phase.isStopping else { return false }
    guard !phase.isReloading else { return true }
    phase.beginReload()
    loop.execute { [self] in
      // The start may have salvaged the file meanwhile.
      guard phase.isReloading else { return }
      do {
        try replaceStore(after: error)
      } catch {
        return fail("\(error)")
      }
      reloadFromDisk()
    }
    return true
  }

  // MARK: Disk outages

  /// After a failed write or sync the disk's content is unknown, so the node stops: it might acknowledge lost entries.
  /// A full or locked disk still holds all earlier writes, so the node only becomes read-only.
  func cannotWrite(_ failure: String, _ error: any Error) {
    // The other writes of the same turn fail as well.
    guard phase.outage == nil else { return }
    if let error = error as? StoreError, salvages(after: error) { return }
    switch error as? StoreError {
    case .full?:
      logger.critical("\(failure): \(error)")
      becomeReadOnly(.full)
      logger.critical("Unanswered orders may or may not be there after the restart.")
    case .locked?:
      logger.error("\(failure): \(error)")
      becomeReadOnly(.locked)
    default: fail("\(failure): \(error)")
    }
  }

  /// The thread of the tables has given up, so a node in a temporary outage would wait forever.
  func tableThreadFailed(_ error: StoreError) {
    if phase.outage?.isTemporary == true { phase.setOutage(nil) }
    cannotWrite("cannot write the tables", error)
  }

  /// Discards everything unsent and drops all connections. Peers then drop this node as a writer.
  func becomeReadOnly(_ outage: DiskOutage) {
    phase.setOutage(outage)
    logger.critical("\(outage.text)")
    runtime.dropEverything()
    _ = orders.takeAll()
    for link in links.removeAll() { link.abort(reason: outage.text) }
    // Some clients wait for answers that will never come. After reconnecting they are told to use another node.
    sessions.dropAll(outage.text)
  }

  /// - Returns: whether a temporary outage has ended; the node then reloads.
  func resumeIfUnlocked() -> Bool {
    guard phase.outage?.isTemporary == true, disk.isUnlocked() else { return false }
    phase.setOutage(nil)
    logger.notice("the file is writable and has caught up; reloading from disk")
    mustRecover()
    return true
  }

  // MARK: Stopping

  /// Completes when the node has stopped, and ends its threads. Call it once.
  /// - Returns: nil if the node was asked to stop, else why it had to.
  public func waitUntilStopped() async throws -> String? {
    let reason = try await stopped.futureResult.get()
    try await group.shutdownGracefully()
    return reason
  }

  /// Hands over, tells the clients and closes everything. The node stays a member.
  ///
  /// To hand over, the node makes its accepted orders final and has itself dropped as a writer. So the other nodes do
  /// not wait for it, and it keeps its origin.
  public func stop() { loop.execute { self.handOver() } }

  private func handOver() {
    guard !phase.isStopping, leaving.beginHandOver() else { return }
    guard phase == .running else { return stopNow(nil) }
    rememberAddresses()
    // Orders that were gathered are taken while the node still writes.
    if orders.waitingCommands > 0 { turn() }
    input(.handOver)
    scheduleTurn()
    loop.scheduleTask(in: .milliseconds(PendingLeave.handOverMillisecondsMax)) { [self] in stopNow(nil) }
  }

  /// The stop waits for the end of the turn, which may still have final answers for clients.
  package func handedOver() { loop.execute { [self] in stopNow(nil) } }

  /// Stops without writing or sending anything more, because the node cannot keep a promise.
  func fail(_ reason: String) { stopNow(reason, hasFailed: true) }

  /// Stops for a cause that only an operator can remove.
  func stopForGood(_ reason: String, hasFailed: Bool = false) {
    needsOperator = true
    stopNow(reason, hasFailed: hasFailed)
  }

  /// - Parameter reason: nil if the node was asked to stop.
  func stopNow(_ reason: String?, hasFailed: Bool = false) {
    if let reason { logger.critical("stopping: \(reason)") }
    guard phase.beginStop(hasFailed: hasFailed) else { return }
    // The tables may stay behind: the next start derives the missing rows from the log.
    timer.cancelTick()
    addresses.listeners.close()
    guard reason == nil else { return sayGoodbye(reason) }
    runtime.input(.stop)
    finishCommits(until: .now() + .milliseconds(Self.lastCommitMilliseconds))
  }

  /// Runs the last turns. A commit that is not durable by the deadline is never acknowledged.
  private func finishCommits(until deadline: NIODeadline) {
    turn()
    guard isRunning, runtime.isCommitting, .now() < deadline else { return sayGoodbye(nil) }
    loop.scheduleTask(in: .milliseconds(1)) { [self] in finishCommits(until: deadline) }
  }

  private func sayGoodbye(_ reason: String?) {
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
    guard phase.endStop() else { return false }
    endBackup(.shuttingDown, "this node is stopping")
    slicer.stop()
    reads.close()
    keyExchange?.file.close()
    disk.close()
    return true
  }
}
