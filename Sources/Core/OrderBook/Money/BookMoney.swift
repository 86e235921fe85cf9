/// How one side of a funded book pays: buyers in the quote asset, sellers in the base asset.
struct Tender: Equatable {
  /// Units of the asset in one step: one tick times one lot for buyers, one lot for sellers.
  var stepUnits: UInt128 = 0
  /// All ones if the price counts, else 0. A mask needs no branch, and nobody can predict an order's side.
  var priceMask: Int64 = 0
  /// Place of the asset in the ledger.
  var asset: UInt32 = 0
  /// The balance that receives fees in this asset.
  var feeBalance = noSlot

  @inline(__always) func steps(_ ticks: Int64, _ lots: Int64) -> UInt128 {
    notional((ticks &- 1) & priceMask &+ 1, lots)
  }

  /// The most that an order can cost. An overflow is more than anybody has.
  @inline(__always) func cost(_ ticks: Int64, _ lots: Int64) -> (units: UInt128, overflow: Bool) {
    let steps = steps(ticks, lots)
    if (steps | stepUnits) &>> 64 == 0 {
      return (UInt128(UInt64(truncatingIfNeeded: steps)) &* UInt128(UInt64(truncatingIfNeeded: stepUnits)), false)
    }
    let (units, overflow) = steps.multipliedReportingOverflow(by: stepUnits)
    return (units, overflow)
  }

  /// As `cost`, of an order that was admitted.
  @inline(__always) func units(_ ticks: Int64, _ lots: Int64) -> UInt128 { steps(ticks, lots) &* stepUnits }
}

/// Precomputed unit sizes and ledger indices that a funded book needs for every order.
///
/// They are derived from the book's instrument and the ledger.
struct BookMoney {
  /// By side.
  var tenders = InlineArray<2, Tender>(repeating: Tender())
  /// The minimum, in ticks × lots.
  var valueMin: UInt128 = 0
  var fees = FillFees.none
  var isFunded = false
}

extension BookMoney {
  /// Nil if the instrument is invalid, or the ledger lacks its assets. Its fee account MUST have balances in them.
  init?(_ instrument: Instrument, in ledger: borrowing Ledger) {
    guard let funding = instrument.funding else { return }
    guard max(instrument.tick.scale, instrument.lot.scale) <= Increment.scaleMax,
      let base = ledger.place(of: funding.base), let quote = ledger.place(of: funding.quote),
      let valueUnits = instrument.valueUnits, valueUnits > 0
    else { return nil }
    let fees = AccountID.fees.value
    tenders = [
      Tender(stepUnits: valueUnits, priceMask: -1, asset: quote, feeBalance: ledger.find(fees, quote)),
      Tender(stepUnits: instrument.lot.units, asset: base, feeBalance: ledger.find(fees, base)),
    ]
    isFunded = true
    follow(funding)
  }

  /// Takes the fees and the minimum.
  mutating func follow(_ funding: Funding) {
    let (whole, rest) = funding.minNotional.units.quotientAndRemainder(dividingBy: tenders[0].stepUnits)
    valueMin = whole + min(rest, 1)
    fees = FillFees(maker: funding.makerFee, taker: funding.takerFee)
  }

  /// It also compares the rounding of the rates.
  func isIdentical(to other: BookMoney) -> Bool {
    tenders[0] == other.tenders[0] && tenders[1] == other.tenders[1] && valueMin == other.valueMin
      && fees.maker.word == other.fees.maker.word && fees.taker.word == other.fees.taker.word
      && isFunded == other.isFunded
  }
}

extension BookTable {
  @inline(__always) func tender(_ book: UInt32, _ side: Side) -> Tender {
    self[book].money.tenders[unchecked: Int(side.rawValue)]
  }
}

/// Ticks × lots.
@inline(__always) func notional(_ ticks: Int64, _ lots: Int64) -> UInt128 {
  UInt128(UInt64(bitPattern: ticks)) &* UInt128(UInt64(bitPattern: lots))
}
