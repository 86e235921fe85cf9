import Primitives

/// An instrument's price and quantity steps, and its price bands. They can change while orders rest in the book.
public struct TradingTerms: Hashable, Sendable, ByteRecord {
  /// Every price that a command names is a multiple of this.
  public var priceStepTicks: Int64 = 1
  /// Every quantity that a command names is a multiple of this.
  public var quantityStepLots: Int64 = 1
  public var bands = PriceBands()

  /// The terms of a new instrument, which bind nothing.
  public init() {}

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (priceStepTicks, quantityStepLots) = try (field(\.priceStepTicks), field(\.quantityStepLots))
    bands = try field(\.bands)
    try field.require(isValid, "trading terms")
  }

  public var isDefault: Bool { self == TradingTerms() }

  /// Whether the book takes them. Otherwise it rejects their change as `invalidTerms`.
  public var isValid: Bool {
    (1...Limits.priceTicksMax).contains(priceStepTicks) && (1...Limits.quantityLotsMax).contains(quantityStepLots)
      && PriceBound.allCases.allSatisfy { bands[$0].map($0.allows) ?? true }
  }

  /// Judges a price and a quantity by the steps. 0 stands for one that the command does not name.
  @inline(__always) func stepRefusal(ticks: Int64, lots: Int64) -> RejectCause? {
    if priceStepTicks > 1, ticks % priceStepTicks != 0 { return .offPriceStep }
    return quantityStepLots > 1 && lots % quantityStepLots != 0 ? .offQuantityStep : nil
  }

  /// Why the terms forbid a new order; nil if they allow it.
  /// - Parameter lastTradeTicks: 0 if there was none.
  public func refusal(of order: Order, lastTradeTicks: Int64) -> RejectCause? {
    if let cause = stepRefusal(ticks: order.priceTicks, lots: order.quantityLots) { return cause }
    if let cause = stepRefusal(ticks: order.stopPriceTicks, lots: order.displayLots) { return cause }
    let band = bands.limitPrices(of: order.side, lastTradeTicks: lastTradeTicks)
    return order.priceTicks == 0 || band.contains(order.priceTicks) ? nil : .outsidePriceBand
  }
}

/// A change to some of an instrument's `TradingTerms`.
public struct TradingTermsChange: Hashable, Sendable, ByteCodable {
  /// Stands for a step that stays. Optionals would not fit a command.
  private static var kept: Int64 { .min }

  private var priceStep = kept
  private var quantityStep = kept
  private var bands = PriceBands()
  /// A bit for each bound that changes.
  private var namedBounds: UInt8 = 0

  /// Keeps everything.
  public init() {}

  public var isEmpty: Bool { self == TradingTermsChange() }

  /// Nil keeps the step, and 1 removes it.
  public var priceStepTicks: Int64? {
    get { priceStep == Self.kept ? nil : priceStep }
    set { priceStep = newValue.map { max($0, Self.kept + 1) } ?? Self.kept }
  }

  /// Nil keeps the step, and 1 removes it.
  public var quantityStepLots: Int64? {
    get { quantityStep == Self.kept ? nil : quantityStep }
    set { quantityStep = newValue.map { max($0, Self.kept + 1) } ?? Self.kept }
  }

  public subscript(bound: PriceBound) -> TermChange<Multiplier> {
    get { namedBounds & 1 << bound.rawValue == 0 ? .keep : TermChange(to: bands[bound]) }
    set {
      bands[bound] = newValue.applied(to: nil)
      namedBounds = namedBounds & ~(1 << bound.rawValue) | (newValue == .keep ? 0 : 1) << bound.rawValue
    }
  }

  /// Sets every bound to 1 ± `width`, or removes them all. The book rejects a width of 1 or more.
  public mutating func setBands(width: Multiplier?) {
    let one = Multiplier.one.millionths
    let distance = width.map { min($0.millionths, one) }
    for bound in PriceBound.allCases {
      self[bound] = TermChange(to: distance.map { Multiplier(unchecked: bound.isUpper ? one + $0 : one - $0) })
    }
  }

  public func applied(to terms: TradingTerms) -> TradingTerms {
    var changed = terms
    changed.priceStepTicks = priceStepTicks ?? terms.priceStepTicks
    changed.quantityStepLots = quantityStepLots ?? terms.quantityStepLots
    for bound in PriceBound.allCases { changed.bands[bound] = self[bound].applied(to: terms.bands[bound]) }
    return changed
  }

  public func write(to writer: inout ByteWriter) {
    writer.writeFields(priceStepTicks, quantityStepLots)
    for bound in PriceBound.allCases { self[bound].write(to: &writer) }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    let steps = try (Int64?(from: &reader), Int64?(from: &reader))
    guard steps.0 != Self.kept, steps.1 != Self.kept else { throw .invalid(field: "step") }
    (priceStepTicks, quantityStepLots) = steps
    for bound in PriceBound.allCases { self[bound] = try TermChange(from: &reader) }
  }
}
