import EventLog
import Primitives

/// The state of one link in the broadcast trees, which carry batches in clusters too large for an author to push to
/// all.
///
/// The first batch of an origin floods all links of the `Mesh`. A node that receives a duplicate replies with `prune`.
/// From then on the sender only announces that origin's batches over this link, instead of pushing them. The links that
/// still push form one tree of fastest paths per origin. Announcements are batched per peer. A node that lacks an
/// announced batch requests it, and that link rejoins the tree. Periodic digests find any batch that both pushes and
/// announcements missed.
///
/// Sources: Leitão et al., "Epidemic Broadcast Trees", 2007; Demers et al., "Epidemic Algorithms", 1987, for the
/// digests. Unlike in the first paper, each origin has its own tree. There are few origins, and each tree is then as
/// shallow as the mesh allows.
struct TreeLink: Sendable {
  /// Whether an announcement must be sent at once, even an empty one. An empty announcement (a greeting) notifies the
  /// peer that this link is in use, and whether this node is losing frames.
  var needsGreeting = false
  /// The logs that the peer receives faster over another link, and has therefore pruned on this one. This node
  /// announces their batches instead of pushing them, unless the peer reports heavy loss (`losesFrames`).
  var announceOnly = OriginFlags()
  /// The logs that this node has pruned on this link: it has asked the peer only to announce their batches, not to push
  /// them. Each direction has its own flags, because only the receiver knows which other paths it has.
  var pruned = OriginFlags()
  /// Announcements of batches, and prunes (requests to stop pushing a log), that wait to be sent. There is at most one
  /// of each per log.
  var announcements: [LogRange] = []
  var prunes: [OriginIndex] = []
  /// The peer has reported heavy frame loss. This node then pushes pruned logs too, and also announces what it pushes.
  var losesFrames = false
  /// For a peer that loses frames: the ranges that were already pushed or announced once, and that the next
  /// announcement repeats.
  private(set) var repeats: [LogRange] = []
  /// The serial number of the last announcement sent to this peer.
  private var number: UInt64 = 0
  /// Counts the announcements from this peer that arrived, and those that were lost.
  var loss = FrameLoss()
  /// Since when the oldest item in `announcements` or `prunes` has been waiting to be sent, in microseconds.
  var pendingSince: UInt64?
  /// Batches that are buffered so that several can be sent together.
  var bufferedPayloads: [PeerMessage] = []
  var bufferedBytes = 0
  var bufferedSince: UInt64?

  mutating func recordPush(_ range: LogRange) {
    if losesFrames { repeats.merge(range) }
  }

  /// Builds the next numbered announcement.
  /// - Parameter ranges: the pending `announcements` that the peer is not known to hold.
  mutating func announcement(_ ranges: [LogRange], losesFrames isLossy: Bool) -> Announcement {
    number += 1
    let heads = ranges + repeats
    repeats.removeAll(keepingCapacity: true)
    if losesFrames { repeats.append(contentsOf: ranges) }
    return Announcement(heads, number: number, losesFrames: isLossy)
  }

  mutating func prune(_ origin: OriginIndex) {
    pruned[origin] = true
    // A second duplicate batch means that this log is busy, so ask the peer without delay to stop pushing it.
    if prunes.contains(origin) { pendingSince = 0 } else { prunes.append(origin) }
  }

  mutating func graft(_ origin: OriginIndex) {
    pruned[origin] = false
    prunes.removeAll { $0 == origin }
  }

  /// Resets the link when it is added to the gossip mesh. It then pushes the batches of every log, until the receiver
  /// prunes that log.
  mutating func restart() {
    (announceOnly, pruned) = (OriginFlags(), OriginFlags())
    (announcements, prunes, repeats, pendingSince) = ([], [], [], nil)
  }
}

/// One Boolean flag per origin, initially false.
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
  /// Adds a range. If the list already has a range of the same origin, extends that range instead.
  fileprivate mutating func merge(_ range: LogRange) {
    if let position = firstIndex(where: { $0.origin == range.origin }) {
      self[position].through = Swift.max(self[position].through, range.through)
    } else {
      append(range)
    }
  }
}

extension Gossip {
  // MARK: Spreading

  /// Forwards a batch to the gossip neighbours that may lack it. Each gets either the batch itself, or only an
  /// announcement of it.
  mutating func spread(
    _ batch: Batch, _ message: PeerMessage, from source: PeerIndex?, _ actions: inout [GossipAction]
  ) {
    if let source {
      while parents.count <= batch.origin.int { parents.append(nil) }
      parents[batch.origin.int] = source
    }
    mesh.countBatch()
    for step in mesh.links.indices {
      // The peer that receives a batch first ends up relaying it most. To spread that load, each origin starts with a
      // different peer.
      let peer = mesh.links[(step + batch.origin.int) % mesh.links.count].peer
      guard peer != source, !peers[peer.int].isKnownToHold(batch.origin, batch.lastSequence) else { continue }
      let range = LogRange(origin: batch.origin, from: batch.firstSequence, through: batch.lastSequence)
      let isAnnounced = peers[peer.int].link.announceOnly[batch.origin] && !peers[peer.int].link.losesFrames
      if isAnnounced || !peers[peer.int].isWritable {
        peers[peer.int].link.announcements.merge(range)
      } else {
        push(batch, message, to: peer, &actions)
        peers[peer.int].link.recordPush(range)
      }
    }
  }

  /// Handles a batch that this node already held. If another peer reliably pushes that origin's batches, prunes this
  /// link, so that `peer` only announces them from now on. Prunes nothing if authors push directly to all members,
  /// under heavy frame loss, or while a request for this log is in flight to `peer`.
  public mutating func receiveDuplicate(_ origin: OriginIndex, through sequence: UInt64, from peer: PeerIndex) {
    guard isConnected(peer), origin.int < origins else { return }
    peers[peer.int].sent[origin] = max(peers[peer.int].sent[origin], sequence)
    guard !authorReachesAll, !loss.isHeavy, repairs.requestedRange(origin, of: peer) == nil, origin.int < parents.count,
      parents[origin.int] != nil
    else { return }
    guard isPushed(origin, byOtherThan: peer) else {
      // No other peer is known to push this log's next batch. Pruning the sender could cut this node off from the tree,
      // so make the sender the parent instead.
      if mesh.contains(peer) { parents[origin.int] = peer }
      return
    }
    if mesh.contains(peer) { return peers[peer.int].link.prune(origin) }
    // The sender is not in this node's mesh: either the link is being removed, or the message that opened it was lost.
    // Ask the sender to stop pushing anyway. If it still uses the link, it then sends announcements, which add the link
    // here.
    if !queued.contains(where: { $0 == (peer, .prune([origin])) }) { queued.append((peer, .prune([origin]))) }
  }

  /// Whether a peer other than `peer` delivered the origin's newest batch, and will also push the next batch.
  private func isPushed(_ origin: OriginIndex, byOtherThan peer: PeerIndex) -> Bool {
    guard origin.int < parents.count, let parent = parents[origin.int] else { return false }
    return parent != peer && mesh.contains(parent) && !peers[parent.int].link.pruned[origin]
  }

  /// Handles a prune: the peer receives the batches of these origins faster over another link, and wants only
  /// announcements of them.
  public mutating func receivePrune(_ list: [OriginIndex], from peer: PeerIndex) {
    guard isConnected(peer) else { return }
    // The peer has sent a prune, which it does not do while it is losing many frames. So assume that its frame loss has
    // ended, even if the announcement that says so did not arrive.
    peers[peer.int].link.losesFrames = false
    for origin in list where origin.int < origins {
      peers[peer.int].link.announceOnly[origin] = true
      // If another peer pushes this log to this node, prune the opposite direction too, to avoid a duplicate batch.
      if !loss.isHeavy, !peers[peer.int].link.pruned[origin], isPushed(origin, byOtherThan: peer) {
        peers[peer.int].link.prune(origin)
      }
    }
  }

  /// Handles a graft: the peer has lost its path for these origins, and wants their batches pushed again.
  public mutating func receiveGraft(_ list: [OriginIndex], from peer: PeerIndex) {
    guard mesh.contains(peer) else { return }
    for origin in list { peers[peer.int].link.announceOnly[origin] = false }
  }

  // MARK: Loss

  /// Updates the estimate of frame loss from an announcement's serial number.
  mutating func countFrame(_ announcement: Announcement, from peer: PeerIndex) {
    let hasLost = peers[peer.int].link.loss.receive(number: announcement.number)
    peers[peer.int].link.losesFrames = announcement.losesFrames
    updateLossEstimate(isNew: hasLost)
  }

  private mutating func updateLossEstimate(isNew: Bool) {
    var received = 0
    var lost = 0
    for link in mesh.links {
      received += peers[link.peer.int].link.loss.received
      lost += peers[link.peer.int].link.loss.lost
    }
    let wasHeavy = loss.isHeavy
    loss.update(received: received, lost: lost, isNew: isNew)
    repairs.isLossy = loss.isLossy
    guard loss.isHeavy != wasHeavy else { return }
    for link in mesh.links { peers[link.peer.int].link.needsGreeting = true }
  }

  /// Resets the estimate of frame loss if no frame has been lost for a while. Otherwise the estimate would stay high on
  /// links that have gone idle.
  mutating func forgetOldLoss(nowMicroseconds now: UInt64) {
    guard loss.hasExpired(nowMicroseconds: now) else { return }
    for link in mesh.links { peers[link.peer.int].link.loss.reset() }
    updateLossEstimate(isNew: false)
  }

  // MARK: Pending pushes

  /// Updates the mesh if a draw is due. Appends a send action to `actions` for each `queued` message, and for each
  /// buffered batch, announcement and prune (request to stop pushing) that is due. These messages may refer to this
  /// node's own batches that are not on disk yet, so the caller must not send them until those batches are on disk.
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
    if !peers[index].link.bufferedPayloads.isEmpty { flushPayloads(index, now, &actions) }
    if hasPendingAnnouncements(index) { flushAnnouncements(index, now, &actions) }
  }

  private func hasPendingAnnouncements(_ index: Int) -> Bool {
    let isPending =
      !peers[index].link.announcements.isEmpty || !peers[index].link.prunes.isEmpty || peers[index].link.needsGreeting
      || !peers[index].link.repeats.isEmpty
    return isPending && mesh.contains(PeerIndex(UInt32(index)))
  }

  private mutating func flushPayloads(_ index: Int, _ now: UInt64, _ actions: inout [GossipAction]) {
    let since = peers[index].link.bufferedSince ?? now
    peers[index].link.bufferedSince = since
    let isFull =
      peers[index].link.bufferedPayloads.count >= Limits.pushesTogetherMax
      || peers[index].link.bufferedBytes >= Limits.pushBytesTogetherMax
    let peer = PeerIndex(UInt32(index))
    guard isFull || now >= since + configuration.pushMicroseconds || mesh.isLeaving(peer) else { return }
    for message in peers[index].link.bufferedPayloads { actions.append(.send(to: peer, message)) }
    peers[index].link.bufferedPayloads.removeAll(keepingCapacity: true)
    peers[index].link.bufferedBytes = 0
    peers[index].link.bufferedSince = nil
    // Send the pending announcements together with the batches.
    if hasPendingAnnouncements(index) { sendAnnouncements(index, &actions) }
  }

  private mutating func flushAnnouncements(_ index: Int, _ now: UInt64, _ actions: inout [GossipAction]) {
    let since = peers[index].link.pendingSince ?? now
    peers[index].link.pendingSince = since
    // Send the announcement that opens a link (the greeting) without delay, because the peer may have batches to send
    // over the new link.
    guard peers[index].link.needsGreeting || now >= since + configuration.announceMicroseconds else { return }
    sendAnnouncements(index, &actions)
  }

  private mutating func sendAnnouncements(_ index: Int, _ actions: inout [GossipAction]) {
    let peer = PeerIndex(UInt32(index))
    let state = peers[index]
    if !state.link.prunes.isEmpty { actions.append(.send(to: peer, .prune(state.link.prunes))) }
    let ranges = state.link.announcements.filter { !state.isKnownToHold($0.origin, $0.through) }
    // An empty announcement (a greeting) notifies the peer that this link is in the mesh.
    if !ranges.isEmpty || !state.link.repeats.isEmpty || state.link.needsGreeting {
      let announcement = peers[index].link.announcement(ranges, losesFrames: loss.isHeavy)
      actions.append(.send(to: peer, .announce(announcement)))
    }
    peers[index].link.needsGreeting = false
    peers[index].link.prunes.removeAll(keepingCapacity: true)
    peers[index].link.announcements.removeAll(keepingCapacity: true)
    peers[index].link.pendingSince = nil
  }
}
