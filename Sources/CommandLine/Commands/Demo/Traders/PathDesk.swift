import CommandSupport
import Flow
import RialtoClient

/// The maker and the taker of the recorded markets, connected to one node. They trade along the recorded prices.
///
/// At each price the maker's quotes move first, and the taker trades afterwards. So a stop that the trade triggers
/// finds quotes at its own price.
struct PathDesk {
  typealias Connect = @Sendable (AccountID) async throws -> RialtoClient

  static let maker = AccountID(100)
  static let taker = AccountID(200)
  /// Both hold this much of each asset, so that neither a jump of the price nor a large order exhausts them.
  static let stock = Amount(whole: 1_000_000_000_000_000_000)
  /// In the quote asset: the most that the maker offers at the path's price, and what the taker sweeps.
  private static let value = (quoteMax: 1e6, sweep: 1e16)

  /// One market's part of a round.
  private struct Leg {
    let listing: Listing
    var walk: PathWalk
    /// The recording's volume that is left to trade, in the quote asset.
    var value: Double
  }

  private let markets: [DemoMarket]
  private let making: RialtoClient
  private let taking: RialtoClient
  private(set) var users: UserOrders
  /// By instrument, with the taker's side.
  private var lastTrades: [Dot: (ticks: Int64, side: Side)] = [:]

  init(_ bank: DemoBank, _ connect: @escaping Connect) async throws {
    markets = bank.markets
    (making, taking) = try await (connect(Self.maker), connect(Self.taker))
    users = try await UserOrders(except: bank.traders, connect)
    for client in [making, taking] { client.setUpdates(false) }
  }

  /// Trades along a span of recorded time, and waits until those trades are final.
  mutating func follow(_ span: Range<Int64>, patienceMilliseconds: Int64) async throws {
    try await users.findAccounts(asking: making)
    let listings = try await making.listings(level: .tentative)
    var legs = markets.compactMap { market -> Leg? in
      guard let path = market.path, let listing = market.listing(among: listings) else { return nil }
      var corners = path.corners(span)
      for index in corners.indices {
        corners[index].price = listing.instrument.tick.count(near: Amount(recorded: corners[index].price))
      }
      return Leg(listing: listing, walk: PathWalk(corners), value: Double(path.piece(span).value) / 1e16)
    }
    var last = Stamp.zero
    while legs.contains(where: { !$0.walk.isFinished }) {
      let (quotes, sweeps) = try await nextVisit(of: &legs)
      // The taker must not meet quotes that have failed to move.
      for (client, commands) in [(making, quotes), (taking, sweeps)] {
        for outcome in try await client.submit(commands, after: last) {
          guard case .accepted(let entry) = outcome else { throw CommandError("the node takes no orders") }
          last = max(last, entry.stamp)
        }
      }
    }
    // A node that is cut off would take orders for as long as they come.
    _ = try await making.finalStamp(level: .atLeast(last, waitMilliseconds: UInt64(patienceMilliseconds)))
  }

  /// The commands of the maker and of the taker that move each market to its next price.
  private mutating func nextVisit(
    of legs: inout [Leg]
  ) async throws -> (quotes: [EngineCommand], sweeps: [EngineCommand]) {
    let (own, others) = try await (making.openOrders(), users.read())
    var (quotes, sweeps) = ([EngineCommand](), [EngineCommand]())
    for index in legs.indices {
      let listing = legs[index].listing
      let orders = others.filter { $0.symbol == listing.instrument.symbol }
      guard let ticks = legs[index].walk.next(orders.compactMap(\.trigger)) else { continue }
      let quoting = try await DemoQuoting(listing, believedTicks: ticks, asking: making)
      guard quoting.midTicks > 0 else { continue }
      let isTrading = listing.tradingStatus == .trading
      quotes += quoting.ladders(of: Self.maker, open: own, first: isTrading ? clearing(orders, quoting) : nil)
      guard isTrading else { continue }
      let value = legs[index].value / (legs[index].walk.isFinished ? 1 : 2)
      legs[index].value -= value
      let (quote, sweep) = trade(worth: min(value, Self.value.quoteMax), quoting)
      quotes.append(.order(quote))
      sweeps.append(.order(sweep))
    }
    return (quotes, sweeps)
  }

  /// The maker's order that fills the users' orders which the price has passed; nil if there are none.
  ///
  /// Those fills may trigger stops before the maker's other quotes have moved. So a large remainder rests beside the
  /// new price.
  private func clearing(_ orders: [OrderDetail], _ quoting: DemoQuoting) -> Order? {
    let (listing, mid) = (quoting.listing, quoting.midTicks)
    let passed = orders.filter { $0.isResting && ($0.side == .sell ? $0.priceTicks < mid : $0.priceTicks > mid) }
    guard let side = passed.first?.side.opposite else { return nil }
    let ticks = side == .buy ? mid - quoting.stepTicks : mid + quoting.stepTicks
    guard ticks > 0 else { return nil }
    let lots = passed.reduce(0) { $0 + Double($1.openLots) }
    let value = lots * listing.instrument.lot.size * Double(ticks) * listing.instrument.tick.size
    return Order(
      instrument: listing.dot, account: Self.maker, side: side, priceTicks: ticks,
      quantityLots: listing.lots(worth: min(value + Self.value.quoteMax, Self.value.sweep), at: ticks),
      selfTradePrevention: .cancelOldest)
  }

  /// The maker's order at the price, and the taker's order that fills it after all better ones. The taker buys on the
  /// way up and sells on the way down. At the same price, the sides take turns.
  private mutating func trade(worth value: Double, _ quoting: DemoQuoting) -> (quote: Order, sweep: Order) {
    let (listing, ticks) = (quoting.listing, quoting.midTicks)
    let last = lastTrades[listing.dot] ?? (0, .sell)
    let side = ticks == last.ticks ? last.side.opposite : ticks > last.ticks ? .buy : .sell
    lastTrades[listing.dot] = (ticks, side)
    return (
      Order(
        instrument: listing.dot, account: Self.maker, side: side.opposite, priceTicks: ticks,
        quantityLots: listing.lots(worth: value, at: ticks), selfTradePrevention: .cancelOldest),
      Order(
        instrument: listing.dot, account: Self.taker, side: side, timeInForce: .immediateOrCancel,
        priceTicks: ticks, quantityLots: listing.lots(worth: Self.value.sweep, at: ticks))
    )
  }
}
