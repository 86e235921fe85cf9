import Primitives

/// The random peers with which a node exchanges batches.
///
/// Both ends use a link. A node draws links until it has twice the fanout, and accepts every link that a peer draws.
/// With more than one link too many, it releases a random one. So all nodes have about equally many, whenever they
/// started.
/// - Source: `docs/internals/protocol.md`.
struct Mesh: Sendable {
  /// The pause between two draws, in which the draws of peers arrive.
  static let drawMicroseconds: UInt64 = 100_000
  /// A released link still carries its trees for this long, while other links take them over.
  static let leavingMicroseconds: UInt64 = 1_000_000
  /// A link that its peer needs is not released for this long.
  static let neededMicroseconds: UInt64 = 2_000_000
  /// A node replaces a link after this time and after so many batches for each member, both on average. A new link
  /// costs a few duplicates for each origin, so a timer alone would multiply the copies of a slow flow.
  static let replacingMicroseconds: UInt64 = 20_000_000
  static let replacingBatchesEach: UInt64 = 128

  /// A connected peer, as a draw sees it.
  struct Candidate: Sendable {
    let peer: PeerIndex
    /// False for a member's observers. They draw their own links, which must not displace those between members.
    let counts: Bool
    /// It has connected, or become a member, since the last draw.
    let isNew: Bool
    /// An older program keeps a link for ever.
    let knowsRelease: Bool
  }

  struct Link: Sendable {
    enum State: Sendable {
      case plain
      /// One end has released it.
      case leaving
      /// The peer drew it again right after its release, and so has no other choice at present.
      case needed
    }

    let peer: PeerIndex
    fileprivate let state: State
    /// When a state other than `plain` ends. A draw sets it.
    fileprivate var endMicroseconds: UInt64?

    var isLeaving: Bool { state == .leaving }
  }

  private let fanout: Int
  private(set) var links: [Link] = []
  /// The links or the candidates have changed since the last draw.
  private var isChanged = true
  private var nextDrawMicroseconds: UInt64 = 0
  private var nextEndMicroseconds = UInt64.max
  /// When the next link is replaced at the earliest, and how many batches must pass before.
  private var replacement: (microseconds: UInt64, batches: UInt64)?

  init(fanout: Int) { self.fanout = fanout }

  /// Without the links that are leaving.
  func contains(_ peer: PeerIndex) -> Bool { links.contains { $0.peer == peer && !$0.isLeaving } }
  func isLeaving(_ peer: PeerIndex) -> Bool { links.contains { $0.peer == peer && $0.isLeaving } }

  // MARK: Events

  mutating func candidatesChanged() { isChanged = true }

  mutating func remove(_ peer: PeerIndex) {
    links.removeAll { $0.peer == peer }
    isChanged = true
  }

  /// The peer has drawn this node.
  mutating func accept(_ peer: PeerIndex) { put(peer, isLeaving(peer) ? .needed : .plain) }

  mutating func release(_ peer: PeerIndex) { put(peer, .leaving) }

  private mutating func put(_ peer: PeerIndex, _ state: Link.State) {
    remove(peer)
    links.append(Link(peer: peer, state: state))
  }

  mutating func countBatch() { if let left = replacement?.batches, left > 0 { replacement?.batches = left - 1 } }

  // MARK: Drawing

  func isDrawDue(nowMicroseconds now: UInt64) -> Bool {
    now >= nextDrawMicroseconds && (isChanged || now >= nextEndMicroseconds || isReplacementDue(now))
  }

  private func isReplacementDue(_ now: UInt64) -> Bool {
    replacement.map { $0.batches == 0 && now >= $0.microseconds } ?? false
  }

  /// Takes one step towards the right number of links.
  /// - Returns: the peers that must be told.
  mutating func draw(
    from candidates: [Candidate], members: Int, nowMicroseconds now: UInt64, _ generator: inout SeededGenerator
  ) -> (added: [PeerIndex], released: [PeerIndex]) {
    nextDrawMicroseconds = now + Self.drawMicroseconds
    timeStates(now)
    let counted = candidates.filter(\.counts)
    let releasable = links.filter { link in
      link.state == .plain && counted.contains { $0.peer == link.peer && $0.knowsRelease }
    }
    // A new peer gets the chance that it would have had from the start. This also joins the sides of a partition.
    var added = unused(counted.sample(fanout, &generator)).filter(\.isNew).map(\.peer)
    if added.isEmpty || candidates.count <= 2 * fanout { added = missingLinks(candidates, &generator) }
    var surplus = releasable.count + added.count - (2 * fanout + 1)
    if isReplacementDue(now), added.isEmpty, !releasable.isEmpty {
      added = unused(counted).filter(\.knowsRelease).sample(1, &generator).map(\.peer)
      surplus = max(surplus, added.count)
    }
    if replacement == nil || isReplacementDue(now) {
      let batches = Self.replacingBatchesEach * UInt64(members)
      replacement = (now + generator.below(2 * Self.replacingMicroseconds), generator.below(2 * batches))
    }
    let released = releasable.sample(surplus, &generator).map(\.peer)
    isChanged = false
    for peer in added { put(peer, .plain) }
    for peer in released { release(peer) }
    // A link ends here before it does at the peer, so the peer does not seem to need it if it draws it afterwards.
    timeStates(now)
    return (added, released)
  }

  /// Draws half of the missing links, since the peers are drawing too. Among few peers it takes all.
  private func missingLinks(_ candidates: [Candidate], _ generator: inout SeededGenerator) -> [PeerIndex] {
    let others = candidates.filter { !contains($0.peer) }
    guard candidates.count > 2 * fanout else { return others.map(\.peer) }
    let counted = candidates.filter(\.counts)
    let pool = counted.count > 2 * fanout || others.contains(where: \.counts) ? counted : candidates
    let missing = 2 * fanout - pool.count { contains($0.peer) }
    return unused(pool).sample((missing + 1) / 2, &generator).map(\.peer)
  }

  private func unused(_ candidates: [Candidate]) -> [Candidate] {
    candidates.filter { candidate in !links.contains { $0.peer == candidate.peer } }
  }

  private mutating func timeStates(_ now: UInt64) {
    links = links.compactMap { link in
      guard link.state != .plain else { return link }
      let end = link.endMicroseconds ?? now + (link.isLeaving ? Self.leavingMicroseconds : Self.neededMicroseconds)
      if now < end { return Link(peer: link.peer, state: link.state, endMicroseconds: end) }
      return link.isLeaving ? nil : Link(peer: link.peer, state: .plain)
    }
    nextEndMicroseconds = links.compactMap(\.endMicroseconds).min() ?? .max
  }
}

extension Array {
  fileprivate func sample(_ size: Int, _ generator: inout SeededGenerator) -> Self {
    var (rest, drawn) = (self, Self())
    while drawn.count < size, !rest.isEmpty { drawn.append(rest.remove(at: Int(generator.below(UInt64(rest.count))))) }
    return drawn
  }
}
