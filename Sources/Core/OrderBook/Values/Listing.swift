import Primitives

/// The assets, fees and minimum order value of a funded instrument: an instrument whose orders must be backed by
/// balances.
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

  /// Whether fees are rounded up only to 10^-18. The book decides that, so definitions and `==` ignore it.
  public package(set) var hasExactFees: Bool {
    get { makerFee.isExact || takerFee.isExact }
    set { (makerFee, takerFee) = (makerFee.exact(newValue), takerFee.exact(newValue)) }
  }

  var hasNegativeRate: Bool { makerFee.isNegative || takerFee.isNegative }
}

/// An instrument's trading status, which determines the commands that it accepts. The raw value is part of the wire and
/// file formats.
public struct TradingStatus: OpenEnum {
  public let rawValue: UInt8
  @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

  public static let trading = Self(rawValue: 0)
  /// Orders can be cancelled or reduced, and nothing trades.
  public static let cancelOnly = Self(rawValue: 1)
  /// For good: its orders are cancelled, and its symbol is free.
  public static let delisted = Self(rawValue: 2)
  /// Orders may rest, and one that would trade is rejected. So a book fills up before it reopens.
  public static let postOnly = Self(rawValue: 3)

  public static let names: KeyValuePairs<Self, String> = [
    .trading: "trading", .cancelOnly: "cancelOnly", .delisted: "delisted", .postOnly: "postOnly",
  ]

  public var takesOrders: Bool { self == .trading || self == .postOnly }

  /// The status as commands spell it. Admin entries store this text, so it must not change.
  package var word: String { self == .cancelOnly ? "cancel-only" : self == .postOnly ? "post-only" : description }
}

/// A command that changes an instrument's status, fees, minimum order value or trading terms.
///
/// A nil field leaves that value unchanged. Only a funded instrument has fees and a minimum.
public struct InstrumentChange: Hashable, Sendable, ByteRecord {
  /// Dot of the entry that defined the instrument.
  public var instrument: Dot
  public var tradingStatus: TradingStatus?
  public var makerFee: FeeRate?
  public var takerFee: FeeRate?
  public var minNotional: Amount?
  /// Turns on `Funding.hasExactFees`, for good. The type's own bytes leave it out: it is a flag of the entry.
  public var makesFeesExact = false
  /// Steps and bands. The type's own bytes leave them out: a flag of the entry announces them.
  public var terms = TradingTermsChange()
  /// As `EngineCommand.requestID`.
  var requestID: UInt64 = 0

  public init(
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
      makerFee: field { $0.makerFee?.exact(false) }, takerFee: field { $0.takerFee?.exact(false) },
      minNotional: field(\.minNotional))
    try field.require(makerFee?.isExact != true && takerFee?.isExact != true, "fee rate")
    try field.require(tradingStatus?.isKnown ?? true, "kind")
  }

  var needsFunding: Bool { makerFee != nil || takerFee != nil || minNotional != nil || makesFeesExact }
  var hasNegativeRate: Bool { makerFee?.isNegative == true || takerFee?.isNegative == true }
}

/// The current state of an instrument: its status, its trading terms, and its latest fees and minimum order value.
public struct Listing: Hashable, Sendable, ByteRecord {
  public var dot: Dot
  public var instrument: Instrument
  public var tradingStatus: TradingStatus
  public var terms = TradingTerms()

  public init(dot: Dot, instrument: Instrument, status: TradingStatus = .trading) {
    (self.dot, self.instrument, tradingStatus) = (dot, instrument, status)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(dot: field(\.dot), instrument: field(\.instrument), status: field(\.tradingStatus))
    let parts = try field.flags("presence flag", known: 3) {
      ($0.instrument.funding == nil ? 0 : 1) | ($0.terms.isDefault ? 0 : 2)
    }
    instrument.funding = try field.optional(\.instrument.funding, if: parts & 1 != 0)
    guard parts & 2 != 0 else { return }
    terms = try field(\.terms)
    try field.require(!terms.isDefault, "trading terms")
  }

  /// As `==`, but the rounding of fees counts too.
  package func isIdentical(to other: Listing) -> Bool {
    self == other && instrument.hasExactFees == other.instrument.hasExactFees
  }

  package var hasRules: Bool { instrument.funding != nil || tradingStatus != .trading || !terms.isDefault }

  /// Takes the values that a change names.
  package mutating func apply(_ change: InstrumentChange) {
    let isExact = instrument.hasExactFees || change.makesFeesExact
    tradingStatus = change.tradingStatus ?? tradingStatus
    terms = change.terms.applied(to: terms)
    if let fee = change.makerFee { instrument.funding?.makerFee = fee }
    if let fee = change.takerFee { instrument.funding?.takerFee = fee }
    instrument.funding?.hasExactFees = isExact
    if let minimum = change.minNotional { instrument.funding?.minNotional = minimum }
  }
}

extension Instrument {
  package var hasExactFees: Bool { funding?.hasExactFees == true }

  /// The same terms with this rounding, if it is funded.
  package func withExactFees(_ isExact: Bool) -> Instrument {
    var instrument = self
    instrument.funding?.hasExactFees = isExact
    return instrument
  }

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
    return funding.base != funding.quote && funding.minNotional <= .max && valueUnits != nil && !funding.hasNegativeRate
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
