import Primitives

/// The name of a currency or commodity: 1 to 16 characters from `A-Z 0-9 - . _ /`.
public struct Asset: Hashable, Comparable, Sendable, CustomStringConvertible, ByteRecord {
  let name: Symbol

  /// - Returns: nil if `text` is empty, too long, or holds another character.
  public init?(_ text: some StringProtocol) {
    guard let name = Symbol(text) else { return nil }
    self.name = name
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) { name = try field(\.name) }

  public var description: String { name.description }

  /// Alphabetical.
  public static func < (left: Asset, right: Asset) -> Bool {
    (left.name.low.byteSwapped, left.name.high.byteSwapped) < (right.name.low.byteSwapped, right.name.high.byteSwapped)
  }
}

/// Why a string cannot be parsed as an amount or a fee rate.
public enum DecimalError: Error, Hashable, Sendable, CustomStringConvertible {
  case notANumber
  case negative
  /// It has more decimals than these.
  case tooPrecise(decimalsMax: Int)
  case tooLarge(max: String)

  /// Continues a sentence whose subject is the text.
  public var description: String {
    switch self {
    case .notANumber: "is not a decimal number, such as 12.5"
    case .negative: "is negative"
    case .tooPrecise(let decimals): "has more than \(decimals) decimals"
    case .tooLarge(let max): "is above the limit of \(max)"
    }
  }
}

/// An exact quantity of an asset: a 128-bit integer, in units of 10^-18.
public struct Amount: Hashable, Comparable, Sendable, CustomStringConvertible, ByteRecord {
  public static let decimals = 18
  @inlinable public static var zero: Amount { Amount(units: 0) }
  /// 10^20: the most that all accounts together can hold of one asset. So no balance overflows.
  @inlinable public static var max: Amount { Amount(units: 100_000_000_000_000_000_000_000_000_000_000_000_000) }

  // Two words: a `UInt128` would align every command to 16 bytes.
  @usableFromInline let low, high: UInt64

  @inlinable public init(units: UInt128) {
    low = UInt64(truncatingIfNeeded: units)
    high = UInt64(truncatingIfNeeded: units &>> 64)
  }

  /// Reads digits with at most one point, exactly. Nothing is rounded.
  public init(decimal text: some StringProtocol) throws(DecimalError) {
    self.init(units: try parseDecimal(text, decimals: Self.decimals, max: Self.max.units))
  }

  /// The amount of this many lots of a base asset; nil if that is above `max`.
  public init?(lots: UInt128, of lot: Increment) {
    let (units, overflow) = lots.multipliedReportingOverflow(by: lot.units)
    guard !overflow, units <= Self.max.units else { return nil }
    self.init(units: units)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) { self.init(units: try field(\.units)) }

  @inlinable public var units: UInt128 { UInt128(high) &<< 64 | UInt128(low) }

  /// Without trailing zeros: `12.5`, `1000`.
  public var description: String { trimmedDecimal(units, decimals: Self.decimals) }

  @inlinable public static func < (left: Amount, right: Amount) -> Bool { left.units < right.units }
  /// - Precondition: the sum fits 128 bits, as three amounts up to `max` do.
  @inlinable public static func + (left: Amount, right: Amount) -> Amount { Amount(units: left.units + right.units) }
  /// - Precondition: `left >= right`.
  @inlinable public static func - (left: Amount, right: Amount) -> Amount { Amount(units: left.units - right.units) }
}

extension Increment {
  /// Its size in units of 10^-18.
  package var units: UInt128 { UInt128(mantissa) * powerOfTen(Amount.decimals - Int(scale)) }
}

func powerOfTen(_ exponent: Int) -> UInt128 { (0..<exponent).reduce(1) { power, _ in power * 10 } }

func trimmedDecimal(_ count: UInt128, decimals: Int) -> String {
  Increment.withDecimal(count, times: 1, decimals: decimals) { digits in
    var end = digits.count
    while end > 0, digits[end - 1] == UInt8(ascii: "0") { end -= 1 }
    if end > 0, digits[end - 1] == UInt8(ascii: ".") { end -= 1 }
    return String(decoding: UnsafeBufferPointer(rebasing: digits[..<end]), as: UTF8.self)
  }
}

/// - Returns: the number times 10^`decimals`.
func parseDecimal(_ text: some StringProtocol, decimals: Int, max: UInt128) throws(DecimalError) -> UInt128 {
  let isNegative = text.utf8.first == UInt8(ascii: "-")
  guard let number = Array(text.utf8.dropFirst(isNegative ? 1 : 0)).withUnsafeBytes(DecimalText.init(utf8:)) else {
    throw .notANumber
  }
  if isNegative { throw .negative }
  guard number.decimals <= decimals else { throw .tooPrecise(decimalsMax: decimals) }
  if let units = number.units(decimals: decimals), units <= max { return units }
  throw .tooLarge(max: trimmedDecimal(max, decimals: decimals))
}
