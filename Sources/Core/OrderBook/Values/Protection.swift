import Primitives

/// The fields that make an order a take-profit, a trailing stop or a member of an order list.
///
/// They take three bytes, which is all the spare space in `Order`.
/// - Source: `docs/protection.md`.
public struct Protection: Hashable, Sendable, ByteCodable {
  /// The distances at which a stop may trail.
  public static let trailingBasisPointsRange = 10...2_000

  /// Bit 0 is `isTakeProfit`, and bits 1 to 3 are the raw value of `role`.
  @usableFromInline var bits: UInt8 = 0
  @usableFromInline var trailLow: UInt8 = 0
  @usableFromInline var trailHigh: UInt8 = 0

  /// Leaves an order as it is.
  @inlinable public init() {}

  public init(isTakeProfit: Bool = false, trailingBasisPoints: Int = 0) {
    (self.isTakeProfit, self.trailingBasisPoints) = (isTakeProfit, trailingBasisPoints)
  }

  @inlinable public var isNone: Bool { bits | trailLow | trailHigh == 0 }

  /// Reverses the stop price of a `stop` or `stopLimit`: a sell waits for a trade at or above it, a buy at or below.
  public var isTakeProfit: Bool {
    get { bits & 1 != 0 }
    set { bits = bits & ~1 | (newValue ? 1 : 0) }
  }

  /// For a `stop` or `stopLimit`: how far the price must fall from its highest trade (a sell), or rise from its lowest
  /// (a buy), in hundredths of a percent. 0 for an order that does not trail.
  ///
  /// A stop price is then optional, and says when tracking begins. A value outside `trailingBasisPointsRange` stays
  /// outside it, so the book rejects the order.
  public var trailingBasisPoints: Int {
    get { Int(trailHigh) << 8 | Int(trailLow) }
    set {
      let value = UInt16(exactly: newValue) ?? .max
      (trailHigh, trailLow) = (UInt8(value >> 8), UInt8(truncatingIfNeeded: value))
    }
  }

  @inlinable public var isTrailing: Bool { trailLow | trailHigh != 0 }

  /// The kind of the order's list; nil if it is in none.
  public var listKind: ListKind? { role?.kind }

  package var role: ListRole? {
    get { ListRole(rawValue: bits >> 1 & 7) }
    set { bits = bits & 1 | (newValue?.rawValue ?? 0) << 1 }
  }

  /// The id of the list of the order that has these fields; none if it is in no list.
  public func list(of order: Dot) -> Dot { role?.list(of: order) ?? .none }

  /// All fields, as fingerprints and hashes take them.
  package var word: UInt32 { UInt32(trailingBasisPoints) << 8 | UInt32(bits) }

  /// Nil for a number that is no `word`.
  package init?(word: UInt64) {
    guard word >> 24 == 0, word & 0xF0 == 0 else { return nil }
    bits = UInt8(truncatingIfNeeded: word)
    trailingBasisPoints = Int(word >> 8)
  }

  public func write(to writer: inout ByteWriter) { writer.writeVarint(UInt64(word)) }

  public init(from reader: inout ByteReader) throws(CodecError) {
    guard let value = Protection(word: try reader.readVarint("protection")) else { throw .invalid(field: "protection") }
    self = value
  }

  /// Whether a rising price reaches the stop price of an order of this side.
  package func waitsForRise(_ side: Side) -> Bool { (side == .buy) != isTakeProfit }

  /// The first price that triggers a trailing stop. The result is exact: no price between it and the extreme does.
  /// - Parameter extremeTicks: the highest trade for a sell, and the lowest for a buy.
  public func trailingTicks(_ side: Side, extremeTicks: Int64) -> Int64 {
    Self.trailingTicks(side, extremeTicks: extremeTicks, basisPoints: Int64(trailingBasisPoints))
  }

  static func trailingTicks(_ side: Side, extremeTicks: Int64, basisPoints: Int64) -> Int64 {
    let (whole, rest) = extremeTicks.quotientAndRemainder(dividingBy: 10_000)
    let distance = whole &* basisPoints &+ (rest &* basisPoints &+ 9_999) / 10_000
    return side == .buy ? extremeTicks &+ distance : extremeTicks &- distance
  }
}
