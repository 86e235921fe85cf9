import OrderBook
import Primitives

/// The fields of an operator's controls. An empty one keeps its term, and `off` removes it.
extension LedgerRow {
  func change(of account: AccountID, _ numbers: inout FlowNumbers) throws(FlowFileError) -> AccountChange {
    var change = AccountChange(account: account)
    if let field = self[.frozen] {
      change.isFrozen = rows.flag(field)
      guard change.isFrozen != nil else { throw failure(.frozen, .invalid(expected: "yes or no")) }
    }
    let unit = Increment(mantissa: 1, scale: UInt8(FeeRate.decimals))
    change.makerFee = try term(.makerFee, of: unit, "a rate from -1 to 1", &numbers) {
      Int32(exactly: $0).flatMap { FeeRate(signedBillionths: $0) }
    }
    change.takerFee = try term(.takerFee, of: unit, "a rate from 0 to 1", &numbers) {
      UInt32(exactly: $0).flatMap { FeeRate(billionths: $0) }
    }
    change.openOrdersMax = try term(.maxOpenOrders, of: nil, "a whole number", &numbers) { UInt64(exactly: $0) }
    guard change != AccountChange(account: account) else {
      throw failure(.frozen, .invalid(expected: "yes or no, or a maker_fee, taker_fee or max_open_orders"))
    }
    return change
  }

  func gridChange(in units: FlowUnits, _ numbers: inout FlowNumbers) throws(FlowFileError) -> InstrumentChange {
    var change = InstrumentChange(instrument: .none)
    change.terms = try tradingTerms(in: units, &numbers)
    guard !change.terms.isEmpty else {
      throw failure(.priceStep, .invalid(expected: "a step, or a quantity_step, price_band or bound"))
    }
    return change
  }

  /// A single bound overrides that of `price_band`.
  private func tradingTerms(
    in units: FlowUnits, _ numbers: inout FlowNumbers
  ) throws(FlowFileError) -> TradingTermsChange {
    var change = TradingTermsChange()
    change.priceStepTicks = try step(.priceStep, of: units.tick, "ticks", max: Limits.priceTicksMax, &numbers)
    change.quantityStepLots = try step(.quantityStep, of: units.lot, "lots", max: Limits.quantityLotsMax, &numbers)
    let width = try multiplier(.priceBand, "a width above 0 and below 1", &numbers) { $0.isBandWidth }
    if width != .keep { change.setBands(width: width.applied(to: nil)) }
    for (column, bound) in zip(LedgerColumn.ofBounds, PriceBound.allCases) {
      let range = bound.isUpper ? "from 1 to \(Multiplier.max)" : "above 0 and up to 1"
      let own = try multiplier(column, "a factor \(range)", &numbers, bound.allows)
      if own != .keep { change[bound] = own }
    }
    return change
  }

  private func step(
    _ column: LedgerColumn, of unit: Increment?, _ name: String, max: Int64, _ numbers: inout FlowNumbers
  ) throws(FlowFileError) -> Int64? {
    let step = try term(column, of: unit, "1 to \(max) whole \(name)", &numbers) { (1...max).contains($0) ? $0 : nil }
    return step == .remove ? 1 : step.applied(to: nil)
  }

  private func multiplier(
    _ column: LedgerColumn, _ expected: String, _ numbers: inout FlowNumbers, _ isAllowed: (Multiplier) -> Bool
  ) throws(FlowFileError) -> TermChange<Multiplier> {
    try term(column, of: Increment(mantissa: 1, scale: UInt8(Multiplier.decimals)), expected, &numbers) { count in
      guard let millionths = UInt32(exactly: count), let factor = Multiplier(millionths: millionths) else { return nil }
      return isAllowed(factor) ? factor : nil
    }
  }

  /// - Parameter value: converts a number of units into the term; nil if that is out of range.
  private func term<Value>(
    _ column: LedgerColumn, of unit: Increment?, _ expected: String, _ numbers: inout FlowNumbers,
    _ value: (Int64) -> Value?
  ) throws(FlowFileError) -> TermChange<Value> {
    // On the command line this word removes a term, and Python writes it for an empty field.
    for (_, field) in fields.filter({ $0.column == column }) where rows.word(field) == "none" {
      let advice = "write \(LedgerColumn.off) to remove the term, or leave this field empty to keep it"
      throw rows.error(column.rawValue, field, .conflict("is ambiguous; \(advice)"))
    }
    guard let field = self[column] else { return .keep }
    if rows.word(field) == LedgerColumn.off { return .remove }
    let expected = "\(expected), or \(LedgerColumn.off)"
    let count = try numbers.count(field, in: rows, column: column.rawValue, of: unit, expected: expected)
    guard let term = value(count) else { throw failure(column, .invalid(expected: expected)) }
    return .set(term)
  }
}
