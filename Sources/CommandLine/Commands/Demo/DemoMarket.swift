import Foundation
import RialtoClient
import Synchronization

/// One of the demo's markets.
struct DemoMarket: Sendable {
  static let quote = Asset("USD")!
  static let makerFee = FeeRate(billionths: 1_000_000)!
  static let takerFee = FeeRate(billionths: 2_000_000)!
  static let minNotional = Amount(whole: 5)
  static let bandPercent: UInt32 = 5

  /// An order fills at most `bandPercent` worse than the last trade. Limit prices are free, since bots test with
  /// far-away orders. So are better fills: a bound on those would let one stray order block a side of the book.
  static let band: TradingTermsChange = {
    var change = TradingTermsChange()
    change[.fillBidUp] = .set(Multiplier(millionths: (100 + bandPercent) * 10_000)!)
    change[.fillAskDown] = .set(Multiplier(millionths: (100 - bandPercent) * 10_000)!)
    return change
  }()

  static let all = [
    DemoMarket("BTC", lotDecimals: 8, price: 60_000, allowance: 5),
    DemoMarket("ETH", lotDecimals: 6, price: 3_000, allowance: 30),
    DemoMarket("SOL", lotDecimals: 5, price: 150, allowance: 500),
  ]

  let base: Asset
  let instrument: Instrument
  /// The price at the start, to which it tends to return.
  let price: UInt64
  /// How much of the base asset each demo account gets.
  let allowance: UInt64

  private init(_ name: String, lotDecimals: UInt8, price: UInt64, allowance: UInt64) {
    base = Asset(name)!
    let funding = Funding(
      base: base, quote: Self.quote, makerFee: Self.makerFee, takerFee: Self.takerFee, minNotional: Self.minNotional)
    instrument = Instrument(
      symbol: Symbol("\(name)-\(Self.quote)")!, tick: Increment(mantissa: 1, scale: 2)!,
      lot: Increment(mantissa: 1, scale: lotDecimals)!, funding: funding)
    (self.price, self.allowance) = (price, allowance)
  }

  /// The market as it is now, since the user may change, delist and define it; nil while it takes no orders.
  func listing(among listings: [Listing]) -> Listing? {
    listings.first {
      $0.tradingStatus.takesOrders && $0.instrument.symbol == instrument.symbol && $0.instrument.funding?.base == base
        && $0.instrument.funding?.quote == Self.quote
    }
  }
}

/// The prices that the demo's traders believe in: random walks with passing trends, pulled back to their start.
final class DemoPrices: Sendable {
  static let stepMilliseconds = 500

  private struct Walk {
    /// The logarithm of the price over its start.
    var offset = 0.0
    var trend = 0.0
  }

  private let walks = Mutex(DemoMarket.all.map { _ in Walk() })

  /// In the order of `DemoMarket.all`.
  var all: [Double] { zip(DemoMarket.all, walks.withLock { $0 }).map { Double($0.price) * exp($1.offset) } }

  /// Moves the prices by about 0.2 % a minute, until the task is cancelled.
  func run() async throws {
    while true {
      try await Task.sleep(for: .milliseconds(Self.stepMilliseconds))
      let shared = Double.normal()
      walks.withLock { walks in
        for place in walks.indices {
          walks[place].trend = 0.98 * walks[place].trend + 3e-6 * (shared + .normal())
          walks[place].offset = 0.9999 * walks[place].offset + walks[place].trend + 8e-5 * .normal()
        }
      }
    }
  }
}

extension Double {
  /// A draw from the standard normal distribution.
  static func normal() -> Double { (-2 * log(1 - random(in: 0..<1))).squareRoot() * cos(random(in: 0..<2 * .pi)) }
}

extension Amount {
  init(whole: UInt64) { self.init(units: UInt128(whole) * 1_000_000_000_000_000_000) }
}

extension Listing {
  /// The nearest price in ticks.
  func ticks(near price: Double) -> Int64 { Int64(min(price / instrument.tick.size, 1e15).rounded()) }

  /// A round quantity on the step that is worth about `value` at a price, and more than the minimum.
  func lots(worth value: Double, at priceTicks: Int64) -> Int64 {
    let least = Double(instrument.funding?.minNotional.units ?? 0) / 1e18
    let lots = min(max(value, 1.1 * least) / (Double(priceTicks) * instrument.tick.size * instrument.lot.size), 1e15)
    let round = max(1, pow(10, log10(lots).rounded(.down) - 2))
    let step = terms.quantityStepLots
    return ((Int64((lots / round).rounded(.up) * round) - 1) / step + 1) * step
  }
}

extension Increment {
  fileprivate var size: Double { Double(mantissa) / pow(10, Double(scale)) }
}
