import EventLog
import Membership
import Primitives

/// The local state from which a node builds its heartbeats.
package struct OwnProgress: Sendable {
  package var beat: Beat?
  /// The position up to which this node acks each writer's log, sorted by origin. Acked entries are on disk, but the
  /// disk may hold more (see `OriginLog.acked`). Empty while this node must send no acks.
  package var durable: [(origin: OriginIndex, head: Head)] = []
  /// Entries or other work are waiting for this node to promise that it will log nothing more at or below this
  /// timestamp.
  package var promiseNeeded = Stamp.zero
  /// The next timestamp whose finality this node or a peer waits for, for example to answer a read. Zero if there is
  /// none. Also zero while any entry is tentative, because all writers then promise anyway.
  package var awaited = Stamp.zero
  /// Whether nothing is waiting for finality: no entry, and no timestamp that a read, an order's expiry or a checkpoint
  /// needs, for example.
  package var isIdle = true
  var clock: ClockReading
  /// Whether this node has received enough clock readings from its peers to know the cluster time, which follows the
  /// median of the members' clocks.
  package var knowsTime = true

  package init(clock: ClockReading) { self.clock = clock }
}

/// Decides which peers get a heartbeat, and when.
extension Gossip {
  /// Adds a heartbeat to `actions` for each peer for which one is due. The heartbeat carries this node's promise to log
  /// nothing more up to a timestamp, and the acks that the peer has not been sent yet.
  /// - Parameter force: sends a heartbeat now to every peer that this node sends heartbeats to, however recent the last
  ///   one was.
  package mutating func heartbeats(
    _ own: OwnProgress, force: Bool, nowMicroseconds now: UInt64, _ actions: inout [GossipAction]
  ) {
    let needsDirect = !own.knowsTime || collector.map(isRelayed) == true
    collecting?.advance(isBusy: !own.isIdle, needsDirect: needsDirect, clock: own.clock, nowMicroseconds: now)
    let (wanted, collector, hasFallenBack) = (wantedHeartbeats, collector, hasFallenBack)
    hasDirectPeer = false
    for index in peers.indices where peers[index].isConnected {
      let isTallied = collector != nil && peers[index].writerPosition != nil
      let isCollector = isTallied && peers[index].speaker == collector
      var requests = heartbeatRequests(for: index, wanted: wanted, awaited: own.awaited)
      let wantsDirect = isTallied && (hasFallenBack || peers[index].speaker.map(isRelayed) == true)
      requests.wantsDirect = wantsDirect && peers[index].heardView ?? 0 >= view.number
      let isDirect = !isTallied || wantsDirect || peers[index].requestsReceived.wantsDirect || requests.concernsRelay
      if isDirect { hasDirectPeer = true }
      if !isDirect, !isCollector { requests.awaited = .zero }
      let hasNewRequests =
        requests.needsSending(after: peers[index].requestsSent) || isTallied && peers[index].viewSent != view.number
      var acks: [Ack] = []
      if isDirect || isCollector {
        let isDue = isCollector ? isDue(own, atCollector: index, now) : isDue(own, at: index, now)
        guard force || isDue || hasNewRequests else { continue }
        acks = collectUnsentAcks(own, for: index, mayRepeat: isDue, now)
        if isCollector { collecting?.recordHeartbeatSent(promise: own.beat?.promise, nowMicroseconds: now) }
      } else if !hasNewRequests {
        continue
      }
      peers[index].requestsSent = requests
      peers[index].viewSent = view.number
      peers[index].lastHeartbeatMicroseconds = now
      peers[index].updatePendingSinceMicroseconds = nil
      if let beat = own.beat { peers[index].promiseSent = beat.promise }
      send(own.beat, acks, clock: own.clock, to: index, &actions)
    }
  }

  /// Whether this node has a new ack for the peer, or a new promise that finality is waiting for. Neither should wait
  /// for the slow heartbeat interval, because other nodes need them to finalise entries, even if this node then goes
  /// idle.
  private func hasUpdate(_ own: OwnProgress, for index: Int) -> Bool {
    let promiseSent = peers[index].promiseSent
    return (own.beat?.promise ?? .zero) > promiseSent && (promiseSent < own.promiseNeeded || promiseSent == .zero)
      || own.durable.contains { $0.head.sequence > peers[index].acksSent[$0.origin] }
  }

  private func isDue(_ own: OwnProgress, atCollector index: Int, _ now: UInt64) -> Bool {
    now >= peers[index].lastHeartbeatMicroseconds + configuration.idleHeartbeatMicroseconds
      || collecting?.maySend(nowMicroseconds: now) == true && hasUpdate(own, for: index)
  }

  private mutating func isDue(_ own: OwnProgress, at index: Int, _ now: UInt64) -> Bool {
    // A writer uses the fast heartbeat interval until it has sent this peer a timestamp promise (`Beat`). The peer
    // needs this node's clock reading before it can promise a timestamp itself.
    let isUpdate = peers[index].promiseSent == .zero && me.map(view.isWriter) == true || hasUpdate(own, for: index)
    let interval =
      isUpdate
      ? configuration.heartbeatMicroseconds
      : own.isIdle ? configuration.idleHeartbeatMicroseconds : busyHeartbeatMicroseconds
    let pendingSince = isUpdate ? peers[index].updatePendingSinceMicroseconds ?? now : nil
    peers[index].updatePendingSinceMicroseconds = pendingSince
    let last = peers[index].lastHeartbeatMicroseconds
    // The peer needs the first heartbeat to get started, so do not hold that one back to batch it with later updates.
    let isGathering = last > 0 && now < (pendingSince ?? 0) + gatheringMicroseconds
    return now >= last + interval && !isGathering
  }

  private mutating func collectUnsentAcks(_ own: OwnProgress, for index: Int, mayRepeat: Bool, _ now: UInt64) -> [Ack] {
    // A message can be lost even though the connection stays up, so resend all acks periodically.
    if mayRepeat, now >= peers[index].lastFullAcksMicroseconds + fullAcksMicroseconds {
      peers[index].lastFullAcksMicroseconds = now
      peers[index].acksSent = VersionVector()
    }
    var acks: [Ack] = []
    for (origin, head) in own.durable where peers[index].acksSent.raise(origin, to: head.sequence) {
      if acks.isEmpty { acks.reserveCapacity(own.durable.count) }
      acks.append(Ack(origin: origin, head: head))
    }
    return acks
  }

  private func send(_ beat: Beat?, _ acks: [Ack], clock: ClockReading, to index: Int, _ actions: inout [GossipAction]) {
    let requests = peers[index].requestsSent
    let heartbeat = Heartbeat(
      view: view.number, speaker: me, beat: beat, acks: acks, clock: clock,
      unheard: requests.unheard, wantsSignature: requests.wantsSignature, awaited: requests.awaited,
      wantsDirect: requests.wantsDirect)
    // If the only ack is for the receiver's own log, the receiver's clients are waiting for it. So in a small cluster,
    // send this heartbeat before all other messages.
    let isForAuthor = hasFewMembers && acks.count == 1 && acks[0].origin == peers[index].speaker
    actions.insert(.send(to: PeerIndex(UInt32(index)), .heartbeat(heartbeat)), at: isForAuthor ? 0 : actions.count)
  }

  /// The lowest timestamp above `promised` whose finality a peer waits for (see `Heartbeat.awaited`). Nil if there is
  /// none.
  public func awaitedByOthers(beyond promised: Stamp) -> Stamp? {
    var next: Stamp?
    for index in peers.indices where peers[index].isConnected && peers[index].requestsReceived.awaited > promised {
      next = min(next ?? Stamp(.max), peers[index].requestsReceived.awaited)
    }
    return next
  }

  /// Adds a heartbeat to `actions`, even if none is due, for a peer that is waiting for this node's promise to log
  /// nothing more up to a timestamp. The heartbeat carries that promise and no acks.
  public mutating func sendPromise(
    _ beat: Beat, to peer: PeerIndex, clock: ClockReading, _ actions: inout [GossipAction]
  ) {
    guard isConnected(peer), me != nil else { return }
    peers[peer.int].promiseSent = beat.promise
    send(beat, [], clock: clock, to: peer.int, &actions)
  }

  /// The interval between unchanged direct heartbeats while the node is not idle. All-to-all traffic grows with the
  /// square of the cluster's size. To offset this, the interval grows too, until it reaches the idle interval.
  private var busyHeartbeatMicroseconds: UInt64 {
    let interval = configuration.heartbeatMicroseconds
    let count = UInt64(peers.count)
    return min(max(interval, interval * count * count / 25), max(interval, configuration.idleHeartbeatMicroseconds))
  }

  private var gatheringMicroseconds: UInt64 { hasFewMembers ? 0 : configuration.gatheringMicroseconds }

  /// The interval at which all acks are resent. It grows with the number of peers, so the cost stays negligible in a
  /// large cluster.
  private var fullAcksMicroseconds: UInt64 { max(500_000, 50_000 * UInt64(peers.count)) }
}
