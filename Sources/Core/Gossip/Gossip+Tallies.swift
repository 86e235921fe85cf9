import EventLog
import Membership
import Primitives

/// Sends and receives tallies. `Collecting` decides when.
extension Gossip {
  /// A tally names the members that its collector has heard within this time.
  static let heardMicroseconds: UInt64 = 300_000

  static func collecting(in view: View, as me: OriginIndex?, before: Collecting? = nil) -> Collecting? {
    guard let me, view.members.count > promptMembersMax, view.rules >= .shares, view.isWriter(me) else { return nil }
    return Collecting(view: view, me: me, before: before)
  }

  /// The writer that collects heartbeats now; nil if this node takes no part in tallies.
  package var collector: OriginIndex? { collecting?.collector }

  /// Whether tallies fail to serve this writer, so that it has fallen back to direct heartbeats.
  package var hasFallenBack: Bool { collecting?.isDirect == true }

  /// Whether this writer speaks to a collector only, and holds no frame back for a later tick.
  package func followsTallies(nowMicroseconds now: UInt64) -> Bool {
    !hasDirectPeer && collecting?.isCollector == false && collecting?.mayTell(nowMicroseconds: now) == true
      && !repairs.isLossy && configuration.pushMicroseconds == 0
  }

  /// Whether the next collector may yet bring news of a writer that this one does not hear.
  package var awaitsNextCollector: Bool { collecting?.hasOwnTally == true && !hasFallenBack }

  /// Something that the writers wait for has become final here.
  package mutating func hurryTally() {
    guard collecting?.isCollector == true, frontier.final > collecting?.told?.final ?? .zero else { return }
    collecting?.isUrgent = true
  }

  /// - Parameter isSilent: this node has stopped to beat and ack, so it speaks only of the others.
  package mutating func tallyIfDue(
    isSilent: Bool, awaited: Stamp, nowMicroseconds now: UInt64, _ actions: inout [GossipAction]
  ) {
    if let wanted = collecting?.told?.awaited, wanted > .zero, wanted <= frontier.final { hurryTally() }
    let (version, gathering) = (frontier.version, configuration.gatheringMicroseconds)
    guard
      collecting?.isTallyDue(version: version, awaited: awaited, gathering: gathering, nowMicroseconds: now) == true,
      let own = me.flatMap(frontier.place)
    else { return }
    let writers = peers.indices.filter {
      peers[$0].isConnected && peers[$0].writerPlace != nil && peers[$0].heardView == view.number
    }
    var tally = Tally(view: view.number, turn: 0, heard: MemberSet(place: own), awaited: awaited)
    for index in writers where now < peers[index].spokeMicroseconds + Self.heardMicroseconds {
      if let place = peers[index].writerPlace { tally.heard.formUnion(MemberSet(place: place)) }
    }
    (tally.beats, tally.acks) = (frontier.beats, frontier.acks(after: collecting?.told?.version ?? 0))
    if isSilent {
      tally.beats.removeAll { $0.writer == me }
      for index in tally.acks.indices { tally.acks[index].members.subtract(MemberSet(place: own)) }
    }
    collecting?.noteTally(of: frontier, awaited: awaited, heard: tally.heard, nowMicroseconds: now)
    tally.turn = collecting?.turn ?? 0
    let message = PeerMessage.tally(tally)
    for index in writers { actions.append(.send(to: PeerIndex(UInt32(index)), message)) }
  }

  /// - Parameter isOwn: whether an ack of entries that are held here has their hash.
  /// - Returns: false if it does not count: it is of another view, or its sender is no writer.
  package mutating func receive(
    _ tally: Tally, from peer: PeerIndex, nowMicroseconds now: UInt64, held: (OriginIndex) -> UInt64,
    isOwn: (Ack) -> Bool
  ) -> Bool {
    guard tally.view == view.number, let sender = peers[peer.int].writerPlace, let own = me.flatMap(frontier.place)
    else {
      return false
    }
    noteView(tally.view, of: peer)
    relay.heard(view.members[sender], nowMicroseconds: now)
    peers[peer.int].spokeMicroseconds = now
    peers[peer.int].wants.awaited = tally.awaited
    for beat in tally.beats where beat.writer != me && frontier.receive(beat) {
      if beat.sequence > held(beat.writer) { repairs.learn(beat.writer, exists: beat.sequence) }
    }
    let others = MemberSet(first: view.members.count).subtracting(MemberSet(place: own))
    for shared in tally.acks where frontier.place(shared.ack.origin) != nil {
      let (ack, held) = (shared.ack, held(shared.ack.origin))
      guard ack.head.sequence > held || isOwn(ack) else { continue }
      frontier.receive(SharedAck(ack, by: shared.members.intersection(others)), held: held)
      if ack.head.sequence > held { repairs.learn(ack.origin, exists: ack.head.sequence) }
      // These need no announcement of it, and can be asked for it.
      for link in mesh.links { peers[link.peer.int].note(shared) }
      peers[peer.int].note(shared)
    }
    let (hearsMe, version, writer) = (tally.heard.contains(place: own), frontier.version, view.members[sender])
    if collecting?.receive(tally, from: writer, hearsMe: hearsMe, version: version, nowMicroseconds: now) == true {
      noteHeard(tally.heard, now)
    }
    return true
  }

  private mutating func noteHeard(_ heard: MemberSet, _ now: UInt64) {
    for place in view.members.indices where heard.contains(place: place) { relay.heardOf(place, nowMicroseconds: now) }
    for index in peers.indices {
      guard let place = peers[index].writerPlace, heard.contains(place: place), !relay.members[place].isUnheard else {
        continue
      }
      peers[index].heardMicroseconds = now
      peers[index].talliedMicroseconds = now
    }
  }

  /// Whether a tally has named this peer as heard within `span`. Its link is then silent for a good reason.
  package func isHeardByOthers(_ peer: PeerIndex, inLast span: UInt64, nowMicroseconds now: UInt64) -> Bool {
    isConnected(peer) && peers[peer.int].talliedMicroseconds.map { now < $0 + span } == true
  }
}

extension PeerState {
  fileprivate mutating func note(_ shared: SharedAck) {
    guard let writerPlace, shared.members.contains(place: writerPlace) else { return }
    if shared.ack.head.sequence > acked[shared.ack.origin] { acked[shared.ack.origin] = shared.ack.head.sequence }
  }
}
