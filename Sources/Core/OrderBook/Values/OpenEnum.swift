import Primitives

/// An enumeration of byte values that later versions may extend. Always include a `default` when you switch over it.
///
/// Its decoder accepts every byte, because a client may be older than its node. A node must check `isKnown`.
public protocol OpenEnum: RawRepresentable<UInt8>, Hashable, Sendable, CaseIterable, CustomStringConvertible,
  ByteCodable
{
  /// The enum that has the first values, with the same names and numbers. It never gets another case.
  associatedtype Frozen: RawRepresentable<UInt8>, CaseIterable

  /// The values that `Frozen` lacks.
  static var additions: [(value: Self, name: String, nearest: Frozen)] { get }
  /// The `nearest` of a value that this version does not know.
  static var fallback: Frozen { get }

  init(rawValue: UInt8)
}

extension OpenEnum {
  public init(_ frozen: Frozen) { self.init(rawValue: frozen.rawValue) }

  /// Nil for a number that this version does not know.
  package init?(known rawValue: UInt8) {
    self.init(rawValue: rawValue)
    if !isKnown { return nil }
  }

  /// The values that this version knows.
  public static var allCases: [Self] { Frozen.allCases.map { Self($0) } + additions.map(\.value) }

  public var isKnown: Bool { Frozen(rawValue: rawValue) != nil || addition != nil }

  /// The same value in the frozen enum, or else the case with the closest meaning.
  public var nearest: Frozen { Frozen(rawValue: rawValue) ?? addition?.nearest ?? Self.fallback }

  /// Its name; for a number that this version does not know, a text like `unknown200`.
  public var description: String {
    Frozen(rawValue: rawValue).map { "\($0)" } ?? addition?.name ?? "unknown\(rawValue)"
  }

  private var addition: (value: Self, name: String, nearest: Frozen)? { Self.additions.first { $0.value == self } }
}
