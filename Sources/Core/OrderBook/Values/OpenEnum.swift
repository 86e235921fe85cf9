import Primitives

/// An enumeration of byte values that later versions may extend. Always include a `default` when you switch over it.
///
/// Its decoder accepts every byte, because a client may be older than its node. A node must check `isKnown`.
public protocol OpenEnum: RawRepresentable<UInt8>, Hashable, Sendable, CaseIterable, CustomStringConvertible,
  ByteCodable
{
  /// The values that this version knows. Their numbers ascend without a gap.
  static var names: KeyValuePairs<Self, String> { get }

  init(rawValue: UInt8)
}

extension OpenEnum {
  /// Nil for a number that this version does not know.
  package init?(known rawValue: UInt8) {
    self.init(rawValue: rawValue)
    if !isKnown { return nil }
  }

  /// The values that this version knows.
  public static var allCases: [Self] { names.map(\.key) }

  public var isKnown: Bool { name != nil }

  /// Its name; for a number that this version does not know, a text like `unknown200`.
  public var description: String { name ?? "unknown\(rawValue)" }

  private var name: String? {
    let names = Self.names
    let index = Int(rawValue) - Int(names[0].key.rawValue)
    return names.indices.contains(index) ? names[index].value : nil
  }
}
