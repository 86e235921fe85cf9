import Primitives

/// The protocol version that a view follows, both while it runs and when it is changed.
///
/// An ordinary view change upgrades the version, and versions before `minimum` appear only in stored data and at a
/// cluster's start.
/// - Source: `docs/internals/views.md`.
public struct Rules: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible, ByteRecord {
  public let rawValue: UInt8

  public init(rawValue: UInt8) { self.rawValue = rawValue }

  /// Every member is a writer, so a silent one is removed. A former member breaks ties.
  public static let first = Rules(rawValue: 1)
  /// Members vote and ack; finality waits for the writers among them only. Logs may hold money.
  public static let writers = Rules(rawValue: 2)
  /// Views change as under `writers`. Logs may hold `EngineCommand.adoptRules`, and then the commands that need it.
  public static let shares = Rules(rawValue: 4)
  /// As `shares`. Logs may also hold the adoption of `BookRules.budgets`.
  public static let budgets = Rules(rawValue: 5)
  /// As `budgets`. Logs may also hold the adoption of `BookRules.version6`, and then replacements.
  public static let version6 = Rules(rawValue: 6)
  /// As `version6`. Logs may also hold the adoption of `BookRules.version7`.
  public static let version7 = Rules(rawValue: 7)
  /// As `version7`. Logs may also hold the adoption of `BookRules.version8`, and commands with a request id.
  public static let version8 = Rules(rawValue: 8)
  public static let newest = version8
  /// The protocol version of a view on which no members have voted: view 0, and the view of a restore.
  public static let assumed = writers
  /// Nodes take commands only from this version on, and refuse peers that do not support it.
  public static let minimum = version6

  public var description: String { "\(rawValue)" }

  public static func < (left: Rules, right: Rules) -> Bool { left.rawValue < right.rawValue }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    rawValue = try field.varint(\.rawValue, "rules", in: 1...UInt8.max)
  }
}
