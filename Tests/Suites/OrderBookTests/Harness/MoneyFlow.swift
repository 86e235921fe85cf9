import OrderBook
import Primitives

/// The parameters of a flow's commands about money. Probabilities are out of 1,000.
struct MoneyProfile: Sendable {
  var transfers: UInt64 = 120
  var changes: UInt64 = 25
  var cancelAfters: UInt64 = 25
  /// Market orders that name a value instead of a quantity.
  var quoteOrders: UInt64 = 400
  /// Amounts, steps and times at the ends of what is allowed, and beyond.
  var extreme: UInt64 = 25
  /// Lots that one deposit pays for, at most.
  var depositLots: UInt64 = 40
  /// Of a quote asset, if less: then buyers run out of money before the asks run out.
  var quoteDepositLots = UInt64.max
  var accounts: UInt64 = 3
}

/// Generates commands about money to mix into another flow. They halt, delist and redefine funded instruments, repeat
/// transfer ids, change fees, and include cancel-afters and ticks.
///
/// Deposits pay for only a few orders, so many orders find their account empty.
struct MoneyFlow {
  /// A command that must follow soon, so that the flow has a market to trade in again.
  private enum Repair {
    case resume(Int)
    case define(Int)
  }

  private var generator: SeededGenerator
  private let profile: MoneyProfile
  private let symbols: [String]
  /// About how much time lies between two entries.
  private let entryMilliseconds: UInt64
  private var markets: [Listing] = []
  private var delisted: [Dot] = []
  private var repair: Repair?
  private var transfers: [Transfer] = []

  /// - Parameter markets: 1 or 2. The second one shares an asset with the first.
  init(seed: UInt64, _ profile: MoneyProfile, markets: Int, entryMilliseconds: UInt64) {
    generator = SeededGenerator(seed: ~seed)
    (self.profile, self.entryMilliseconds) = (profile, entryMilliseconds)
    symbols = Array(["BTC-USD", seed % 2 == 0 ? "ETH-USD" : "ETH-BTC"].prefix(markets))
  }

  /// One for each market, then those that are delisted.
  var instruments: [Dot] { markets.map(\.dot) + delisted }

  /// - Parameter priceTicks: about where orders are.
  /// - Returns: nil if the entry is the other flow's.
  mutating func command(_ dot: Dot, priceTicks: Int64) -> EngineCommand? {
    if markets.count < symbols.count { return define(markets.count, dot) }
    if let due = repair, generator.chance(1, of: 6) {
      repair = nil
      switch due {
      case .resume(let market): return .change(InstrumentChange(instrument: markets[market].dot, status: .trading))
      case .define(let market): return define(market, dot)
      }
    }
    if happens(transfers.count < 16 ? 800 : profile.transfers) { return .transfer(transfer(priceTicks)) }
    if happens(profile.changes) { return .change(change(makesFeesExact: dot.sequence % 5 == 0)) }
    if happens(profile.cancelAfters) { return .cancelAfter(cancelAfter()) }
    if happens(profile.cancelAfters) { return .tick }
    return repair == nil && happens(profile.extreme / 2) ? .instrument(oddInstrument()) : nil
  }

  /// Mostly from 1 on; also the account that receives fees, and the greatest.
  mutating func account() -> AccountID {
    AccountID(generator.chance(1, of: 10) ? pick([0, 0, .max]) : 1 + generator.below(profile.accounts))
  }

  /// Lets some market orders name a value, and a few others too, which is wrong.
  mutating func nameValue(_ order: inout Order) {
    guard happens(order.type == .market ? profile.quoteOrders : profile.extreme / 8) else { return }
    if !happens(profile.extreme) { order.quantityLots = 0 }
    order.quoteValue =
      generator.chance(1, of: 3) ? 1000 * Int64(generator.pick(1...9)) : Int64(generator.pick(1...14_000))
    if happens(2 * profile.extreme) { order.quoteValue = pick([1, -1, 1 << 62, 1 << 62, 1 << 62 + 1, .max, .min]) }
  }

  private mutating func happens(_ chance: UInt64) -> Bool { generator.chance(chance, of: 1000) }
  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...values.count - 1)] }

  // MARK: Instruments

  private mutating func define(_ market: Int, _ dot: Dot) -> EngineCommand {
    // Balances of one unit up to some that need both words.
    var (tick, lot) = pick([
      ("0.01", "0.001"), ("1", "1"), ("0.25", "0.04"), ("0.000000001", "0.000000001"), ("5", "20"),
    ])
    if happens(2 * profile.extreme) {
      (tick, lot) = pick([
        ("0.000000000000000001", "1"), ("1000", "0.000000000000000001"), ("10000000", "100000000"),
        ("100", "1000000000000000000"), ("0.0000000005", "0.000000002"),
      ])
    }
    var instrument = Instrument(symbol: Symbol(symbols[market])!, tick: Self.step(tick), lot: Self.step(lot))
    if market == 0 || generator.chance(5, of: 6) {
      let names = symbols[market].split(separator: "-")
      instrument.funding = Funding(
        base: Asset(names[0])!, quote: Asset(names[1])!, makerFee: fee(), takerFee: fee(),
        minNotional: minimum(instrument))
    }
    let listing = Listing(dot: dot, instrument: instrument)
    if market == markets.count { markets.append(listing) } else { markets[market] = listing }
    return .instrument(instrument)
  }

  private static func step(_ text: String) -> Increment {
    let parts = text.split(separator: ".")
    return Increment(mantissa: UInt64(parts.joined())!, scale: UInt8(parts.count == 2 ? parts[1].count : 0))!
  }

  /// One that exists, one whose accounts cannot be kept, or one with a new asset.
  private mutating func oddInstrument() -> Instrument {
    var instrument = markets[0].instrument
    if generator.chance(1, of: 6) { return instrument }
    instrument.symbol = Symbol("X-\(generator.below(4))")!
    switch generator.below(5) {
    case 0: instrument.funding?.base = Asset("USD")!
    case 1: instrument.funding?.minNotional = Amount(units: Amount.max.units + UInt128(generator.below(2)))
    case 2: (instrument.tick, instrument.lot) = (Self.step("0.0000000001"), Self.step("0.000000003"))
    case 3: (instrument.tick, instrument.lot) = (Self.step(pick(["100", "101"])), Self.step("1000000000000000000"))
    default: instrument.funding?.base = Asset("A\(generator.below(4))")!
    }
    return instrument
  }

  private mutating func fee() -> FeeRate {
    let any = UInt32(generator.below(1_000_000_001))
    return FeeRate(billionths: pick([0, 0, 1, 1_000_000, 2_500_000, 250_000_000, any, 1_000_000_000]))!
  }

  /// None, or about one to three lots, on the grid of values or beside it.
  private mutating func minimum(_ instrument: Instrument) -> Amount {
    if generator.chance(1, of: 2) { return .zero }
    let value = instrument.amount(ofValue: UInt128(1000 * generator.pick(1...3) + generator.pick(0...6))) ?? .zero
    return value < .max ? Amount(units: value.units + UInt128(generator.below(2))) : value
  }

  private mutating func change(makesFeesExact: Bool) -> InstrumentChange {
    let market = generator.pick(0...markets.count - 1)
    var change = InstrumentChange(instrument: markets[market].dot)
    if repair == nil, generator.chance(1, of: 3) {
      change.tradingStatus = pick([.cancelOnly, .cancelOnly, .delisted])
      repair = change.tradingStatus == .delisted ? .define(market) : .resume(market)
      if change.tradingStatus == .delisted { delisted.append(change.instrument) }
      return change
    }
    change.makesFeesExact = makesFeesExact
    if generator.chance(1, of: 6) { change.instrument = pick(delisted + [Dot(origin: OriginIndex(0), sequence: 9999)]) }
    if generator.chance(1, of: 2) { change.makerFee = fee() }
    if generator.chance(1, of: 2) { change.takerFee = fee() }
    if generator.chance(1, of: 2) { change.minNotional = minimum(markets[market].instrument) }
    if generator.chance(1, of: 10) { change.minNotional = Amount(units: pick([Amount.max.units + 1, .max])) }
    if generator.chance(1, of: 10) { change.tradingStatus = .trading }
    return change
  }

  // MARK: Transfers

  private mutating func transfer(_ priceTicks: Int64) -> Transfer {
    if !transfers.isEmpty, generator.chance(1, of: 12) { return pick(transfers) }
    let instrument = pick(markets).instrument
    let names = instrument.symbol.description.split(separator: "-")
    let isBase = generator.chance(1, of: 2)
    let isDeposit = transfers.count < 16 || generator.chance(1, of: 2)
    let lotsMax = min(profile.depositLots, isBase ? .max : profile.quoteDepositLots)
    let lots = UInt128(1 + generator.below(isDeposit ? lotsMax : lotsMax / 2))
    let amount =
      isBase ? Amount(lots: lots, of: instrument.lot) : instrument.amount(ofValue: lots * UInt128(priceTicks))
    let number = UInt64(transfers.count)
    var transfer = Transfer(
      isDeposit ? .deposit : generator.chance(1, of: 2) ? .withdrawal : .payment(to: account()),
      amount ?? Amount(units: Amount.max.units / 4), Asset(names[isBase ? 0 : 1])!, account: account(),
      id: number % 3 == 0 ? TransferID("transfer \(number)")! : TransferID(number))
    // Off the grid.
    if generator.chance(1, of: 4) {
      transfer.amount = Amount(units: transfer.amount.units + UInt128(generator.below(9)))
    }
    if !transfers.isEmpty, generator.chance(1, of: 12) { transfer.id = pick(transfers).id }
    if happens(profile.extreme) { transfer.id = .none }
    if happens(profile.extreme) { transfer.asset = Asset("A\(generator.below(4))")! }
    if happens(2 * profile.extreme) {
      let most = Amount.max.units
      transfer.amount = Amount(
        units: pick([0, 1, 1 << 64, 1 << 100, most / 3, most / 2, most, most + 1, 1 << 127, .max]))
    }
    transfers.append(transfer)
    return transfer
  }

  private mutating func cancelAfter() -> CancelAfter {
    var milliseconds = generator.chance(1, of: 6) ? 0 : entryMilliseconds * (1 + generator.below(60))
    if happens(4 * profile.extreme) { milliseconds = pick([1, 86_400_000, 86_400_001, .max]) }
    return CancelAfter(account: account(), milliseconds: milliseconds)
  }
}
