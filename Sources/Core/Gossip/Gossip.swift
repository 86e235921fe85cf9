import EventLog
import Membership
import Primitives

/// The fanout and the timers of the gossip protocol.
public struct GossipConfiguration: Hashable, Sendable {
  /// Controls the number of gossip neighbours: a node forwards batches over about twice this many random links. If the
  /// fanout is at least the number of other members, each author pushes its batches directly to all members instead.
  public var fanout = 3
  /// The interval between anti-entropy rounds, in each of which the node sends a digest to one random peer. Rounds run
  /// more often while frames are being lost, or while the node urgently needs entries.
  public var roundMicroseconds: UInt64 = 100_000
  /// How long batches are buffered so that several can be sent to a peer together. With 0, each batch is sent at once.
  public var pushMicroseconds: UInt64 = 0
  /// How long announcements (notices that this node holds a batch) are buffered so that several can be sent to a peer
  /// together. The delay should be long enough that an announcement does not arrive before the batch that it announces.
  public var announceMicroseconds: UInt64 = 50_000
  /// The minimum interval between two direct heartbeats to a peer, unless a heartbeat is urgent. While entries wait to
  /// become final, unchanged heartbeats repeat at this interval in a small cluster, and less often in a large one.
  public var heartbeatMicroseconds: UInt64 = 10_000
  /// In a large cluster, how long new heartbeat content is delayed so that one message carries several updates. It
  /// applies to direct heartbeats, and to merged heartbeats (tallies) that make nothing final.
  public var gatheringMicroseconds: UInt64 = 25_000
  /// The heartbeat interval while the node is idle.
  public var idleHeartbeatMicroseconds: UInt64 = 200_000
  public init() {}
}

/// An I/O operation that `Gossip` asks its caller to perform.
public enum GossipAction: Equatable, Sendable {
  case send(to: PeerIndex, PeerMessage)
  /// Read this range from the log, and send it to the peer that requested it.
  case serve(to: PeerIndex, LogRange)
  case dial(String)
}

/// The gossip protocol. It decides which peers receive each batch and which peers are asked for missing batches, and it
/// tracks what each peer holds.
///
/// If the fanout covers all other members, the author of a batch pushes it to every node. In a larger cluster, batches
/// travel along one broadcast tree per origin, built from randomly chosen links. The other links carry only
/// announcements, and a node requests any announced batch that it lacks (see `TreeLink`). Acks from peers also reveal
/// gaps, which requests then fill. One digest exchange per round (anti-entropy) finds all remaining gaps. A node does
/// not push a batch to a peer that is known to hold it.
///
/// Source: `docs/internals/protocol.md`, which cites the papers.
public struct Gossip: Sendable {
  /// This node's id as a member, which also identifies its log. Nil if the node is not a member and only follows the
  /// logs.
  public private(set) var me: OriginIndex?
  public let configuration: GossipConfiguration
  let seam: Seam
  public private(set) var view: View
  public internal(set) var frontier: Frontier
  private(set) var origins: Int
  var peers: [PeerState] = []
  var relay: Relay
  /// The state for sending heartbeats through one writer that merges them. Nil unless this node is a writer in a large
  /// view with protocol version 4 or later.
  var collecting: Collecting?
  var repairs: Repairs
  var loss = LossEstimator()
  var generator: SeededGenerator
  var mesh: Mesh
  /// Messages that change the gossip mesh or its broadcast trees (`release`, `prune` and `graft`). The next `flush`
  /// sends them.
  var queued: [(peer: PeerIndex, message: PeerMessage)] = []
  /// For each origin, the peer that delivered its newest batch: this node's parent in that origin's broadcast tree.
  var parents: [PeerIndex?] = []
  /// Whether the last call of `heartbeats` found a peer that needs heartbeats directly from this node, rather than
  /// through the writer that merges them.
  var hasDirectPeer = true
  private var nextRoundMicroseconds: UInt64 = 0
  /// Never set. It makes the compiler pass this struct by address; see `MatchingEngine.passedByAddress`.
  private let passedByAddress: (any Sendable)? = nil

  package init(
    me: OriginIndex?, view: View, origins: Int, configuration: GossipConfiguration, seed: UInt64, seam: Seam = Seam()
  ) {
    self.seam = seam
    self.me = me
    self.view = view
    self.origins = origins
    self.configuration = configuration
    mesh = Mesh(fanout: configuration.fanout)
    repairs = Repairs(pushMicroseconds: configuration.pushMicroseconds)
    frontier = Frontier(view: view, final: .zero, seam: seam)
    relay = Relay(view: view)
    collecting = Self.collecting(in: view, as: me)
    generator = SeededGenerator(seed: seed)
  }

  // MARK: Views

  /// Switches to a new view. The heartbeats of the previous view do not count towards finality in the new view, so this
  /// node sends its `Beat` and all its acks again.
  /// - Parameter isMember: whether a peer is a member of the new view.
  public mutating func enter(_ view: View, me: OriginIndex?, isMember: (PeerIndex) -> Bool) {
    self.view = view
    self.me = me
    frontier = Frontier(view: view, final: frontier.final, seam: seam)
    relay = Relay(view: view, before: relay)
    collecting = Self.collecting(in: view, as: me, before: collecting)
    mesh.candidatesChanged()
    for index in peers.indices {
      peers[index].writerPosition = peers[index].speaker.flatMap(frontier.writerPosition)
      peers[index].relayed.removeAll()
      let wasMember = exchange(&peers[index].isMember, with: isMember(PeerIndex(UInt32(index))))
      if peers[index].isMember, !wasMember { peers[index].isNew = true }
      peers[index].acksSent = VersionVector()
      peers[index].promiseSent = .zero
    }
  }

  public mutating func grow(origins count: Int) { origins = max(origins, count) }

  /// Records that an origin's log ends at `sequence`. Pass `.max` to let the log grow again.
  public mutating func endLog(_ origin: OriginIndex, at sequence: UInt64) {
    repairs.endLog(origin, at: sequence)
    for index in peers.indices {
      peers[index].forgetHeld(past: sequence, of: origin)
      if peers[index].acksSent[origin] > sequence { peers[index].acksSent[origin] = sequence }
    }
  }

  /// The largest view that counts as small. Its members send a new `Beat` or ack without the batching delay
  /// (`gatheringMicroseconds`) that larger views add, and always send heartbeats directly to each other.
  static let fewMembersMax = 6
  public var hasFewMembers: Bool { view.members.count <= Self.fewMembersMax }

  // MARK: Links

  public var connectedPeers: [PeerIndex] {
    peers.indices.filter { peers[$0].isConnected }.map { PeerIndex(UInt32($0)) }
  }

  package var isAlone: Bool { !peers.contains(where: \.isConnected) }

  public var connectedMembers: Int { peers.indices.count { peers[$0].isConnected && peers[$0].isMember } }

  /// When this node last had contact with a quorum in this view, counting itself: it has heard from a majority of the
  /// members at or after this time. If heartbeats arrive merged in tallies, the result is backdated by
  /// `tallyHeardWindowMicroseconds`, because a tally's report that a member is alive may already be that old.
  /// - Returns: nil if too few connected members have been heard in this view, or if a peer is in a later view.
  package func majorityHeardMicroseconds(now: UInt64) -> UInt64? {
    withUnsafeTemporaryAllocation(of: UInt64.self, capacity: peers.count + 1) { buffer in
      var count = 0
      func add(_ time: UInt64) { (buffer[count], count) = (time, count + 1) }
      if me != nil { add(now) }
      for index in peers.indices where peers[index].isConnected {
        guard let heard = peers[index].heardView, heard >= view.number else { continue }
        if heard > view.number { return nil }
        if let speaker = peers[index].speaker, view.contains(speaker) { add(peers[index].heardMicroseconds) }
      }
      guard count >= view.majority else { return nil }
      var times = UnsafeMutableBufferPointer(rebasing: buffer[..<count])
      times.sort(by: >)
      let time = times[view.majority - 1]
      return time - min(time, collecting == nil ? 0 : Self.tallyHeardWindowMicroseconds)
    }
  }

  public func isConnected(_ peer: PeerIndex) -> Bool { peer.int < peers.count && peers[peer.int].isConnected }

  public mutating func linkUp(_ peer: PeerIndex, isMember: Bool) {
    while peers.count <= peer.int { peers.append(PeerState()) }
    // Discard all state of the previous connection. Data that was written to it may never have arrived.
    if seam(.linkUp, true, with: peers[peer.int].acked) {
      peers[peer.int] = PeerState(isConnected: true, isMember: isMember)
    }
    linkChanged(peer)
  }

  public mutating func linkDown(_ peer: PeerIndex) {
    guard peer.int < peers.count else { return }
    peers[peer.int].isConnected = false
    peers[peer.int].link = TreeLink()
    linkChanged(peer)
    repairs.disconnected(peer)
    relay.disconnected(peer)
  }

  private mutating func linkChanged(_ peer: PeerIndex) {
    mesh.remove(peer)
    queued.removeAll { $0.peer == peer }
    moveTrees(from: peer)
  }

  public mutating func linkWritable(_ peer: PeerIndex, _ isWritable: Bool) {
    guard peer.int < peers.count else { return }
    peers[peer.int].isWritable = isWritable
  }

  // MARK: Push

  /// Whether the cluster is small enough for the author of a batch to push it directly to all members.
  public var authorReachesAll: Bool { view.members.count - 1 <= configuration.fanout }

  /// Pushes or announces a batch that this node has just written or received for the first time.
  /// - Parameter source: the peer that sent the batch. Nil for this node's own batch.
  public mutating func offer(_ batch: Batch, from source: PeerIndex?, _ actions: inout [GossipAction]) {
    repairs.learn(batch.origin, exists: batch.lastSequence)
    if let source {
      peers[source.int].sent.raise(batch.origin, to: batch.lastSequence)
    }
    let message = PeerMessage.batch(batch.sealed)
    if authorReachesAll {
      // The author pushes to every peer. Other nodes forward the batch only to non-members, and to members that have
      // asked for a relay because they cannot hear the author.
      for index in peers.indices where source == nil || !peers[index].isMember || mustForward(batch.origin, to: index) {
        push(batch, message, to: PeerIndex(UInt32(index)), &actions)
      }
      return
    }
    spread(batch, message, from: source, &actions)
  }

  mutating func push(
    _ batch: Batch, _ message: PeerMessage, to peer: PeerIndex, _ actions: inout [GossipAction]
  ) {
    let knownHeld = peers[peer.int].knownHeld(batch.origin)
    guard peers[peer.int].isConnected, peers[peer.int].isWritable, knownHeld < batch.lastSequence else { return }
    // `sent` describes a prefix without gaps, so advance it only if the peer is known to hold all earlier batches. A
    // peer that lacks some of them buffers this batch and requests the gap.
    if knownHeld + 1 >= batch.firstSequence {
      peers[peer.int].sent[batch.origin] = batch.lastSequence
    }
    guard configuration.pushMicroseconds > 0 else { return actions.append(.send(to: peer, message)) }
    // Buffer the batch, to send it together with later batches for the same peer.
    peers[peer.int].link.bufferedPayloads.append(message)
    peers[peer.int].link.bufferedBytes += batch.bytes.count
  }

  // MARK: Incoming messages

  /// Processes a peer's heartbeat: its promise to log nothing more up to a timestamp, its acks and its requests.
  /// - Parameter origin: the peer's member id. Nil if the peer is not a member.
  public mutating func receive(
    _ heartbeat: Heartbeat, from peer: PeerIndex, origin: OriginIndex?, nowMicroseconds now: UInt64,
    held: (OriginIndex) -> UInt64 = { _ in .max }
  ) {
    recordView(heartbeat.view, of: peer)
    if let origin { relay.recordHeard(origin, nowMicroseconds: now) }
    peers[peer.int].heardMicroseconds = now
    peers[peer.int].heardDirectlyMicroseconds = now
    peers[peer.int].speaker = origin
    peers[peer.int].writerPosition = origin.flatMap(frontier.writerPosition)
    peers[peer.int].requestsReceived = HeartbeatRequests(
      unheard: heartbeat.unheard, wantsSignature: heartbeat.wantsSignature, awaited: heartbeat.awaited,
      wantsDirect: heartbeat.wantsDirect)
    let isCurrentView = seam(.heartbeatView, heartbeat.view == view.number)
    if let beat = heartbeat.beat, let origin, isCurrentView {
      frontier.receive(beat, from: origin)
      repairs.learn(origin, exists: beat.head.sequence)
    }
    for ack in heartbeat.acks where ack.origin.int < origins {
      peers[peer.int].acked.raise(ack.origin, to: ack.head.sequence)
      if let origin, isCurrentView { frontier.receive(ack, from: origin, held: held(ack.origin)) }
      repairs.learn(ack.origin, exists: ack.head.sequence)
    }
  }

  /// Records which view a peer is in. A peer ignores the `Beat` and the acks of a view that it has not entered, so this
  /// node sends them again once the peer enters this node's view.
  mutating func recordView(_ number: UInt64, of peer: PeerIndex) {
    if let before = peers[peer.int].heardView, before >= number { return }
    peers[peer.int].heardView = number
    guard number == view.number else { return }
    collecting?.resendAll()
    peers[peer.int].acksSent = VersionVector()
    peers[peer.int].promiseSent = .zero
  }

  public mutating func receive(_ announcement: Announcement, from peer: PeerIndex) {
    guard isConnected(peer) else { return }
    acceptLink(of: peer, isGreeting: announcement.heads.isEmpty)
    countFrame(announcement, from: peer)
    offered(announcement.heads, by: peer)
  }

  /// Records that a peer holds these ranges, so that this node can request those that it lacks.
  public mutating func offered(_ heads: [LogRange], by peer: PeerIndex) {
    guard isConnected(peer) else { return }
    for head in heads where head.origin.int < origins {
      peers[peer.int].sent.raise(head.origin, to: head.through)
      repairs.learn(head.origin, exists: head.through, isAnnounced: true)
    }
  }

  public mutating func receiveVector(_ vector: VersionVector, from peer: PeerIndex) {
    repairs.vectorReceived(from: peer)
    for end in vector.ends where end.origin.int < origins {
      peers[peer.int].sent.raise(end.origin, to: end.sequence)
      repairs.learn(end.origin, exists: end.sequence)
    }
  }

  /// Handles a peer's request for a range of a log. If this node can serve any of it, the link also rejoins that log's
  /// broadcast tree, so later batches are pushed to the peer.
  public mutating func receiveRequest(
    _ range: LogRange, from peer: PeerIndex, held: UInt64, _ actions: inout [GossipAction]
  ) {
    guard range.from <= held else {
      actions.append(.send(to: peer, .served(origin: range.origin, through: held)))
      return
    }
    let through = min(range.through, held)
    peers[peer.int].link.announceOnly[range.origin] = false
    actions.append(.serve(to: peer, LogRange(origin: range.origin, from: range.from, through: through)))
  }

  /// Handles the end of the response to a request. If the peer delivered none of the requested entries, this node
  /// assumes that the peer does not hold them, whatever the peer claimed earlier.
  public mutating func receiveServed(_ origin: OriginIndex, through: UInt64, from peer: PeerIndex) {
    peers[peer.int].requestServed(origin, through: through, requested: repairs.requestedRange(origin, of: peer))
    repairs.served(origin, by: peer)
  }

  /// Counts this node's own ack. Call it once the acked entries are on disk.
  public mutating func acknowledge(_ ack: Ack) { if let me { frontier.receive(ack, from: me) } }

  public mutating func promise(_ beat: Beat) { if let me { frontier.receive(beat, from: me) } }

  /// Records that an origin's log reaches at least `sequence` on some node.
  public mutating func learn(_ origin: OriginIndex, exists sequence: UInt64, isAnnounced: Bool = false) {
    repairs.learn(origin, exists: sequence, isAnnounced: isAnnounced)
  }

  // MARK: Timers

  public mutating func repair(
    nowMicroseconds now: UInt64, held: (OriginIndex) -> UInt64, _ actions: inout [GossipAction]
  ) {
    let table = peers
    let links = authorReachesAll ? [] : mesh.links
    let requests = repairs.dueRequests(
      nowMicroseconds: now, isDirect: authorReachesAll, held: held,
      holders: { origin, heldSequence, isAnnounced in
        // Prefer a gossip neighbour (a peer in the mesh), because it will also push the batches that follow.
        if isAnnounced {
          let meshHolders = links.filter { !$0.isLeaving && table[$0.peer.int].knownHeld(origin) > heldSequence }.map(
            \.peer.int)
          if !meshHolders.isEmpty { return Self.preferRecentlyHeard(meshHolders, table, nowMicroseconds: now) }
        }
        let holders = table.indices.filter { table[$0].isConnected && table[$0].knownHeld(origin) > heldSequence }
        return Self.preferRecentlyHeard(holders, table, nowMicroseconds: now)
      }, &generator)
    for request in requests {
      // After a request, the peer pushes this log's later batches instead of only announcing them. Record that here.
      peers[request.peer.int].link.graft(request.range.origin)
      actions.append(.send(to: request.peer, .request(request.range)))
    }
  }

  /// Returns the candidates that were heard recently, or all candidates if none was. A peer that sends no heartbeats
  /// may be dead although its connection is still open.
  private static func preferRecentlyHeard(
    _ candidates: [Int], _ table: [PeerState], nowMicroseconds now: UInt64
  ) -> [PeerIndex] {
    let heard = candidates.filter { table[$0].isHeard(at: now) }
    return (heard.isEmpty ? candidates : heard).map { PeerIndex(UInt32($0)) }
  }

  /// Picks a random peer to exchange a digest with, if an anti-entropy round is due.
  /// - Parameter isUrgent: starts a round now. Use it while entries that a view starts from (its base) are missing.
  ///   Members send no acks during a view change, but the reply to a digest shows what a peer holds.
  public mutating func roundPeer(nowMicroseconds now: UInt64, isUrgent: Bool = false) -> PeerIndex? {
    forgetOldLoss(nowMicroseconds: now)
    guard isUrgent || now >= nextRoundMicroseconds else { return nil }
    nextRoundMicroseconds = now + configuration.roundMicroseconds / (repairs.isLossy ? Repairs.roundsWhileLossy : 1)
    // The same choice as `preferRecentlyHeard`, but without allocating arrays.
    let isAnyHeard = peers.indices.contains { peers[$0].isConnected && peers[$0].isHeard(at: now) }
    func isCandidate(_ index: Int) -> Bool {
      peers[index].isConnected && (!isAnyHeard || peers[index].isHeard(at: now))
    }
    let count = peers.indices.count(where: isCandidate)
    guard count > 0 else { return nil }
    var (index, remaining) = (-1, Int(generator.below(UInt64(count))) + 1)
    while remaining > 0 {
      index += 1
      if isCandidate(index) { remaining -= 1 }
    }
    let peer = PeerIndex(UInt32(index))
    repairs.recordDigestSent(to: peer, nowMicroseconds: now)
    return peer
  }

  /// Whether `updateFrontier` would advance the timestamp up to which entries are final.
  public mutating func canFinalize(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool) -> Bool {
    frontier.wouldAdvance(held: held, isOwn: isOwn)
  }

  public mutating func updateFrontier(
    held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool = { _ in true }
  ) -> Bool {
    frontier.update(held: held, isOwn: isOwn)
  }

  /// Prevents timestamps later than `stamp` from becoming final in this view. Entries that are already final stay
  /// final.
  public mutating func capFinal(at stamp: Stamp) { frontier.capFinal(at: stamp) }

  /// Counts the entries that are known to exist but are not held here.
  public func missing(held: (OriginIndex) -> UInt64) -> UInt64 { repairs.missing(held: held) }

  public func acked(by peer: PeerIndex) -> VersionVector {
    peer.int < peers.count ? peers[peer.int].acked : VersionVector()
  }
}
