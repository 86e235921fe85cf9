import EventLog
import Membership
import Primitives

/// Sends and receives tallies, the merged heartbeats that large views use. `Collecting` decides when they are due.
extension Gossip {
  /// A tally lists a member as heard if the collector has received a message from it within this time.
  static let tallyHeardWindowMicroseconds: UInt64 = 300_000

  static func collecting(in view: View, as me: OriginIndex?, before: Collecting? = nil) -> Collecting? {
    guard let me, view.members.count > promptMembersMax, view.rules >= .shares, view.isWriter(me) else { return nil }
    return Collecting(view: view, me: me, before: before)
  }

  /// The writer that currently collects heartbeats. Nil if this node does not take part in tallies.
  package var collector: OriginIndex? { collecting?.collector }

  /// Whether this writer has fallen back to direct heartbeats, because tallies are missing or do not meet its needs.
  package var hasFallenBack: Bool { collecting?.isDirect == true }

  /// Whether this writer sends heartbeats only to the collector, and delays no frame until a later timer tick.
  package func followsTallies(nowMicroseconds now: UInt64) -> Bool {
    !hasDirectPeer && collecting?.isCollector == false && collecting?.maySend(nowMicroseconds: now) == true
      && !repairs.isLossy && configuration.pushMicroseconds == 0
  }

  /// Whether this writer sent the most recent tally and has not fallen back. The next collector may then still report
  /// on a writer that this node has not heard from.
  package var awaitsNextCollector: Bool { collecting?.hasOwnTally == true && !hasFallenBack }

  /// Makes the next tally due at once, if this node is the collector and its final frontier has advanced since the last
  /// tally. Call it when something that the other writers wait for has become final.
  package mutating func markTallyUrgent() {
    guard collecting?.isCollector == true, frontier.final > collecting?.lastTally?.final ?? .zero else { return }
    collecting?.isUrgent = true
  }

  /// Sends a tally to the other writers, if this node is the collector and a tally is due.
  /// - Parameter isSilent: this node has stopped sending promises and acks, so the tally omits its own.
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
    var tally = Tally(view: view.number, turn: 0, heard: MemberSet(place: ownPosition), awaited: awaited)
    for index in writers where now < peers[index].heardDirectlyMicroseconds + Self.tallyHeardWindowMicroseconds {
      if let position = peers[index].writerPosition { tally.heard.formUnion(MemberSet(place: position)) }
    }
    (tally.beats, tally.acks) = (frontier.beats, frontier.acks(after: collecting?.lastTally?.version ?? 0))
    if isSilent {
      tally.beats.removeAll { $0.writer == me }
      for index in tally.acks.indices { tally.acks[index].members.subtract(MemberSet(place: ownPosition)) }
    }
    collecting?.recordTallySent(of: frontier, awaited: awaited, heard: tally.heard, nowMicroseconds: now)
    tally.turn = collecting?.turn ?? 0
    let message = PeerMessage.tally(tally)
    for index in writers { actions.append(.send(to: PeerIndex(UInt32(index)), message)) }
  }

  /// Merges the promises and acks of a tally into the frontier.
  /// - Parameter isOwn: whether the hash in an ack matches the entries that this node holds.
  /// - Returns: false if the tally was ignored, because it belongs to another view or its sender is not a writer.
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
    let others = MemberSet(first: view.members.count).subtracting(MemberSet(place: ownPosition))
    for shared in tally.acks where frontier.memberPosition(shared.ack.origin) != nil {
      let (ack, held) = (shared.ack, held(shared.ack.origin))
      guard ack.head.sequence > held || isOwn(ack) else { continue }
      frontier.receive(SharedAck(ack, by: shared.members.intersection(others)), held: held)
      if ack.head.sequence > held { repairs.learn(ack.origin, exists: ack.head.sequence) }
      // Peers that acked these entries need no announcement of them, and can serve requests for them.
      for link in mesh.links { peers[link.peer.int].recordAck(shared) }
      peers[peer.int].recordAck(shared)
    }
    let (hearsMe, version, writer) = (tally.heard.contains(place: ownPosition), frontier.version, view.members[sender])
    if collecting?.receive(tally, from: writer, hearsMe: hearsMe, version: version, nowMicroseconds: now) == true {
      recordHeard(tally.heard, now)
    }
    return true
  }

  private mutating func recordHeard(_ heard: MemberSet, _ now: UInt64) {
    for position in view.members.indices where heard.contains(place: position) {
      relay.recordHeardInTally(position, nowMicroseconds: now)
    }
    for index in peers.indices {
      guard let position = peers[index].writerPosition, heard.contains(place: position),
        !relay.members[position].isUnheard
      else {
        continue
      }
      peers[index].heardMicroseconds = now
      peers[index].talliedMicroseconds = now
    }
  }

  /// Whether a tally has listed this peer as heard within the last `span` microseconds. If so, the peer is alive even
  /// if it sends nothing over its direct link.
  package func isHeardByOthers(_ peer: PeerIndex, inLast span: UInt64, nowMicroseconds now: UInt64) -> Bool {
    isConnected(peer) && peers[peer.int].talliedMicroseconds.map { now < $0 + span } == true
  }
}

extension PeerState {
  fileprivate mutating func recordAck(_ shared: SharedAck) {
    guard let writerPosition, shared.members.contains(place: writerPosition) else { return }
    if shared.ack.head.sequence > acked[shared.ack.origin] { acked[shared.ack.origin] = shared.ack.head.sequence }
  }
}
