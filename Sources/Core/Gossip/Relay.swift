import EventLog
import Membership
import Primitives

/// Which writers are not heard here, which peers relay their signed heartbeats ("words"), and the newest of these.
///
/// Without tallies, each member beats and acks to every other. Where one such link is silent, others relay:
///
/// ```
/// a  does not hear x, and says so to up to three others, r among them
/// r  tells x that its word is wanted
/// x  signs its beat and acks when they change, at most every 10 ms, and sends them to r
/// r  checks the signature and relays what is news to a
/// ```
/// Heartbeats repeat each step as long as it holds. When all is well, nobody signs. A relay that does not hear x either
/// asks others in turn.
/// Source: `docs/internals/wire.md`.
struct Relay: Sendable {
  /// A link is silent after this: members speak every 200 ms at least.
  static let silenceMicroseconds: UInt64 = 300_000
  /// Between two words of one member; a relay allows for some jitter.
  static let wordMicroseconds: UInt64 = 10_000
  static let passMicroseconds: UInt64 = 6_000
  /// A word that has not changed is told again after this: it may have been lost.
  static let repeatMicroseconds: UInt64 = 200_000
  /// A peer that was asked and has brought no news for so long, although entries wait to become final, is replaced.
  static let reviewMicroseconds: UInt64 = 300_000
  /// How many peers are first asked to relay a member's word, and how many of them keep relaying it.
  static let askedMax = 3
  static let keptMax = 2

  struct Member: Sendable {
    let origin: OriginIndex
    /// The writers are a majority, so finality needs nobody else's word.
    let isWriter: Bool
    /// Since when it is watched.
    var sinceMicroseconds: UInt64?
    var isUnheard = false
    var asked: [PeerIndex] = []
    var reviewAtMicroseconds: UInt64 = 0
    /// Asked peers that have brought news since the last review. Old news do not count: two peers that do not hear the
    /// member either would tell them to each other for ever.
    var broughtBy: [PeerIndex] = []
    /// Its newest word from any relay, and how many there were before.
    var word: SignedHeartbeat?
    var version: UInt64 = 0
  }

  /// The members of the present view, by place. They may include this node.
  private(set) var members: [Member]
  /// When each member was last heard, by the same places.
  var watch: SilenceWatch
  /// Since when something waits to become final.
  private var busySinceMicroseconds: UInt64?
  /// This node's own word, how many there were before, and when it was signed.
  private(set) var own: SignedHeartbeat?
  private(set) var ownVersion: UInt64 = 0
  private(set) var signedMicroseconds: UInt64?
  private var unheardCount = 0
  var isAsking: Bool { unheardCount > 0 }

  init(view: View, before: Relay? = nil) {
    members = view.members.map { origin in
      let since = before?.place(origin).flatMap { before?.members[$0].sinceMicroseconds }
      return Member(origin: origin, isWriter: view.isWriter(origin), sinceMicroseconds: since)
    }
    watch = before?.watch ?? SilenceWatch(view: view)
    watch.enter(view)
  }

  func place(_ origin: OriginIndex) -> Int? { watch.place(origin) }

  /// A member's heartbeat or tally has arrived, so its word is not needed.
  mutating func heard(_ origin: OriginIndex, nowMicroseconds now: UInt64) {
    watch.heardHeartbeat(origin, nowMicroseconds: now)
    if isAsking, let place = place(origin) { stopAsking(place) }
  }

  /// A tally names a member as heard. That does not repair a link which is known to be silent.
  mutating func heardOf(_ place: Int, nowMicroseconds now: UInt64) {
    if members[place].isUnheard { return watch.heard(members[place].origin, nowMicroseconds: now) }
    watch.heardHeartbeat(members[place].origin, nowMicroseconds: now)
  }

  private mutating func stopAsking(_ place: Int) {
    guard members[place].isUnheard else { return }
    members[place].isUnheard = false
    members[place].asked = []
    members[place].broughtBy = []
    unheardCount -= 1
  }

  /// Looks who has fallen silent, and whom to ask for its word.
  /// - Parameters:
  ///   - isBusy: something waits to become final.
  ///   - expected: the only member that has a reason to speak to this node now; nil if all have.
  ///   - patience: how long frames may take at the present load. Signed heartbeats would only add to an overload.
  ///   - candidates: who may be asked for a member's word.
  mutating func look(
    nowMicroseconds now: UInt64, me: OriginIndex?, isBusy: Bool, expected: OriginIndex? = nil,
    patience: UInt64 = 0,
    candidates: (OriginIndex) -> [PeerIndex],
    _ generator: inout SeededGenerator
  ) {
    busySinceMicroseconds = isBusy ? busySinceMicroseconds ?? now : nil
    for place in members.indices where members[place].origin != me {
      let since = members[place].sinceMicroseconds ?? now
      members[place].sinceMicroseconds = since
      let heard = watch.lastHeartbeat(at: place).map { $0.microseconds + $0.stalledMicroseconds } ?? 0
      guard members[place].isWriter, now >= max(since, heard) + max(patience, Self.silenceMicroseconds)
      else {
        if let expected, members[place].origin != expected { members[place].sinceMicroseconds = now }
        stopAsking(place)
        continue
      }
      if !members[place].isUnheard { unheardCount += 1 }
      members[place].isUnheard = true
      guard now >= members[place].reviewAtMicroseconds || members[place].asked.isEmpty else { continue }
      members[place].reviewAtMicroseconds = now + Self.reviewMicroseconds
      let useful = members[place].broughtBy.prefix(Self.keptMax)
      let before = members[place].asked
      members[place].broughtBy = []
      let isStuck = busySinceMicroseconds.map { now >= $0 + Self.reviewMicroseconds } ?? false
      guard useful.isEmpty, before.isEmpty || isStuck else {
        if !useful.isEmpty { members[place].asked = Array(useful) }
        continue
      }
      members[place].asked = []
      // Not those again who brought nothing, if there are others.
      let all = candidates(members[place].origin)
      let others = all.filter { !before.contains($0) }
      var choice = others.isEmpty ? all : others
      for _ in 0..<min(Self.askedMax, choice.count) {
        members[place].asked.append(choice.remove(at: Int(generator.below(UInt64(choice.count)))))
      }
    }
  }

  func wanted(of peer: PeerIndex) -> [OriginIndex] {
    guard isAsking else { return [] }
    return members.indices.compactMap { members[$0].asked.contains(peer) ? members[$0].origin : nil }
  }

  mutating func disconnected(_ peer: PeerIndex) {
    for place in members.indices {
      members[place].asked.removeAll { $0 == peer }
      members[place].broughtBy.removeAll { $0 == peer }
    }
  }

  // MARK: Words

  /// Whether a word says more than those of its speaker that are known.
  func isNews(_ heartbeat: Heartbeat) -> Bool {
    guard let speaker = heartbeat.speaker, let place = place(speaker) else { return false }
    guard let known = members[place].word?.heartbeat else { return true }
    if let beat = heartbeat.beat, beat.promise > known.beat?.promise ?? .zero { return true }
    return !heartbeat.acks.allSatisfy { known.acks.covers($0) }
  }

  /// Somebody has passed on news: it is of use.
  private mutating func brought(_ place: Int, by peer: PeerIndex) {
    if members[place].asked.contains(peer), !members[place].broughtBy.contains(peer) {
      members[place].broughtBy.append(peer)
    }
  }

  /// - Precondition: it is news, and genuine.
  mutating func keep(_ word: SignedHeartbeat, from peer: PeerIndex) {
    guard let speaker = word.heartbeat.speaker, let place = place(speaker) else { return }
    brought(place, by: peer)
    members[place].word = word
    members[place].version += 1
  }

  /// Whether this node has to sign a new word: at once if the last one claims too much, after a branch of a forked log
  /// was set aside.
  func mustSign(_ beat: Beat?, _ acks: [Ack], nowMicroseconds now: UInt64) -> Bool {
    guard let own, let signedMicroseconds else { return true }
    if own.heartbeat.beat == beat, own.heartbeat.acks == acks { return false }
    return now >= signedMicroseconds + Self.wordMicroseconds || !own.heartbeat.acks.allSatisfy { acks.covers($0) }
  }

  mutating func sign(_ word: SignedHeartbeat, nowMicroseconds now: UInt64) {
    own = word
    ownVersion += 1
    signedMicroseconds = now
  }
}

extension [Ack] {
  /// Whether as much of that log is acked here.
  fileprivate func covers(_ ack: Ack) -> Bool {
    contains { $0.origin == ack.origin && $0.head.sequence >= ack.head.sequence }
  }
}

/// A member's signed heartbeat as a peer was sent it last.
struct RelayedHeartbeat: Sendable {
  var origin: OriginIndex
  var version: UInt64
  var atMicroseconds: UInt64
}

extension Gossip {
  // MARK: Who is not heard

  package var watch: SilenceWatch {
    get { relay.watch }
    _modify { yield &relay.watch }
  }

  /// Lets the watch judge the members; comes with every tick.
  package mutating func tickWatch(nowMicroseconds now: UInt64, _ actions: inout [WatchAction]) {
    relay.watch.tick(
      me: me, nowMicroseconds: now,
      isLinked: { [peers] member in peers.indices.contains { peers[$0].isConnected && peers[$0].speaker == member } },
      &actions)
  }

  /// Looks who has fallen silent, and passes on what is due; comes with every tick.
  public mutating func lookForSilence(
    nowMicroseconds now: UInt64, isBusy: Bool, _ actions: inout [GossipAction]
  ) {
    guard seam(.relay, true) else { return }
    relay.look(
      nowMicroseconds: now, me: me, isBusy: isBusy, expected: hasFallenBack || collector == me ? nil : collector,
      patience: collecting?.patience ?? 0,
      candidates: { [table = peers] subject in
        let others = table.indices.filter {
          table[$0].isConnected && table[$0].isWritable && table[$0].speaker != subject
            && now < table[$0].heardMicroseconds + Relay.silenceMicroseconds
        }
        // A follower may hear it, too, but a member is more likely to.
        let members = others.filter { table[$0].isMember }
        return (members.isEmpty ? others : members).map { PeerIndex(UInt32($0)) }
      }, &generator)
    passOn(nowMicroseconds: now, &actions)
  }

  /// How many members are linked and were heard in the last `span`; this node is one if it is a member.
  /// - Complexity: O(peers). A member has one link at most.
  public func membersHeard(inLast span: UInt64, nowMicroseconds now: UInt64) -> Int {
    var count = me.flatMap { relay.place($0) } == nil ? 0 : 1
    for index in peers.indices where peers[index].isConnected {
      guard let speaker = peers[index].speaker, speaker != me, let place = relay.place(speaker),
        let heard = relay.watch.lastHeartbeat(at: place)
      else { continue }
      if now < heard.microseconds + span { count += 1 }
    }
    return count
  }

  /// Every `PeerIndex` is below this.
  package var peerCount: UInt32 { UInt32(peers.count) }

  /// Whether a peer is linked and has sent a heartbeat in the last `span`, under any origin.
  public func isHeard(_ peer: PeerIndex, inLast span: UInt64, nowMicroseconds now: UInt64) -> Bool {
    isConnected(peer) && peers[peer.int].heardMicroseconds > 0 && now < peers[peer.int].heardMicroseconds + span
  }

  /// Whether a writer's own link is silent, so that its heartbeats have to come through others.
  public func isRelayed(_ writer: OriginIndex) -> Bool {
    relay.isAsking && relay.place(writer).map { relay.members[$0].isUnheard } ?? false
  }

  /// Members whose signed heartbeats somebody who is linked asks for.
  var wantedHeartbeats: [OriginIndex] {
    var wanted: [OriginIndex] = []
    for index in peers.indices where peers[index].isConnected && !peers[index].wants.unheard.isEmpty {
      wanted += peers[index].wants.unheard
    }
    return wanted
  }

  func wishes(for index: Int, wanted: [OriginIndex], awaited: Stamp) -> HeartbeatRequests {
    HeartbeatRequests(
      unheard: relay.wanted(of: PeerIndex(UInt32(index))),
      wantsWord: peers[index].speaker.map { wanted.contains($0) } ?? false, awaited: awaited)
  }

  /// Whether a peer does not hear the author of a batch, and asks this node for its word.
  func mustPassOn(_ origin: OriginIndex, to index: Int) -> Bool {
    peers[index].wants.unheard.contains(origin)
  }

  // MARK: Own word

  /// Whether somebody is known not to hear this node.
  public var isAskedForSignedHeartbeat: Bool {
    peers.indices.contains { peers[$0].wants.wantsWord && peers[$0].isConnected }
  }

  /// Signs what this node has to say, if somebody is known not to hear it, and gives it to those who pass it on.
  /// - Parameters:
  ///   - durable: as for `heartbeats`.
  ///   - sign: called at most every 10 ms.
  public mutating func relaySignedHeartbeat(
    beat: Beat?, durable: [(origin: OriginIndex, head: Head)], clock: ClockReading, nowMicroseconds now: UInt64,
    _ actions: inout [GossipAction], sign: (Heartbeat) -> Signature
  ) {
    guard let me else { return }
    let acks = durable.filter { $0.head.sequence > 0 }.map { Ack(origin: $0.origin, head: $0.head) }
    if relay.mustSign(beat, acks, nowMicroseconds: now) {
      let heartbeat = Heartbeat(
        view: view.number, speaker: me, beat: beat, acks: acks, clock: clock)
      relay.sign(SignedHeartbeat(heartbeat: heartbeat, signature: sign(heartbeat)), nowMicroseconds: now)
    }
    guard let word = relay.own else { return }
    for index in peers.indices where peers[index].isConnected && peers[index].wants.wantsWord {
      guard peers[index].isRelayDue(me, relay.ownVersion, nowMicroseconds: now) else { continue }
      actions.append(.send(to: PeerIndex(UInt32(index)), .word(word)))
    }
  }

  // MARK: Others' words

  /// Whether a word has to be looked at: it is of a member of this view, and says more than is known.
  public func isNews(_ word: SignedHeartbeat) -> Bool {
    word.heartbeat.view == view.number && word.heartbeat.speaker != me && relay.isNews(word.heartbeat)
  }

  /// A word that somebody has passed on, or that this node is to pass on.
  /// - Parameter genuine: those of its acks that are of the logs held here.
  /// - Precondition: it is news, and its signature is its speaker's.
  public mutating func receive(
    _ word: SignedHeartbeat, genuine: [Ack], from peer: PeerIndex, nowMicroseconds now: UInt64,
    held: (OriginIndex) -> UInt64 = { _ in .max }, _ actions: inout [GossipAction]
  ) {
    guard let speaker = word.heartbeat.speaker else { return }
    relay.keep(word, from: peer)
    relay.watch.heard(speaker, nowMicroseconds: now)
    if let beat = word.heartbeat.beat {
      frontier.receive(beat, from: speaker)
      learn(speaker, exists: beat.head.sequence)
    }
    for ack in genuine {
      frontier.receive(ack, from: speaker, held: held(ack.origin))
      learn(ack.origin, exists: ack.head.sequence)
    }
    passOn(nowMicroseconds: now, &actions)
  }

  /// Puts what is news, or due again, in the way of those who asked for it.
  private mutating func passOn(nowMicroseconds now: UInt64, _ actions: inout [GossipAction]) {
    for index in peers.indices where peers[index].isConnected && !peers[index].wants.unheard.isEmpty {
      for origin in peers[index].wants.unheard {
        guard let place = relay.place(origin), let word = relay.members[place].word,
          peers[index].isRelayDue(origin, relay.members[place].version, nowMicroseconds: now)
        else { continue }
        actions.append(.send(to: PeerIndex(UInt32(index)), .word(word)))
      }
    }
  }
}

extension PeerState {
  /// Whether a member's signed heartbeat is to be sent now; then it counts as sent.
  mutating func isRelayDue(_ origin: OriginIndex, _ version: UInt64, nowMicroseconds now: UInt64) -> Bool {
    guard isWritable else { return false }
    guard let place = relayed.firstIndex(where: { $0.origin == origin }) else {
      relayed.append(RelayedHeartbeat(origin: origin, version: version, atMicroseconds: now))
      return true
    }
    let pause = relayed[place].version == version ? Relay.repeatMicroseconds : Relay.passMicroseconds
    guard now >= relayed[place].atMicroseconds + pause else { return false }
    relayed[place].version = version
    relayed[place].atMicroseconds = now
    return true
  }
}
