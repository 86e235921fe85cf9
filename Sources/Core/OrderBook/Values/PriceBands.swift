import Primitives

/// A factor by which the last trade price is multiplied: 0 to 1,000, in millionths.
public struct Multiplier: Hashable, Comparable, Sendable, CustomStringConvertible, ByteRecord {
  public static let decimals = 6
  public static var one: Multiplier { Multiplier(unchecked: 1_000_000) }
  public static var max: Multiplier { Multiplier(unchecked: 1_000_000_000) }

  public let millionths: UInt32

  init(unchecked millionths: UInt32) { self.millionths = millionths }

  /// - Returns: nil above `max`.
  public init?(millionths: UInt32) {
    guard millionths <= Self.max.millionths else { return nil }
    self.millionths = millionths
  }

  public init(decimal text: some StringProtocol) throws(DecimalError) {
    millionths = UInt32(try parseDecimal(text, decimals: Self.decimals, max: UInt128(Self.max.millionths)))
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    millionths = try field.varint(\.millionths, "multiplier", in: 0...Self.max.millionths)
  }

  public var description: String { trimmedDecimal(UInt128(millionths), decimals: Self.decimals) }

  public static func < (left: Multiplier, right: Multiplier) -> Bool { left.millionths < right.millionths }

  /// Whether `setBands` makes valid bounds from it.
  package var isBandWidth: Bool { millionths > 0 && self < .one }

  /// The product with a price, rounded to a tick.
  @inline(__always) fileprivate func times(_ ticks: Int64, roundingUp: Bool) -> Int64 {
    let million = UInt64(Self.one.millionths)
    let scaled = notional(ticks, Int64(millionths)) &+ UInt128(roundingUp ? million - 1 : 0)
    // A division of 64 bits by a constant is a multiplication.
    if let small = UInt64(exactly: scaled) { return Int64(truncatingIfNeeded: small / million) }
    return Int64(clamping: scaled / UInt128(million))
  }
}

/// One end of a price band. The raw value is part of the wire and file formats.
public enum PriceBound: UInt8, Hashable, Sendable, CaseIterable {
  /// These bound the limit price of a buy (bid) or a sell (ask).
  case limitBidDown, limitBidUp, limitAskDown, limitAskUp
  /// These bound the prices at which a buy or a sell may take.
  case fillBidDown, fillBidUp, fillAskDown, fillAskUp

  public var isUpper: Bool { rawValue & 1 != 0 }
  public var side: Side { rawValue & 2 == 0 ? .buy : .sell }
  public var isOfFills: Bool { rawValue & 4 != 0 }

  /// A band includes the last trade. So an upper bound is at least 1, and a lower one is above 0 and at most 1.
  public func allows(_ multiplier: Multiplier) -> Bool {
    isUpper ? multiplier >= .one : multiplier.millionths > 0 && multiplier <= .one
  }

  /// As commands and exports spell it, such as `fill-ask-down`.
  package var word: String {
    "\(isOfFills ? "fill" : "limit")-\(side == .buy ? "bid" : "ask")-\(isUpper ? "up" : "down")"
  }
}

/// How far limit prices and fills may deviate from an instrument's last trade price. A missing multiplier means no
/// bound.
public struct PriceBands: Hashable, Sendable, ByteCodable {
  /// By bound, its millionths plus 1; 0 for none. Optionals would not fit a command.
  private var words = (UInt32(0), UInt32(0), UInt32(0), UInt32(0), UInt32(0), UInt32(0), UInt32(0), UInt32(0))

  public init() {}

  public subscript(bound: PriceBound) -> Multiplier? {
    get { multiplier(at: Int(bound.rawValue)) }
    set {
      let word = newValue.map { $0.millionths + 1 } ?? 0
      withUnsafeMutableBytes(of: &words) { $0.assumingMemoryBound(to: UInt32.self)[Int(bound.rawValue)] = word }
    }
  }

  @inline(__always) private func multiplier(at index: Int) -> Multiplier? {
    let word = withUnsafeBytes(of: words) { $0.assumingMemoryBound(to: UInt32.self)[index] }
    return word == 0 ? nil : Multiplier(unchecked: word &- 1)
  }

  public var isEmpty: Bool { self == PriceBands() }

  /// The limit prices that an order may have, in ticks. Without a last trade (0), these are all prices.
  public func limitPrices(of side: Side, lastTradeTicks: Int64) -> ClosedRange<Int64> {
    prices(from: side == .buy ? .limitBidDown : .limitAskDown, around: lastTradeTicks)
  }

  /// The prices at which an order may take, likewise.
  public func fillPrices(of side: Side, lastTradeTicks: Int64) -> ClosedRange<Int64> {
    prices(from: side == .buy ? .fillBidDown : .fillAskDown, around: lastTradeTicks)
  }

  @inline(__always) private func prices(from lower: PriceBound, around last: Int64) -> ClosedRange<Int64> {
    guard last > 0 else { return 1 ... .max }
    let low = multiplier(at: Int(lower.rawValue))?.times(last, roundingUp: true) ?? 1
    let high = multiplier(at: Int(lower.rawValue) + 1)?.times(last, roundingUp: false) ?? .max
    return min(low, last)...max(high, last)
  }

  public static func == (left: PriceBands, right: PriceBands) -> Bool {
    (0..<8).allSatisfy { left.multiplier(at: $0) == right.multiplier(at: $0) }
  }

  public func hash(into hasher: inout Hasher) { withUnsafeBytes(of: words) { hasher.combine(bytes: $0) } }

  public func write(to writer: inout ByteWriter) { for bound in PriceBound.allCases { self[bound].write(to: &writer) } }

  public init(from reader: inout ByteReader) throws(CodecError) {
    for bound in PriceBound.allCases { self[bound] = try Multiplier?(from: &reader) }
  }
}
