import EventLog
import Membership
import NIOCore
import Replica
import RialtoClient

/// Collects a node's status from its parts.
final class StatusReporter: NodePart {
  /// A status names at most this many dropped nodes.
  private static let droppedMax = 64

  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let history: HistoryKeeper
  private let health: HealthMonitor
  private let addresses: NodeAddresses
  private let sessions: ClientSessions
  private let links: PeerLinks
  private let access: AccessControl
  private let orders: OrderIntake
  private let reads: Gatekeeper
  private let payouts: PayoutLock
  private let lostDisks: LostDisks
  private let readiness: Readiness
  private let retention: HistoryRetention
  private let backups: BackupService
  private let hashReads: BookHashReads
  private let commands: CommandHandler
  private let keys: KeySharing
  private let started = NIODeadline.now()

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ history: HistoryKeeper, _ health: HealthMonitor,
    _ addresses: NodeAddresses, _ sessions: ClientSessions, _ links: PeerLinks, _ access: AccessControl,
    _ orders: OrderIntake, _ reads: Gatekeeper, _ payouts: PayoutLock, _ lostDisks: LostDisks, _ readiness: Readiness,
    _ retention: HistoryRetention, _ backups: BackupService, _ hashReads: BookHashReads, _ commands: CommandHandler,
    _ keys: KeySharing
  ) {
    (self.driver, self.disk, self.history, self.health, self.addresses) = (driver, disk, history, health, addresses)
    (self.sessions, self.links, self.access, self.orders, self.reads) = (sessions, links, access, orders, reads)
    (self.payouts, self.lostDisks, self.readiness, self.retention) = (payouts, lostDisks, readiness, retention)
    (self.backups, self.hashReads, self.commands, self.keys) = (backups, hashReads, commands, keys)
  }

  /// - Parameter trades: nil for a brief status.
  func send(_ call: ClientCall, trades: TradesHashReader.Reading?) {
    reads.admit(hashReads.needs(of: .wrong), call) { [self] admission in
      var status = briefStatus(isOnSameHost: call.session.connection.isOnSameHost, admission)
      if let trades {
        status.tradesHash = (trades.hash ?? .zero).description
        // A lag of 0 promises that the hash covers every final fill.
        if status.auditLag == 0, trades.fills != disk.history.counts.fills {
          (status.auditLag, status.queues.audit) = (1, 1)
        }
      }
      if !showsDetails(to: call.session) {
        let last = replica.findings.findings.last.map(FindingFormatter(replica, admission).report)
        status = status.summary(lastFinding: last)
      }
      call.answerIfFits(QueryAnswer.status(status))
    }
  }

  func sendFindings(_ call: ClientCall, _ admission: Admission) {
    let findings = replica.findings.findings.map(FindingFormatter(replica, admission).report)
    call.answerIfFits(QueryAnswer.findings(showsDetails(to: call.session) ? findings : findings.map(\.summary)))
  }

  private func showsDetails(to session: ClientSession) -> Bool {
    session.audience.seesDetails(isSecure: configuration.isSecure)
  }

  var progress: NodeProgress {
    let inner = replica.status
    return NodeProgress(
      finalEntries: inner.entries - min(inner.entries, inner.tentative), behindEntries: history.lag(replica),
      restingOrders: UInt64(inner.restingOrders), isLocked: history.others.holdsLock)
  }

  /// The status without the hash of the trades.
  /// - Parameter isOnSameHost: whether the client is on this host, and can dial loopback addresses.
  private func briefStatus(isOnSameHost: Bool, _ admission: Admission) -> NodeStatus {
    driver.meter.begin(.status)
    let inner = replica.status
    let now = driver.now()
    // In the cluster's time: this node's clock may be off, and the oldest entry may come from another node.
    let time = replica.time(now).wallMilliseconds
    let age = inner.oldestTentative.map { time - min(time, $0.milliseconds) } ?? 0
    // An entry with a timestamp in the future has no age, but it is still waiting.
    let lag = inner.tentative > 0 ? max(age, health.history.waitingMilliseconds) : 0
    let logs = logExtents(from: OriginIndex(0), inner.vector, admission)
    var status = NodeStatus(
      name: inner.me.flatMap { replica.registered($0)?.name } ?? configuration.name,
      nodeID: configuration.key.publicKey.nodeID.description, clusterID: driver.cluster.description,
      origin: inner.me?.value, view: inner.view, entries: inner.entries, orders: inner.finalOrders,
      fills: inner.finalFills, applied: inner.applied, tentative: inner.tentative,
      finalStamp: inner.finalStamp.value, lagMilliseconds: Int64(clamping: lag),
      bookHash: (replica.healthState.serves ? replica.bookHash() : .zero).description,
      tradesHash: "", vector: logs.held, peers: peers(isOnSameHost: isOnSameHost),
      uptimeSeconds: UInt64((NIODeadline.now() - started).nanoseconds / 1_000_000_000),
      version: NodeConfiguration.version)
    status.auditLag = history.lag(replica)
    status.journalBytes = disk.journal.writtenBytes
    status.journalLag = disk.journal.number - disk.history.filed
    status.tablesLock = history.others.lockText
    retention.addHistory(to: &status, admission)
    status.lastBackupMilliseconds = backups.lastBackupMilliseconds
    status.missing = inner.missing
    status.snapshotNumber = inner.snapshotNumber
    status.snapshotEntries = inner.snapshotEntries
    status.logBase = logs.dropped
    if logs.hasMore {
      status.vectorHash = inner.vector.hash(SHA256()).description
      status.compactedEntries = admission.file.logBase.reduce(0, +)
    }
    status.restingOrders = UInt64(inner.restingOrders)
    status.applications = inner.applications
    status.rollbacks = inner.rollbacks
    status.rollbackDepthMax = inner.rollbackDepthMax
    status.bookMismatches = inner.bookMismatches
    status.duplicateBatches = inner.duplicateBatches
    status.ready = inner.isReady && phase.outage == nil
    status.members = names(inner.members)
    addWriters(to: &status, inner, now: now)
    status.obstacle = readiness.obstacle
    status.lostDisks = lostDisks.names
    if !lostDisks.names.isEmpty { status.ready = false }
    payouts.addIncidents(to: &status)
    status.isObserver = !configuration.wantsMembership && inner.me == nil
    status.dropped = absentNodes.prefix(Self.droppedMax).reversed().map { origin, node in
      MissingNode(name: node.name, address: replica.address(of: origin, onSameHost: isOnSameHost) ?? "")
    }
    status.clockLeadMilliseconds = replica.clockLeadMilliseconds(now)
    status.walBytes = disk.history.walBytes
    status.longReader = history.others.longReaderText
    status.isWedged = inner.isWedged
    status.staleness = readiness.staleness
    status.isFinalityStopped = health.isFinalityStopped
    status.awaited = replica.awaitedNodes(now)?.description
    status.viewChanges = inner.viewChanges
    status.quarantined = inner.quarantined
    status.undone = inner.undone
    status.fsyncP50Microseconds = disk.commits.microseconds(perMille: 500)
    status.syncMilliseconds = disk.syncer.busyMilliseconds
    status.fsyncP99Microseconds = disk.commits.microseconds(perMille: 990)
    let mutex = replica.joinMutex(now)
    status.joinMutex = JoinMutexStatus(
      holder: mutex.holder?.description,
      holderName: mutex.holder.flatMap { holder in replica.viewValue.origins.last { $0.origin.node == holder }?.name },
      heldMilliseconds: mutex.heldMicroseconds / 1_000,
      grantsTotal: UInt64(replica.viewValue.leasesUsed), takenTotal: replica.leases.taken,
      usedTotal: replica.leases.used)
    status.joinMutex.lastHolderName = replica.viewValue.origins.last { $0.leaseRound > 0 }?.name
    status.queues.unapplied = inner.entries - min(inner.applied, inner.entries)
    status.queues.uncommitted = UInt64(driver.runtime.uncommitted)
    status.queues.audit = status.auditLag
    status.queues.peerBytes = status.peers.reduce(0) { $0 + $1.queuedBytes }
    status.queues.clientBytes = sessions.all.reduce(0) { $0 + UInt64($1.connection.queuedBytes) }
    status.queues.reads = UInt64(reads.readsAwaitingBook)
    status.cutFrom = links.cutNames(in: replica.viewValue)
    status.health = phase.outage == .full ? NodeStatus.diskFull : replica.healthState.description
    let scrub = replica.scrubProgress
    status.scrubPerMille = scrub.perMille
    status.scrubPasses = scrub.passes
    status.scrubEndedMilliseconds = scrub.endedMilliseconds ?? 0
    status.findingsOpen = replica.findings.open
    status.findingsTotal = replica.findings.total
    status.lastFinding = replica.findings.findings.last.map { FindingFormatter(replica, admission).text(of: $0) } ?? ""
    links.addTraffic(to: &status.cluster)
    status.viewEnteredAt = health.history.viewEnteredAt
    status.events = health.history.events.map { event in
      var event = event
      event.member = event.origin.flatMap { replica.registered(OriginIndex($0))?.name }
      return event
    }
    status.latencies = latencies
    status.refusals = access.refusals.totals
    status.isSecure = configuration.isSecure
    status.exposure = addresses.exposure
    if configuration.isSecure {
      status.formerMembers = access.roster.formerMembers.suffix(256).map { FormerMember(name: $0.name, id: $0.shortID) }
    }
    status.pauses = health.history.pauses
    status.clockMilliseconds = max(time, replica.clockStamp.milliseconds)
    addCounts(to: &status, asOf: Stamp(milliseconds: time))
    addSnapshots(to: &status, replica.snapshotStatus(now))
    status.obstacle = status.obstacle ?? commands.memory.refusal?.text
    blameDisk(&status)
    driver.meter.add(to: &status.condition)
    return status
  }

  /// Adds the counts that have a limit, most of which `ClusterLimit` reads.
  private func addCounts(to status: inout NodeStatus, asOf stamp: Stamp) {
    status.transfersMax = Limits.transfersMax
    if configuration.isSecure { status.keyCount = keys.validKeyCount }
    status.keyFileFault = keys.fileFault
    guard replica.healthState.serves else { return }
    replica.withBook { book in
      (status.transfers, status.assets) = (book.transferCount, book.assets.count)
      (status.cancelAfters, status.instrumentCount) = (book.deadlineCount, book.instrumentCount)
      (status.accountsWithTerms, status.incidentRecords) = (book.accountsWithTerms, book.incidentRecords.count)
      if book.queueServedStamp != nil { status.hasQueuedOrders = true }
      let ids = book.rememberedIDs(asOf: stamp)
      (status.clientOrderIDs, status.clientOrderIDsMax) = (ids.count, ids.countMax)
      status.clientOrderIDSeconds = ids.seconds
    }
  }

  private func addSnapshots(to status: inout NodeStatus, _ snapshots: SnapshotStatus) {
    status.snapshotBytes = Int(snapshots.byteCount)
    status.overdueSnapshot = snapshots.overdue?.text
    status.droppedSnapshots = Dictionary(
      uniqueKeysWithValues: SnapshotObstacle.allCases.map { ($0.rawValue, snapshots.dropped[$0] ?? 0) })
  }

  /// Names a sync that lasts as the obstacle, and a slow one as the likely reason why this node is no writer.
  private func blameDisk(_ status: inout NodeStatus) {
    let last = disk.commits.lastMicroseconds
    if status.isSyncStalled, phase == .running {
      let seconds = ((status.syncMilliseconds ?? 0) / 1_000).grouped
      status.obstacle = "this node has waited \(seconds) s for a sync, and acks nothing until it ends; check its disk"
    } else if status.onlyFollows, last >= configuration.writers.dropAfterMicroseconds {
      status.obstacle? += " (its last sync took \((last / 1_000).grouped) ms)"
    }
  }

  private func names(_ origins: [OriginIndex]) -> [String] { origins.map { replica.registered($0)?.name ?? "\($0)" } }

  private func addWriters(to status: inout NodeStatus, _ inner: ReplicaStatus, now: LogicalTime) {
    status.isWriter = replica.isWriter
    // A node stops writing as soon as it hears of the decision, before it has entered that view.
    status.writers = names(inner.writers.filter { $0 != inner.me || replica.isWriter })
    // A node that has no majority and is no member hears no promises, not even those of healthy members.
    status.holdingUp = inner.me == nil && !replica.hearsMajority ? [] : names(replica.holdingUp(now))
    status.writersDropped = inner.writersDropped
    status.writerChanges = health.history.writerChanges.map {
      WriterChange(member: names([$0.origin])[0], writes: $0.writes, view: $0.view, at: $0.at)
    }
    status.rules = inner.rules.rawValue
    if inner.rules < configuration.rulesMax { status.upgradeAwaits = nodesToUpgrade(to: configuration.rulesMax) }
    status.origins = replica.viewValue.origins.count
    status.originsMax = replica.viewValue.originsMax
  }

  /// The members that are away, and the linked nodes that have an older program.
  private func nodesToUpgrade(to rules: Rules) -> [String] {
    let linked = links.all.compactMap { replica.origin(of: $0.peer) }
    let away = replica.viewValue.members.map(\.origin).filter { $0 != replica.member && !linked.contains($0) }
    let older = links.all.map(\.peer).filter { replica.rules(of: $0) ?? .minimum < rules }.map { peer in
      guard replica.origin(of: peer) == nil, let link = links[peer] else { return links.name(of: peer) }
      return "\(links.name(of: peer)) from \(link.remote?.host ?? "an unknown host")"
    }
    return Set(names(away) + older).sorted()
  }

  /// The missing nodes that `peers` does not show as such. A node that is no member need not be linked to every
  /// member, so it misses only those that do not write either.
  private var absentNodes: [Roster.Node] {
    guard replica.member == nil else { return access.roster.dropped }
    let linked = links.all.compactMap { replica.origin(of: $0.peer) }
    let own = configuration.key.publicKey
    return access.roster.members.filter { origin, node in
      !replica.viewValue.isWriter(origin) && !linked.contains(origin) && node.publicKey != own
    } + access.roster.dropped
  }

  private var latencies: NodeLatencies {
    var latencies = NodeLatencies()
    latencies.accepted = orders.times.accepted
    latencies.final = orders.times.final
    latencies.sync = disk.commits.all
    return latencies
  }

  /// Includes every origin that was ever admitted, even one that has written nothing.
  func logExtents(from first: OriginIndex, _ held: VersionVector, _ admission: Admission) -> LogExtents {
    let count = max(held.ends.last.map { $0.origin.int + 1 } ?? 0, replica.viewValue.origins.count)
    let origins = (0..<count).dropFirst(first.int).prefix(NodeStatus.listedOriginsMax).map { OriginIndex(UInt32($0)) }
    let store = admission.file
    return LogExtents(
      held: origins.map { held[$0] },
      dropped: VersionVector(origins.map { store.base(of: $0)?.head.sequence ?? 0 }).sequences,
      hasMore: first.int + origins.count < count)
  }

  func peers(isOnSameHost: Bool) -> [PeerStatus] {
    let me = replica.member
    let linked = links.all.map {
      (peer: $0.peer, origin: replica.origin(of: $0.peer), bytes: $0.link.queuedBytes)
    }
    return replica.viewValue.members.map(\.origin).filter { $0 != me }.map { origin in
      let link = linked.first { $0.origin == origin }
      var peer = PeerStatus(
        origin: origin.value, name: replica.registered(origin)?.name ?? "",
        address: replica.address(of: origin, onSameHost: isOnSameHost) ?? "",
        connected: link != nil, queuedBytes: UInt64(link?.bytes ?? 0))
      peer.publicKey = replica.registered(origin)?.publicKey.description
      if let link { peer.gossips = replica.gossip.gossips(with: link.peer) } else { peer.gossips = false }
      return peer
    }
  }
}
