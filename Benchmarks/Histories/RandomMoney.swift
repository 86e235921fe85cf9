import OrderBook
import Primitives

/// Generates the transfers and other ledger commands of a `BuiltHistory`. Balances are small, so that some orders and
/// transfers are refused.
struct RandomMoney {
  static let funding = Funding(
    base: Asset("BTC")!, quote: Asset("USD")!, makerFee: FeeRate(billionths: 1_000_000)!,
    takerFee: FeeRate(billionths: 2_500_000)!, minNotional: Amount(units: 1_000_000_000_000_000_000))

  private var newest: Transfer?

  /// - Parameter instruments: the first is funded.
  mutating func command(_ dot: Dot, _ instruments: [Dot], _ generator: inout SeededGenerator) -> EngineCommand {
    let account = AccountID(1 + generator.below(9))
    switch generator.below(40) {
    case 0:
      let fee = FeeRate(billionths: UInt32(generator.below(9_000_000)))
      return .change(InstrumentChange(instrument: instruments[0], makerFee: fee))
    case 1:
      let status: TradingStatus = generator.chance(1, of: 4) ? .cancelOnly : .trading
      return .change(InstrumentChange(instrument: instruments[Int(generator.below(2))], status: status))
    case 2...4: return .cancelAfter(CancelAfter(account: account, milliseconds: generator.below(5) * 1_000))
    case 5...9:
      let side: Side = generator.chance(1, of: 2) ? .buy : .sell
      let value = Int64(generator.below(30_000)) + 1
      return .order(Order(instrument: instruments[0], account: account, side: side, quoteValue: value))
    default:
      if let newest, generator.chance(1, of: 12) { return .transfer(newest) }
      let transfer = transfer(dot, account, &generator)
      newest = transfer
      return .transfer(transfer)
    }
  }

  /// A change of an account's or an instrument's terms. Most of them bind little, so that trading continues.
  static func terms(_ instruments: [Dot], _ generator: inout SeededGenerator) -> EngineCommand {
    guard generator.chance(1, of: 2) else {
      var change = InstrumentChange(
        instrument: instruments[Int(generator.below(2))], status: generator.chance(1, of: 6) ? .postOnly : .trading)
      change.terms.priceStepTicks = generator.chance(1, of: 4) ? 2 : 1
      change.terms.quantityStepLots = generator.chance(1, of: 4) ? 2 : 1
      change.terms.setBands(width: Multiplier(millionths: UInt32(4_000 + generator.below(20_000))))
      change.terms[PriceBound.allCases[Int(generator.below(8))]] = .remove
      return .change(change)
    }
    var change = AccountChange(account: AccountID(1 + generator.below(9)), isFrozen: generator.chance(1, of: 6))
    change.makerFee = TermChange(to: FeeRate(signedBillionths: Int32(generator.below(4_000_000)) - 3_000_000))
    let takerFee = FeeRate(billionths: UInt32(generator.below(3) * 1_000_000))
    change.takerFee = TermChange(to: generator.chance(1, of: 2) ? takerFee : nil)
    change.openOrdersMax = generator.chance(1, of: 5) ? .set(generator.below(4)) : .remove
    return .account(change)
  }

  private func transfer(_ dot: Dot, _ account: AccountID, _ generator: inout SeededGenerator) -> Transfer {
    let kinds: [Transfer.Kind] = [.deposit, .deposit, .withdrawal, .payment(to: AccountID(1 + generator.below(9)))]
    let isBase = generator.chance(1, of: 2)
    let units = UInt128(generator.below(100_000_000_000_000_000)) * (isBase ? 1 : 500)
    return Transfer(
      kinds[Int(generator.below(4))], Amount(units: units), isBase ? Self.funding.base : Self.funding.quote,
      account: account, id: TransferID(dot.sequence * 4 + UInt64(dot.origin.value)))
  }
}
