import OrderBook
import Primitives

/// Generates the clients' commands for a run with money: transfers, cancel-afters, and two funded instruments in
/// addition to the unfunded one.
///
/// Balances cover only a few orders, so many orders and withdrawals compete for the same money. ETH is the base asset
/// of one instrument and the quote asset of the other.
struct ClientFunds {
  /// How often the operator repeats a definition, or resumes trading, until it sees that in the final state.
  private static let upkeepMilliseconds: UInt64 = 300
  /// Accounts that get an opening balance. Later ones wait for deposits and payments.
  private static let openedAccountsMax = 8
  /// Only these accounts use cancel-after: once it has fired, none of an account's void orders is resubmitted.
  private static let guardedAccountsMax: UInt64 = 2

  private struct Market {
    let instrument: Instrument
    /// The id of its newest final definition. Orders still go there after a delisting, until the next definition is
    /// final.
    var dot = Dot.none
    var status = TradingStatus.delisted
  }

  private var generator: SeededGenerator
  private let accounts: Int
  /// Each with about what one order costs.
  private let assets: [(name: Asset, orderUnits: UInt128)]
  private var markets: [Market]
  private var transfers: [Transfer] = []
  private var upkeepAtMilliseconds: UInt64 = 0

  init(seed: UInt64, accounts: Int) {
    generator = SeededGenerator(seed: seed ^ 0x46_554E_4453)
    self.accounts = accounts
    guard let usd = Asset("USD"), let eth = Asset("ETH"), let sol = Asset("SOL") else {
      preconditionFailure("these are valid assets")
    }
    let one: UInt128 = 1_000_000_000_000_000_000
    assets = [(usd, 15 * one), (eth, 15 * one / 10), (sol, 15 * one)]
    markets = [Self.market(eth, usd, tickScale: 2, lotScale: 1), Self.market(sol, eth, tickScale: 4, lotScale: 0)]
  }

  private static func market(_ base: Asset, _ quote: Asset, tickScale: UInt8, lotScale: UInt8) -> Market {
    guard let symbol = Symbol("\(base)-\(quote)"), let tick = Increment(mantissa: 1, scale: tickScale),
      let lot = Increment(mantissa: 1, scale: lotScale), let makerFee = FeeRate(billionths: 1_000_000),
      let takerFee = FeeRate(billionths: 2_000_000)
    else { preconditionFailure("these are valid terms") }
    let funding = Funding(base: base, quote: quote, makerFee: makerFee, takerFee: takerFee)
    return Market(instrument: Instrument(symbol: symbol, tick: tick, lot: lot, funding: funding))
  }

  // MARK: What the nodes say

  /// Clients read the listings from the final state, as a definition may become void.
  mutating func saw(_ item: FinalEntry) {
    switch item.entry.command {
    case .instrument(let instrument)? where item.rejection == nil:
      guard let index = markets.firstIndex(where: { $0.instrument == instrument }) else { return }
      (markets[index].dot, markets[index].status) = (item.dot, .trading)
    case .change(let change)? where item.events.contains(.done(entry: item.dot)):
      guard let index = markets.firstIndex(where: { $0.dot == change.instrument }) else { return }
      markets[index].status = change.tradingStatus ?? markets[index].status
    default: break
    }
  }

  // MARK: Commands

  /// Defines and resumes instruments. Each definition comes with the opening deposits, always under the same ids.
  mutating func upkeep(nowMilliseconds now: UInt64) -> [EngineCommand] {
    guard now >= upkeepAtMilliseconds else { return [] }
    upkeepAtMilliseconds = now + Self.upkeepMilliseconds
    var commands: [EngineCommand] = []
    for market in markets where market.status != .trading {
      let resume = InstrumentChange(instrument: market.dot, status: .trading)
      commands.append(market.status == .delisted ? .instrument(market.instrument) : .change(resume))
    }
    guard markets.contains(where: { $0.status == .delisted }) else { return commands }
    for account in 1...UInt64(min(accounts, Self.openedAccountsMax)) {
      for asset in assets {
        let (amount, id) = (Amount(units: 3 * asset.orderUnits), TransferID("\(asset.name)-\(account)") ?? .none)
        commands.append(.transfer(Transfer(.deposit, amount, asset.name, account: AccountID(account), id: id)))
      }
    }
    return commands
  }

  /// A command that is no order, or nil if the client trades now.
  mutating func next(account: AccountID) -> EngineCommand? {
    switch generator.below(100) {
    case 0..<14: return .transfer(transfer(account))
    case 14..<17 where !transfers.isEmpty:
      // Any earlier one, perhaps with other content.
      var again = transfers[generator.pick(0...(transfers.count - 1))]
      if generator.chance(1, of: 4) { again.amount = Amount(units: again.amount.units + 1) }
      return .transfer(again)
    case 17..<21 where account.value <= Self.guardedAccountsMax:
      let milliseconds = generator.chance(1, of: 8) ? 0 : 1 + generator.below(generator.chance(1, of: 2) ? 300 : 2_500)
      return .cancelAfter(CancelAfter(account: account, milliseconds: milliseconds))
    case 21: return change().map { .change($0) }
    default: return nil
    }
  }

  private mutating func transfer(_ account: AccountID) -> Transfer {
    let asset = assets[generator.pick(0...(assets.count - 1))]
    // Off every grid.
    var units = asset.orderUnits * UInt128(generator.below(300)) / 100 + UInt128(generator.below(3))
    var (kind, payer) = (Transfer.Kind.deposit, account)
    switch generator.below(20) {
    case 0..<3: kind = .withdrawal
    case 3..<7: kind = .payment(to: AccountID(generator.below(UInt64(accounts) + 1)))
    case 7: (kind, payer, units) = (.withdrawal, .fees, units / 100)
    case 8 where generator.chance(1, of: 4): units = [0, Amount.max.units + 1][generator.pick(0...1)]
    default: break
    }
    let id = TransferID(UInt64(transfers.count) + 1)
    transfers.append(Transfer(kind, Amount(units: units), asset.name, account: payer, id: id))
    return transfers[transfers.count - 1]
  }

  private mutating func change() -> InstrumentChange? {
    let market = markets[generator.pick(0...(markets.count - 1))]
    guard !market.dot.isNone else { return nil }
    var change = InstrumentChange(instrument: market.dot)
    switch generator.below(12) {
    case 0: change.tradingStatus = .delisted
    case 1, 2: change.tradingStatus = .cancelOnly
    case 3...5: change.minNotional = market.instrument.amount(ofValue: UInt128(generator.below(4_000)))
    case 6...7: change.makesFeesExact = true
    default: (change.makerFee, change.takerFee) = (feeRate(), feeRate())
    }
    return change
  }

  private mutating func feeRate() -> FeeRate? {
    let billionths: [UInt32] = [0, 1, 1_000_000, 2_500_000, 100_000_000]
    return FeeRate(billionths: billionths[generator.pick(0...(billionths.count - 1))])
  }

  /// Moves most orders and cancel-alls to a funded instrument, and turns some orders into market orders.
  mutating func adapt(_ command: EngineCommand) -> EngineCommand {
    let choice = generator.below(10)
    let instrument = choice < 6 ? markets[0].dot : choice < 9 ? markets[1].dot : .none
    switch command {
    case .cancelAll(var all):
      all.instrument = instrument
      return .cancelAll(all)
    case .order(var order):
      if !instrument.isNone { order.instrument = instrument }
      guard generator.chance(1, of: 8) else { return .order(order) }
      (order.type, order.priceTicks, order.stopPriceTicks, order.displayLots) = (.market, 0, 0, 0)
      (order.postOnly, order.expiry) = (false, .zero)
      if order.timeInForce != .fillOrKill { order.timeInForce = .immediateOrCancel }
      // Often more than the account can pay for.
      order.quantityLots = Int64(generator.pick(1...100))
      if generator.chance(1, of: 2) {
        (order.quantityLots, order.quoteValue) = (0, Int64(generator.pick(500...40_000)))
      }
      return .order(order)
    default: return command
    }
  }

  /// A command for two more nodes at the same time: the same transfer, or another order for the same money.
  mutating func rival(of command: EngineCommand) -> EngineCommand? {
    switch command {
    case .transfer where generator.chance(1, of: 3): return command
    case .order(var order) where generator.chance(1, of: 16):
      (order.clientOrderID, order.clientTimeMilliseconds) = (.none, 0)
      return .order(order)
    default: return nil
    }
  }
}
