import Primitives

/// The gossip overlay: the random subset of its peers with which a node exchanges batches.
///
/// Links are bidirectional. In periodic draws, a node picks random peers until it has twice as many links as the
/// fanout. It also accepts every link that a peer picks. If it has at least two links too many, it releases (removes)
/// random links. So all nodes end up with about the same number of links, regardless of when they started.
/// - Source: `docs/internals/protocol.md`.
struct Mesh: Sendable {
  /// The minimum interval between two draws, in which the node picks random gossip neighbours. It leaves time to learn
  /// which peers have picked this node.
  static let drawMicroseconds: UInt64 = 100_000
  /// After a node has decided to remove a link from the mesh, the link keeps carrying batches for this long, while the
  /// broadcast trees move to other links.
  static let leavingMicroseconds: UInt64 = 1_000_000
  /// How long this node refrains from releasing a link again after the peer has restored it. See `Link.State.needed`.
  static let neededMicroseconds: UInt64 = 2_000_000
  /// A node replaces one of its links once this much time has passed and it has also handled
  /// `replacingBatchesPerMember` batches per member. Both values are averages of random thresholds. A new link causes a
  /// few duplicate batches per origin, so at low throughput a timer alone would multiply the traffic.
  static let replacingMicroseconds: UInt64 = 20_000_000
  static let replacingBatchesPerMember: UInt64 = 128

  /// A connected peer that this node may pick at random as a gossip neighbour.
  struct Candidate: Sendable {
    let peer: PeerIndex
    /// Whether a link to this peer counts towards the target number of links. False if this node is a member and the
    /// peer is an observer. Observers pick their own links, which must not displace the links between members.
    let isCounted: Bool
    /// Whether the peer has connected, or become a member, since this node last picked gossip neighbours.
    let isNew: Bool
  }

  struct Link: Sendable {
    enum State: Sendable {
      case normal
      /// One of the two nodes has decided to remove the link. It still carries batches for `leavingMicroseconds`.
      case leaving
      /// The peer picked this link again while it was being removed. A node does that only when it has so few peers
      /// that it needs a link to each (see `missingLinks`), so releasing the link again at once would be futile.
      case needed
    }

    let peer: PeerIndex
    fileprivate let state: State
    /// When the state `leaving` or `needed` expires. Nil until the next call of `draw` starts the timer.
    fileprivate var endMicroseconds: UInt64?

    var isLeaving: Bool { state == .leaving }
  }

  private let fanout: Int
  private(set) var links: [Link] = []
  /// Whether the links or the connected peers have changed since the last call of `draw`, so that another call is
  /// needed.
  private var isChanged = true
  private var nextDrawMicroseconds: UInt64 = 0
  private var nextEndMicroseconds = UInt64.max
  /// Links are replaced by random new ones from time to time. This holds the earliest time of the next replacement, and
  /// how many more batches this node must handle before then.
  private var replacement: (microseconds: UInt64, batches: UInt64)?

  init(fanout: Int) { self.fanout = fanout }

  /// Whether the mesh has a link to the peer that is not being removed.
  func contains(_ peer: PeerIndex) -> Bool { links.contains { $0.peer == peer && !$0.isLeaving } }
  func isLeaving(_ peer: PeerIndex) -> Bool { links.contains { $0.peer == peer && $0.isLeaving } }

  // MARK: Events

  mutating func candidatesChanged() { isChanged = true }

  mutating func remove(_ peer: PeerIndex) {
    links.removeAll { $0.peer == peer }
    isChanged = true
  }

  /// Adds a link that the peer has picked.
  mutating func accept(_ peer: PeerIndex) { setState(peer, isLeaving(peer) ? .needed : .normal) }

  mutating func release(_ peer: PeerIndex) { setState(peer, .leaving) }

  private mutating func setState(_ peer: PeerIndex, _ state: Link.State) {
    remove(peer)
    links.append(Link(peer: peer, state: state))
  }

  mutating func countBatch() {
    if let remaining = replacement?.batches, remaining > 0 { replacement?.batches = remaining - 1 }
  }

  // MARK: Drawing

  func isDrawDue(nowMicroseconds now: UInt64) -> Bool {
    now >= nextDrawMicroseconds && (isChanged || now >= nextEndMicroseconds || isReplacementDue(now))
  }

  private func isReplacementDue(_ now: UInt64) -> Bool {
    replacement.map { $0.batches == 0 && now >= $0.microseconds } ?? false
  }

  /// Adds and removes (releases) links at random, to move one step towards the target number of links.
  /// - Returns: the peers whose links were added or released. The caller must notify them.
  mutating func draw(
    from candidates: [Candidate], members: Int, nowMicroseconds now: UInt64, _ generator: inout SeededGenerator
  ) -> (added: [PeerIndex], released: [PeerIndex]) {
    nextDrawMicroseconds = now + Self.drawMicroseconds
    expireStates(now)
    let counted = candidates.filter(\.isCounted)
    let releasable = links.filter { link in
      link.state == .normal && counted.contains { $0.peer == link.peer }
    }
    // Give a new peer the same chance of being picked that it would have had from the start. This also reconnects the
    // two sides after a partition heals.
    var added = unused(counted.sample(fanout, &generator)).filter(\.isNew).map(\.peer)
    if added.isEmpty || candidates.count <= 2 * fanout { added = missingLinks(candidates, &generator) }
    var surplus = releasable.count + added.count - (2 * fanout + 1)
    if isReplacementDue(now), added.isEmpty, !releasable.isEmpty {
      added = unused(counted).sample(1, &generator).map(\.peer)
      surplus = max(surplus, added.count)
    }
    if replacement == nil || isReplacementDue(now) {
      let batches = Self.replacingBatchesPerMember * UInt64(members)
      replacement = (now + generator.below(2 * Self.replacingMicroseconds), generator.below(2 * batches))
    }
    let released = releasable.sample(surplus, &generator).map(\.peer)
    isChanged = false
    for peer in added { setState(peer, .normal) }
    for peer in released { release(peer) }
    // Start the removal timers now rather than at the next draw, so that a released link expires here first. Once it
    // has expired at the peer, the peer may pick it again by chance. If the link were still `leaving` here, `accept`
    // would mistake that random pick for a sign that the peer cannot do without the link (`needed`).
    expireStates(now)
    return (added, released)
  }

  /// Picks peers for half of the missing links, because other nodes are picking this node at the same time. If there
  /// are at most twice as many candidates as the fanout, picks all of them.
  private func missingLinks(_ candidates: [Candidate], _ generator: inout SeededGenerator) -> [PeerIndex] {
    let others = candidates.filter { !contains($0.peer) }
    guard candidates.count > 2 * fanout else { return others.map(\.peer) }
    let counted = candidates.filter(\.isCounted)
    let pool = counted.count > 2 * fanout || others.contains(where: \.isCounted) ? counted : candidates
    let missing = 2 * fanout - pool.count { contains($0.peer) }
    return unused(pool).sample((missing + 1) / 2, &generator).map(\.peer)
  }

  private func unused(_ candidates: [Candidate]) -> [Candidate] {
    candidates.filter { candidate in !links.contains { $0.peer == candidate.peer } }
  }

  private mutating func expireStates(_ now: UInt64) {
    links = links.compactMap { link in
      guard link.state != .normal else { return link }
      let end = link.endMicroseconds ?? now + (link.isLeaving ? Self.leavingMicroseconds : Self.neededMicroseconds)
      if now < end { return Link(peer: link.peer, state: link.state, endMicroseconds: end) }
      return link.isLeaving ? nil : Link(peer: link.peer, state: .normal)
    }
    nextEndMicroseconds = links.compactMap(\.endMicroseconds).min() ?? .max
  }
}

extension Array {
  fileprivate func sample(_ size: Int, _ generator: inout SeededGenerator) -> Self {
    var (undrawn, drawn) = (self, Self())
    while drawn.count < size, !undrawn.isEmpty {
      drawn.append(undrawn.remove(at: Int(generator.below(UInt64(undrawn.count)))))
    }
    return drawn
  }
}
