import Primitives

/// The assets, fees and minimum of a funded instrument, whose orders the ledger must cover.
public struct Funding: Hashable, Sendable, ByteRecord {
  /// The asset that is bought and sold.
  public var base: Asset
  /// The asset that pays for it.
  public var quote: Asset
  public var makerFee: FeeRate
  public var takerFee: FeeRate
  /// The least price × quantity of an order, in the quote asset.
  public var minNotional: Amount

  public init(
    base: Asset, quote: Asset, makerFee: FeeRate = .zero, takerFee: FeeRate = .zero, minNotional: Amount = .zero
  ) {
    (self.base, self.quote) = (base, quote)
    (self.makerFee, self.takerFee, self.minNotional) = (makerFee, takerFee, minNotional)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      base: field(\.base), quote: field(\.quote), makerFee: field(\.makerFee), takerFee: field(\.takerFee),
      minNotional: field(\.minNotional))
  }
}

/// Which commands an instrument accepts. The raw value is part of wires and files.
public struct TradingStatus: OpenEnum {
  public let rawValue: UInt8
  @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

  public static let trading = Self(rawValue: 0)
  /// Orders can be cancelled or reduced, and nothing trades.
  public static let cancelOnly = Self(rawValue: 1)
  /// For good: its orders are cancelled, and its symbol is free.
  public static let delisted = Self(rawValue: 2)

  public static let additions: [(value: Self, name: String, nearest: InstrumentStatus)] = []
  public static let fallback = InstrumentStatus.cancelOnly
}

/// Changes an instrument's status, fees or minimum. Nil keeps a value. Only funded instruments have the last three.
public struct InstrumentChange: Hashable, Sendable, ByteRecord {
  /// Dot of the entry that defined the instrument.
  public var instrument: Dot
  public var tradingStatus: TradingStatus?
  public var makerFee: FeeRate?
  public var takerFee: FeeRate?
  public var minNotional: Amount?
  /// Only for the public `Command`: a program of 0.3.0 that decodes `rememberIDs` can apply and write it again.
  @usableFromInline var idLimit: UInt64?

  package init(
    instrument: Dot, status: TradingStatus? = nil, makerFee: FeeRate? = nil, takerFee: FeeRate? = nil,
    minNotional: Amount? = nil
  ) {
    (self.instrument, tradingStatus) = (instrument, status)
    (self.makerFee, self.takerFee, self.minNotional) = (makerFee, takerFee, minNotional)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    // Any origin, as in other commands: the book rejects one that it does not know.
    let origin = OriginIndex(try field.varint(\.instrument.origin.value, "instrument"))
    try self.init(
      instrument: Dot(origin: origin, sequence: field(\.instrument.sequence)), status: field(\.tradingStatus),
      makerFee: field(\.makerFee), takerFee: field(\.takerFee), minNotional: field(\.minNotional))
    try field.require(tradingStatus?.isKnown ?? true, "kind")
  }
}

/// An instrument as it is now: with its status, and with the fees and minimum of its last change.
public struct Listing: Hashable, Sendable, ByteRecord {
  public var dot: Dot
  public var instrument: Instrument
  public var tradingStatus: TradingStatus

  package init(dot: Dot, instrument: Instrument, status: TradingStatus = .trading) {
    (self.dot, self.instrument, tradingStatus) = (dot, instrument, status)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(dot: field(\.dot), instrument: field(\.instrument), status: field(\.tradingStatus))
    instrument.funding = try field(\.instrument.funding)
  }

  var hasRules: Bool { instrument.funding != nil || tradingStatus != .trading }

  /// Takes the values that a change names.
  package mutating func apply(_ change: InstrumentChange) {
    tradingStatus = change.tradingStatus ?? tradingStatus
    if let fee = change.makerFee { instrument.funding?.makerFee = fee }
    if let fee = change.takerFee { instrument.funding?.takerFee = fee }
    if let minimum = change.minNotional { instrument.funding?.minNotional = minimum }
  }
}

extension Instrument {
  /// The value of one tick times one lot, in units of 10^-18; nil if that is no whole number, or above `Amount.max`.
  package var valueUnits: UInt128? {
    let product = UInt128(tick.mantissa) * UInt128(lot.mantissa)
    let excess = Int(tick.scale) + Int(lot.scale) - Amount.decimals
    if excess > 0 { return product.isMultiple(of: powerOfTen(excess)) ? product / powerOfTen(excess) : nil }
    let (units, overflow) = product.multipliedReportingOverflow(by: powerOfTen(-excess))
    return overflow || units > Amount.max.units ? nil : units
  }

  /// Whether the book can keep its accounts exactly. Otherwise the definition is rejected as `invalidInstrument`.
  public var isValid: Bool {
    guard let funding else { return true }
    return funding.base != funding.quote && funding.minNotional <= .max && valueUnits != nil
  }

  /// A value in ticks × lots as an amount of the quote asset; nil if no amount is exactly that.
  public func amount(ofValue value: UInt128) -> Amount? {
    guard let (units, overflow) = valueUnits?.multipliedReportingOverflow(by: value), !overflow,
      units <= Amount.max.units
    else { return nil }
    return Amount(units: units)
  }

  /// The greatest value in ticks × lots that an amount of the quote asset pays for, as `Order.quoteValue` needs it.
  /// - Returns: nil if that is above `Limits.quoteValueMax`.
  public func quoteValue(of amount: Amount) -> Int64? {
    let product = UInt128(tick.mantissa) * UInt128(lot.mantissa)
    let excess = Int(tick.scale) + Int(lot.scale) - Amount.decimals
    let scaled = (amount.units / powerOfTen(max(0, -excess))).multipliedFullWidth(by: powerOfTen(max(0, excess)))
    guard scaled.high < product else { return nil }
    let value = product.dividingFullWidth(scaled).quotient
    return value <= UInt128(Limits.quoteValueMax) ? Int64(value) : nil
  }
}

/// The fee rates that held for a fill; zero in an instrument that is not funded.
public struct FillFees: Hashable, Sendable {
  public var maker: FeeRate
  public var taker: FeeRate

  @inlinable public init(maker: FeeRate, taker: FeeRate) { (self.maker, self.taker) = (maker, taker) }
  @inlinable public static var none: FillFees { FillFees(maker: .zero, taker: .zero) }
}

extension FeeRate {
  /// The fee that one side of a fill pays from what it receives: a buyer in lots, a seller in ticks × lots.
  @inline(__always) public func steps(for side: Side, priceTicks: Int64, quantityLots: Int64) -> UInt128 {
    fee(on: UInt128(quantityLots.magnitude) &* UInt128(side == .buy ? 1 : priceTicks.magnitude))
  }

  /// As `steps`, with its asset; nil if the instrument is not funded.
  public func commission(
    for side: Side, priceTicks: Int64, quantityLots: Int64, in instrument: Instrument
  ) -> (asset: Asset, amount: Amount)? {
    guard let funding = instrument.funding else { return nil }
    let steps = steps(for: side, priceTicks: priceTicks, quantityLots: quantityLots)
    let amount = side == .buy ? Amount(lots: steps, of: instrument.lot) : instrument.amount(ofValue: steps)
    return amount.map { (side == .buy ? funding.base : funding.quote, $0) }
  }
}
