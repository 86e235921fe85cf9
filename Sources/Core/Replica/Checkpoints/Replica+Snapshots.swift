import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// Snapshots: made at checkpoints, offered to those who need one, fetched from those who have one.
///
/// - Source: `docs/internals/protocol.md#snapshots`.
extension Replica {
  // MARK: Making

  /// Tells from the final book's `savedRecords` whether the checkpoint that closes next is the first one at or
  /// after a multiple of the interval. That depends on the final log alone, so all nodes make the same snapshots.
  func snapshotRule(for number: UInt64) -> (_ records: Int) -> Bool {
    let configured = configuration.snapshotSeconds
    // A replay from an old snapshot passes those that are on disk, and those that the disk would not keep beside them.
    guard configured > 0, let before = audit.checkpoints.list.newest?.number,
      !snapshots.kept.contains(where: { $0.number == number }),
      snapshots.kept.count(where: { $0.number > number }) < Limits.snapshotGenerations
    else { return { _ in false } }
    // While a long log is read back, the newest ones are enough.
    let end = orderedLog.hasRecovered ? number : configuration.finalStamp.second
    return { records in
      let interval = Snapshots.seconds(atLeast: configured, records: records)
      return before / interval != number / interval && end <= number + 2 * interval
    }
  }

  /// Why a snapshot that falls due now must be skipped; nil if it may begin.
  ///
  /// The members of a larger cluster replace an unfinished snapshot instead, so that they all end with the same one. An
  /// only member finishes it: the next one would need a whole pass of the scrubber again, and might never be stored.
  var causeToSkipSnapshot: SnapshotObstacle? {
    guard health.state.serves else { return .repair }
    return view.members == [me] && orderedLog.hasRecovered ? snapshotObstacle : nil
  }

  /// What the snapshots in progress wait for; nil if there are none.
  private var snapshotObstacle: SnapshotObstacle? {
    if snapshots.storing != nil { return .disk }
    guard snapshots.making != nil else { return nil }
    return health.disputes.isUndecided ? .dispute : snapshotAwaitsScrub ? .scrub : .encoding
  }

  private var snapshotSeconds: UInt64 {
    Snapshots.seconds(atLeast: configuration.snapshotSeconds, records: orderedLog.engine.savedRecords)
  }

  /// Adds the parts that follow the book. The next ticks encode and hash the whole.
  mutating func beginSnapshot(_ book: (writer: StateWriter, out: PieceWriter), of checkpoint: Checkpoint) {
    var making = Snapshots.Making(
      number: checkpoint.number, checkpointHash: checkpoint.hash, entries: orderedLog.finalEntries, bases: finalBases,
      writer: book.writer, out: book.out,
      deadline: .init(nowMicroseconds: now.monotonicMicroseconds, intervalSeconds: snapshotSeconds))
    var rest = PieceWriter(pieceBytes: Limits.snapshotPieceBytes)
    SnapshotContents.writeRest(
      finalOrders: orderedLog.finalOrders, adminEntries: orderedLog.finalAdminEntries, audit.checkpoints,
      bases: making.bases, audit.fills, to: &rest)
    making.writer.append(rest)
    making.sha.begin()
    if view.members == [me], configuration.scrubMicroseconds > 0, orderedLog.hasRecovered {
      health.scrubbing.cursor.restart()
      making.passesMin = health.scrubbing.cursor.passes + 1
    }
    if let older = snapshots.making?.number, let cause = snapshotObstacle { noteDroppedSnapshot(older, cause) }
    snapshots.delays.begin(making.deadline)
    snapshots.making = making
  }

  /// Nobody contradicts an only member, so a snapshot of a damaged book would pass for good.
  var snapshotAwaitsScrub: Bool { health.scrubbing.cursor.passes < snapshots.making?.passesMin ?? 0 }

  /// The time that the scrubber may take for a snapshot that awaits it. The rest of the interval is for the disk.
  var snapshotScrubMicroseconds: UInt64 { snapshotSeconds * 1_000_000 / 2 }

  /// Encodes a slice of the snapshot that is being made.
  mutating func encodeSnapshot() {
    if let oversized = snapshots.encodeSome(of: &orderedLog.engine) { noteDroppedSnapshot(oversized, .size) }
    stopIfDamaged()
  }

  /// While it is open who is wrong, older snapshots must stay: a replay from a new one would repeat what is wrong here.
  ///
  /// The disk gets one snapshot at a time. If a newer one could displace it, a slow disk would never complete any.
  private mutating func hashSome() {
    guard snapshotObstacle == .encoding, let snapshot = snapshots.hashSome() else { return }
    snapshots.storing = snapshot.info.number
    effects.append(.keepSnapshot(snapshot))
  }

  // MARK: Dropping

  /// Every snapshot that was due and will not be stored passes through here.
  mutating func noteDroppedSnapshot(_ number: UInt64, _ cause: SnapshotObstacle) {
    snapshots.delays.drop(cause)
    notify(.snapshotDropped(number: number, cause))
  }

  /// Drops the snapshot that is being made of a book that is not trusted any more.
  mutating func abandonSnapshot() {
    if let number = snapshots.making.take()?.number { noteDroppedSnapshot(number, .repair) }
    orderedLog.engine.abandonWriting()
  }

  /// Drops the later snapshots of such a book from the disk, including the one that is being written.
  mutating func dropSnapshots(after number: UInt64) {
    if let storing = snapshots.storing, storing > number {
      snapshots.storing = nil
      noteDroppedSnapshot(storing, .repair)
    }
    effects.append(.dropSnapshots(after: number))
  }

  package func snapshotStatus(_ now: LogicalTime) -> SnapshotStatus {
    let delays = snapshots.delays
    // A snapshot that has just begun does not show what its predecessors failed at.
    let cause = snapshotObstacle == .encoding ? delays.lastCause : snapshotObstacle ?? delays.lastCause
    return SnapshotStatus(
      byteCount: snapshots.isOversized ? UInt64(Limits.snapshotBytesMax) : snapshots.kept.last?.byteCount ?? 0,
      inProgress: snapshots.making?.number ?? snapshots.storing, dropped: delays.dropped,
      overdue: delays.overdueSeconds(nowMicroseconds: now.monotonicMicroseconds).map {
        OverdueSnapshot(seconds: $0, cause: cause ?? .encoding)
      })
  }

  // MARK: Compacting

  /// How far behind a member may be, in entries of one log, for the others to keep what it lacks.
  static let awaitedEntriesMax: UInt64 = 1_000_000

  /// For each origin, the sequence up to which entries may be dropped once a snapshot covers them; nil if all are
  /// needed.
  ///
  /// Keeps every entry that a writer, or another member that is heard, has not acked. A node that cannot fetch an entry
  /// needs a snapshot attested by a majority. While another node has lost its disk there may be no such majority, and
  /// without those two no view can change. A node that is joining or was just admitted may need any entry, so nothing
  /// is dropped then.
  /// - Complexity: O(members²).
  public func unneededEntries(_ now: LogicalTime) -> [UInt64]? {
    var limits = orderedLog.logs.map { _ in UInt64.max }
    guard let me else { return limits }
    guard !views.isWedged, !views.isBehind, membership.holdsBase, joinMutex(now).holder == nil else { return nil }
    // A member that is away would hold the whole log here for ever. Its own word counts for the snapshot that it needs.
    for member in view.members where member != me && (view.isWriter(member) || isHeard(member, now)) {
      // Nobody promises or acks before it holds what the view rests on, and that is all there is of closed logs.
      let acked = view.writers.map { gossip.frontier.acked($0, by: member) }
      guard gossip.frontier.promise(of: member) > .zero || !view.isWriter(member) && acked.contains(where: { $0 > 0 })
      else {
        return nil
      }
      for (origin, sequence) in zip(view.writers, acked) {
        let held = orderedLog[origin].held.sequence
        let far = held - min(held, Self.awaitedEntriesMax)
        limits[origin.int] = min(limits[origin.int], max(sequence, far))
      }
    }
    return limits
  }

  // MARK: Needing

  mutating func tickSnapshots() {
    encodeSnapshot()
    hashSome()
    let micros = now.monotonicMicroseconds
    if snapshots.delays.takeReport(nowMicroseconds: micros), let overdue = snapshotStatus(now).overdue {
      notify(.snapshotOverdue(overdue))
    }
    guard !snapshots.isInstalling else { return }
    snapshots.missing.removeAll { missing in orderedLog[missing.origin].held.sequence >= missing.through }
    if snapshots.missing.isEmpty, !isFarBehind, !snapshots.isWanted {
      if snapshots.isNeeded { snapshots.endFetch() }
      return
    }
    let since = snapshots.neededSince ?? micros
    snapshots.neededSince = since
    guard micros >= since + Snapshots.graceMicroseconds else { return }
    if snapshots.fetch != nil {
      askAnotherIfLate(micros)
    } else {
      beginFetch(micros)
    }
  }

  /// Whether a snapshot is cheaper than fetching the entries. Only for a node that finality does not wait for.
  private var isFarBehind: Bool {
    !isWriter && gossip.connectedMembers > 0 && missingEntries > configuration.snapshotBehindEntries
  }

  private mutating func beginFetch(_ micros: UInt64) {
    if let (info, peers) = attestedOffer {
      let peer = peers[Int(generator.below(UInt64(peers.count)))]
      snapshots.fetch = Snapshots.Fetch(info: info, peer: peer, deadline: 0)
      notify(.fetchesSnapshot(info))
      return ask(peer, micros)
    }
    guard micros >= snapshots.nextQuery else { return }
    snapshots.nextQuery = micros + Snapshots.queryMicroseconds
    for peer in gossip.connectedPeers { send(.snapshot(.query), to: peer) }
  }

  /// The newest snapshot that more than half of the members of the newest view but this one have said that they have,
  /// each over its own link, and who they are; nil if there is none that is of use.
  ///
  /// That is the attestation: the bytes of a snapshot follow from the final log, so its hash speaks for all of it, and
  /// a handshake has bound each link to the key of a member.
  private var attestedOffer: (SnapshotInfo, [PeerIndex])? {
    let value = views.newestKnown.value
    let others = value.members.count { register[$0.origin]?.publicKey != signatures.publicKey }
    // A member counts itself, or a majority in which it is could not continue.
    let isVoter = value.rules > .first && views.recordsAsMember() != nil
    let majority = isVoter ? max(1, value.view.majority - 1) : others / 2 + 1
    var best: (SnapshotInfo, [PeerIndex])?
    // Whose own disk cannot give a book takes any.
    let newest = snapshots.isWanted ? 0 : audit.checkpoints.list.newest?.number ?? 0
    for offer in snapshots.offers {
      for info in offer.infos where info.number > best?.0.number ?? newest {
        guard !snapshots.refused.contains(info.hash) else { continue }
        // Today's majority cannot override a checkpoint that a view has decided.
        if let decided = value.checkpoint, decided.number == info.number, decided.hash != info.checkpointHash {
          continue
        }
        let having = snapshots.offers.filter { $0.infos.contains(info) && gossip.isConnected($0.peer) }.map(\.peer)
        var members: [OriginIndex] = []
        for peer in having {
          guard let origin = peers.origin(of: peer), value.contains(origin), !members.contains(origin) else { continue }
          members.append(origin)
        }
        if members.count >= majority { best = (info, having) }
      }
    }
    return best
  }

  // MARK: Fetching

  private mutating func ask(_ peer: PeerIndex, _ micros: UInt64) {
    guard let fetch = snapshots.fetch else { return }
    snapshots.fetch?.peer = peer
    snapshots.fetch?.deadline = micros + Snapshots.patienceMicroseconds
    send(.snapshot(.request(hash: fetch.info.hash, offset: fetch.byteCount)), to: peer)
  }

  /// Keeps the pieces that have arrived: another node has the same bytes.
  private mutating func askAnotherIfLate(_ micros: UInt64) {
    guard let fetch = snapshots.fetch, micros >= fetch.deadline else { return }
    // It may have made newer ones since, and dropped this one.
    let others = snapshots.offers.filter {
      $0.peer != fetch.peer && $0.infos.contains(fetch.info) && gossip.isConnected($0.peer)
    }
    guard !others.isEmpty else {
      snapshots.fetch = nil
      snapshots.offers.removeAll()
      return
    }
    ask(others[Int(generator.below(UInt64(others.count)))].peer, micros)
  }

  mutating func receive(_ message: SnapshotMessage, from peer: PeerIndex) {
    switch message {
    case .query: send(.snapshot(.offer(snapshots.kept)), to: peer)
    case .offer(let infos):
      guard snapshots.isNeeded else { return }
      snapshots.offers.removeAll { $0.peer == peer }
      snapshots.offers.append((peer, infos))
    case .request(let hash, let offset):
      guard let info = snapshots.kept.first(where: { $0.hash == hash }), offset < info.byteCount else {
        return send(.snapshot(.piece(hash: hash, offset: offset, bytes: [])), to: peer)
      }
      effects.append(.servePiece(to: peer, info, offset: offset))
    case .piece(let hash, let offset, let bytes):
      receivePiece(hash, offset, bytes, from: peer)
    case .compacted(let origin, let through):
      guard orderedLog.isKnown(origin) else { return }
      logLacks(origin, through, at: peer)
      let held = orderedLog[origin].held.sequence
      // It is no answer to what is asked of it now, if something else is.
      gossip.receiveServed(origin, through: held, from: peer)
      guard through > held, through <= orderedLog[origin].end ?? .max else { return }
      if let index = snapshots.missing.firstIndex(where: { $0.origin == origin }) {
        snapshots.missing[index].through = max(snapshots.missing[index].through, through)
      } else {
        snapshots.missing.append((origin, through))
        notify(.needsSnapshot(origin, through: through))
      }
    }
  }

  private mutating func receivePiece(_ hash: Hash256, _ offset: UInt64, _ bytes: [UInt8], from peer: PeerIndex) {
    // A copy of `fetch` would make each `append` copy all bytes.
    guard let info = snapshots.fetch?.info, info.hash == hash, snapshots.fetch?.peer == peer,
      snapshots.fetch?.byteCount == offset
    else { return }
    let wanted = min(UInt64(Limits.snapshotPieceBytes), info.byteCount - offset)
    guard UInt64(bytes.count) == wanted, wanted > 0 else {
      // It does not have it any more.
      snapshots.offers.removeAll { $0.peer == peer }
      snapshots.fetch?.deadline = 0
      return
    }
    snapshots.fetch?.bytes.reserveCapacity(Int(info.byteCount))
    snapshots.fetch?.bytes.append(contentsOf: bytes)
    if offset + wanted < info.byteCount { return ask(peer, now.monotonicMicroseconds) }
    if let whole = snapshots.fetch?.bytes { install(info, whole, from: peer) }
  }

  /// Not inlined: a function that holds a whole engine is slow to compile.
  @inline(never) private func verifiedBases(of snapshot: Snapshot, origins: Int) throws(CodecError) -> [LogBase] {
    try SnapshotContents(snapshot.info, snapshot.bytes, cluster: configuration.cluster, origins: origins).bases
  }

  private mutating func install(_ info: SnapshotInfo, _ bytes: [UInt8], from peer: PeerIndex) {
    let newest = views.newestKnown
    var snapshot = Snapshot(info: info, bases: [], pieces: [bytes])
    do throws(CodecError) {
      let bases = try verifiedBases(of: snapshot, origins: newest.value.origins.count)
      for (index, base) in bases.enumerated() {
        let origin = OriginIndex(UInt32(index))
        guard let truncation = newest.value.truncationPoint(of: origin), base.head.sequence > truncation else {
          continue
        }
        if newest.value.isSealed(origin) { throw .invalid(field: "log (beyond its end)") }
        // A view that is not known here yet has opened that log again.
        snapshots.offers.removeAll()
        snapshots.fetch = nil
        return
      }
      snapshot = Snapshot(info: info, bases: bases, pieces: [bytes])
    } catch {
      // The hash does not show which peer sent the bad piece, so start again with the next one.
      notify(.badSnapshot(number: snapshot.info.number, from: peer, error))
      if snapshot.isIntact { snapshots.refuse(snapshot.info.hash) }
      snapshots.offers.removeAll { $0.peer == peer }
      snapshots.fetch = nil
      return
    }
    snapshots.endFetch()
    snapshots.isInstalling = true
    // Write the commands of this turn first: their clients are notified after the next commit.
    sealOpenBatch()
    storeSealed()
    var ends: [(origin: OriginIndex, sequence: UInt64)] = []
    if let me, let truncation = newest.value.truncationPoint(of: me), orderedLog[me].held.sequence > truncation {
      spendOrigin(me)
    }
    for index in newest.value.origins.indices {
      let origin = OriginIndex(UInt32(index))
      guard let truncation = newest.value.truncationPoint(of: origin) else { continue }
      ends.append((origin, truncation))
      guard isOwn(origin), index < orderedLog.logs.count, orderedLog.logs[index].held.sequence > truncation else {
        continue
      }
      if equivocations[origin] != nil { continue }
      noteVoided(orderedLog.logs[index].batches.filter { $0.firstSequence > truncation })
    }
    // All of it is on disk before what is installed sets a part of it aside.
    commits.close()
    commitIfDue()
    // The node holds this view's base once it has fetched the entries above the snapshot, and is silent until then. Own
    // entries that the snapshot sets aside are resubmitted, so their record must be in the same transaction.
    var records = [ViewRecord.view(newest)]
    if let member = views.recordsAsMember() {
      let isCovered = covers(snapshot.bases, as: newest.value)
      records = isCovered ? member : records + [.store(StoreToken(generator.next() | 1))]
    }
    records.append(.resubmission(own.resubmitter.record))
    stopActingAsMember()
    let pages = newest.value.archiveRecords(after: views.value)
    effects.append(.install(snapshot, ends: ends, records: pages + records.map { ($0.key.rawValue, $0.bytes) }))
  }

  /// Whether everything that this store's member has acknowledged is kept, as entries or in the installed snapshot. A
  /// log that reaches beyond its base there stays, so it must be the same log. If the own log ends earlier, the disk
  /// has lost data, and nobody knows what it had acknowledged.
  func covers(_ bases: [LogBase], as value: ViewValue) -> Bool {
    // A log of which nothing is settled has no base: of that one there is nothing to compare.
    for (index, base) in bases.enumerated() where base.head.sequence > 0 && index < orderedLog.logs.count {
      let held = orderedLog.logs[index].held.sequence
      let isOwnNow = isOwn(OriginIndex(UInt32(index))) && value.contains(OriginIndex(UInt32(index)))
      // A crash may have lost one batch that had left, and this origin never writes again.
      let spare = own.term.mayLackBatch ? UInt64(Limits.batchEntriesMax) : 0
      if held < base.head.sequence
        ? isOwnNow && held + spare < base.head.sequence : !orderedLog.logs[index].contains(base.head)
      {
        return false
      }
    }
    return true
  }

  // MARK: Starting from one

  /// The last final batch of each origin.
  /// - Precondition: finality ends between batches.
  var finalBases: [LogBase] {
    var logs = orderedLog.logs.count
    while logs > 0, orderedLog.logs[logs - 1].final == 0 { logs -= 1 }
    return (0..<logs).map {
      let base = orderedLog.logs[$0].finalBase
      return base.head.sequence > 0 ? base : .start
    }
  }

  /// Takes what a snapshot holds for what was before.
  /// - Precondition: nothing was recovered yet; the register has all its origins.
  mutating func restore(_ state: consuming SnapshotContents) {
    let info = state.info
    snapshots.restoredEntries = info.entries
    audit.checkpoints.restore(state)
    if seam(.snapshotFills, true) { audit.fills.restore(state.homes) }
    clock.merge(state.engine.newestKey.stamp)
    orderedLog.restore(state, fills: audit.checkpoints.fills)
    if let me {
      audit.publisher.restart(audit.newestAttested, attestedThrough: audit.checkpoints.attested(by: me))
      own.begin(me, after: orderedLog[me].held.sequence)
    }
  }
}
