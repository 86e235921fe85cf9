import Primitives

/// The version of the rules by which a view is run and changed.
///
/// It rises by an ordinary view change, once every voter has a program that knows it.
/// - Source: `docs/internals/views.md`.
public struct Rules: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible, ByteRecord {
  public let rawValue: UInt8

  public init(rawValue: UInt8) { self.rawValue = rawValue }

  /// Every member is a writer, so a silent one is removed. A former member breaks ties.
  public static let first = Rules(rawValue: 1)
  /// Members vote and ack; finality waits for the writers among them only. Logs may hold money.
  public static let writers = Rules(rawValue: 2)
  public static let newest = writers
  /// Only programs name this version, never a view: they follow `writers`, and can read `EngineCommand.rememberIDs`.
  public static let idLimit = Rules(rawValue: 3)

  public var description: String { "\(rawValue)" }

  public static func < (left: Rules, right: Rules) -> Bool { left.rawValue < right.rawValue }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    rawValue = try field.varint(\.rawValue, "rules", in: 1...UInt8.max)
  }
}
