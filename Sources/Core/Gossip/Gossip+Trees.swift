import EventLog
import Primitives

/// How payloads travel where the author does not reach everybody by itself.
///
/// Each node keeps a few links busy: `fanout` that it chose at random, and those over which others, who chose it, speak
/// to it. The first batch of an origin floods these links. A node that receives a duplicate tells the
/// sender so (`prune`); from then on the sender only announces that origin's batches to it. For each origin this leaves
/// a tree of the fastest paths. Announcements, gathered per peer, go over the other busy links: a node that misses a
/// payload asks for it, and that link joins the tree again. Digests find what both of these missed.
///
/// Sources: Leitão et al., "Epidemic Broadcast Trees", 2007, with a tree for each origin, since there are few of them
/// and each is then as flat as its neighbourhood allows; Demers et al., "Epidemic Algorithms", 1987, for the digests.
struct BusyLink: Sendable {
  /// Payloads and announcements go over it.
  var isBusy = false
  var isChosen = false
  /// The other side has not been told so yet.
  var greets = false
  /// By origin, whether its batches are only announced.
  private var announced: [Bool] = []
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

  func isAnnounced(_ origin: OriginIndex) -> Bool { origin.int < announced.count && announced[origin.int] }

  mutating func setAnnounced(_ origin: OriginIndex, _ value: Bool) {
    guard value || origin.int < announced.count else { return }
    while announced.count <= origin.int { announced.append(false) }
    announced[origin.int] = value
  }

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
    setAnnounced(origin, true)
    if !prunes.contains(origin) { prunes.append(origin) }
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
  // MARK: Busy links

  /// Chooses links until there are `fanout` own ones; where there are few links, all of them.
  mutating func chooseLinks() {
    guard areLinksChanged else { return }
    areLinksChanged = false
    linksQuietSince = nil
    var others: [PeerIndex] = []
    var chosen = 0
    for index in peers.indices where peers[index].isConnected {
      if peers[index].link.isChosen { chosen += 1 } else { others.append(PeerIndex(UInt32(index))) }
    }
    let wanted = chosen + others.count <= 2 * configuration.fanout ? Int.max : configuration.fanout
    while chosen < wanted, !others.isEmpty {
      let peer = others.remove(at: Int(generator.below(UInt64(others.count))))
      peers[peer.int].link.isChosen = true
      peers[peer.int].link.greets = !peers[peer.int].link.isBusy
      peers[peer.int].link.isBusy = true
      chosen += 1
    }
    busyPeers.removeAll(keepingCapacity: true)
    for index in peers.indices where peers[index].isConnected && peers[index].link.isBusy {
      busyPeers.append(PeerIndex(UInt32(index)))
    }
  }

  /// How long no link must have come or gone; a round, if that is shorter.
  static let quietMicroseconds: UInt64 = 100_000

  /// At once if there is something to send; else when no link has come or gone for a while, so that the links that
  /// come first are not everybody's choice.
  private mutating func chooseLinks(onceQuietAt now: UInt64) {
    guard areLinksChanged else { return }
    let since = linksQuietSince ?? now
    linksQuietSince = since
    if now >= since + min(Self.quietMicroseconds, configuration.roundMicroseconds) { chooseLinks() }
  }

  mutating func makeBusy(_ peer: PeerIndex) {
    guard !authorReachesAll, peers[peer.int].isConnected, !peers[peer.int].link.isBusy else { return }
    peers[peer.int].link.isBusy = true
    busyPeers.insert(peer, at: busyPeers.firstIndex { $0 > peer } ?? busyPeers.count)
  }

  mutating func linkChanged(_ peer: PeerIndex) {
    busyPeers.removeAll { $0 == peer }
    areLinksChanged = true
    linksQuietSince = nil
  }

  // MARK: Spreading

  /// Pushes or announces a batch over the busy links.
  mutating func spread(
    _ batch: Batch, _ message: PeerMessage, from source: PeerIndex?, _ actions: inout [GossipAction]
  ) {
    if let source {
      if repairs.asked(batch.origin, of: source) == nil { makeBusy(source) }
      while parents.count <= batch.origin.int { parents.append(nil) }
      parents[batch.origin.int] = source
    }
    chooseLinks()
    for peer in busyPeers where peer != source {
      let isHeld = peers[peer.int].isKnownToHold(batch.origin, batch.lastSequence)
      guard !isHeld else { continue }
      let range = LogRange(origin: batch.origin, from: batch.firstSequence, through: batch.lastSequence)
      let isAnnounced = peers[peer.int].link.isAnnounced(batch.origin) && !peers[peer.int].link.losesFrames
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
    guard !authorReachesAll, repairs.asked(origin, of: peer) == nil else { return }
    makeBusy(peer)
    // The peer that gave it first must keep pushing: this node may have asked that one, too, to announce only.
    guard origin.int < parents.count, let parent = parents[origin.int], parent != peer, isConnected(parent),
      !peers[parent.int].link.isAnnounced(origin)
    else { return }
    if !loss.isHeavy { peers[peer.int].link.prune(origin) }
  }

  /// The other side gets that origin's batches sooner from elsewhere.
  public mutating func receivePrune(_ list: [OriginIndex], from peer: PeerIndex) {
    guard isConnected(peer) else { return }
    // A peer that misses frames prunes nothing. The message that it misses none any more may have been lost.
    peers[peer.int].link.losesFrames = false
    for origin in list where origin.int < origins { peers[peer.int].link.setAnnounced(origin, true) }
  }

  /// Pushes the next batches of an origin to a peer that had to ask for one.
  mutating func graft(_ origin: OriginIndex, _ peer: PeerIndex) {
    guard peers[peer.int].link.isBusy else { return }
    peers[peer.int].link.setAnnounced(origin, false)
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
    for busy in busyPeers {
      came += peers[busy.int].link.loss.came
      lost += peers[busy.int].link.loss.lost
    }
    let wasHeavy = loss.isHeavy
    loss.look(came: came, lost: lost, isNew: isNew)
    repairs.isLossy = loss.isThere
    guard loss.isHeavy != wasHeavy else { return }
    for busy in busyPeers { peers[busy.int].link.greets = true }
  }

  /// Where nothing comes any more nothing gets lost.
  mutating func forgetOldLoss(nowMicroseconds now: UInt64) {
    guard loss.hasEnded(nowMicroseconds: now) else { return }
    for busy in busyPeers { peers[busy.int].link.loss.forget() }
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
    chooseLinks(onceQuietAt: now)
    for peer in busyPeers where peers[peer.int].isConnected { flush(peer.int, now, &actions) }
  }

  private mutating func flush(_ index: Int, _ now: UInt64, _ actions: inout [GossipAction]) {
    guard peers[index].isWritable else { return }
    if !peers[index].link.waiting.isEmpty { flushWaiting(index, now, &actions) }
    if hasNews(index) { flushNews(index, now, &actions) }
  }

  private func hasNews(_ index: Int) -> Bool {
    !peers[index].link.announcements.isEmpty || !peers[index].link.prunes.isEmpty || peers[index].link.greets
      || !peers[index].link.again.isEmpty
  }

  private mutating func flushWaiting(_ index: Int, _ now: UInt64, _ actions: inout [GossipAction]) {
    let since = peers[index].link.waitingSince ?? now
    peers[index].link.waitingSince = since
    let isFull =
      peers[index].link.waiting.count >= Limits.pushesTogetherMax
      || peers[index].link.waitingBytes >= Limits.pushBytesTogetherMax
    guard isFull || now >= since + configuration.pushMicroseconds else { return }
    let peer = PeerIndex(UInt32(index))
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
