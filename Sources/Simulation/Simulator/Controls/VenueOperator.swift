import OrderBook
import Primitives

/// The simulated operator of the profile `controls`. It changes the terms of accounts and instruments through any node.
///
/// A freeze lasts about a second, so many partitions span both a freeze and the unfreeze that follows.
struct VenueOperator {
  private static let pauseMilliseconds: UInt64 = 80

  private var generator: SeededGenerator
  private let accounts: Int
  /// As in the final state, oldest first.
  private var frozen: [AccountID] = []
  private var instruments: [(dot: Dot, isFunded: Bool)] = []
  private var nextAtMilliseconds: UInt64 = 0

  init(seed: UInt64, accounts: Int) {
    generator = SeededGenerator(seed: seed ^ 0x54_4552_4D53)
    self.accounts = accounts
  }

  mutating func saw(_ item: FinalEntry) {
    guard item.rejection == nil else { return }
    switch item.entry.command {
    case .instrument(let instrument)?: instruments.append((item.dot, instrument.funding != nil))
    case .change(let change)? where change.tradingStatus == .delisted:
      instruments.removeAll { $0.dot == change.instrument }
    case .account(let change)? where change.isFrozen != nil:
      frozen.removeAll { $0 == change.account }
      if change.isFrozen == true { frozen.append(change.account) }
    default: break
    }
  }

  /// Nil if no change is due.
  mutating func next(nowMilliseconds now: UInt64) -> EngineCommand? {
    guard !instruments.isEmpty, now >= nextAtMilliseconds else { return nil }
    nextAtMilliseconds = now + Self.pauseMilliseconds
    if generator.chance(UInt64(min(frozen.count, 8)), of: 8) {
      return .account(AccountChange(account: frozen[0], isFrozen: false))
    }
    return generator.chance(3, of: 5) ? .account(accountChange()) : .change(instrumentChange())
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...(values.count - 1))] }

  private mutating func rate(_ billionths: [Int32?]) -> TermChange<FeeRate> {
    TermChange(to: pick(billionths).flatMap { FeeRate(signedBillionths: $0) })
  }

  private mutating func accountChange() -> AccountChange {
    var change = AccountChange(account: AccountID(generator.below(UInt64(accounts) + 1)))
    switch generator.below(5) {
    case 0: change.isFrozen = true
    case 1, 2: change.openOrdersMax = TermChange(to: pick([nil, nil, 1, 2, 5, 5]))
    default:
      change.makerFee = rate([nil, 500_000, -1, -100_000, -2_000_000, -300_000_000])
      // The book must reject the last one.
      change.takerFee = rate([nil, nil, 0, 1, 1_000_000, 50_000_000, -1])
    }
    return change
  }

  private mutating func instrumentChange() -> InstrumentChange {
    let instrument = pick(instruments)
    var change = InstrumentChange(instrument: instrument.dot)
    switch generator.below(6) {
    // `ClientFunds.upkeep` reopens it.
    case 0 where instrument.isFunded: change.tradingStatus = .postOnly
    case 1, 2:
      change.terms.priceStepTicks = pick([1, 1, 1, 1, 2, 0])
      change.terms.quantityStepLots = pick([1, 1, 1, 1, 2])
    case 3: change.terms.setBands(width: pick([nil, Multiplier(millionths: 15_000), Multiplier(millionths: 50_000)]))
    default:
      for bound in PriceBound.allCases {
        let distance = UInt32(generator.pick(2_000...20_000))
        let factor = Multiplier(millionths: bound.isUpper ? 1_000_000 + distance : 1_000_000 - distance)
        change.terms[bound] = TermChange(to: generator.chance(1, of: bound.isOfFills ? 2 : 6) ? factor : nil)
      }
    }
    return change
  }
}
