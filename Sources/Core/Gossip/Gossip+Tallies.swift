import EventLog
import Membership
import Primitives

/// Sends and receives tallies, the merged heartbeats that large views use. `Collecting` decides when they are due.
extension Gossip {
  /// The writer that merges all heartbeats reports another writer as alive if it has received a heartbeat or a tally
  /// directly from that writer within this time.
  static let tallyHeardWindowMicroseconds: UInt64 = 300_000

  static func collecting(in view: View, as me: OriginIndex?, before: Collecting? = nil) -> Collecting? {
    guard let me, view.members.count > fewMembersMax, view.rules >= .shares, view.isWriter(me) else { return nil }
    return Collecting(view: view, me: me, before: before)
  }

  /// The writer that currently collects all writers' heartbeats and merges them into a `Tally`. Nil if this node does
  /// not send its heartbeats that way.
  package var collector: OriginIndex? { collecting?.collector }

  /// Whether this writer has fallen back to exchanging heartbeats directly with all writers. It does so when the merged
  /// heartbeats (tallies) stop arriving, when its link to the writer that merges them is silent, or when it needs its
  /// peers' clock readings.
  package var hasFallenBack: Bool { collecting?.isDirect == true }

  /// Whether this writer sends heartbeats only to the one writer that merges them, and has no frame to send on a later
  /// timer tick. The node may then tick less often.
  package func followsTallies(nowMicroseconds now: UInt64) -> Bool {
    !hasDirectPeer && collecting?.isCollector == false && collecting?.maySend(nowMicroseconds: now) == true
      && !repairs.isLossy && configuration.pushMicroseconds == 0
  }

  /// Whether this node sent the most recent tally (merged heartbeats), and has not fallen back to direct heartbeats. If
  /// so, it must not yet judge a silent writer to be late: writers take turns at collecting, and the next collector may
  /// still hear from that writer.
  package var awaitsNextCollector: Bool { collecting?.hasOwnTally == true && !hasFallenBack }

  /// Makes the next tally (the writers' merged heartbeats) due as soon as the rate limit allows. Does nothing unless
  /// this node merges the heartbeats, and finality has advanced since its last tally. Call it when something that the
  /// other writers wait for has become final.
  package mutating func markTallyUrgent() {
    guard collecting?.isCollector == true, frontier.final > collecting?.lastTally?.final ?? .zero else { return }
    collecting?.isUrgent = true
  }

  /// Adds a tally (merged heartbeats) for the other writers to `actions`, if this node is the collector and one is due.
  /// - Parameter isSilent: this node has stopped sending promises and acks, as during a view change. The tally then
  ///   carries only those of the other members.
  package mutating func tallyIfDue(
    isSilent: Bool, awaited: Stamp, nowMicroseconds now: UInt64, _ actions: inout [GossipAction]
  ) {
    if let wanted = collecting?.lastTally?.awaited, wanted > .zero, wanted <= frontier.final { markTallyUrgent() }
    let (version, gathering) = (frontier.version, configuration.gatheringMicroseconds)
    guard
      collecting?.isTallyDue(version: version, awaited: awaited, gathering: gathering, nowMicroseconds: now) == true,
      let ownPosition = me.flatMap(frontier.memberPosition)
    else { return }
    let writers = peers.indices.filter {
      peers[$0].isConnected && peers[$0].writerPosition != nil && peers[$0].heardView == view.number
    }
    var tally = Tally(view: view.number, turn: 0, heard: MemberSet(position: ownPosition), awaited: awaited)
    for index in writers where now < peers[index].heardDirectlyMicroseconds + Self.tallyHeardWindowMicroseconds {
      if let position = peers[index].writerPosition { tally.heard.formUnion(MemberSet(position: position)) }
    }
    (tally.beats, tally.acks) = (frontier.beats, frontier.acks(after: collecting?.lastTally?.version ?? 0))
    if isSilent {
      tally.beats.removeAll { $0.writer == me }
      for index in tally.acks.indices { tally.acks[index].members.subtract(MemberSet(position: ownPosition)) }
    }
    collecting?.recordTallySent(of: frontier, awaited: awaited, heard: tally.heard, nowMicroseconds: now)
    tally.turn = collecting?.turn ?? 0
    let message = PeerMessage.tally(tally)
    for index in writers { actions.append(.send(to: PeerIndex(UInt32(index)), message)) }
  }

  /// Processes a tally (the merged heartbeats of all writers): adds its promises and acks to the `Frontier`, which
  /// computes finality.
  /// - Parameter isOwn: whether the hash in an ack matches the entries that this node holds.
  /// - Returns: false if the tally was ignored: it belongs to another view, its sender is not a writer, or this node is
  ///   not a member.
  package mutating func receive(
    _ tally: Tally, from peer: PeerIndex, nowMicroseconds now: UInt64, held: (OriginIndex) -> UInt64,
    isOwn: (Ack) -> Bool
  ) -> Bool {
    guard tally.view == view.number, let sender = peers[peer.int].writerPosition,
      let ownPosition = me.flatMap(frontier.memberPosition)
    else {
      return false
    }
    recordView(tally.view, of: peer)
    relay.recordHeard(view.members[sender], nowMicroseconds: now)
    peers[peer.int].heardDirectlyMicroseconds = now
    peers[peer.int].requestsReceived.awaited = tally.awaited
    for beat in tally.beats where beat.writer != me && frontier.receive(beat) {
      if beat.sequence > held(beat.writer) { repairs.learn(beat.writer, exists: beat.sequence) }
    }
    let others = MemberSet(first: view.members.count).subtracting(MemberSet(position: ownPosition))
    for shared in tally.acks where frontier.memberPosition(shared.ack.origin) != nil {
      let (ack, held) = (shared.ack, held(shared.ack.origin))
      guard ack.head.sequence > held || isOwn(ack) else { continue }
      frontier.receive(SharedAck(ack, by: shared.members.intersection(others)), held: held)
      if ack.head.sequence > held { repairs.learn(ack.origin, exists: ack.head.sequence) }
      // Peers that acked these entries need no announcement of them, and can serve requests for them.
      for link in mesh.links { peers[link.peer.int].recordAck(shared) }
      peers[peer.int].recordAck(shared)
    }
    let (hearsMe, version, writer) = (
      tally.heard.contains(position: ownPosition), frontier.version, view.members[sender]
    )
    if collecting?.receive(tally, from: writer, hearsMe: hearsMe, version: version, nowMicroseconds: now) == true {
      recordHeard(tally.heard, now)
    }
    return true
  }

  private mutating func recordHeard(_ heard: MemberSet, _ now: UInt64) {
    for position in view.members.indices where heard.contains(position: position) {
      relay.recordHeardInTally(position, nowMicroseconds: now)
    }
    for index in peers.indices {
      guard let position = peers[index].writerPosition, heard.contains(position: position),
        !relay.members[position].isUnheard
      else {
        continue
      }
      peers[index].heardMicroseconds = now
      peers[index].talliedMicroseconds = now
    }
  }

  /// Whether the merged heartbeats (tallies) have reported this peer as alive within the last `span` microseconds. If
  /// so, it is normal that the peer sends nothing over its direct link.
  package func isHeardByOthers(_ peer: PeerIndex, inLast span: UInt64, nowMicroseconds now: UInt64) -> Bool {
    isConnected(peer) && peers[peer.int].talliedMicroseconds.map { now < $0 + span } == true
  }
}

extension PeerState {
  fileprivate mutating func recordAck(_ shared: SharedAck) {
    guard let writerPosition, shared.members.contains(position: writerPosition) else { return }
    if shared.ack.head.sequence > acked[shared.ack.origin] { acked[shared.ack.origin] = shared.ack.head.sequence }
  }
}
