import Logging
import Membership
import NIOCore
import RialtoClient
import Transport

/// Replicates the shared account keys between a secure member and its peers, and stores them on disk.
///
/// On each link, a node subscribes to its peer once it trusts that peer. When the peer trusts the subscriber too, it
/// sends all its records and then every change, including changes that it has received from other nodes.
///
/// Keys are not in the log for two reasons. Observers, `rialto log` and `rialto diff` would expose their secrets. And
/// removing a key must work without a quorum.
/// - Source: `docs/internals/wire.md#shared-account-keys`.
final class SharedKeyExchange {
  private static let pagesAtOnceMax = 4
  private static let receiptsOwedMax = 64

  private final class Peer {
    let link: Connection
    let key: PublicKey
    var hasOffered = false
    /// This node has asked to follow it.
    var isTrusted = false
    var isFollowing = false
    /// This node has all that the peer had at some time since the link came up.
    var isCompared = false
    var isIntact = false
    /// Whether the peer has been notified that this node's copy is intact.
    var wasReportedIntact = false
    var sent: UInt64 = 0
    /// The flag of the latest last page; nil before the first.
    var sentIsCurrent: Bool?
    /// The serial number through which the peer has this node's records on disk.
    var stored: UInt64 = 0
    /// Last pages that are not on disk yet: their serial number there, and that of the keys here after the merge.
    var receiptsOwed: [(through: UInt64, own: UInt64)] = []

    init(_ link: Connection, key: PublicKey) { (self.link, self.key) = (link, key) }

    func send(_ message: KeyMessage) {
      link.write(type: KeyFrames.type, body: message.bytes)
      link.flush()
    }
  }

  let file: SharedKeyFile
  let calls = KeyCalls()
  private let access: AccessControl
  private var peers: [Peer] = []

  init(_ configuration: NodeConfiguration, access: AccessControl) {
    file = SharedKeyFile(in: configuration.dataDirectory, logger: configuration.logger)
    self.access = access
    access.beginSharing(file.load())
  }

  /// MUST precede everything else on a link. Then a peer that has named its rules and made no offer never will.
  ///
  /// The caller flushes the link.
  func offer(over link: Connection, to key: PublicKey) {
    guard link.isSecure else { return }
    peers.append(Peer(link, key: key))
    link.write(type: KeyFrames.offer.frameType, body: KeyFrames.offerBody)
  }

  /// - Returns: whether a key has changed, so that clients may have lost their right.
  func receive(_ frame: Frame, from link: Connection) throws(CodecError) -> Bool {
    guard let peer = peers.first(where: { $0.link === link }) else { return false }
    guard frame.type == KeyFrames.type else {
      peer.hasOffered = true
      return false
    }
    switch try frame.decode(KeyMessage.init(from:)) {
    case .follow: peer.isFollowing = true
    case .intact: peer.isIntact = peer.isCompared
    case .stored(let through): peer.stored = min(through, peer.sent)
    case .page(let isCurrent, let page):
      guard peer.isTrusted else { return false }
      let hasChanged = access.merge(page.records)
      // A lost file may have had any of the removed keys.
      if hasChanged, !file.isIntact, page.records.contains(where: \.isRemoval) { access.revokeAll() }
      guard page.isLast else { return hasChanged }
      peer.isCompared = true
      if isCurrent { access.noteKeysAreCurrent() }
      if peer.receiptsOwed.count == Self.receiptsOwedMax { peer.receiptsOwed.removeLast() }
      peer.receiptsOwed.append((page.through, access.policy.shared.serial))
      return hasChanged
    }
    return false
  }

  /// Stores what has changed, and sends what peers lack.
  func tend(_ view: ViewValue, mayStore: Bool, now: NIODeadline) {
    if mayStore { file.save(access.policy.shared, now: now) }
    peers.removeAll { !$0.link.isOpen }
    // An observer follows without an offer. It gets the keys if it has the cluster secret, or could join again.
    for peer in peers where peer.isFollowing && !peer.hasOffered {
      switch peer.link.authenticator?.principal {
      case .invitee(_, let grant)? where grant.isForObserver: sendPages(to: peer)
      case .node?: sendPages(to: peer)
      default: break
      }
    }
    for peer in peers where peer.hasOffered {
      if !peer.isTrusted {
        if case .openNode? = peer.link.authenticator?.principal { continue }
        guard access.policy.knows(peer.key, view) else { continue }
        peer.isTrusted = true
        peer.send(.follow)
      }
      if peer.isFollowing { sendPages(to: peer) }
      if file.isIntact, !peer.wasReportedIntact, peer.sentIsCurrent != nil, peer.sent == access.policy.shared.serial {
        peer.wasReportedIntact = true
        peer.send(.intact)
      }
      if let index = peer.receiptsOwed.lastIndex(where: { $0.own <= file.stored }) {
        let through = peer.receiptsOwed[index].through
        peer.receiptsOwed.removeFirst(index + 1)
        peer.send(.stored(through: through))
      }
    }
  }

  private func sendPages(to peer: Peer) {
    let isCurrent = !access.policy.awaitsKeys
    for _ in 0..<Self.pagesAtOnceMax {
      guard peer.sent < access.policy.shared.serial || peer.sentIsCurrent != isCurrent, peer.link.isWritable else {
        return
      }
      let page = access.policy.shared.page(after: peer.sent)
      peer.sent = page.through
      if page.isLast { peer.sentIsCurrent = isCurrent }
      peer.send(.page(isCurrent: isCurrent, page))
    }
  }

  // MARK: Progress

  private func peer(on link: Connection) -> Peer? { peers.first { $0.link === link && $0.hasOffered } }

  func isShared(over link: Connection) -> Bool { peer(on: link) != nil }

  func isCompared(over link: Connection) -> Bool { peer(on: link)?.isCompared == true }

  func isIntact(over link: Connection) -> Bool { peer(on: link)?.isIntact == true }

  func isStored(_ serial: UInt64, over link: Connection) -> Bool { peer(on: link).map { $0.stored >= serial } == true }
}
