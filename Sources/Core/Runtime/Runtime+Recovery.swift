import EventLog
import Membership
import Primitives
import Replica

/// From a disk to a replica.
extension Runtime {
  /// Words of final events that a replica holds while it reads its log, before they go into the history.
  private static var finalWordsHeldMax: Int { 1 << 18 }

  /// A snapshot in one piece. Its book then takes the memory that its pieces had.
  private typealias JoinedSnapshot = (info: SnapshotInfo, bases: [LogBase], bytes: [UInt8])

  /// Starts the replica from the newest good snapshot and reads the log above it.
  ///
  /// Entries that were final before are final at once: those in the history, and those below the newest stored
  /// checkpoint or final transfer, whose records follow their entries. The history may lag. If the log is damaged or
  /// lacks entries that the history has, it is read a second time. Nothing that a lost entry could precede is final
  /// then, or the entry would be refused when peers resend it.
  ///
  /// A node that has lost acknowledged entries is no longer the member that acknowledged them, and rejoins as a new
  /// origin. A sole member has no peer to fetch from: damage to its own log is an error that an operator must resolve.
  /// - Returns: what was lost, for `begin`.
  package func recover(_ original: ReplicaConfiguration) throws -> [LogHole] {
    var settings = original
    let disk = host.disk
    let snapshot = try usableSnapshot(settings)
    var closed = max(settings.finalTransfer, settings.checkpoint.map { Checkpoint.lastStamp($0.number) } ?? .zero)
    if snapshot == nil, disk.isCompacted {
      host.noticed(.baseLost)
      // First: once the log is gone, no start sees any more that there was one.
      try replaceToken(&settings)
      closed = .zero
      try disk.forgetLog()
    }
    settings.snapshots = disk.snapshots
    let bases = snapshot?.bases ?? []
    var finality = RecoveredFinality(
      origins: settings.records.view.value.origins.count, historyPosition: disk.historyKey,
      auditedEntries: disk.historyEntries, base: bases)
    settings.finalStamp = settings.seam(
      .finalAtStart, max(finality.finalStamp, closed), with: original.bootMilliseconds)
    var report = try readLog(&settings, snapshot) { finality.read($0) }
    for damage in report.damages {
      // A node fetches what a view rests on before it stores that view. After a crash between the two, the start of a
      // new origin's chain is not known, so its first batch cannot be checked. Nothing of it was acknowledged.
      let isEarly = damage.origin.int >= settings.records.view.value.origins.count && damage.isAtChainStart
      host.noticed(isEarly ? .earlyBatches(damage.origin, count: damage.batchesLost) : .logDamaged(damage))
    }
    var lost = report.damages.map { LogHole(cutOffBy: $0) }
    let lowered = settings.seam(.loweredFinal, finality.loweredFinalStamp)
    if lowered != nil { lost += disk.lostEnds(besides: lost) }
    if settings.seam(.secondRead, lowered != nil || !report.damages.isEmpty) {
      settings.finalStamp = lowered ?? finality.finalStamp
      try disk.keep([], removing: RecordKey.ofFinality)
      report = try readLog(&settings, snapshot) { _ in }
    }
    host.noticed(.logRead(report, snapshot: snapshot?.info.number ?? 0))
    return lost
  }

  /// After `recover`: the replica begins to act.
  package func begin(without lost: [LogHole]) throws {
    applyRecovered(before: nil)
    input(.recovered)
    for hole in lost { input(.logDamaged(hole)) }
    publishFinal()
    // A file that has lost pages may lack the list; a quiet cluster closes no checkpoint that would bring it back.
    if replica.checkpoints.newest != nil { try host.disk.restoreCheckpoints(replica.checkpoints) }
  }

  /// The newest snapshot that is intact and whose entries are all in the order history. Damaged snapshots are dropped;
  /// the log that they cover is read instead, or fetched.
  private func usableSnapshot(_ settings: ReplicaConfiguration) throws -> JoinedSnapshot? {
    var usable: JoinedSnapshot?
    let disk = host.disk
    for info in disk.snapshots.reversed() {
      let wanted = usable == nil && disk.historyEntries >= info.entries ? try joinedSnapshot(info) : nil
      let isIntact = try wanted != nil || disk.snapshot(info).isIntact
      do throws(CodecError) {
        guard isIntact else { throw .invalid(field: "snapshot hash") }
        guard let snapshot = wanted else { continue }
        let contents = try contents(of: snapshot, settings)
        guard contents.bases == snapshot.bases else { throw .invalid(field: "bases") }
        usable = snapshot
      } catch {
        // Its hash is right, so a newer program wrote it. Dropping it could cost a compacted log everything.
        if case .unknown = error { throw error }
        host.noticed(.snapshotDamaged(number: info.number, reason: "\(error)"))
        try disk.drop(info)
      }
    }
    return usable
  }

  @inline(never) private func joinedSnapshot(_ info: SnapshotInfo) throws -> JoinedSnapshot {
    let snapshot = try host.disk.snapshot(info)
    return (info, snapshot.bases, snapshot.bytes)
  }

  private func contents(
    of snapshot: JoinedSnapshot, _ settings: ReplicaConfiguration
  ) throws(CodecError) -> SnapshotContents {
    try SnapshotContents(
      snapshot.info, snapshot.bytes, cluster: cluster, origins: settings.records.view.value.origins.count)
  }

  /// Reads the log into a new replica.
  private func readLog(
    _ settings: inout ReplicaConfiguration, _ snapshot: JoinedSnapshot?, _ body: (Batch) -> Void
  ) throws -> RecoveryReport {
    let state = try snapshot.map { StateBox(try contents(of: $0, settings)) }
    replica = Replica(
      configuration: settings, signatures: signatures, from: state?.take(), arrivals: replica.arrivals)
    dropEverything()
    host.willReadLog()
    let value = settings.records.view.value
    let starts = value.origins.map { HashChain.start(cluster: cluster, origin: $0.origin, sha) }
    func chainStart(_ origin: OriginIndex) -> Hash256 { origin.int < starts.count ? starts[origin.int] : .zero }
    for tail in settings.records.resubmission.tails {
      let batches = try host.disk.voidBatches(
        of: tail.origin, from: tail.first, through: tail.last, chainStart: chainStart(tail.origin))
      for batch in batches { input(.recoverVoid(batch)) }
    }
    let isSole =
      value.members.count == 1 && value.origins[value.members[0].origin.int].publicKey == signatures.publicKey
    let report = try host.disk.recover(
      own: isSole ? value.members[0].origin : nil, from: snapshot?.bases ?? [], chainStart: chainStart,
      willCut: { damages in
        // The node may restart before it has fetched everything. It would then see no damage, and treat everything up
        // to the newest checkpoint as final. Nothing was acknowledged for an origin that no stored view knows.
        if damages.contains(where: { $0.origin.int < starts.count }) { try replaceToken(&settings) }
        try host.disk.keep([], removing: RecordKey.ofFinality)
      }
    ) { batch in
      body(batch)
      applyRecovered(before: batch)
      input(.recover(batch))
    }
    return report
  }

  private func applyRecovered(before next: Batch?) {
    var isDone = false
    while !isDone {
      isDone = replica.applyRecovered(before: next, now: host.now(), &effects)
      if replica.isFinalRunLong || replica.finalRunWords > Self.finalWordsHeldMax { publishFinal() }
    }
  }

  /// Acknowledged entries are missing from disk. With a new token the node rejoins as a new origin.
  private func replaceToken(_ settings: inout ReplicaConfiguration) throws {
    let token = ViewRecord.store(host.newToken())
    try host.disk.keep([(token.key.rawValue, token.bytes)], removing: RecordKey.ofFinality)
    settings.records.restore(token)
    host.noticed(.nameLost)
  }
}
