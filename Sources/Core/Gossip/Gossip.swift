import EventLog
import Membership
import Primitives

public struct GossipConfiguration: Hashable, Sendable {
  /// A node passes batches on over about twice as many random links. Where it covers the cluster, the author pushes to
  /// everybody instead.
  public var fanout = 3
  /// Digest with one random peer.
  public var roundMicroseconds: UInt64 = 100_000
  /// How long payloads wait for others to the same peer, to go together; 0 sends each at once.
  public var pushMicroseconds: UInt64 = 0
  /// How long announcements wait for others to the same peer. They should not overtake the payload itself.
  public var announceMicroseconds: UInt64 = 50_000
  /// Heartbeat while entries wait to become final, and between two that bring news; what is urgent goes at once.
  public var heartbeatMicroseconds: UInt64 = 10_000
  /// In a large cluster, how long news waits for more of it: in a direct heartbeat, or in a tally that makes nothing
  /// final.
  public var gatheringMicroseconds: UInt64 = 25_000
  /// Heartbeat while nothing happens.
  public var idleHeartbeatMicroseconds: UInt64 = 200_000
  public init() {}
}

public enum GossipAction: Equatable, Sendable {
  case send(to: PeerIndex, PeerMessage)
  /// Answer a request from the log.
  case serve(to: PeerIndex, LogRange)
  case dial(String)
}

/// Dissemination: who gets which batch, who is asked for what is missing, and what each peer is known to hold.
///
/// In a small cluster the author pushes to everybody. Else payloads travel along trees that grow among randomly chosen
/// links, one for each origin, and are announced beside them; a node requests announced batches that it lacks
/// (`TreeLink`). Acks reveal the gaps that pushes leave, and requests fill them; one digest a round finds the rest.
/// Nothing is sent to a peer that is known to hold it.
///
/// Source: `docs/internals/protocol.md`, which names the papers.
public struct Gossip: Sendable {
  /// The member that this node is; nil if it only follows.
  public private(set) var me: OriginIndex?
  public let configuration: GossipConfiguration
  let seam: Seam
  public private(set) var view: View
  public internal(set) var frontier: Frontier
  private(set) var origins: Int
  var peers: [PeerState] = []
  var relay: Relay
  /// Nil unless this node is a writer of a view with tallies.
  var collecting: Collecting?
  var repairs: Repairs
  var loss = LossWatch()
  var generator: SeededGenerator
  var mesh: Mesh
  /// Changes of links and trees that leave with the next `flush`.
  var queued: [(peer: PeerIndex, message: PeerMessage)] = []
  /// The peer that gave the newest batch of each origin.
  var parents: [PeerIndex?] = []
  /// Whether some peer needed direct heartbeats when they were last due.
  var hasDirectPeer = true
  private var nextRoundMicroseconds: UInt64 = 0
  /// Never set. See `MatchingEngine.passedByAddress`.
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

  /// Starts over in another view: what was said in the last one does not count there, so peers are told again.
  /// - Parameter isMember: whether a peer is a member of it.
  public mutating func enter(_ view: View, me: OriginIndex?, isMember: (PeerIndex) -> Bool) {
    self.view = view
    self.me = me
    frontier = Frontier(view: view, final: frontier.final, seam: seam)
    relay = Relay(view: view, before: relay)
    collecting = Self.collecting(in: view, as: me, before: collecting)
    mesh.candidatesChanged()
    for index in peers.indices {
      peers[index].writerPlace = peers[index].speaker.flatMap(frontier.writerPlace)
      peers[index].relayed.removeAll()
      let wasMember = exchange(&peers[index].isMember, with: isMember(PeerIndex(UInt32(index))))
      if peers[index].isMember, !wasMember { peers[index].isNew = true }
      peers[index].told = VersionVector()
      peers[index].toldPromise = .zero
    }
  }

  public mutating func grow(origins count: Int) { origins = max(origins, count) }

  /// An origin's log ends at `sequence`; `.max` lets it grow again.
  public mutating func cut(_ origin: OriginIndex, at sequence: UInt64) {
    repairs.cut(origin, at: sequence)
    for index in peers.indices {
      peers[index].forgetHeld(past: sequence, of: origin)
      if peers[index].told[origin] > sequence { peers[index].told[origin] = sequence }
    }
  }

  /// In a view of up to so many members each says at once what the others wait for.
  static let promptMembersMax = 6
  public var isPrompt: Bool { view.members.count <= Self.promptMembersMax }

  // MARK: Links

  public var connectedPeers: [PeerIndex] {
    peers.indices.filter { peers[$0].isConnected }.map { PeerIndex(UInt32($0)) }
  }

  package var isAlone: Bool { !peers.contains(where: \.isConnected) }

  public var connectedMembers: Int { peers.indices.count { peers[$0].isConnected && peers[$0].isMember } }

  /// The newest time since which a majority of the members, this node included, has sent heartbeats in this view.
  /// - Returns: nil if too few are linked, or if a peer is in a later view.
  package func majorityHeardMicroseconds(now: UInt64) -> UInt64? {
    withUnsafeTemporaryAllocation(of: UInt64.self, capacity: peers.count + 1) { room in
      var count = 0
      func add(_ time: UInt64) { (room[count], count) = (time, count + 1) }
      if me != nil { add(now) }
      for index in peers.indices where peers[index].isConnected {
        guard let heard = peers[index].heardView, heard >= view.number else { continue }
        if heard > view.number { return nil }
        if let speaker = peers[index].speaker, view.contains(speaker) { add(peers[index].heardMicroseconds) }
      }
      guard count >= view.majority else { return nil }
      var times = UnsafeMutableBufferPointer(rebasing: room[..<count])
      times.sort(by: >)
      let time = times[view.majority - 1]
      return time - min(time, collecting == nil ? 0 : Self.heardMicroseconds)
    }
  }

  public func isConnected(_ peer: PeerIndex) -> Bool { peer.int < peers.count && peers[peer.int].isConnected }

  public mutating func linkUp(_ peer: PeerIndex, isMember: Bool) {
    while peers.count <= peer.int { peers.append(PeerState()) }
    // Nothing of the last connection counts: TCP may have lost what that was given.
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

  /// Whether the author of a batch reaches all members by itself.
  public var authorReachesAll: Bool { view.members.count - 1 <= configuration.fanout }

  /// Offers a batch that is new here.
  /// - Parameter source: who sent it; nil for an own batch.
  public mutating func offer(_ batch: Batch, from source: PeerIndex?, _ actions: inout [GossipAction]) {
    repairs.learn(batch.origin, exists: batch.lastSequence)
    if let source {
      peers[source.int].sent.raise(batch.origin, to: batch.lastSequence)
    }
    let message = PeerMessage.batch(batch.sealed)
    if authorReachesAll {
      // The author pushes to every member. A follower gets it from each node that it is linked to, once.
      for index in peers.indices where source == nil || !peers[index].isMember || mustPassOn(batch.origin, to: index) {
        push(batch, message, to: PeerIndex(UInt32(index)), &actions)
      }
      return
    }
    spread(batch, message, from: source, &actions)
  }

  mutating func push(
    _ batch: Batch, _ message: PeerMessage, to peer: PeerIndex, _ actions: inout [GossipAction]
  ) {
    let reach = peers[peer.int].reach(batch.origin)
    guard peers[peer.int].isConnected, peers[peer.int].isWritable, reach < batch.lastSequence else { return }
    // A gap before it means that the peer could not use it yet; it asks for the whole range.
    if reach + 1 >= batch.firstSequence {
      peers[peer.int].sent[batch.origin] = batch.lastSequence
    }
    guard configuration.pushMicroseconds > 0 else { return actions.append(.send(to: peer, message)) }
    // It waits for others to the same peer.
    peers[peer.int].link.waiting.append(message)
    peers[peer.int].link.waitingBytes += batch.bytes.count
  }

  // MARK: Incoming messages

  /// - Parameter origin: the member that the peer is; nil if it is none.
  public mutating func receive(
    _ heartbeat: Heartbeat, from peer: PeerIndex, origin: OriginIndex?, nowMicroseconds now: UInt64,
    held: (OriginIndex) -> UInt64 = { _ in .max }
  ) {
    noteView(heartbeat.view, of: peer)
    if let origin { relay.heard(origin, nowMicroseconds: now) }
    peers[peer.int].heardMicroseconds = now
    peers[peer.int].spokeMicroseconds = now
    peers[peer.int].speaker = origin
    peers[peer.int].writerPlace = origin.flatMap(frontier.writerPlace)
    peers[peer.int].wants = HeartbeatRequests(
      unheard: heartbeat.unheard, wantsWord: heartbeat.wantsWord, awaited: heartbeat.awaited,
      wantsDirect: heartbeat.wantsDirect)
    let counts = seam(.heartbeatView, heartbeat.view == view.number)
    if let beat = heartbeat.beat, let origin, counts {
      frontier.receive(beat, from: origin)
      repairs.learn(origin, exists: beat.head.sequence)
    }
    for ack in heartbeat.acks where ack.origin.int < origins {
      peers[peer.int].acked.raise(ack.origin, to: ack.head.sequence)
      if let origin, counts { frontier.receive(ack, from: origin, held: held(ack.origin)) }
      repairs.learn(ack.origin, exists: ack.head.sequence)
    }
  }

  /// A peer ignores acks for a view that it has not entered. Tells it again once it has.
  mutating func noteView(_ number: UInt64, of peer: PeerIndex) {
    if let before = peers[peer.int].heardView, before >= number { return }
    peers[peer.int].heardView = number
    guard number == view.number else { return }
    collecting?.repeatAll()
    peers[peer.int].told = VersionVector()
    peers[peer.int].toldPromise = .zero
  }

  public mutating func receive(_ announcement: Announcement, from peer: PeerIndex) {
    guard isConnected(peer) else { return }
    acceptLink(of: peer, isGreeting: announcement.heads.isEmpty)
    countFrame(announcement, from: peer)
    offered(announcement.heads, by: peer)
  }

  /// A peer holds these.
  public mutating func offered(_ heads: [LogRange], by peer: PeerIndex) {
    guard isConnected(peer) else { return }
    for head in heads where head.origin.int < origins {
      peers[peer.int].sent.raise(head.origin, to: head.through)
      repairs.learn(head.origin, exists: head.through, offered: true)
    }
  }

  public mutating func receiveVector(_ vector: VersionVector, from peer: PeerIndex) {
    repairs.vectorCame(from: peer)
    for end in vector.ends where end.origin.int < origins {
      peers[peer.int].sent.raise(end.origin, to: end.sequence)
      repairs.learn(end.origin, exists: end.sequence)
    }
  }

  /// A request: what it covers is on its way and need not be pushed as well.
  public mutating func receiveRequest(
    _ range: LogRange, from peer: PeerIndex, held: UInt64, _ actions: inout [GossipAction]
  ) {
    guard range.from <= held else {
      actions.append(.send(to: peer, .served(origin: range.origin, through: held)))
      return
    }
    let through = min(range.through, held)
    peers[peer.int].link.announced[range.origin] = false
    actions.append(.serve(to: peer, LogRange(origin: range.origin, from: range.from, through: through)))
  }

  /// The answer to a request has ended: what the peer did not show it does not have, whatever it said before.
  public mutating func receiveServed(_ origin: OriginIndex, through: UInt64, from peer: PeerIndex) {
    peers[peer.int].shown(origin, through: through, asked: repairs.asked(origin, of: peer))
    repairs.served(origin, by: peer)
  }

  /// An ack of this node itself, once it is on disk.
  public mutating func acknowledge(_ ack: Ack) { if let me { frontier.receive(ack, from: me) } }

  public mutating func promise(_ beat: Beat) { if let me { frontier.receive(beat, from: me) } }

  /// Somebody holds that much of an origin's log.
  public mutating func learn(_ origin: OriginIndex, exists sequence: UInt64, offered: Bool = false) {
    repairs.learn(origin, exists: sequence, offered: offered)
  }

  // MARK: Timers

  public mutating func repair(
    nowMicroseconds now: UInt64, held: (OriginIndex) -> UInt64, _ actions: inout [GossipAction]
  ) {
    let table = peers
    let links = authorReachesAll ? [] : mesh.links
    let requests = repairs.due(
      nowMicroseconds: now, isDirect: authorReachesAll, held: held,
      holders: { origin, have, isOffered in
        // A peer in the mesh also pushes the batches that follow.
        if isOffered {
          let near = links.filter { !$0.isLeaving && table[$0.peer.int].reach(origin) > have }.map(\.peer.int)
          if !near.isEmpty { return Self.ofThoseHeard(near, table, nowMicroseconds: now) }
        }
        let holders = table.indices.filter { table[$0].isConnected && table[$0].reach(origin) > have }
        return Self.ofThoseHeard(holders, table, nowMicroseconds: now)
      }, &generator)
    for request in requests {
      // It is to give what comes next at once.
      peers[request.peer.int].link.graft(request.range.origin)
      actions.append(.send(to: request.peer, .request(request.range)))
    }
  }

  /// Prefers peers that were heard lately: a silent one may be dead although its link is still up.
  private static func ofThoseHeard(
    _ places: [Int], _ table: [PeerState], nowMicroseconds now: UInt64
  ) -> [PeerIndex] {
    let heard = places.filter { table[$0].isHeard(at: now) }
    return (heard.isEmpty ? places : heard).map { PeerIndex(UInt32($0)) }
  }

  /// The peer to exchange a digest with, if a round is due.
  /// - Parameter isUrgent: something is missing and nobody is known to have it; somebody may say so in answer.
  public mutating func roundPeer(nowMicroseconds now: UInt64, isUrgent: Bool = false) -> PeerIndex? {
    forgetOldLoss(nowMicroseconds: now)
    guard isUrgent || now >= nextRoundMicroseconds else { return nil }
    nextRoundMicroseconds = now + configuration.roundMicroseconds / (repairs.isLossy ? Repairs.roundsWhileLossy : 1)
    // As `ofThoseHeard`, without its arrays.
    let isAnyHeard = peers.indices.contains { peers[$0].isConnected && peers[$0].isHeard(at: now) }
    func isCandidate(_ index: Int) -> Bool {
      peers[index].isConnected && (!isAnyHeard || peers[index].isHeard(at: now))
    }
    let count = peers.indices.count(where: isCandidate)
    guard count > 0 else { return nil }
    var (index, left) = (-1, Int(generator.below(UInt64(count))) + 1)
    while left > 0 {
      index += 1
      if isCandidate(index) { left -= 1 }
    }
    let peer = PeerIndex(UInt32(index))
    repairs.sendsDigest(to: peer, nowMicroseconds: now)
    return peer
  }

  /// Whether `updateFrontier` would move what is final.
  public mutating func canFinalize(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool) -> Bool {
    frontier.look(held: held, isOwn: isOwn)
  }

  public mutating func updateFrontier(
    held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool = { _ in true }
  ) -> Bool {
    frontier.update(held: held, isOwn: isOwn)
  }

  /// Nothing later than this may become final in this view, if it is not yet.
  public mutating func capFinal(at stamp: Stamp) { frontier.capFinal(at: stamp) }

  /// Counts the entries that are known to exist but are not held here.
  public func missing(held: (OriginIndex) -> UInt64) -> UInt64 { repairs.missing(held: held) }

  public func acked(by peer: PeerIndex) -> VersionVector {
    peer.int < peers.count ? peers[peer.int].acked : VersionVector()
  }
}
