import EventLog
import Membership
import NIOCore
import Replica
import RialtoClient

/// A component that reports its own fields of the node's status.
protocol StatusSource {
  func addStatus(to status: inout NodeStatus, _ context: StatusContext)
}

struct StatusContext {
  let driver: ReplicaDriver
  let replica: ReplicaStatus
  let admission: Admission
  /// Whether the client is on this host, and can dial loopback addresses.
  let isOnSameHost: Bool
}

/// Answers a client with the node's status: that of the replica, to which each `StatusSource` adds its own.
final class StatusReporter: NodePart {
  let driver: ReplicaDriver
  private let reads: Gatekeeper
  private let hashReads: BookHashReads
  private let tradesHash: TradesHashReader
  private let sources: [any StatusSource]
  private let started = NIODeadline.now()

  /// - Parameter sources: they report in this order.
  init(
    _ driver: ReplicaDriver, reads: Gatekeeper, hashReads: BookHashReads, tradesHash: TradesHashReader,
    sources: [any StatusSource]
  ) {
    (self.driver, self.reads, self.hashReads) = (driver, reads, hashReads)
    (self.tradesHash, self.sources) = (tradesHash, sources)
  }

  func send(_ call: ClientCall, _ admission: Admission) throws {
    send(call, trades: try tradesHash.reading(for: admission))
  }

  /// Leaves out the hash of the trades.
  func sendBrief(_ call: ClientCall) { send(call, trades: nil) }

  private func send(_ call: ClientCall, trades: TradesHashReader.Reading?) {
    reads.admit(hashReads.needs(of: .wrong), call) { [self] admission in
      driver.meter.begin(.status)
      let context = StatusContext(
        driver: driver, replica: replica.status, admission: admission,
        isOnSameHost: call.session.connection.isOnSameHost)
      var status = replicaStatus(context.replica, admission)
      for source in sources { source.addStatus(to: &status, context) }
      if let trades { tradesHash.add(trades, to: &status) }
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

  private func replicaStatus(_ inner: ReplicaStatus, _ admission: Admission) -> NodeStatus {
    let now = driver.now()
    // In the cluster's time: this node's clock may be off, and the oldest entry may come from another node.
    let time = replica.time(now).wallMilliseconds
    let age = inner.oldestTentative.map { time - min(time, $0.milliseconds) } ?? 0
    let logs = replica.logExtents(from: OriginIndex(0), inner.vector, admission)
    var status = NodeStatus(
      name: inner.me.flatMap { replica.registered($0)?.name } ?? configuration.name,
      nodeID: configuration.key.publicKey.nodeID.description, clusterID: driver.cluster.description,
      origin: inner.me?.value, view: inner.view, entries: inner.entries, orders: inner.finalOrders,
      fills: inner.finalFills, applied: inner.applied, tentative: inner.tentative,
      finalStamp: inner.finalStamp.value, lagMilliseconds: Int64(clamping: inner.tentative > 0 ? age : 0),
      bookHash: (replica.healthState.serves ? replica.bookHash() : .zero).description,
      tradesHash: "", vector: logs.held, peers: [],
      uptimeSeconds: UInt64((NIODeadline.now() - started).nanoseconds / 1_000_000_000),
      version: NodeConfiguration.version)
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
    status.members = replica.names(of: inner.members)
    addWriters(to: &status, inner, now: now)
    status.isObserver = !configuration.wantsMembership && inner.me == nil
    status.clockLeadMilliseconds = replica.clockLeadMilliseconds(now)
    status.isWedged = inner.isWedged
    status.awaited = replica.awaitedNodes(now)?.description
    status.viewChanges = inner.viewChanges
    status.quarantined = inner.quarantined
    status.undone = inner.undone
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
    status.health = phase.outage == .full ? NodeStatus.diskFull : replica.healthState.description
    let scrub = replica.scrubProgress
    status.scrubPerMille = scrub.perMille
    status.scrubPasses = scrub.passes
    status.scrubEndedMilliseconds = scrub.endedMilliseconds ?? 0
    status.findingsOpen = replica.findings.open
    status.findingsTotal = replica.findings.total
    status.lastFinding = replica.findings.findings.last.map { FindingFormatter(replica, admission).text(of: $0) } ?? ""
    status.clockMilliseconds = max(time, replica.clockStamp.milliseconds)
    addCounts(to: &status, asOf: Stamp(milliseconds: time))
    addSnapshots(to: &status, replica.snapshotStatus(now))
    driver.meter.add(to: &status.condition)
    return status
  }

  /// Adds the counts that have a limit, most of which `ClusterLimit` reads.
  private func addCounts(to status: inout NodeStatus, asOf stamp: Stamp) {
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

  private func addWriters(to status: inout NodeStatus, _ inner: ReplicaStatus, now: LogicalTime) {
    status.isWriter = replica.isWriter
    // A node stops writing as soon as it hears of the decision, before it has entered that view.
    status.writers = replica.names(of: inner.writers.filter { $0 != inner.me || replica.isWriter })
    // A node that has no majority and is no member hears no promises, not even those of healthy members.
    status.holdingUp = inner.me == nil && !replica.hearsMajority ? [] : replica.names(of: replica.holdingUp(now))
    status.writersDropped = inner.writersDropped
    status.rules = inner.rules.rawValue
    status.origins = replica.viewValue.origins.count
    status.originsMax = replica.viewValue.originsMax
  }
}

extension Replica {
  func names(of origins: [OriginIndex]) -> [String] { origins.map { registered($0)?.name ?? "\($0)" } }

  /// Includes every origin that was ever admitted, even one that has written nothing.
  func logExtents(from first: OriginIndex, _ held: VersionVector, _ admission: Admission) -> LogExtents {
    let count = max(held.ends.last.map { $0.origin.int + 1 } ?? 0, viewValue.origins.count)
    let origins = (0..<count).dropFirst(first.int).prefix(NodeStatus.listedOriginsMax).map { OriginIndex(UInt32($0)) }
    let store = admission.file
    return LogExtents(
      held: origins.map { held[$0] },
      dropped: VersionVector(origins.map { store.base(of: $0)?.head.sequence ?? 0 }).sequences,
      hasMore: first.int + origins.count < count)
  }
}
