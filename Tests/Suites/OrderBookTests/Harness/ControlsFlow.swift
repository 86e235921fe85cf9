import OrderBook
import Primitives

/// Generates an operator's commands to mix into another flow: freezes, per-account fees, caps, steps, bands and
/// post-only.
///
/// Terms that block most orders are lifted soon, so that the flow keeps trading.
struct ControlsFlow {
  private var generator: SeededGenerator
  private var lifts: [EngineCommand] = []

  init(seed: UInt64) { generator = SeededGenerator(seed: seed ^ 0xC0_7201) }

  /// - Returns: nil if the entry is the other flow's.
  mutating func command(instruments: [Dot]) -> EngineCommand? {
    if !lifts.isEmpty, generator.chance(1, of: 12) { return lifts.removeFirst() }
    guard let first = instruments.first, generator.chance(1, of: 10) else { return nil }
    if generator.chance(1, of: 2) { return .account(accountChange()) }
    return .change(change(of: generator.chance(2, of: 3) ? first : pick(instruments)))
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...values.count - 1)] }

  private mutating func term<Value>(_ value: Value) -> TermChange<Value> {
    pick([.keep, .keep, .remove, .set(value), .set(value), .set(value)])
  }

  private mutating func rate(negativeIn8: UInt64) -> FeeRate {
    let any = Int32(generator.below(1_000_000_001))
    let size: Int32 = pick([0, 1, 1_000_000, 2_500_000, any, any, 1_000_000_000])
    let rate = FeeRate(signedBillionths: generator.chance(negativeIn8, of: 8) ? -size : size)!
    // A program may copy a rate from a listing, with its rounding.
    return rate.exact(generator.chance(1, of: 8))
  }

  private mutating func accountChange() -> AccountChange {
    var change = AccountChange(account: AccountID(pick([0, 1, 1, 2, 2, 3, 3, .max])))
    change.isFrozen = pick([nil, nil, nil, false, true])
    change.makerFee = term(rate(negativeIn8: 6))
    change.takerFee = term(rate(negativeIn8: 1))
    change.openOrdersMax = term(pick([0, 1, 2, 3, 5, 5, 8, 1 << 32, UInt64.max]))
    if change.isFrozen == true || change.openOrdersMax.applied(to: nil) ?? .max < 3 {
      lifts.append(.account(AccountChange(account: change.account, isFrozen: false, openOrdersMax: .remove)))
    }
    return change
  }

  private mutating func change(of instrument: Dot) -> InstrumentChange {
    var change = InstrumentChange(instrument: instrument)
    var lift = change
    switch generator.below(10) {
    case 0, 1: (change.tradingStatus, lift.tradingStatus) = (.postOnly, .trading)
    case 2, 3:
      let steps: [Int64?] = [nil, nil, 2, 2, 2, 3, pick([0, -2, 1 << 62, 1 << 62 + 1, Int64.min])]
      (change.terms.priceStepTicks, change.terms.quantityStepLots) = (pick(steps), pick(steps))
      (lift.terms.priceStepTicks, lift.terms.quantityStepLots) = (1, 1)
    case 4: change.terms.setBands(width: nil)
    case 5: change.terms.setBands(width: Multiplier(millionths: pick([2_000, 3_000, 4_500, 999_999, 1_000_000])))
    default:
      for bound in PriceBound.allCases {
        change.terms[bound] = bound.isOfFills || generator.chance(1, of: 4) ? term(multiplier(for: bound)) : .remove
      }
    }
    if generator.chance(1, of: 10) { change.makerFee = rate(negativeIn8: 4).exact(false) }
    if lift != InstrumentChange(instrument: instrument) { lifts.append(.change(lift)) }
    return change
  }

  /// Mostly a few ticks from a price of 1,000, on a tick or between two.
  private mutating func multiplier(for bound: PriceBound) -> Multiplier {
    if generator.chance(1, of: 16) { return Multiplier(millionths: pick([0, 1, 999_999, 1_000_001, 1_000_000_000]))! }
    let distance = 500 * UInt32(generator.below(8))
    return Multiplier(millionths: bound.isUpper ? 1_000_000 + distance : 1_000_000 - distance)!
  }
}
