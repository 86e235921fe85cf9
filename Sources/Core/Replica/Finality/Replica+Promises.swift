import EventLog
import Gossip
import Membership
import Primitives

/// Acks and promises: what this node says of the logs, by which entries become final.
extension Replica {
  /// Sends this node's acks to the others, and promises not to write below this node's time while anything waits to
  /// become final: an entry, or the end of an order whose date has come.
  mutating func heartbeat(force: Bool) {
    let isAwaited = orderedLog.tentative == 0 && awaitsPromise()
    // Promises from another view no longer count: a new member needs a fresh one to make entries final.
    let isIdle =
      orderedLog.tentative == 0 && !force && (!isWriter || hasPromisedFinal) && !awaitsExpiry()
      && !awaitsCheckpoint() && !isAwaited
    // An idle node repeats its last promise: a link may have lost it.
    if !isIdle, let beat = promise() { own.lastBeat = beat }
    let newest = orderedLog.live.reduce(Stamp.zero) { max($0, orderedLog.logs[$1].heldStamp) }
    // A peer that waits for a time, and not for an entry, needs the newest promise.
    let needed = orderedLog.tentative > 0 ? newest : own.lastBeat?.promise ?? newest
    sendHeartbeats(
      force: force || isAwaited && gossip.hasFewMembers && !awaitsPromise(), needed: needed, isIdle: isIdle)
  }

  /// Whether this writer's promise in this view reaches as far as is final here. The first one after its return is held
  /// back by its old ceiling, and others may still wait for what became final here while it did not write.
  private var hasPromisedFinal: Bool { own.lastBeat.map { $0.promise >= gossip.frontier.final } ?? false }

  /// A member that has promised to change the view says no more than that it is there; so does one that is none.
  var isSilent: Bool { me == nil || hasPromisedToChange || !membership.holdsBase }

  mutating func sendHeartbeats(force: Bool, needed: Stamp = .zero, isIdle: Bool) {
    // First, since the last tally of a turn names the collector for the heartbeat.
    tallyIfDue()
    var progress = OwnProgress(clock: clock.reading)
    (progress.promiseNeeded, progress.awaited, progress.isIdle) = (needed, awaitedEverywhere, isIdle)
    progress.knowsTime = clock.median.isSet
    if !isSilent {
      (progress.beat, progress.durable) = (own.lastBeat, spareHeads.take())
      for writer in view.writers { progress.durable.append((writer, orderedLog[writer].acked)) }
    }
    defer { spareHeads.keep(&progress.durable) }
    var actions = spareActions.take()
    let hadFallenBack = gossip.hasFallenBack
    gossip.heartbeats(progress, force: force, nowMicroseconds: now.monotonicMicroseconds, &actions)
    // The wait for a failed collector says nothing about how long a majority needs.
    if gossip.hasFallenBack, !hadFallenBack { writers.lag.end() }
    if !isSilent, gossip.isAskedForSignedHeartbeat {
      relaySignedHeartbeat(beat: progress.beat, durable: progress.durable, &actions)
    }
    emit(&actions)
  }

  /// This node's own acks count from here on as well, unless it has stopped to ack.
  mutating func acknowledge(_ origin: OriginIndex) {
    guard !isSilent else { return }
    gossip.acknowledge(Ack(origin: origin, head: orderedLog[origin].acked))
  }

  mutating func acknowledgeAll() {
    for place in orderedLog.active { acknowledge(OriginIndex(UInt32(place))) }
  }

  /// Checks each ack once. Unlike `filter`, it copies nothing while all pass.
  mutating func genuineAcks(of heartbeat: Heartbeat, from peer: PeerIndex) -> [Ack] {
    let acks = heartbeat.acks
    guard let first = acks.firstIndex(where: { !check($0, from: peer) }) else { return acks }
    return acks[..<first] + acks[(first + 1)...].filter { check($0, from: peer) }
  }

  /// A promise covers this node's log up to its last durable batch. If there are later entries, it must not yet exceed
  /// their timestamps.
  /// - Parameter isHurried: a promise that needs a new ceiling can wait.
  mutating func promise(isHurried: Bool = false) -> Beat? {
    guard let me, mayWrite, clock.median.isSet, !hasPromisedToChange else { return nil }
    own.confirmation.settle()
    let (held, acked, heldStamp) = (orderedLog[me].held, orderedLog[me].acked, orderedLog[me].heldStamp)
    guard acked.sequence == held.sequence, own.open.isEmpty, own.sealed.isEmpty else { return nil }
    let wanted = clock.promise()
    if isHurried, wanted > commits.durableCeiling { return nil }
    // Renewed at half its reach, so that it seldom holds a promise back.
    if !isHurried { raiseCeiling(for: wanted, atLeastAheadMilliseconds: Commits.ceilingAheadMilliseconds / 2) }
    let promised = min(wanted, commits.durableCeiling)
    // Before there is a ceiling it would promise nothing, and say so again and again.
    guard promised >= heldStamp, promised > .zero else { return nil }
    let beat = Beat(promise: promised, head: acked)
    gossip.promise(beat)
    return beat
  }

  private mutating func raiseCeiling(for wanted: Stamp, atLeastAheadMilliseconds least: UInt64) {
    guard let ceiling = commits.raiseCeiling(for: wanted, atLeastAheadMilliseconds: least) else { return }
    var writer = ByteWriter()
    writer.writeFixed(ceiling.value)
    persist(RecordKey.clockCeiling, writer.bytes)
  }

  /// A commit of the log takes along a ceiling that would soon need a commit of its own, for which orders would wait.
  mutating func addCeilingToCommit() {
    guard isWriter, clock.isPastCeiling, !hasPromisedToChange, commits.hasBatches else { return }
    let wanted = Stamp(milliseconds: max(now.wallMilliseconds, clock.last.milliseconds))
    raiseCeiling(for: wanted, atLeastAheadMilliseconds: Commits.ceilingAheadMilliseconds * 3 / 4)
  }

  /// While little is in flight in a small view, authors get a promise before their batches are synced here. An order is
  /// then final once its author and the fastest other member have it on disk.
  mutating func promiseEarly(toAuthorsOf deliveries: [IncomingBatches.Delivery], _ actions: inout [GossipAction]) {
    guard deliveries.contains(where: { $0.author != nil }), gossip.hasFewMembers, gossip.authorReachesAll,
      orderedLog.tentative <= Self.tentativeEntriesEager, let beat = promise(isHurried: true)
    else { return }
    own.lastBeat = beat
    for case let peer? in deliveries.lazy.map(\.author) {
      gossip.sendPromise(beat, to: peer, clock: clock.reading, &actions)
    }
  }

  // MARK: Stamps that somebody waits for

  /// The next timestamp that is not final and that this node or a peer waits for.
  private var awaited: Stamp? {
    let final = viewStamp
    let others = gossip.awaitedByOthers(beyond: final)
    let ofVoids = own.catchUpStamp ?? own.resubmitter.awaited
    guard awaitedStamp != nil || ofVoids != nil || !clients.captures.isEmpty else { return others }
    let stamps: [Stamp?] = [awaitedStamp, ofVoids, others]
    return (stamps.compactMap(\.self) + clients.captures.map(\.stamp)).filter { $0 > final }.min()
  }

  /// The awaited timestamp that heartbeats carry; zero for none. While any entry is tentative, all writers promise
  /// anyway.
  var awaitedEverywhere: Stamp { orderedLog.tentative == 0 ? awaited ?? .zero : .zero }

  /// Whether somebody waits for a promise of this node that its clock allows. Promises then continue as if something
  /// were tentative.
  func awaitsPromise() -> Bool {
    guard isWriter, let awaited, awaited > own.lastBeat?.promise ?? .zero else { return false }
    return clock.reaches(awaited)
  }

  // MARK: Tallies

  /// Call before final entries are applied: the other writers wait for the same ones.
  mutating func tallyIfDue() {
    guard let me, gossip.collector == me else { return }
    if let wanted = orderedLog.oldestTentative, wanted <= gossip.frontier.final { gossip.markTallyUrgent() }
    var actions = spareActions.take()
    gossip.tallyIfDue(
      isSilent: isSilent, awaited: awaitedEverywhere, nowMicroseconds: now.monotonicMicroseconds, &actions)
    emit(&actions)
  }

  mutating func receive(_ tally: Tally, from peer: PeerIndex) {
    noteView(tally.view, of: peer, isBeat: false)
    let collector = gossip.collector
    let counts = gossip.receive(
      tally, from: peer, nowMicroseconds: now.monotonicMicroseconds, held: orderedLog.heldSequence
    ) { [logs = orderedLog.logs] in logs[$0.origin.int].contains($0.head) }
    guard counts else { return }
    for beat in tally.beats where views.watchesNewcomers && tally.view == views.knownView {
      change(.heardView(from: .origin(beat.writer), view: tally.view, isBeat: true))
    }
    if writers.lag.round != nil { timeMembers() }
    if gossip.collector != collector || tally.awaited > .zero { heartbeat(force: false) }
  }

  // MARK: Signed heartbeats

  /// Asks others for the heartbeats of members whose links are silent.
  mutating func lookForSilence() {
    var actions = spareActions.take()
    gossip.lookForSilence(nowMicroseconds: now.monotonicMicroseconds, isBusy: orderedLog.tentative > 0, &actions)
    emit(&actions)
  }

  /// Signs a heartbeat, for peers to relay it to members that do not hear this node. Never needed while all is well.
  mutating func relaySignedHeartbeat(
    beat: Beat?, durable: [(origin: OriginIndex, head: Head)], _ actions: inout [GossipAction]
  ) {
    gossip.relaySignedHeartbeat(
      beat: beat, durable: durable, clock: clock.reading, nowMicroseconds: now.monotonicMicroseconds, &actions
    ) { [signatures, cluster = configuration.cluster] heartbeat in
      signatures.sign(SignedHeartbeat.signedBytes(heartbeat, cluster: cluster))
    }
  }

  /// A peer relays a member's signed heartbeat, or gives its own to be relayed.
  mutating func receive(_ word: SignedHeartbeat, from peer: PeerIndex) {
    guard let speaker = word.heartbeat.speaker, gossip.isNews(word), let registered = register[speaker]
    else { return }
    guard word.isValid(cluster: configuration.cluster, key: registered.publicKey, signatures: signatures) else {
      // The peer that relays it must have checked it, too.
      notify(.badWord(origin: speaker, from: peer))
      return effects.append(.disconnect(peer, reason: "relayed heartbeat with a bad signature"))
    }
    if let reading = word.heartbeat.clock { clock.median.hear(speaker, reading, now) }
    if word.heartbeat.beat != nil, views.watchesNewcomers {
      change(.heardView(from: .origin(speaker), view: word.heartbeat.view, isBeat: true))
    }
    let genuine = genuineAcks(of: word.heartbeat, from: peer)
    var actions = spareActions.take()
    gossip.receive(
      word, genuine: genuine, from: peer, nowMicroseconds: now.monotonicMicroseconds,
      held: orderedLog.heldSequence, &actions)
    emit(&actions)
  }
}
