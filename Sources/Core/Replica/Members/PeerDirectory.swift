import Gossip
import Membership
import Primitives

/// The sender of a batch. By the time the batch is processed, the sender's link may be down or belong to another node.
struct BatchSource: Sendable {
  var peer: PeerIndex
  /// The newest origin of that node; nil for one that only follows.
  var origin: OriginIndex?
}

/// Maps each link to the node at its other end, and to the origin under which that node acts.
struct PeerDirectory: Sendable {
  private struct Peer: Sendable {
    var key: PublicKey
    var ends: LinkEnds
    var linkedMicroseconds: UInt64
    /// The newest rules that its program knows; nil while it has said nothing.
    var rules: Rules?
    /// When the peer was last sent this node's version; whether it has answered; whether it was reported as too old.
    var versionMicroseconds: UInt64?
    var hasAnswered = false
    var isReported = false
    /// The newest origin of that node.
    var origin: OriginIndex?
    /// As whom it said that it speaks; nil as long as it said so of nobody, or of somebody it is not.
    var speaker: OriginIndex?
    /// When something was last said to it of views.
    var viewNoteMicroseconds: UInt64?
    /// The last turn in which something came from it.
    var heardTurn: UInt64 = 0
  }

  /// By peer index; nil for one that is not linked.
  private var peers: [Peer?] = []
  /// The first link of each node. Looked up only.
  private var links: [PublicKey: PeerIndex] = [:]
  /// When the last notes of views were sent, oldest first.
  private var viewNotesMicroseconds: [UInt64] = []
  /// Notes of views to all peers within one pause. While a large cluster changes its view, every member meets many
  /// that are a moment behind or ahead, and each note costs a whole decision.
  static let viewNotesMax = 6
  private var turn: UInt64 = 1

  private func peer(_ index: PeerIndex) -> Peer? { index.int < peers.count ? peers[index.int] : nil }

  mutating func linkUp(
    _ index: PeerIndex, key: PublicKey, _ ends: LinkEnds, _ register: Register, nowMicroseconds now: UInt64
  ) {
    while peers.count <= index.int { peers.append(nil) }
    linkDown(index)
    peers[index.int] = Peer(key: key, ends: ends, linkedMicroseconds: now, origin: register.index(of: key))
    links[key] = min(index, links[key] ?? index)
  }

  mutating func linkDown(_ index: PeerIndex) {
    guard let key = key(of: index) else { return }
    peers[index.int] = nil
    links[key] = peers.firstIndex { $0?.key == key }.map { PeerIndex(UInt32($0)) }
  }

  mutating func refresh(_ register: Register) {
    for index in peers.indices {
      guard let key = peers[index]?.key else { continue }
      peers[index]?.origin = register.index(of: key)
    }
  }

  func isLinked(_ index: PeerIndex) -> Bool { peer(index) != nil }
  func key(of index: PeerIndex) -> PublicKey? { index.int < peers.count ? peers[index.int]?.key : nil }
  func ends(of index: PeerIndex) -> LinkEnds { peer(index)?.ends ?? LinkEnds() }
  func origin(of index: PeerIndex) -> OriginIndex? { peer(index)?.origin }
  func speaker(of index: PeerIndex) -> OriginIndex? { peer(index)?.speaker }

  func peer(with key: PublicKey) -> PeerIndex? { links[key] }

  /// Origins at the other ends, in the order of their links.
  var origins: [OriginIndex] { peers.compactMap { $0?.origin } }

  /// - Parameter origin: as whom it says that it speaks.
  /// - Returns: the same, if it is that origin's node.
  mutating func hear(_ index: PeerIndex, speaksAs origin: OriginIndex?, _ register: Register) -> OriginIndex? {
    guard let key = key(of: index) else { return nil }
    let speaker = origin.flatMap { register[$0]?.publicKey == key ? $0 : nil }
    peers[index.int]?.speaker = speaker
    return speaker
  }

  func linkedMicroseconds(of index: PeerIndex) -> UInt64 { peer(index)?.linkedMicroseconds ?? 0 }

  func rules(of index: PeerIndex) -> Rules? { peer(index)?.rules }

  /// - Parameter isAnswer: it has had this node's version.
  mutating func hear(_ index: PeerIndex, knows rules: Rules, isAnswer: Bool) {
    guard isLinked(index) else { return }
    peers[index.int]?.rules = rules
    if isAnswer { peers[index.int]?.hasAnswered = true }
  }

  /// Whether to send the peer this node's version now. If so, the version counts as sent.
  mutating func isVersionDue(_ index: PeerIndex, nowMicroseconds now: UInt64, pause: UInt64) -> Bool {
    guard let peer = peer(index), !peer.hasAnswered else { return false }
    if let last = peer.versionMicroseconds, now < last + pause { return false }
    peers[index.int]?.versionMicroseconds = now
    return true
  }

  /// Returns true only at the first call for a link.
  mutating func markReported(_ index: PeerIndex) -> Bool {
    guard peer(index)?.isReported == false else { return false }
    peers[index.int]?.isReported = true
    return true
  }

  /// Whether something may be said to it of views again; then it counts as said.
  mutating func mayNoteView(_ index: PeerIndex, nowMicroseconds now: UInt64, pause: UInt64) -> Bool {
    guard let peer = peer(index) else { return false }
    if let last = peer.viewNoteMicroseconds, now < last + pause { return false }
    viewNotesMicroseconds.removeAll { now >= $0 + pause }
    guard viewNotesMicroseconds.count < Self.viewNotesMax else { return false }
    viewNotesMicroseconds.append(now)
    peers[index.int]?.viewNoteMicroseconds = now
    return true
  }

  /// Something came from a peer.
  /// - Returns: as whom it speaks, the first time in a turn.
  mutating func markHeard(_ index: PeerIndex) -> OriginIndex? {
    guard let peer = peer(index), peer.heardTurn < turn, let speaker = peer.speaker else { return nil }
    peers[index.int]?.heardTurn = turn
    return speaker
  }

  mutating func endTurn() { turn += 1 }
}
