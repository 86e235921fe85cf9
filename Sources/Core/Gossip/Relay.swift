import EventLog
import Membership
import Primitives

/// Routes heartbeats around a broken link. Tracks which writers this node does not hear, which peers relay their signed
/// heartbeats, and the newest signed heartbeat of each member.
///
/// Unless one writer merges all heartbeats (see `Tally`), each member sends its heartbeats, which carry its promise
/// (`Beat`) and its acks, directly to every other member. If one of these links stops delivering, other nodes relay:
///
/// ```
/// a  receives no heartbeats from x, and reports that to up to three peers, among them r
/// r  asks x for signed heartbeats (`wantsSignature`)
/// x  signs its promise and acks when they change, normally at most every 10 ms, and sends them to r
/// r  verifies the signature, and forwards the heartbeat to a if it contains anything new
/// ```
/// Every heartbeat repeats these requests for as long as they apply. While all links work, no node signs heartbeats. A
/// relay that does not hear x either asks its own peers in the same way.
///
/// Source: `docs/internals/wire.md`.
struct Relay: Sendable {
  /// How long a link must go without an expected heartbeat to count as silent. It exceeds the default idle heartbeat
  /// interval. `detectSilence` waits longer if load is delaying frames.
  static let silenceMicroseconds: UInt64 = 300_000
  /// The rate limits for signing a member's heartbeats (`mustSign` has one exception) and for forwarding them. The
  /// forwarding interval is shorter, so that a relay does not hold back a heartbeat that jitter has made arrive early.
  static let signIntervalMicroseconds: UInt64 = 10_000
  static let forwardIntervalMicroseconds: UInt64 = 6_000
  /// An unchanged signed heartbeat is resent after this long, in case it was lost.
  static let repeatMicroseconds: UInt64 = 200_000
  /// How often this node reviews the peers that relay a member's heartbeats. If some delivered anything new, it drops
  /// the others. If none did, although entries were waiting to become final throughout, it picks new relays.
  static let reviewMicroseconds: UInt64 = 300_000
  /// How many peers are initially asked to relay a member's heartbeats, and how many of those are kept as relays.
  static let initialRelaysMax = 3
  static let keptRelaysMax = 2

  struct Member: Sendable {
    let origin: OriginIndex
    /// Only writers' heartbeats are relayed. The writers form a majority, so finality needs no other member's
    /// heartbeats.
    let isWriter: Bool
    /// Since when this node has been expecting heartbeats from the member.
    var sinceMicroseconds: UInt64?
    var isUnheard = false
    var relays: [PeerIndex] = []
    var reviewAtMicroseconds: UInt64 = 0
    /// The peers that have relayed a new heartbeat of this member since the relays were last reviewed. A repeated
    /// heartbeat does not count. Otherwise two peers that both cannot hear the member would keep each other as relays
    /// for ever.
    var usefulRelays: [PeerIndex] = []
    /// The member's newest signed heartbeat from any relay. `version` increases each time it is replaced.
    var signedHeartbeat: SignedHeartbeat?
    var version: UInt64 = 0
  }

  /// The members of the current view, in the order of `View.members`. They may include this node.
  private(set) var members: [Member]
  /// Tracks when each member was last heard, in the same order as `members`.
  var watch: SilenceWatch
  /// Since when entries have been waiting to become final. Nil while the node is idle.
  private var busySinceMicroseconds: UInt64?
  /// This node's newest signed heartbeat, a counter that increases with each new one, and the time of signing.
  private(set) var own: SignedHeartbeat?
  private(set) var ownVersion: UInt64 = 0
  private(set) var signedMicroseconds: UInt64?
  private var unheardCount = 0
  var isAsking: Bool { unheardCount > 0 }

  init(view: View, before: Relay? = nil) {
    members = view.members.map { origin in
      let since = before?.memberPosition(origin).flatMap { before?.members[$0].sinceMicroseconds }
      return Member(origin: origin, isWriter: view.isWriter(origin), sinceMicroseconds: since)
    }
    watch = before?.watch ?? SilenceWatch(view: view)
    watch.enter(view)
  }

  func memberPosition(_ origin: OriginIndex) -> Int? { watch.place(origin) }

  /// Records that a heartbeat or a `Tally` has arrived directly from a member, so that the member needs no relay.
  mutating func recordHeard(_ origin: OriginIndex, nowMicroseconds now: UInt64) {
    watch.heardHeartbeat(origin, nowMicroseconds: now)
    if isAsking, let position = memberPosition(origin) { stopRelayRequests(position) }
  }

  /// Records that another writer's merged heartbeats (a tally) report a member as alive. If this node's own link to
  /// that member is known to be silent, peers keep relaying the member's heartbeats.
  mutating func recordHeardInTally(_ position: Int, nowMicroseconds now: UInt64) {
    if members[position].isUnheard { return watch.heard(members[position].origin, nowMicroseconds: now) }
    watch.heardHeartbeat(members[position].origin, nowMicroseconds: now)
  }

  private mutating func stopRelayRequests(_ position: Int) {
    guard members[position].isUnheard else { return }
    members[position].isUnheard = false
    members[position].relays = []
    members[position].usefulRelays = []
    unheardCount -= 1
  }

  /// Finds the writers whose direct links have gone silent, and chooses the peers that are asked to relay their
  /// heartbeats.
  /// - Parameters:
  ///   - isBusy: entries are waiting to become final.
  ///   - expected: the only member that should currently send to this node, because it merges the heartbeats of all
  ///     others. Nil if all members should.
  ///   - expectedDelay: how long frames may take under the current load. A link is not declared silent sooner, because
  ///     signed heartbeats would only add to an overload.
  ///   - candidates: returns the peers that may be asked to relay a member's heartbeats.
  mutating func detectSilence(
    nowMicroseconds now: UInt64, me: OriginIndex?, isBusy: Bool, expected: OriginIndex? = nil,
    expectedDelay: UInt64 = 0,
    candidates: (OriginIndex) -> [PeerIndex],
    _ generator: inout SeededGenerator
  ) {
    busySinceMicroseconds = isBusy ? busySinceMicroseconds ?? now : nil
    for position in members.indices where members[position].origin != me {
      let since = members[position].sinceMicroseconds ?? now
      members[position].sinceMicroseconds = since
      let heard = watch.lastHeartbeat(at: position).map { $0.microseconds + $0.stalledMicroseconds } ?? 0
      guard members[position].isWriter, now >= max(since, heard) + max(expectedDelay, Self.silenceMicroseconds)
      else {
        if let expected, members[position].origin != expected { members[position].sinceMicroseconds = now }
        stopRelayRequests(position)
        continue
      }
      if !members[position].isUnheard { unheardCount += 1 }
      members[position].isUnheard = true
      guard now >= members[position].reviewAtMicroseconds || members[position].relays.isEmpty else { continue }
      members[position].reviewAtMicroseconds = now + Self.reviewMicroseconds
      let useful = members[position].usefulRelays.prefix(Self.keptRelaysMax)
      let before = members[position].relays
      members[position].usefulRelays = []
      let isStuck = busySinceMicroseconds.map { now >= $0 + Self.reviewMicroseconds } ?? false
      guard useful.isEmpty, before.isEmpty || isStuck else {
        if !useful.isEmpty { members[position].relays = Array(useful) }
        continue
      }
      members[position].relays = []
      // Avoid the previous relays, which delivered nothing, unless there are no other candidates.
      let all = candidates(members[position].origin)
      let others = all.filter { !before.contains($0) }
      var choice = others.isEmpty ? all : others
      for _ in 0..<min(Self.initialRelaysMax, choice.count) {
        members[position].relays.append(choice.remove(at: Int(generator.below(UInt64(choice.count)))))
      }
    }
  }

  func wanted(of peer: PeerIndex) -> [OriginIndex] {
    guard isAsking else { return [] }
    return members.indices.compactMap { members[$0].relays.contains(peer) ? members[$0].origin : nil }
  }

  mutating func disconnected(_ peer: PeerIndex) {
    for position in members.indices {
      members[position].relays.removeAll { $0 == peer }
      members[position].usefulRelays.removeAll { $0 == peer }
    }
  }

  // MARK: Signed heartbeats

  /// Whether a heartbeat has a later `Beat` timestamp or a higher ack than the stored signed heartbeat of the same
  /// member.
  func isNews(_ heartbeat: Heartbeat) -> Bool {
    guard let speaker = heartbeat.speaker, let position = memberPosition(speaker) else { return false }
    guard let known = members[position].signedHeartbeat?.heartbeat else { return true }
    if let beat = heartbeat.beat, beat.promise > known.beat?.promise ?? .zero { return true }
    return !heartbeat.acks.allSatisfy { known.acks.covers($0) }
  }

  /// Records that a relay has delivered new information about the member at `position`.
  private mutating func markUseful(_ position: Int, by peer: PeerIndex) {
    if members[position].relays.contains(peer), !members[position].usefulRelays.contains(peer) {
      members[position].usefulRelays.append(peer)
    }
  }

  /// Stores a member's signed heartbeat, so that it can be forwarded.
  /// - Precondition: the heartbeat contains new information, and its signature is valid.
  mutating func store(_ signed: SignedHeartbeat, from peer: PeerIndex) {
    guard let speaker = signed.heartbeat.speaker, let position = memberPosition(speaker) else { return }
    markUseful(position, by: peer)
    members[position].signedHeartbeat = signed
    members[position].version += 1
  }

  /// Whether this node must sign a new heartbeat, because its `Beat` or its acks have changed. Signing is rate-limited,
  /// except when the last signed heartbeat acks more than the node now holds. That happens after the node discards a
  /// branch of a forked log.
  func mustSign(_ beat: Beat?, _ acks: [Ack], nowMicroseconds now: UInt64) -> Bool {
    guard let own, let signedMicroseconds else { return true }
    if own.heartbeat.beat == beat, own.heartbeat.acks == acks { return false }
    return now >= signedMicroseconds + Self.signIntervalMicroseconds
      || !own.heartbeat.acks.allSatisfy { acks.covers($0) }
  }

  mutating func storeOwn(_ signed: SignedHeartbeat, nowMicroseconds now: UInt64) {
    own = signed
    ownVersion += 1
    signedMicroseconds = now
  }
}

extension [Ack] {
  /// Whether this list acks the same log at least as far as `ack` does.
  fileprivate func covers(_ ack: Ack) -> Bool {
    contains { $0.origin == ack.origin && $0.head.sequence >= ack.head.sequence }
  }
}

/// Records which version of a member's signed heartbeat was last sent to a peer, and when.
struct RelayedHeartbeat: Sendable {
  var origin: OriginIndex
  var version: UInt64
  var atMicroseconds: UInt64
}

extension Gossip {
  // MARK: Detecting silent links

  package var watch: SilenceWatch {
    get { relay.watch }
    _modify { yield &relay.watch }
  }

  /// Lets the failure detector (`SilenceWatch`) check which members are unreachable. Call it on every timer tick.
  package mutating func tickWatch(nowMicroseconds now: UInt64, _ actions: inout [WatchAction]) {
    relay.watch.tick(
      me: me, nowMicroseconds: now,
      isLinked: { [peers] member in peers.indices.contains { peers[$0].isConnected && peers[$0].speaker == member } },
      &actions)
  }

  /// Detects silent links to writers, and forwards the signed heartbeats that are due. Call it on every timer tick.
  public mutating func lookForSilence(
    nowMicroseconds now: UInt64, isBusy: Bool, _ actions: inout [GossipAction]
  ) {
    guard seam(.relay, true) else { return }
    relay.detectSilence(
      nowMicroseconds: now, me: me, isBusy: isBusy, expected: hasFallenBack || collector == me ? nil : collector,
      expectedDelay: collecting?.tallyTimeout ?? 0,
      candidates: { [table = peers] subject in
        let others = table.indices.filter {
          table[$0].isConnected && table[$0].isWritable && table[$0].speaker != subject
            && now < table[$0].heardMicroseconds + Relay.silenceMicroseconds
        }
        // Prefer members as relays. A non-member may also hear the writer, but that is less likely.
        let members = others.filter { table[$0].isMember }
        return (members.isEmpty ? others : members).map { PeerIndex(UInt32($0)) }
      }, &generator)
    forwardSignedHeartbeats(nowMicroseconds: now, &actions)
  }

  /// The number of members that are connected and were heard within the last `span` microseconds. Includes this node if
  /// it is a member.
  /// - Complexity: O(peers). A member has at most one connection.
  public func membersHeard(inLast span: UInt64, nowMicroseconds now: UInt64) -> Int {
    var count = me.flatMap { relay.memberPosition($0) } == nil ? 0 : 1
    for index in peers.indices where peers[index].isConnected {
      guard let speaker = peers[index].speaker, speaker != me, let position = relay.memberPosition(speaker),
        let heard = relay.watch.lastHeartbeat(at: position)
      else { continue }
      if now < heard.microseconds + span { count += 1 }
    }
    return count
  }

  /// An exclusive upper bound on the values of `PeerIndex` that are in use.
  package var peerCount: UInt32 { UInt32(peers.count) }

  /// Whether a peer is connected and was heard within the last `span` microseconds, by its own heartbeat or through a
  /// `Tally`. The check is per connection, not per member id, so it also works for a voter that is not a member, such
  /// as a node that has lost its disk.
  public func isHeard(_ peer: PeerIndex, inLast span: UInt64, nowMicroseconds now: UInt64) -> Bool {
    isConnected(peer) && peers[peer.int].heardMicroseconds > 0 && now < peers[peer.int].heardMicroseconds + span
  }

  /// Whether the direct link to a writer is silent, so that other peers must relay its heartbeats.
  public func isRelayed(_ writer: OriginIndex) -> Bool {
    relay.isAsking && relay.memberPosition(writer).map { relay.members[$0].isUnheard } ?? false
  }

  /// The members whose signed heartbeats any connected peer has asked this node to relay.
  var wantedHeartbeats: [OriginIndex] {
    var wanted: [OriginIndex] = []
    for index in peers.indices where peers[index].isConnected && !peers[index].requestsReceived.unheard.isEmpty {
      wanted += peers[index].requestsReceived.unheard
    }
    return wanted
  }

  func heartbeatRequests(for index: Int, wanted: [OriginIndex], awaited: Stamp) -> HeartbeatRequests {
    HeartbeatRequests(
      unheard: relay.wanted(of: PeerIndex(UInt32(index))),
      wantsSignature: peers[index].speaker.map { wanted.contains($0) } ?? false, awaited: awaited)
  }

  /// Whether this node must forward an origin's batches to the peer at `index`. It must if the peer has no working link
  /// to that origin, and has asked this node to relay the origin's heartbeats.
  func mustForward(_ origin: OriginIndex, to index: Int) -> Bool {
    peers[index].requestsReceived.unheard.contains(origin)
  }

  // MARK: This node's signed heartbeat

  /// Whether a connected peer has asked for this node's signed heartbeats, to relay them to a node that cannot hear
  /// this node directly.
  public var isAskedForSignedHeartbeat: Bool {
    peers.indices.contains { peers[$0].requestsReceived.wantsSignature && peers[$0].isConnected }
  }

  /// Signs a heartbeat with this node's `Beat` and acks, if they have changed. Adds the newest signed heartbeat to
  /// `actions` for each peer that has asked to relay it, if a send is due.
  /// - Parameters:
  ///   - durable: the position up to which this node acks each writer's log, as in `OwnProgress`.
  ///   - sign: signs a heartbeat. Normally called at most every 10 ms; see `Relay.mustSign`.
  public mutating func relaySignedHeartbeat(
    beat: Beat?, durable: [(origin: OriginIndex, head: Head)], clock: ClockReading, nowMicroseconds now: UInt64,
    _ actions: inout [GossipAction], sign: (Heartbeat) -> Signature
  ) {
    guard let me else { return }
    let acks = durable.filter { $0.head.sequence > 0 }.map { Ack(origin: $0.origin, head: $0.head) }
    if relay.mustSign(beat, acks, nowMicroseconds: now) {
      let heartbeat = Heartbeat(
        view: view.number, speaker: me, beat: beat, acks: acks, clock: clock)
      relay.storeOwn(SignedHeartbeat(heartbeat: heartbeat, signature: sign(heartbeat)), nowMicroseconds: now)
    }
    guard let signed = relay.own else { return }
    for index in peers.indices where peers[index].isConnected && peers[index].requestsReceived.wantsSignature {
      guard peers[index].isRelayDue(me, relay.ownVersion, nowMicroseconds: now) else { continue }
      actions.append(.send(to: PeerIndex(UInt32(index)), .word(signed)))
    }
  }

  // MARK: Other members' signed heartbeats

  /// Whether a signed heartbeat is worth verifying: it comes from another member of this view, and has a later `Beat`
  /// timestamp or a higher ack than that member's stored heartbeat.
  public func isNews(_ signed: SignedHeartbeat) -> Bool {
    signed.heartbeat.view == view.number && signed.heartbeat.speaker != me && relay.isNews(signed.heartbeat)
  }

  /// Counts a signed heartbeat towards finality, and forwards it to the peers that asked for it. The heartbeat may come
  /// from a relay, or directly from its signer.
  /// - Parameter genuine: the heartbeat's acks that do not conflict with the logs that this node holds.
  /// - Precondition: `isNews` is true for the heartbeat, and the caller has verified its signature.
  public mutating func receive(
    _ signed: SignedHeartbeat, genuine: [Ack], from peer: PeerIndex, nowMicroseconds now: UInt64,
    held: (OriginIndex) -> UInt64 = { _ in .max }, _ actions: inout [GossipAction]
  ) {
    guard let speaker = signed.heartbeat.speaker else { return }
    relay.store(signed, from: peer)
    relay.watch.heard(speaker, nowMicroseconds: now)
    if let beat = signed.heartbeat.beat {
      frontier.receive(beat, from: speaker)
      learn(speaker, exists: beat.head.sequence)
    }
    for ack in genuine {
      frontier.receive(ack, from: speaker, held: held(ack.origin))
      learn(ack.origin, exists: ack.head.sequence)
    }
    forwardSignedHeartbeats(nowMicroseconds: now, &actions)
  }

  /// Adds to `actions` the signed heartbeats that each peer asked for, if they are new or due to be resent.
  private mutating func forwardSignedHeartbeats(nowMicroseconds now: UInt64, _ actions: inout [GossipAction]) {
    for index in peers.indices where peers[index].isConnected && !peers[index].requestsReceived.unheard.isEmpty {
      for origin in peers[index].requestsReceived.unheard {
        guard let position = relay.memberPosition(origin), let signed = relay.members[position].signedHeartbeat,
          peers[index].isRelayDue(origin, relay.members[position].version, nowMicroseconds: now)
        else { continue }
        actions.append(.send(to: PeerIndex(UInt32(index)), .word(signed)))
      }
    }
  }
}

extension PeerState {
  /// Whether a member's signed heartbeat should be sent to this peer now. If so, also records it as sent.
  mutating func isRelayDue(_ origin: OriginIndex, _ version: UInt64, nowMicroseconds now: UInt64) -> Bool {
    guard isWritable else { return false }
    guard let position = relayed.firstIndex(where: { $0.origin == origin }) else {
      relayed.append(RelayedHeartbeat(origin: origin, version: version, atMicroseconds: now))
      return true
    }
    let pause = relayed[position].version == version ? Relay.repeatMicroseconds : Relay.forwardIntervalMicroseconds
    guard now >= relayed[position].atMicroseconds + pause else { return false }
    relayed[position].version = version
    relayed[position].atMicroseconds = now
    return true
  }
}
