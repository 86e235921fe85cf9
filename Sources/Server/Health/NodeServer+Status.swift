import EventLog
import Gossip
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient
import Storage

/// What a node says of itself.
extension NodeServer {
  /// - Parameter isOnSameHost: whether who asks is on this host, and can dial loopback addresses.
  func status(isOnSameHost: Bool) throws -> NodeStatus {
    restoreTables()
    let inner = replica.status
    // Before the hash: the tables may go on meanwhile, and no lag must mean that the hash is of everything.
    let auditLag = pendingAudit
    // From the first time on, the thread of the tables keeps it up.
    let trades = try disk.tables.tradesHash ?? disk.withFile(filing: false) { try $0.tradesHash().hash }
    if !replica.isBusy { tables.isUrgent = true }
    let now = now()
    // By the time that stamps go by: this node's clock may be off, and what waits may have come from another one.
    let time = replica.time(now).wallMilliseconds
    let age = inner.oldestTentative.map { time - min(time, $0.milliseconds) } ?? 0
    // What is stamped ahead of the time has no age, and waits all the same.
    let lag = inner.tentative > 0 ? max(age, history.waitingMilliseconds) : 0
    var status = NodeStatus(
      name: inner.me.flatMap { replica.registered($0)?.name } ?? name,
      nodeID: configuration.key.publicKey.nodeID.description, clusterID: cluster.description,
      origin: inner.me?.value, view: inner.view, entries: inner.entries, orders: inner.finalOrders,
      fills: inner.finalFills, applied: inner.applied, tentative: inner.tentative,
      finalStamp: inner.finalStamp.value, lagMilliseconds: Int64(clamping: lag),
      bookHash: (replica.healthState.serves ? replica.bookHash() : .zero).description,
      tradesHash: trades.description, vector: sequences(inner.vector), peers: peers(isOnSameHost: isOnSameHost),
      uptimeSeconds: UInt64((NIODeadline.now() - started).nanoseconds / 1_000_000_000),
      version: NodeConfiguration.version)
    status.auditLag = auditLag
    status.journalBytes = disk.journal.writtenBytes
    status.journalLag = disk.journal.number - disk.tables.filed
    status.tablesLock = tables.isLockLogged ? disk.report.lock.map { "\($0.error)" } : nil
    status.missing = inner.missing
    status.snapshotNumber = inner.snapshotNumber
    status.snapshotEntries = inner.snapshotEntries
    status.logBase = disk.store.logBase
    status.restingOrders = UInt64(inner.restingOrders)
    status.applications = inner.applications
    status.rollbacks = inner.rollbacks
    status.rollbackDepthMax = inner.rollbackDepthMax
    status.bookMismatches = inner.bookMismatches
    status.duplicateBatches = inner.duplicateBatches
    status.ready = inner.isReady && !phase.isDiskFull
    status.members = inner.members.map { replica.registered($0)?.name ?? "\($0)" }
    status.obstacle = obstacle
    status.isObserver = !configuration.wantsMembership && inner.me == nil
    status.dropped = droppedNodes(isOnSameHost: isOnSameHost)
    status.clockLeadMilliseconds = clockLeadMilliseconds
    status.walBytes = disk.tables.walBytes
    status.longReader = longReaderText
    status.isWedged = inner.isWedged
    status.isFinalityStopped = watch.isFinalityStopped
    status.awaited = replica.awaitedNodes(now)?.description
    status.viewChanges = inner.viewChanges
    status.quarantined = inner.quarantined
    status.undone = inner.undone
    status.fsyncP50Microseconds = disk.commits.microseconds(perMille: 500)
    status.fsyncP99Microseconds = disk.commits.microseconds(perMille: 990)
    let mutex = replica.joinMutex(now)
    status.joinMutex = JoinMutexStatus(
      holder: mutex.holder?.description,
      holderName: replica.viewValue.origins.last { $0.origin.node == mutex.holder }?.name,
      heldMilliseconds: mutex.heldMicroseconds / 1_000,
      grantsTotal: UInt64(replica.viewValue.leasesUsed), takenTotal: replica.leases.taken,
      usedTotal: replica.leases.used)
    status.queues.unapplied = inner.entries - min(inner.applied, inner.entries)
    status.queues.uncommitted = UInt64(runtime.uncommitted)
    status.queues.audit = status.auditLag
    status.queues.peerBytes = status.peers.reduce(0) { $0 + $1.queuedBytes }
    status.queues.clientBytes = clients.sessions.values.reduce(0) { $0 + UInt64($1.connection.queuedBytes) }
    status.queues.reads = UInt64(clients.reads.count)
    status.cutFrom = cutNames
    status.health = phase.isDiskFull && !phase.isLockedOut ? NodeStatus.diskFull : replica.healthState.description
    let scrub = replica.scrubProgress
    status.scrubPerMille = scrub.perMille
    status.scrubPasses = scrub.passes
    status.scrubEndedMilliseconds = scrub.endedMilliseconds ?? 0
    status.findingsOpen = replica.findings.open
    status.findingsTotal = replica.findings.total
    status.lastFinding = replica.findings.findings.last.map { text(of: $0) } ?? ""
    status.bytesSent = figures.bytesSent
    status.messagesSent = figures.messagesSent
    status.viewEnteredAt = history.viewEnteredAt
    status.events = history.events.map { event in
      var event = event
      event.member = event.origin.flatMap { replica.registered(OriginIndex($0))?.name }
      return event
    }
    status.latencies = latencies
    status.refusals = trust.refusals.totals
    status.isSecure = configuration.isSecure
    status.exposure = exposure
    if configuration.isSecure {
      status.formerMembers = formerMembers.suffix(256).map { FormerMember(name: $0.name, id: $0.shortID) }
    }
    status.pauses = history.pauses
    status.clockMilliseconds = max(time, replica.clockStamp.milliseconds)
    status.tellsRejections = true
    status.tellsAccounts = true
    return status
  }

  private var latencies: NodeLatencies {
    var latencies = NodeLatencies()
    latencies.accepted = figures.commands.accepted
    latencies.final = figures.commands.final
    latencies.sync = disk.commits.all
    return latencies
  }

  /// Of every origin that was ever admitted, those that have written nothing, too.
  private func sequences(_ vector: VersionVector) -> [UInt64] {
    let count = max(vector.sequences.count, replica.viewValue.origins.count)
    return (0..<count).map { vector[OriginIndex(UInt32($0))] }
  }

  func peers(isOnSameHost: Bool) -> [PeerStatus] {
    let me = replica.member
    var linked: [(origin: OriginIndex?, bytes: Int)] = []
    for (index, link) in network.links.enumerated() {
      guard let link else { continue }
      linked.append((replica.origin(of: PeerIndex(UInt32(index))), link.queuedBytes))
    }
    return replica.viewValue.members.map(\.origin).filter { $0 != me }.map { origin in
      let link = linked.first { $0.origin == origin }
      return PeerStatus(
        origin: origin.value, name: replica.registered(origin)?.name ?? "",
        address: replica.address(of: origin, onSameHost: isOnSameHost) ?? "",
        connected: link != nil, queuedBytes: UInt64(link?.bytes ?? 0))
    }
  }
}
