import EventLog
import Membership
import Primitives

/// What a node has to say in its heartbeats.
package struct OwnProgress: Sendable {
  package var beat: Beat?
  /// What is on disk here of each log that may still grow, ascending.
  package var durable: [(origin: OriginIndex, head: Head)] = []
  /// Entries here have stamps up to this one, or something else waits for a promise of it.
  package var needed = Stamp.zero
  /// Readers here wait for promises up to this stamp; zero if there are none.
  package var awaited = Stamp.zero
  /// Nothing waits to become final.
  package var isIdle = true
  var clock: ClockReading
  /// This node has heard enough clocks to know the cluster's time.
  package var knowsTime = true

  package init(clock: ClockReading) { self.clock = clock }
}

/// Decides which peers get a heartbeat, and when.
extension Gossip {
  /// Sends the beat, and the acks that a peer has not been told.
  /// - Parameter force: peers that get direct heartbeats get one now, however recent their last one is.
  package mutating func heartbeats(
    _ own: OwnProgress, force: Bool, nowMicroseconds now: UInt64, _ actions: inout [GossipAction]
  ) {
    let needsDirect = !own.knowsTime || collector.map(isRelayed) == true
    collecting?.advance(isBusy: !own.isIdle, needsDirect: needsDirect, clock: own.clock, nowMicroseconds: now)
    let (wanted, collector, hasFallenBack) = (wantedHeartbeats, collector, hasFallenBack)
    hasDirectPeer = false
    for index in peers.indices where peers[index].isConnected {
      let isTallied = collector != nil && peers[index].writerPlace != nil
      let isCollector = isTallied && peers[index].speaker == collector
      var wishes = wishes(for: index, wanted: wanted, awaited: own.awaited)
      let wantsDirect = isTallied && (hasFallenBack || peers[index].speaker.map(isRelayed) == true)
      wishes.wantsDirect = wantsDirect && peers[index].heardView ?? 0 >= view.number
      let isDirect = !isTallied || wantsDirect || peers[index].wants.wantsDirect || wishes.concernsRelay
      if isDirect { hasDirectPeer = true }
      if !isDirect, !isCollector { wishes.awaited = .zero }
      let isAsking = wishes.isNews(after: peers[index].toldWishes) || isTallied && peers[index].toldView != view.number
      var acks: [Ack] = []
      if isDirect || isCollector {
        let isDue = isCollector ? isDue(own, atCollector: index, now) : isDue(own, at: index, now)
        guard force || isDue || isAsking else { continue }
        acks = takeAcks(own, for: index, mayRepeat: isDue, now)
        if isCollector { collecting?.noteHeartbeat(promise: own.beat?.promise, nowMicroseconds: now) }
      } else if !isAsking {
        continue
      }
      peers[index].toldWishes = wishes
      peers[index].toldView = view.number
      peers[index].lastHeartbeatMicroseconds = now
      peers[index].newsMicroseconds = nil
      if let beat = own.beat { peers[index].toldPromise = beat.promise }
      send(own.beat, acks, clock: own.clock, to: index, &actions)
    }
  }

  /// The last promise before a node falls silent makes others final: it does not wait for a slow interval, nor does an
  /// ack.
  private func hasNews(_ own: OwnProgress, for index: Int) -> Bool {
    let told = peers[index].toldPromise
    return (own.beat?.promise ?? .zero) > told && (told < own.needed || told == .zero)
      || own.durable.contains { $0.head.sequence > peers[index].told[$0.origin] }
  }

  private func isDue(_ own: OwnProgress, atCollector index: Int, _ now: UInt64) -> Bool {
    now >= peers[index].lastHeartbeatMicroseconds + configuration.idleHeartbeatMicroseconds
      || collecting?.mayTell(nowMicroseconds: now) == true && hasNews(own, for: index)
  }

  private mutating func isDue(_ own: OwnProgress, at index: Int, _ now: UInt64) -> Bool {
    // Before a writer's first promise, the others wait for its clock to make theirs.
    let isNews = peers[index].toldPromise == .zero && me.map(view.isWriter) == true || hasNews(own, for: index)
    let interval =
      isNews
      ? configuration.heartbeatMicroseconds
      : own.isIdle ? configuration.idleHeartbeatMicroseconds : busyHeartbeatMicroseconds
    let news = isNews ? peers[index].newsMicroseconds ?? now : nil
    peers[index].newsMicroseconds = news
    let last = peers[index].lastHeartbeatMicroseconds
    // A peer that has not been told anything yet waits for it to begin.
    let isGathering = last > 0 && now < (news ?? 0) + gatheringMicroseconds
    return now >= last + interval && !isGathering
  }

  private mutating func takeAcks(_ own: OwnProgress, for index: Int, mayRepeat: Bool, _ now: UInt64) -> [Ack] {
    // A message may be lost without the connection: now and then everything is told again.
    if mayRepeat, now >= peers[index].lastFullMicroseconds + fullAcksMicroseconds {
      peers[index].lastFullMicroseconds = now
      peers[index].told = VersionVector()
    }
    var acks: [Ack] = []
    for (place, head) in own.durable where peers[index].told.raise(place, to: head.sequence) {
      if acks.isEmpty { acks.reserveCapacity(own.durable.count) }
      acks.append(Ack(origin: place, head: head))
    }
    return acks
  }

  private func send(_ beat: Beat?, _ acks: [Ack], clock: ClockReading, to index: Int, _ actions: inout [GossipAction]) {
    let wishes = peers[index].toldWishes
    let heartbeat = Heartbeat(
      view: view.number, speaker: me, beat: beat, acks: acks, clock: clock,
      unheard: wishes.unheard, wantsWord: wishes.wantsWord, awaited: wishes.awaited, wantsDirect: wishes.wantsDirect)
    // An author's clients wait for this ack, so it goes first.
    let isForAuthor = isPrompt && acks.count == 1 && acks[0].origin == peers[index].speaker
    actions.insert(.send(to: PeerIndex(UInt32(index)), .heartbeat(heartbeat)), at: isForAuthor ? 0 : actions.count)
  }

  /// The next stamp up to which readers of others wait for promises beyond `promised`; nil if none do.
  public func awaitedByOthers(beyond promised: Stamp) -> Stamp? {
    var next: Stamp?
    for index in peers.indices where peers[index].isConnected && peers[index].wants.awaited > promised {
      next = min(next ?? Stamp(.max), peers[index].wants.awaited)
    }
    return next
  }

  /// A promise and nothing else, for somebody who waits for it.
  public mutating func tell(
    _ beat: Beat, to peer: PeerIndex, clock: ClockReading, _ actions: inout [GossipAction]
  ) {
    guard isConnected(peer), me != nil else { return }
    peers[peer.int].toldPromise = beat.promise
    send(beat, [], clock: clock, to: peer.int, &actions)
  }

  /// Every node speaks to every other, each as much more seldom as there are more of them: what a cluster says without
  /// news does not grow with it.
  private var busyHeartbeatMicroseconds: UInt64 {
    let each = configuration.heartbeatMicroseconds
    let count = UInt64(peers.count)
    return min(max(each, each * count * count / 25), max(each, configuration.idleHeartbeatMicroseconds))
  }

  private var gatheringMicroseconds: UInt64 { isPrompt ? 0 : configuration.gatheringMicroseconds }

  /// How often all acks are told again: seldom enough to cost a large cluster nothing to speak of.
  private var fullAcksMicroseconds: UInt64 { max(500_000, 50_000 * UInt64(peers.count)) }
}
