import NIOCore
import RialtoClient
import Transport

/// An observer's copy of the cluster's account keys, so that a restore from its directory keeps them.
///
/// The keys admit nobody here. The observer follows members without an offer of its own, so it is never asked for keys
/// and never counts towards a majority.
final class ObservedKeys {
  let file: SharedKeyFile
  private var keys: SharedKeys
  /// The links over which an offer has come.
  private var links: [(link: Connection, isFollowed: Bool)] = []

  init(_ configuration: NodeConfiguration) {
    file = SharedKeyFile(in: configuration.dataDirectory, logger: configuration.logger)
    keys = file.load()
  }

  func receive(_ frame: Frame, from link: Connection) throws(CodecError) {
    guard frame.type == KeyFrames.type else { return links.append((link, false)) }
    guard links.contains(where: { $0.link === link && $0.isFollowed }),
      case .page(let isCurrent, let page) = try frame.decode(KeyMessage.init(from:))
    else { return }
    keys.merge(page.records)
    if page.isLast, isCurrent { file.noteIntact() }
  }

  /// Follows new members, and stores what has changed.
  func tend(isMember: (PublicKey) -> Bool) {
    links.removeAll { !$0.link.isOpen }
    for (index, (link, isFollowed)) in links.enumerated() where !isFollowed {
      guard let key = link.established?.publicKey, isMember(key) else { continue }
      links[index].isFollowed = true
      link.write(type: KeyFrames.type, body: KeyMessage.follow.bytes)
      link.flush()
    }
    file.save(keys, now: .now())
  }
}
