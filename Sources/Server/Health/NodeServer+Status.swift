import EventLog
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient
import Storage

/// Collects a node's status from its parts.
extension NodeServer {
  /// A status names at most this many dropped nodes.
  private static let droppedMax = 64

  /// - Parameter isOnSameHost: whether the client is on this host, and can dial loopback addresses.
  func status(isOnSameHost: Bool) throws -> NodeStatus {
    tableReader.restoreChangedRows()
    let inner = replica.status
    // Before the hash: the tables may advance meanwhile, and a lag of 0 must mean that the hash covers everything.
    let auditLag = tables.lag(replica)
    // After the first request, the thread of the tables keeps it up to date.
    let trades = try disk.tables.tradesHash ?? disk.withFile(filing: false) { try $0.tradesHash().hash }
    if !replica.isBusy { tables.hurry() }
    let now = now()
    // In the cluster's time: this node's clock may be off, and the oldest entry may come from another node.
    let time = replica.time(now).wallMilliseconds
    let age = inner.oldestTentative.map { time - min(time, $0.milliseconds) } ?? 0
    // An entry with a stamp in the future has no age, but it still waits.
    let lag = inner.tentative > 0 ? max(age, health.history.waitingMilliseconds) : 0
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
    status.tablesLock = tables.others.lockText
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
    status.ready = inner.isReady && phase.outage == nil
    status.members = inner.members.map { replica.registered($0)?.name ?? "\($0)" }
    status.obstacle = health.obstacle(replica, phase, now: now, leaving)
    status.isObserver = !configuration.wantsMembership && inner.me == nil
    status.dropped = roster.dropped.prefix(Self.droppedMax).reversed().map { origin, node in
      MissingNode(name: node.name, address: replica.address(of: origin, onSameHost: isOnSameHost) ?? "")
    }
    status.clockLeadMilliseconds = replica.clockLeadMilliseconds(now)
    status.walBytes = disk.tables.walBytes
    status.longReader = tables.others.longReaderText
    status.isWedged = inner.isWedged
    status.isFinalityStopped = health.isFinalityStopped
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
    status.queues.clientBytes = sessions.all.reduce(0) { $0 + UInt64($1.connection.queuedBytes) }
    status.queues.reads = UInt64(reads.count)
    status.cutFrom = links.cutNames(in: replica.viewValue)
    status.health = phase.outage == .full ? NodeStatus.diskFull : replica.healthState.description
    let scrub = replica.scrubProgress
    status.scrubPerMille = scrub.perMille
    status.scrubPasses = scrub.passes
    status.scrubEndedMilliseconds = scrub.endedMilliseconds ?? 0
    status.findingsOpen = replica.findings.open
    status.findingsTotal = replica.findings.total
    status.lastFinding = replica.findings.findings.last.map { FindingFormatter(replica, disk).text(of: $0) } ?? ""
    status.bytesSent = links.bytesSent
    status.messagesSent = links.messagesSent
    status.viewEnteredAt = health.history.viewEnteredAt
    status.events = health.history.events.map { event in
      var event = event
      event.member = event.origin.flatMap { replica.registered(OriginIndex($0))?.name }
      return event
    }
    status.latencies = latencies
    status.refusals = access.refusals.totals
    status.isSecure = configuration.isSecure
    status.exposure = exposure
    if configuration.isSecure {
      status.formerMembers = roster.formerMembers.suffix(256).map { FormerMember(name: $0.name, id: $0.shortID) }
    }
    status.pauses = health.history.pauses
    status.clockMilliseconds = max(time, replica.clockStamp.milliseconds)
    status.tellsRejections = true
    status.tellsAccounts = true
    return status
  }

  private var latencies: NodeLatencies {
    var latencies = NodeLatencies()
    latencies.accepted = orders.times.accepted
    latencies.final = orders.times.final
    latencies.sync = disk.commits.all
    return latencies
  }

  /// Includes every origin that was ever admitted, even one that has written nothing.
  private func sequences(_ vector: VersionVector) -> [UInt64] {
    let count = max(vector.sequences.count, replica.viewValue.origins.count)
    return (0..<count).map { vector[OriginIndex(UInt32($0))] }
  }

  func peers(isOnSameHost: Bool) -> [PeerStatus] {
    let me = replica.member
    let linked = links.all.map { (origin: replica.origin(of: $0.peer), bytes: $0.link.queuedBytes) }
    return replica.viewValue.members.map(\.origin).filter { $0 != me }.map { origin in
      let link = linked.first { $0.origin == origin }
      return PeerStatus(
        origin: origin.value, name: replica.registered(origin)?.name ?? "",
        address: replica.address(of: origin, onSameHost: isOnSameHost) ?? "",
        connected: link != nil, queuedBytes: UInt64(link?.bytes ?? 0))
    }
  }
}
