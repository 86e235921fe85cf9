import Primitives

/// The fraction of a fill's proceeds that goes to the venue: 0 to 1, in billionths.
///
/// An account's own maker rate may be negative, down to -1. The fee is then 0, and the maker receives a `rebate`.
///
/// The rate of a listing or a trade also carries its rounding rule, so that `commission` returns exactly what the
/// ledger charges. Comparisons ignore the rounding rule, so that an instrument equals its definition, which specifies
/// no rounding.
public struct FeeRate: Hashable, Comparable, Sendable, CustomStringConvertible, ByteRecord {
  public static let decimals = 9
  @inlinable public static var billionthsMax: UInt32 { 1_000_000_000 }
  @inlinable public static var zero: FeeRate { FeeRate(unchecked: 0) }
  package static var exactBit: UInt32 { 1 << 30 }
  package static var negativeBit: UInt32 { 1 << 31 }

  /// The form in hashes, wires and files: the magnitude in billionths, with `exactBit` and `negativeBit`.
  @usableFromInline package let word: UInt32

  @inlinable init(unchecked word: UInt32) { self.word = word }

  /// - Returns: nil if no rate has this word.
  package init?(word: UInt32) {
    self.word = word
    guard isCanonical else { return nil }
  }

  /// - Returns: nil above 1.
  public init?(billionths: UInt32) {
    guard billionths <= Self.billionthsMax else { return nil }
    word = billionths
  }

  /// `0.001` is a tenth of a percent.
  public init(decimal text: some StringProtocol) throws(DecimalError) {
    word = UInt32(try parseDecimal(text, decimals: Self.decimals, max: UInt128(Self.billionthsMax)))
  }

  /// - Returns: nil outside -1 to 1.
  public init?(signedBillionths: Int32) {
    guard signedBillionths.magnitude <= Self.billionthsMax else { return nil }
    word = signedBillionths.magnitude | (signedBillionths < 0 ? Self.negativeBit : 0)
  }

  /// As `init(decimal:)`, but it also reads a negative rate.
  public init(signedDecimal text: some StringProtocol) throws(DecimalError) {
    let hasSign = text.utf8.first == UInt8(ascii: "-")
    guard !text.hasPrefix("--") else { throw .notANumber }
    let magnitude = try FeeRate(decimal: text.dropFirst(hasSign ? 1 : 0)).word
    word = magnitude | (hasSign && magnitude > 0 ? Self.negativeBit : 0)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    word = try field.varint(\.word, "fee rate")
    try field.require(isCanonical, "fee rate")
  }

  private var magnitude: UInt32 { word & (Self.exactBit - 1) }
  private var isCanonical: Bool { magnitude <= Self.billionthsMax && (magnitude > 0 || !isNegative) }

  /// The fraction that is charged: 0 if the rate is negative.
  public var billionths: UInt32 { isNegative ? 0 : magnitude }
  public var signedBillionths: Int32 { isNegative ? -Int32(magnitude) : Int32(magnitude) }
  public var isNegative: Bool { word & Self.negativeBit != 0 }

  /// Whether a fee is rounded up only to 10^-18. Otherwise it is rounded up to a step: see `steps`.
  public var isExact: Bool { word & Self.exactBit != 0 }

  /// The same number with this rounding.
  package func exact(_ isExact: Bool) -> FeeRate {
    FeeRate(unchecked: word & ~Self.exactBit | (isExact ? Self.exactBit : 0))
  }

  public var description: String {
    (isNegative ? "-" : "") + trimmedDecimal(UInt128(magnitude), decimals: Self.decimals)
  }

  public static func == (left: FeeRate, right: FeeRate) -> Bool { left.signedBillionths == right.signedBillionths }
  public static func < (left: FeeRate, right: FeeRate) -> Bool { left.signedBillionths < right.signedBillionths }
  public func hash(into hasher: inout Hasher) { hasher.combine(signedBillionths) }

  // MARK: Fees

  /// The rate times a number of steps, rounded up to a whole step. It never exceeds them.
  @inline(__always) public func fee(on steps: UInt128) -> UInt128 {
    guard steps &>> 98 == 0 else { return fee(onMany: steps) }
    let scaled = steps &* UInt128(billionths) &+ UInt128(Self.billionthsMax - 1)
    // A division of 64 bits by a constant is a multiplication.
    if let small = UInt64(exactly: scaled) { return UInt128(small / UInt64(Self.billionthsMax)) }
    return scaled / UInt128(Self.billionthsMax)
  }

  /// Divides first, since the product may not fit 128 bits.
  @inline(never) private func fee(onMany steps: UInt128) -> UInt128 {
    let (billions, rest) = steps.quotientAndRemainder(dividingBy: UInt128(Self.billionthsMax))
    return billions * UInt128(billionths) + fee(on: rest)
  }

  /// The fee on this many received steps, in units of 10^-18. The ledger and all its readers compute it here.
  @inline(__always) package func units(onSteps steps: UInt128, of stepUnits: UInt128) -> UInt128 {
    guard isExact else { return fee(on: steps) &* stepUnits }
    // A usual step has at most nine decimals. Its fee is then whole, and needs no division of 128 bits.
    let billion = UInt64(Self.billionthsMax)
    guard let step = UInt64(exactly: stepUnits), step % billion == 0 else { return fee(on: steps &* stepUnits) }
    return steps &* UInt128(step / billion &* UInt64(billionths))
  }

  /// The fee of one side of a fill, rounded up to whole steps: lots for a buyer, ticks × lots for a seller.
  ///
  /// For an exact rate this is only an upper bound; use `commission`.
  @inline(__always) public func steps(for side: Side, priceTicks: Int64, quantityLots: Int64) -> UInt128 {
    fee(on: side.stepsReceived(priceTicks: priceTicks, quantityLots: quantityLots))
  }

  /// The fee that one side of a fill pays from what it receives.
  /// - Returns: nil if the instrument is not funded, or no ledger can hold such a fill.
  public func commission(
    for side: Side, priceTicks: Int64, quantityLots: Int64, in instrument: Instrument
  ) -> (asset: Asset, amount: Amount)? {
    let steps = side.stepsReceived(priceTicks: priceTicks, quantityLots: quantityLots)
    guard let funding = instrument.funding, let stepUnits = side == .buy ? instrument.lot.units : instrument.valueUnits,
      !(isExact ? steps : fee(on: steps)).multipliedReportingOverflow(by: stepUnits).overflow
    else { return nil }
    let amount = Amount(units: units(onSteps: steps, of: stepUnits))
    return amount <= .max ? (side == .buy ? funding.base : funding.quote, amount) : nil
  }

  // MARK: Rebates

  /// This maker rate, with its rebate cut to the rate of the taker who pays for it.
  @inline(__always) func covered(by taker: FeeRate) -> FeeRate {
    guard isNegative, magnitude > taker.billionths else { return self }
    return FeeRate(unchecked: word & Self.exactBit | (taker.billionths == 0 ? 0 : taker.billionths | Self.negativeBit))
  }

  /// The rebate for this many steps that the taker receives, rounded down to units of 10^-18.
  @inline(__always) package func rebateUnits(onSteps steps: UInt128, of stepUnits: UInt128) -> UInt128 {
    guard isNegative else { return 0 }
    // Rounding the rest up rounds the rebate down.
    let rest = FeeRate(unchecked: (Self.billionthsMax &- magnitude) | Self.exactBit)
    return steps &* stepUnits &- rest.units(onSteps: steps, of: stepUnits)
  }

  /// The part of the taker's fee that a maker gets at this rate. It is in the asset that the taker receives.
  /// - Parameter side: the maker's.
  /// - Returns: nil unless the rate is negative, the instrument is funded, and a ledger can hold such a fill.
  public func rebate(
    for side: Side, priceTicks: Int64, quantityLots: Int64, in instrument: Instrument
  ) -> (asset: Asset, amount: Amount)? {
    let steps = side.opposite.stepsReceived(priceTicks: priceTicks, quantityLots: quantityLots)
    guard isNegative, let funding = instrument.funding,
      let stepUnits = side == .sell ? instrument.lot.units : instrument.valueUnits,
      !steps.multipliedReportingOverflow(by: stepUnits).overflow
    else { return nil }
    let amount = Amount(units: rebateUnits(onSteps: steps, of: stepUnits))
    return amount <= .max ? (side == .sell ? funding.base : funding.quote, amount) : nil
  }
}

extension Side {
  /// A buyer receives lots, and a seller ticks × lots.
  @inline(__always) package func stepsReceived(priceTicks: Int64, quantityLots: Int64) -> UInt128 {
    UInt128(quantityLots.magnitude) &* UInt128(self == .buy ? 1 : priceTicks.magnitude)
  }
}

/// The fee rates that applied to a fill. They are zero in an unfunded instrument.
///
/// A negative maker rate (a rebate) is already capped at the taker's rate.
public struct FillFees: Hashable, Sendable {
  public var maker: FeeRate
  public var taker: FeeRate

  @inlinable public init(maker: FeeRate, taker: FeeRate) { (self.maker, self.taker) = (maker, taker) }
  @inlinable public static var none: FillFees { FillFees(maker: .zero, taker: .zero) }

  /// Whether both charge the same. So the rounding counts, unless a rate is 0.
  public static func == (left: FillFees, right: FillFees) -> Bool {
    func isSame(_ one: FeeRate, _ other: FeeRate) -> Bool { one == .zero ? other == .zero : one.word == other.word }
    return isSame(left.maker, right.maker) && isSame(left.taker, right.taker)
  }
}
