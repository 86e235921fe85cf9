import Gossip
import NIOCore
import Primitives
import Replica
import Transport

/// The peers whose final history contradicts this node's, because a majority of the members has restarted from older
/// copies of their data.
///
/// Both sides ignore each other's frames, so neither history receives entries or views from the other.
/// - Source: `docs/internals/views.md`, rule 40.
final class PartedPeers {
  /// The extent of its final history that one process of a member has reported.
  struct Testimony {
    let key: PublicKey
    let boot: UInt64
    let origin: OriginIndex
    let extent: FinalExtent
  }

  /// A `FinalExtent`.
  static let frameType: UInt8 = 0x3c
  /// Nodes that were set back make something final soon after their start, perhaps after a link has come up.
  private static let repeatSeconds: Int64 = 30
  /// The peers that get each repeat, until one has parted. Any one node of the other side reveals the contradiction.
  private static let repeatFanout = 5

  private var repeatsUntil = NIODeadline.now() + .seconds(PartedPeers.repeatSeconds)
  /// By registered key. Another process of that node is compared again.
  private var peers: [PublicKey: (boot: UInt64, wasSetBack: Bool)] = [:]

  /// The last extents that were ahead of this node. Their senders may be gone when it passes them.
  private var waiting: [PublicKey: Testimony] = [:]

  var hasWaiting: Bool { !waiting.isEmpty }

  /// The peers that lack final entries of this node.
  var setBack: [PublicKey] { peers.filter(\.value.wasSetBack).map(\.key) }

  func contains(_ link: Connection) -> Bool {
    !peers.isEmpty && link.established?.publicKey.flatMap { peers[$0]?.boot } == link.tag
  }

  /// The peers to which this node's `FinalExtent` is sent again.
  func dueRepeats(among linked: @autoclosure () -> [PeerIndex], at now: NIODeadline) -> [PeerIndex] {
    guard now < repeatsUntil else { return [] }
    return peers.isEmpty ? Array(linked().shuffled().prefix(Self.repeatFanout)) : linked()
  }

  /// - Returns: whether it is the first, so that all other peers are to be compared too.
  func add(_ key: PublicKey, boot: UInt64, wasSetBack: Bool, at now: NIODeadline) -> Bool {
    let isFirst = peers.isEmpty
    if isFirst { repeatsUntil = now + .seconds(Self.repeatSeconds) }
    peers[key] = (boot, wasSetBack)
    return isFirst
  }

  func remove(_ key: PublicKey) { peers[key] = nil }

  func wait(with testimony: Testimony) { waiting[testimony.key] = testimony }

  func hasWaiting(through stamp: Stamp) -> Bool { waiting.values.contains { $0.extent.newest <= stamp } }

  func takeWaiting() -> [Testimony] { Array(exchange(&waiting, with: [:]).values) }
}
