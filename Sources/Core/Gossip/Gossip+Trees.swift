import EventLog
import Primitives

/// How payloads travel where the author does not reach everybody by itself.
///
/// The first batch of an origin floods the links of the `Mesh`. A node that receives a duplicate tells the sender so
/// (`prune`); from then on the sender only announces that origin's batches to it. For each origin this leaves a tree of
/// the fastest paths. Announcements, gathered per peer, go over the other links: a node that misses a payload asks for
/// it, and that link joins the tree again. Digests find what both of these missed.
///
/// Sources: Leitão et al., "Epidemic Broadcast Trees", 2007, with a tree for each origin, since there are few of them
/// and each is then as flat as its neighbourhood allows; Demers et al., "Epidemic Algorithms", 1987, for the digests.
struct TreeLink: Sendable {
  /// An announcement is due at once, even an empty one.
  var greets = false
  /// The origins that the other side has pruned: their batches are only announced to it.
  var announced = OriginFlags()
  /// The origins that this side has pruned. Each direction has its own flags, since only a receiver knows its paths.
  var pruned = OriginFlags()
  /// Pending announcements and prunes, at most one of each for an origin.
  var announcements: [LogRange] = []
  var prunes: [OriginIndex] = []
  /// The other side misses frames: it gets every payload, and is told of each as well.
  var losesFrames = false
  /// Ranges to announce a second time, or after a push.
  private(set) var again: [LogRange] = []
  /// The number of the last announcement sent to this peer.
  private var number: UInt64 = 0
  /// Announcements that came from it, and did not.
  var loss = FrameLoss()
  /// Since when the oldest of these waits.
  var toldSince: UInt64?
  /// Payloads that wait to go together.
  var waiting: [PeerMessage] = []
  var waitingBytes = 0
  var waitingSince: UInt64?

  mutating func pushed(_ range: LogRange) {
    if losesFrames { again.merge(range) }
  }

  /// Builds the next numbered announcement.
  /// - Parameter news: of `announcements`, those that the other side may lack.
  mutating func announcement(_ news: [LogRange], losesFrames isLossy: Bool) -> Announcement {
    number += 1
    let heads = news + again
    again.removeAll(keepingCapacity: true)
    if losesFrames { again.append(contentsOf: news) }
    return Announcement(heads, number: number, losesFrames: isLossy)
  }

  mutating func prune(_ origin: OriginIndex) {
    pruned[origin] = true
    // A second duplicate shows a busy origin, whose prune should not wait.
    if prunes.contains(origin) { toldSince = 0 } else { prunes.append(origin) }
  }

  mutating func graft(_ origin: OriginIndex) {
    pruned[origin] = false
    prunes.removeAll { $0 == origin }
  }

  /// The link enters the mesh, and is part of every tree until it is pruned.
  mutating func restart() {
    (announced, pruned) = (OriginFlags(), OriginFlags())
    (announcements, prunes, again, toldSince) = ([], [], [], nil)
  }
}

/// A flag for each origin, false at first.
struct OriginFlags: Sendable {
  private var flags: [Bool] = []

  subscript(origin: OriginIndex) -> Bool {
    get { origin.int < flags.count && flags[origin.int] }
    set {
      guard newValue != self[origin] else { return }
      while flags.count <= origin.int { flags.append(false) }
      flags[origin.int] = newValue
    }
  }
}

extension [LogRange] {
  /// Keeps one range an origin.
  fileprivate mutating func merge(_ range: LogRange) {
    if let place = firstIndex(where: { $0.origin == range.origin }) {
      self[place].through = Swift.max(self[place].through, range.through)
    } else {
      append(range)
    }
  }
}

extension Gossip {
  // MARK: Spreading

  /// Pushes or announces a batch over the links of the mesh.
  mutating func spread(
    _ batch: Batch, _ message: PeerMessage, from source: PeerIndex?, _ actions: inout [GossipAction]
  ) {
    if let source {
      while parents.count <= batch.origin.int { parents.append(nil) }
      parents[batch.origin.int] = source
    }
    mesh.countBatch()
    for step in mesh.links.indices {
      // The peer that gets a batch first relays it most, so each origin begins with another one.
      let peer = mesh.links[(step + batch.origin.int) % mesh.links.count].peer
      guard peer != source, !peers[peer.int].isKnownToHold(batch.origin, batch.lastSequence) else { continue }
      let range = LogRange(origin: batch.origin, from: batch.firstSequence, through: batch.lastSequence)
      let isAnnounced = peers[peer.int].link.announced[batch.origin] && !peers[peer.int].link.losesFrames
      if isAnnounced || !peers[peer.int].isWritable {
        peers[peer.int].link.announcements.merge(range)
      } else {
        push(batch, message, to: peer, &actions)
        peers[peer.int].link.pushed(range)
      }
    }
  }

  /// A payload that was held already: the other side is to announce that origin's batches from now on.
  public mutating func receiveDuplicate(_ origin: OriginIndex, through sequence: UInt64, from peer: PeerIndex) {
    guard isConnected(peer), origin.int < origins else { return }
    peers[peer.int].sent[origin] = max(peers[peer.int].sent[origin], sequence)
    guard !authorReachesAll, !loss.isHeavy, repairs.asked(origin, of: peer) == nil, origin.int < parents.count,
      parents[origin.int] != nil
    else { return }
    guard isPushed(origin, byOtherThan: peer) else {
      // The peer that gave it first will not keep pushing, so the next fastest has to.
      if mesh.contains(peer) { parents[origin.int] = peer }
      return
    }
    if mesh.contains(peer) { return peers[peer.int].link.prune(origin) }
    // The link is leaving, or its greeting was lost. In that case the announcement that follows makes up for it.
    if !queued.contains(where: { $0 == (peer, .prune([origin])) }) { queued.append((peer, .prune([origin]))) }
  }

  /// Whether another peer gave the newest batch of an origin, and will push the next one.
  private func isPushed(_ origin: OriginIndex, byOtherThan peer: PeerIndex) -> Bool {
    guard origin.int < parents.count, let parent = parents[origin.int] else { return false }
    return parent != peer && mesh.contains(parent) && !peers[parent.int].link.pruned[origin]
  }

  /// The other side gets that origin's batches sooner from elsewhere.
  public mutating func receivePrune(_ list: [OriginIndex], from peer: PeerIndex) {
    guard isConnected(peer) else { return }
    // A peer that misses frames prunes nothing. The message that it misses none any more may have been lost.
    peers[peer.int].link.losesFrames = false
    for origin in list where origin.int < origins {
      peers[peer.int].link.announced[origin] = true
      // An older program prunes both directions at once.
      if !peers[peer.int].knowsRelease { peers[peer.int].link.pruned[origin] = true }
      // This saves the duplicate that would come in the other direction.
      if !loss.isHeavy, !peers[peer.int].link.pruned[origin], isPushed(origin, byOtherThan: peer) {
        peers[peer.int].link.prune(origin)
      }
    }
  }

  /// The other side has lost its path for these origins.
  public mutating func receiveGraft(_ list: [OriginIndex], from peer: PeerIndex) {
    guard mesh.contains(peer) else { return }
    for origin in list { peers[peer.int].link.announced[origin] = false }
  }

  // MARK: Loss

  /// Updates the share of lost frames.
  mutating func countFrame(_ announcement: Announcement, from peer: PeerIndex) {
    let hasLost = peers[peer.int].link.loss.receive(number: announcement.number)
    peers[peer.int].link.losesFrames = announcement.losesFrames
    lookForLoss(isNew: hasLost)
  }

  private mutating func lookForLoss(isNew: Bool) {
    var came = 0
    var lost = 0
    for link in mesh.links {
      came += peers[link.peer.int].link.loss.came
      lost += peers[link.peer.int].link.loss.lost
    }
    let wasHeavy = loss.isHeavy
    loss.look(came: came, lost: lost, isNew: isNew)
    repairs.isLossy = loss.isThere
    guard loss.isHeavy != wasHeavy else { return }
    for link in mesh.links { peers[link.peer.int].link.greets = true }
  }

  /// Where nothing comes any more nothing gets lost.
  mutating func forgetOldLoss(nowMicroseconds now: UInt64) {
    guard loss.hasEnded(nowMicroseconds: now) else { return }
    for link in mesh.links { peers[link.peer.int].link.loss.forget() }
    lookForLoss(isNew: false)
  }

  // MARK: Pending pushes

  /// Payloads, prunes and announcements whose time has come. They may speak of batches of this node that are not on its
  /// disk yet, and must not leave before those are.
  public mutating func flush(nowMicroseconds now: UInt64, _ actions: inout [GossipAction]) {
    guard !authorReachesAll else {
      guard configuration.pushMicroseconds > 0 else { return }
      for index in peers.indices where peers[index].isConnected { flush(index, now, &actions) }
      return
    }
    drawLinksIfDue(nowMicroseconds: now)
    for (peer, message) in exchange(&queued, with: []) { actions.append(.send(to: peer, message)) }
    for link in mesh.links { flush(link.peer.int, now, &actions) }
  }

  private mutating func flush(_ index: Int, _ now: UInt64, _ actions: inout [GossipAction]) {
    guard peers[index].isWritable else { return }
    if !peers[index].link.waiting.isEmpty { flushWaiting(index, now, &actions) }
    if hasNews(index) { flushNews(index, now, &actions) }
  }

  private func hasNews(_ index: Int) -> Bool {
    let isPending =
      !peers[index].link.announcements.isEmpty || !peers[index].link.prunes.isEmpty || peers[index].link.greets
      || !peers[index].link.again.isEmpty
    return isPending && mesh.contains(PeerIndex(UInt32(index)))
  }

  private mutating func flushWaiting(_ index: Int, _ now: UInt64, _ actions: inout [GossipAction]) {
    let since = peers[index].link.waitingSince ?? now
    peers[index].link.waitingSince = since
    let isFull =
      peers[index].link.waiting.count >= Limits.pushesTogetherMax
      || peers[index].link.waitingBytes >= Limits.pushBytesTogetherMax
    let peer = PeerIndex(UInt32(index))
    guard isFull || now >= since + configuration.pushMicroseconds || mesh.isLeaving(peer) else { return }
    for message in peers[index].link.waiting { actions.append(.send(to: peer, message)) }
    peers[index].link.waiting.removeAll(keepingCapacity: true)
    peers[index].link.waitingBytes = 0
    peers[index].link.waitingSince = nil
    // Pending announcements go with them.
    if hasNews(index) { tell(index, &actions) }
  }

  private mutating func flushNews(_ index: Int, _ now: UInt64, _ actions: inout [GossipAction]) {
    let since = peers[index].link.toldSince ?? now
    peers[index].link.toldSince = since
    // A greeting does not wait: the other side may have something to send.
    guard peers[index].link.greets || now >= since + configuration.announceMicroseconds else { return }
    tell(index, &actions)
  }

  private mutating func tell(_ index: Int, _ actions: inout [GossipAction]) {
    let peer = PeerIndex(UInt32(index))
    let state = peers[index]
    if !state.link.prunes.isEmpty { actions.append(.send(to: peer, .prune(state.link.prunes))) }
    let news = state.link.announcements.filter { !state.isKnownToHold($0.origin, $0.through) }
    // An empty one says that this link is in use.
    if !news.isEmpty || !state.link.again.isEmpty || state.link.greets {
      let announcement = peers[index].link.announcement(news, losesFrames: loss.isHeavy)
      actions.append(.send(to: peer, .announce(announcement)))
    }
    peers[index].link.greets = false
    peers[index].link.prunes.removeAll(keepingCapacity: true)
    peers[index].link.announcements.removeAll(keepingCapacity: true)
    peers[index].link.toldSince = nil
  }
}
