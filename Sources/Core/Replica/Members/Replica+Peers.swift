import EventLog
import Gossip
import Membership
import Primitives

/// Handles messages from other members.
extension Replica {
  // MARK: Messages

  mutating func receive(_ message: PeerMessage, from peer: PeerIndex) {
    guard orderedLog.hasRecovered, peers.isLinked(peer) else { return }
    if case .heartbeat(let heartbeat) = message { receive(heartbeat, from: peer) }
    if let speaker = peers.markHeard(peer) { gossip.watch.heard(speaker, nowMicroseconds: now.monotonicMicroseconds) }
    switch message {
    case .heartbeat: break
    case .batch(let sealed): receive(sealed, from: peer)
    case .announce(let announcement): gossip.receive(announcement, from: peer)
    case .request(let range):
      guard orderedLog.isKnown(range.origin) else { return }
      var actions = spareActions.take()
      gossip.receiveRequest(range, from: peer, held: orderedLog[range.origin].durable, &actions)
      emit(&actions)
    case .digest(let digest): receive(digest, from: peer)
    case .vector(let vector): receive(vector, from: peer)
    case .logs(let logs): receive(logs, from: peer)
    case .addresses(let records): receive(addresses: records, from: peer)
    case .served(let origin, let through):
      guard orderedLog.isKnown(origin) else { return }
      gossip.receiveServed(origin, through: through, from: peer)
      continueSearch(origin, from: peer)
    case .prune(let origins): gossip.receivePrune(origins, from: peer)
    case .graft(let origins): gossip.receiveGraft(origins, from: peer)
    case .release: gossip.receiveRelease(from: peer)
    case .detector(let message): receive(message, from: peer)
    case .view(let message): receive(message, from: peer)
    case .archive(let message): receive(message, from: peer)
    case .tally(let tally): receive(tally, from: peer)
    case .word(let word): receive(word, from: peer)
    case .snapshot(let message): receive(message, from: peer)
    case .proof(let proof): learn(proof, from: peer)
    case .version(let rules): receive(version: rules, from: peer)
    case .recall(let recall): receive(recall, from: peer)
    case .offer(let offer): receive(offer, from: peer)
    case .voids(let voids): receive(voids, from: peer)
    }
  }

  mutating func receive(_ vector: VersionVector, from peer: PeerIndex) {
    gossip.receiveVector(vector, from: peer)
    guard let me else { return }
    if withoutVoid(vector[me], of: me) <= orderedLog[me].held.sequence, let origin = peers.origin(of: peer) {
      own.confirmation.confirm(origin)
    }
    checkOwnLog(vector[me], from: peer)
  }

  private mutating func receive(_ heartbeat: Heartbeat, from peer: PeerIndex) {
    let speaker = peers.hear(peer, speaksAs: heartbeat.speaker, register)
    // A member that is no writer has nothing to promise.
    noteView(heartbeat.view, of: peer, isBeat: speaker.map { heartbeat.beat != nil || !view.isWriter($0) } ?? false)
    var genuine = heartbeat
    // An ack of another log is no ack of this one. In another view a log may have ended elsewhere.
    if heartbeat.view == view.number { genuine.acks = genuineAcks(of: heartbeat, from: peer) }
    if let speaker, view.contains(speaker), let reading = heartbeat.clock { clock.median.hear(speaker, reading, now) }
    gossip.receive(
      genuine, from: peer, origin: speaker, nowMicroseconds: now.monotonicMicroseconds, held: orderedLog.heldSequence)
    if writers.lag.round != nil { timeMembers() }
  }

  /// An ack carries a hash. Unless the ack is beyond the log held here, that hash must match the end of a batch.
  /// - Returns: false if the ack belongs to a different log than the one held here.
  mutating func check(_ ack: Ack, from peer: PeerIndex) -> Bool {
    guard orderedLog.isKnown(ack.origin) else { return false }
    if ack.head.sequence <= orderedLog[ack.origin].held.sequence, !orderedLog[ack.origin].contains(ack.head) {
      noticeFork(ack.origin, ack.head.sequence, from: peer)
      searchFork(of: ack.origin, with: peer, isOnProbation: false)
      return false
    }
    if ack.origin == me { checkOwnLog(ack.head.sequence, from: peer) }
    return true
  }

  /// Handles a fork: two logs of one origin. If the origin is this node's, its further entries may contradict earlier
  /// ones. The node stops once more members report the fork than can be lying, or its own signature proves it.
  /// - Parameter peer: the holder of the other log; nil if a view's base refers to it.
  mutating func noticeFork(_ origin: OriginIndex, _ sequence: UInt64, from peer: PeerIndex?) {
    if !orderedLog[origin].isForkNoticed { notify(.fork(origin: origin, sequence: sequence, from: peer)) }
    orderedLog[origin].isForkNoticed = true
    guard origin == me, !equivocations.isLiar else { return }
    if let member = peer.flatMap({ peers.origin(of: $0) }), view.contains(member),
      !equivocations.contradictors.contains(member)
    {
      equivocations.contradictors.append(member)
    }
    let others = view.members.count - 1
    guard equivocations.contradictors.count >= min(view.majority, max(1, others)) else { return }
    halt(
      "\(name(of: peer)) holds a different log of this node (at sequence \(sequence)): the disk was restored from an "
        + "older copy, or another process uses the same key. Remove this node from the cluster, or restore its "
        + "latest data")
  }

  /// Somebody says that it holds more of this node's log than the disk here: then data was lost, and these sequences
  /// must not be written again. Anybody can say so; the batch with this node's own signature proves it, and is asked
  /// for.
  private mutating func checkOwnLog(_ sequence: UInt64, from peer: PeerIndex) {
    guard let me, withoutVoid(sequence, of: me) > orderedLog[me].held.sequence else { return }
    // Whether it can prove that or not, it has not confirmed this disk; nor does a claim that expires.
    if !isConfirmed, let origin = peers.origin(of: peer) { own.confirmation.withdraw(origin, holds: sequence) }
    if own.confirmation.registerClaim(sequence, from: peer, nowMicroseconds: now.monotonicMicroseconds) {
      gossip.learn(me, exists: sequence, isAnnounced: true)
    }
  }

  /// How much of this member's log counts, of that much. Nodes that are behind may still hold its void tail.
  private func withoutVoid(_ sequence: UInt64, of me: OriginIndex) -> UInt64 {
    own.term.isOver ? min(sequence, orderedLog[me].end ?? .max) : sequence
  }

  /// Another node, for people.
  func name(of peer: PeerIndex?) -> String {
    guard let peer else { return "the cluster" }
    return peers.origin(of: peer).flatMap { register[$0]?.name }.map { "member \($0)" } ?? "a node that follows"
  }

  /// Handles a batch of this node's own log that it does not have. Unless the batch was sent ahead of a crash, the disk
  /// has lost data. Peers keep those entries; this node must not write others in their place, so it continues as a new
  /// origin.
  /// - Returns: whether it was proven.
  mutating func receiveOwn(_ sealed: SealedBatch, _ header: BatchHeader, from peer: PeerIndex) -> Bool {
    guard let me, withoutVoid(header.lastSequence, of: me) == header.lastSequence else { return false }
    let held = orderedLog[me].held
    guard header.firstSequence == held.sequence + 1, isSigned(sealed, origin: me, previous: held.hash) else {
      return false
    }
    if restoreLostBatch(through: header.lastSequence) { return true }
    notify(.diskLost(peer: peer, held: held.sequence, theirs: header.lastSequence))
    noteLostData(
      "its directory is an older copy: its own log ends at entry \(held.sequence.grouped), and \(name(of: peer)) holds "
        + "later ones")
    giveUpName()
    return true
  }

  /// Whatever this node says under its present name may contradict what it has said: it asks for another one.
  mutating func giveUpName() {
    stopActingAsMember()
    change(.diskLost(token: StoreToken(generator.next() | 1)))
  }

  /// A claim that nobody proved in time does not stop this node.
  mutating func expireClaim() {
    guard let claim = own.confirmation.expireClaim(nowMicroseconds: now.monotonicMicroseconds) else { return }
    notify(.unprovenClaim(peer: claim.peer, sequence: claim.sequence))
  }
}
