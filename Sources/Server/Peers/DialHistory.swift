import NIOCore
import Primitives
import Wire

/// What a node remembers of the places that it has dialled.
struct DialHistory {
  /// An address that led back to this node may lead to another one by then.
  static let ownSeconds: Int64 = 60

  /// Who was met at an address in figures.
  private var met: [Address: (key: PublicKey, at: NIODeadline)] = [:]
  /// Which of several addresses of a name was tried last.
  private var turns: [String: Int] = [:]
  /// What was last said of an address that leads nowhere: once is enough.
  private var complaints: [String: String] = [:]
  /// Where a node of an earlier version has answered, which speaks no TLS.
  private var plain: Set<String> = []

  mutating func tryPlain(_ text: String) {
    if plain.count >= Limits.peerAddressesMax { plain.removeAll() }
    plain.insert(text)
  }

  /// True once after `tryPlain`: by the next time, that node may have been upgraded.
  mutating func takePlain(_ text: String) -> Bool { plain.remove(text) != nil }

  mutating func meet(_ key: PublicKey, at place: Address?) {
    guard let place else { return }
    if met.count >= Limits.peerAddressesMax { met.removeAll() }
    met[place] = (key, .now())
  }

  /// The next address of a name at which somebody else may be found; nil if all of them are known.
  /// - Parameter isLinked: whether the node with this key is connected.
  mutating func next(
    of places: [Address], called text: String, own: PublicKey, isLinked: (PublicKey) -> Bool
  ) -> Address? {
    let open = places.filter { place in
      guard let known = met[place] else { return true }
      guard known.key == own else { return !isLinked(known.key) }
      return NIODeadline.now() - known.at > .seconds(Self.ownSeconds)
    }
    guard !open.isEmpty else { return nil }
    if turns.count >= Limits.peerAddressesMax { turns.removeAll() }
    let turn = turns[text, default: 0]
    turns[text] = turn + 1
    return open[turn % open.count]
  }

  /// - Returns: false if the same was said of this address last.
  mutating func mayComplain(_ complaint: String, of text: String) -> Bool {
    if complaints.count >= Limits.peerAddressesMax { complaints.removeAll() }
    return complaints.updateValue(complaint, forKey: text) != complaint
  }

  mutating func succeeded(_ text: String) { complaints[text] = nil }
}
