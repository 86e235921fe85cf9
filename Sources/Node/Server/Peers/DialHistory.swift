import Logging
import NIOCore
import Primitives
import Wire

/// Remembers the results of earlier dials, to choose the next address.
final class DialHistory {
  /// An address that led back to this node may lead to another one by then.
  private static let ownSeconds: Int64 = 60

  private let logger: Logger
  /// The node that was last met at each numeric address.
  private var met: [Address: (key: PublicKey, at: NIODeadline)] = [:]
  /// Which of several addresses of a name was tried last.
  private var turns: [String: Int] = [:]
  /// The last warning about each address, so that it is not repeated.
  private var warnings: [String: String] = [:]

  init(logger: Logger) { self.logger = logger }

  func meet(_ key: PublicKey, at address: Address?) {
    guard let address else { return }
    if met.count >= Limits.peerAddressesMax { met.removeAll() }
    met[address] = (key, .now())
  }

  /// The next address of a name at which an unlinked node may be found; nil if all of them are known.
  /// - Parameter isLinked: whether the node with this key is connected.
  func next(
    of addresses: [Address], called text: String, own: PublicKey, isLinked: (PublicKey) -> Bool
  ) -> Address? {
    let open = addresses.filter { address in
      guard let known = met[address] else { return true }
      guard known.key == own else { return !isLinked(known.key) }
      return NIODeadline.now() - known.at > .seconds(Self.ownSeconds)
    }
    guard !open.isEmpty else { return nil }
    if turns.count >= Limits.peerAddressesMax { turns.removeAll() }
    let turn = turns[text, default: 0]
    turns[text] = turn + 1
    return open[turn % open.count]
  }

  /// Warns about an address once for each reason. Repetitions are logged at level debug.
  func warn(_ message: Logger.Message, _ reason: String, about text: String) {
    if warnings.count >= Limits.peerAddressesMax { warnings.removeAll() }
    let isNew = warnings.updateValue(reason, forKey: text) != reason
    logger.log(level: isNew ? .warning : .debug, message, metadata: ["address": "\(text)", "reason": "\(reason)"])
  }

  func succeeded(_ text: String) { warnings[text] = nil }
}
