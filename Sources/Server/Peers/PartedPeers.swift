import Gossip
import Membership
import NIOCore
import Primitives
import Replica
import Transport
import Wire

/// The peers whose final history contradicts this node's, because a majority was set back to older copies.
///
/// Both sides ignore each other's frames, so neither history gets entries or views of the other.
/// - Source: `docs/internals/views.md`, rule 40.
final class PartedPeers {
  /// A `FinalExtent`.
  static let frameType: UInt8 = 0x3c
  /// Nodes that were set back make something final soon after their start, perhaps after a link has come up.
  private static let repeatSeconds: Int64 = 30
  /// The peers that get each repeat, until one has parted. Any one node of the other side reveals the contradiction.
  private static let repeatFanout = 5

  private var repeatsUntil = NIODeadline.now() + .seconds(PartedPeers.repeatSeconds)
  /// By registered key. Another process of that node is compared again.
  private var peers: [PublicKey: (boot: UInt64, wasSetBack: Bool)] = [:]

  /// The peers that lack final entries of this node.
  var setBack: [PublicKey] { peers.filter(\.value.wasSetBack).map(\.key) }

  func contains(_ link: Connection) -> Bool {
    !peers.isEmpty && link.established?.publicKey.flatMap { peers[$0]?.boot } == link.tag
  }

  /// The peers that are told the extent again.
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
}

extension NodeServer {
  /// MUST directly follow the peer's version, so that it precedes the answers to the peer's other messages.
  func sendExtent(to peer: PeerIndex) {
    guard let link = links[peer], let extent = replica.finalExtent else { return }
    // Earlier versions end a link at a frame that they do not know. A peer's extent may precede its version.
    guard replica.rules(of: peer) ?? .first >= .shares || parted.contains(link) else { return }
    link.write(ByteBuffer(bytes: [UInt8].frame(type: PartedPeers.frameType, body: extent.bytes)))
    link.flush()
  }

  /// Called every second.
  func repeatExtent(at now: NIODeadline) {
    for peer in parted.dueRepeats(among: replica.connectedPeers, at: now) { sendExtent(to: peer) }
  }

  func receiveExtent(_ frame: Frame, from peer: PeerIndex, over link: Connection) throws(CodecError) {
    let theirs = try frame.decode(FinalExtent.init(from:))
    guard let own = replica.finalExtent, let key = link.established?.publicKey, replica.origin(of: peer) != nil
    else { return }
    let wasSetBack = theirs.omits(own)
    guard wasSetBack || own.omits(theirs) else { return parted.remove(key) }
    let isFirst = parted.add(key, boot: link.tag, wasSetBack: wasSetBack, at: .now())
    let other = name(of: peer)
    if wasSetBack {
      logger.error("\(other) has continued from an older copy, without entries that are final here; it is ignored")
    } else {
      logger.critical(
        """
        \(other) has final entries that this node's history lacks, and is ignored. If a majority's directories were \
        set back to older copies, stop all nodes, and run `rialto restore` on the directory of \(other)
        """)
    }
    if isFirst { repeatExtent(at: .now()) } else { sendExtent(to: peer) }
    watchForLostDisks(at: .now())
  }
}
