import Flow
import Foundation
import RialtoClient

/// One of the demo's markets.
struct DemoMarket: Sendable {
  static let makerFee = FeeRate(billionths: 1_000_000)!
  static let takerFee = FeeRate(billionths: 2_000_000)!
  /// Only a quote asset with USD in its name has a minimum.
  static let minNotional = Amount(whole: 5)
  /// How much of the quote asset each demo account gets.
  static let quoteAllowance: UInt64 = 100_000
  static let bandPercent: UInt32 = 5

  /// An order fills at most `bandPercent` worse than the last trade. Limit prices are free, since bots test with
  /// far-away orders. So are better fills: a bound on those would let one stray order block a side of the book.
  static let band: TradingTermsChange = {
    var change = TradingTermsChange()
    change[.fillBidUp] = .set(Multiplier(millionths: (100 + bandPercent) * 10_000)!)
    change[.fillAskDown] = .set(Multiplier(millionths: (100 - bandPercent) * 10_000)!)
    return change
  }()

  static let defaults = [
    DemoMarket("BTC", lotDecimals: 8, price: 60_000, allowance: 5, takerChance: 0.3),
    DemoMarket("ETH", lotDecimals: 6, price: 3_000, allowance: 30, takerChance: 0.15),
    DemoMarket("SOL", lotDecimals: 5, price: 150, allowance: 500, takerChance: 0.1),
  ]

  let base: Asset
  let quote: Asset
  let instrument: Instrument
  /// The price at the start. A random market tends to return to it.
  let price: Double
  /// How much of the base asset each demo account gets.
  let allowance: Amount
  /// Nil for a random market.
  private(set) var path: PricePath?
  /// In a random market, the chance that a taker trades in a round.
  private(set) var takerChance = 0.2

  private init(_ base: Asset, _ quote: Asset, decimals: (tick: Int, lot: Int), price: Double, allowance: Amount) {
    let funding = Funding(
      base: base, quote: quote, makerFee: Self.makerFee, takerFee: Self.takerFee,
      minNotional: quote.description.contains("USD") ? Self.minNotional : .zero)
    instrument = Instrument(
      symbol: Symbol("\(base)-\(quote)")!, tick: Increment(mantissa: 1, scale: UInt8(decimals.tick))!,
      lot: Increment(mantissa: 1, scale: UInt8(decimals.lot))!, funding: funding)
    (self.base, self.quote, self.price, self.allowance) = (base, quote, price, allowance)
  }

  private init(_ name: String, lotDecimals: Int, price: Double, allowance: UInt64, takerChance: Double) {
    self.init(
      Asset(name)!, Asset("USD")!, decimals: (2, lotDecimals), price: price, allowance: Amount(whole: allowance))
    self.takerChance = takerChance
  }

  /// - Parameter price: in the units of a recording.
  init(_ option: MarketOption, price: Int64, path: PricePath?) {
    func zeros(_ number: Int64) -> Int { String(number).reversed().prefix { $0 == "0" }.count }
    // A tick divides every price. A random price gets five digits to move in.
    let tickZeros = path?.parts.map { zeros($0.tick) }.min() ?? min(zeros(price), String(price).count - 5)
    // A lot is worth 0.00001 at most, which is 1,000 units.
    let lotDecimals = min(max(String(price - 1).count - 3, 0), Recording.decimals)
    let start = Double(price) / 1e8
    self.init(
      option.base, option.quote, decimals: (max(Recording.decimals - tickZeros, 2), lotDecimals),
      price: start, allowance: Amount(near: Double(Self.quoteAllowance) / start))
    self.path = path
  }

  /// The market as it is now, since the user may change, delist and define it; nil while it takes no orders.
  func listing(among listings: [Listing]) -> Listing? {
    listings.first {
      $0.tradingStatus.takesOrders && $0.instrument.symbol == instrument.symbol && $0.instrument.funding?.base == base
        && $0.instrument.funding?.quote == quote
    }
  }
}

extension Amount {
  init(whole: UInt64) { self.init(units: UInt128(whole) * 1_000_000_000_000_000_000) }

  /// A price in the units of a recording.
  init(recorded price: Int64) { self.init(units: UInt128(price) * 10_000_000_000) }

  /// With three significant digits.
  init(near value: Double) {
    let exponent = log10(value).rounded(.down) - 2
    let digits = UInt128((value / pow(10, exponent)).rounded())
    self.init(units: (0..<Int(exponent) + Self.decimals).reduce(digits) { units, _ in units * 10 })
  }
}

extension Listing {
  /// The nearest price in ticks.
  func ticks(near price: Double) -> Int64 { instrument.tick.count(near: price) }

  /// A round quantity on the step that is worth about `value` at a price, as far as the limits of an order allow.
  func lots(worth value: Double, at priceTicks: Int64) -> Int64 {
    let least = Double(instrument.funding?.minNotional.units ?? 0) / 1e18
    let wanted = max(value, 1.1 * least) / (Double(priceTicks) * instrument.tick.size * instrument.lot.size)
    // The book rejects an order whose ticks × lots reach 2^96.
    let lots = min(wanted, 1e17, 0x1p95 / Double(priceTicks))
    let round = max(1, pow(10, log10(lots).rounded(.down) - 2))
    let step = terms.quantityStepLots
    return (max(Int64((lots / round).rounded(.up) * round) - 1, 0) / step + 1) * step
  }
}

extension Increment {
  var size: Double { Double(mantissa) / pow(10, Double(scale)) }
  /// In the units of a recording.
  var recorded: Int64 { Int64(units / 10_000_000_000) }

  func count(near value: Double) -> Int64 { Int64(min(value / size, 2e18).rounded()) }
  func count(near amount: Amount) -> Int64 { Int64(min((amount.units + units / 2) / units, 2_000_000_000_000_000_000)) }
}
