import Logging
import NIOCore
import NIOPosix
import Replica
import RialtoClient
import Runtime
import Synchronization

/// One running node: a runtime that is connected to real storage, sockets and the system clock.
///
/// It creates the node's components, calls them in each turn and timer tick, and starts and stops them. A component
/// owns its state, and is given the components that it needs, never the server itself. Everything runs on one event
/// loop.
public final class NodeServer: NodePart, @unchecked Sendable {
  // First, so that its offset does not change when other parts change size.
  /// Where a command on this host reaches this node.
  public let address: Address
  let group: MultiThreadedEventLoopGroup
  let stopped: EventLoopPromise<String?>
  /// False once the event loop takes no more tasks.
  let hasLoop = Mutex(true)
  let life: Lifecycle
  let driver: ReplicaDriver
  let health: HealthMonitor
  let outline: OutlineReporter?
  private let host: NodeHost

  // The disk, and what follows from final entries
  let disk: NodeDisk
  let history: HistoryKeeper
  let readModel: NodeReadModel
  let finalFeed: FinalFeed
  let retention: HistoryRetention
  let backups: BackupService

  // Connections and peers
  let addresses: NodeAddresses
  let outbox = Outbox()
  let connections: ConnectionTable
  let connector: Connector
  let links: PeerLinks
  let access: AccessControl
  let keys: KeySharing
  let rotation: SecretRotation
  let members: MemberChanges
  let extents: ExtentExchange
  let lostDisks: LostDisks
  let payouts: PayoutLock

  // Clients
  let sessions: ClientSessions
  let orders: OrderIntake
  let commands: CommandHandler
  let batcher: Batcher
  let market = MarketSubscriptions()
  let followers: FinalSubscriptions
  let subscriptions: SubscriptionHandler
  let reads: Gatekeeper
  let stages: ReadStages
  let hashReads: BookHashReads
  let ledgerReads: LedgerReads
  let comparisons: Comparisons

  init(
    configuration: NodeConfiguration, group: MultiThreadedEventLoopGroup, meter: TurnMeter, disk: NodeDisk,
    settings: ReplicaConfiguration, addresses: NodeAddresses, expelled: [PublicKey], incidents: KnownIncidents,
    secrets: SecretRecords
  ) {
    (self.group, self.disk, self.addresses) = (group, disk, addresses)
    let (loop, logger) = (group.next(), configuration.logger)
    address = addresses.local
    stopped = loop.makePromise(of: String?.self)
    let runtime = Runtime<NodeHost>(settings, signatures: configuration.key)
    runtime.retainedEntries = configuration.retainedEntries
    life = Lifecycle(disk, logger)
    driver = ReplicaDriver(runtime, life, meter, on: loop, configuration)
    health = HealthMonitor(configuration)
    sessions = ClientSessions(outbox: outbox, logger: logger)
    orders = OrderIntake { [sessions] in sessions[$0]?.holder }
    connections = ConnectionTable(sessions: sessions, logger: logger)
    links = PeerLinks(driver, outbox)
    access = AccessControl(driver, disk, sessions, connections, links, expelled: expelled)
    rotation = SecretRotation(driver, disk, links, access, secrets)
    reads = Gatekeeper(driver, life, disk, health)
    history = HistoryKeeper(disk, configuration)
    readModel = NodeReadModel(configuration.genesis.tradeIDs)
    followers = FinalSubscriptions(readModel: readModel, memoryUse: configuration.memoryUse)
    let dials = DialHistory(logger: logger)
    let peerQueries = PeerQueries(configuration, group: group)
    let historyRepair = HistoryRepair(disk, history, reads, peerQueries, logger: logger)

    payouts = PayoutLock(driver, links, incidents)
    lostDisks = LostDisks(driver, links, access, SecondCluster(driver, group, disk, links, access))
    extents = ExtentExchange(driver, disk, links, payouts, lostDisks)
    let readiness = Readiness(driver, disk, health, lostDisks, life.leaving)
    outline = OutlineReporter(driver, links, health, readiness)
    members = MemberChanges(driver, life, disk, addresses, links, access)
    finalFeed = FinalFeed(driver, disk, history, readModel, links, market, followers, reads, peerQueries, historyRepair)
    retention = HistoryRetention(driver, history, links, disk, peerQueries)

    let quorum = QuorumReads(readiness, reads, followers)
    hashReads = BookHashReads(driver, reads)
    let auditor = FundsAuditor(driver, reads)
    let tradesHash = TradesHashReader(driver, life, disk, reads)
    stages = ReadStages(driver, disk, history, readiness, reads, auditor, tradesHash, readModel)
    let orderReads = OrderReads(driver, disk, history, readModel, links, peerQueries, reads, quorum)
    let forgotten = ForgottenTransferReads(driver, orderReads, quorum)
    ledgerReads = LedgerReads(driver, payouts, followers, reads, quorum, hashReads, auditor, forgotten)
    let statementReads = StatementReads(driver, payouts, retention, quorum, orderReads, forgotten)
    let exportReads = ExportReads(driver, history, health, payouts, readiness, retention, reads, forgotten)
    comparisons = Comparisons(driver, disk, history, readModel, reads, hashReads)
    let faults = FaultInjection(driver, disk, health, links)

    commands = CommandHandler(
      driver, life, disk, outbox, sessions, orders, access, payouts, lostDisks, readiness,
      TransferCheck(driver, orders, access, reads))
    batcher = Batcher(driver, life, disk, outbox, orders, commands)
    keys = KeySharing(driver, links, access, batcher)
    backups = BackupService(driver, disk, history, reads, keys)
    // `readiness` is last: it explains an obstacle with what the others have reported.
    let statusReporter = StatusReporter(
      driver, reads: reads, hashReads: hashReads, tradesHash: tradesHash,
      sources: [
        disk, history, retention, backups, addresses, links, access, keys, lostDisks, payouts, sessions, orders,
        commands, reads, health, rotation, lostDisks.secondCluster, readiness,
      ])
    let readModelReads = ReadModelReads(driver, readModel, readiness, reads)
    let queries = QueryRouter(
      driver, disk, reads, members, keys, backups, quorum, hashReads, links, history, ledgerReads, orderReads,
      statementReads, exportReads, readModelReads, comparisons, faults, statusReporter, payouts)
    subscriptions = SubscriptionHandler(driver, sessions, market, followers, reads)
    let requests = RequestRouter(
      driver, sessions, access, orders, batcher, followers, reads, hashReads, commands, queries, subscriptions)

    let linkHandler = LinkHandler(
      driver, addresses, links, dials, access, payouts, lostDisks, extents, members, keys, health,
      JoinerCheck(driver, group, addresses), rotation)
    let renewal = InvitationRenewal(driver, life, group, disk, dials, access)
    connector = Connector(
      driver, life, group, health, addresses, sessions, connections, links, dials, access, lostDisks, renewal,
      linkHandler, requests)
    host = NodeHost(
      driver, life, disk, health, addresses, outbox, links, reads, members, finalFeed, retention, commands, connector)
    runtime.attach(host)
    followLifecycle()
    takeTurns()
  }

  var runtime: Runtime<NodeHost> { driver.runtime }
  var loop: any EventLoop { driver.loop }
  var meter: TurnMeter { driver.meter }

  public var name: String { configuration.name }
  public var clusterID: Hash256 { driver.cluster }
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
  /// Whether the node has stopped for a cause that a restart would meet again. Read it after `waitUntilStopped`.
  package var needsOperator: Bool { life.needsOperator }

  /// Replaces the keys of the key file, and drops the clients whose key is gone or has changed.
  public func setKeys(_ keys: [AccountKey]) {
    loop.execute { [self] in
      access.setKeys(keys)
      access.reviewConnections()
    }
  }

  /// Replaces the secret, and drops the clients that have proved a line which is gone.
  package func setClusterSecret(_ secret: ClusterSecret) {
    loop.execute { [self] in rotation.setSecret(secret) }
  }

  /// Whether this node has the cluster's keys. Any thread may ask.
  package var sharesKeys: Bool { configuration.sharesKeys }
}
