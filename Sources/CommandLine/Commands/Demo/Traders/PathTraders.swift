import CommandSupport
import Flow
import RialtoClient

/// The market maker and the taker of the recorded markets. They trade so that each market follows its recorded prices.
///
/// One pair of traders serves the whole cluster, and fails over to the next node after any error. A maker at each node
/// would leave stale quotes behind when its node fails, and those would trade at old prices.
struct PathTraders: Sendable {
  static let maker = AccountID(100)
  static let taker = AccountID(200)
  /// Both hold this much of each asset, so that neither a jump of the price nor a large order exhausts them.
  static let stock = Amount(whole: 1_000_000_000_000_000_000)
  private static let roundMilliseconds = 250
  /// How long they wait for a node before they try the next.
  private static let patienceMilliseconds: Int64 = 1_000
  /// After an outage, they visit no prices that are older than this.
  private static let lagMillisecondsMax: Int64 = 2_000
  /// In the quote asset: the most that the maker offers at the path's price, and what the taker sweeps.
  private static let value = (quoteMax: 1e6, sweep: 1e16)

  private typealias Visit = (price: Int64, side: Side, value: Double)

  private let directory: ClusterDirectory
  private let nodes: [String]
  private let markets: [(market: DemoMarket, path: PricePath)]
  private let playback: Playback
  /// Trades that are final have followed the paths until this time of the exchange.
  private var visitedUntil: Int64
  /// By market.
  private var lastVisits: [Visit]

  init(_ directory: ClusterDirectory, nodes: [String], _ markets: [DemoMarket], _ playback: Playback, since: Int64) {
    (self.directory, self.nodes, self.playback, visitedUntil) = (directory, nodes, playback, since)
    self.markets = markets.compactMap { market in market.path.map { (market, $0) } }
    lastVisits = self.markets.map { _ in (0, .sell, 0) }
  }

  /// Trades until the last file has ended, or the task is cancelled.
  mutating func run() async throws {
    var attempt = 0
    // The last round may fail for good.
    while visitedUntil < playback.end, attempt == 0 || .now < playback.end + Self.lagMillisecondsMax {
      let (node, patience) = (nodes[attempt % nodes.count], Self.patienceMilliseconds)
      if let making = try? await directory.connect(node, as: Self.maker, patienceMilliseconds: patience),
        let taking = try? await directory.connect(node, as: Self.taker, patienceMilliseconds: patience)
      {
        for client in [making, taking] { client.setUpdates(false) }
        while visitedUntil < playback.end, (try? await round(making, taking)) != nil {
          try await Task.sleep(for: .milliseconds(Self.roundMilliseconds))
        }
      }
      attempt += 1
      try await Task.sleep(for: .milliseconds(20))
    }
  }

  /// The highest and the lowest price of a piece, in their order, and then its last.
  /// - Returns: with the side of the taker who moves the price there. At the same price, the sides take turns.
  static func visits(_ piece: PathPiece, after last: (price: Int64, side: Side)) -> [(price: Int64, side: Side)] {
    var visits: [(price: Int64, side: Side)] = []
    for price in (piece.isLowFirst ? [piece.low, piece.high] : [piece.high, piece.low]) + [piece.close]
    where price != visits.last?.price {
      let before = visits.last ?? last
      visits.append((price, price == before.price ? before.side.opposite : price > before.price ? .buy : .sell))
    }
    return visits
  }

  private mutating func round(_ making: RialtoClient, _ taking: RialtoClient) async throws {
    let listings = try await making.listings(level: .tentative)
    let now = min(max(.now, visitedUntil), playback.end)
    let span = playback.recorded(max(visitedUntil, now - Self.lagMillisecondsMax)..<now)
    let plans = zip(markets, lastVisits).map { one, last -> [Visit] in
      let piece = one.path.piece(span)
      let visits = Self.visits(piece, after: (last.price, last.side))
      // The recording's volume, in the quote asset.
      let value = min(Double(piece.value) / 1e16 / Double(visits.count), Self.value.quoteMax)
      return visits.map { ($0.price, $0.side, value) }
    }
    var last = Stamp.zero
    for step in 0..<plans.reduce(0, { max($0, $1.count) }) {
      let open = try await making.openOrders()
      var (quotes, sweeps) = ([EngineCommand](), [EngineCommand]())
      for (place, plan) in plans.enumerated() where step < plan.count {
        lastVisits[place] = plan[step]
        guard let listing = markets[place].market.listing(among: listings) else { continue }
        let ticks = listing.instrument.tick.count(near: Amount(recorded: plan[step].price))
        let quoting = try await DemoQuoting(listing, believedTicks: ticks, asking: making)
        guard quoting.midTicks > 0 else { continue }
        quotes += quoting.ladders(of: Self.maker, open: open)
        guard listing.tradingStatus == .trading else { continue }
        let (quote, sweep) = orders(plan[step], quoting)
        quotes.append(.order(quote))
        sweeps.append(.order(sweep))
      }
      // The taker must not meet quotes that have failed to move.
      for (client, commands) in [(making, quotes), (taking, sweeps)] {
        for outcome in try await client.submit(commands, after: last) {
          guard case .accepted(let entry) = outcome else { throw CommandError("the node takes no orders") }
          last = max(last, entry.stamp)
        }
      }
    }
    // A node that is cut off would take orders for as long as they come.
    _ = try await making.finalStamp(level: .atLeast(last, waitMilliseconds: UInt64(Self.patienceMilliseconds)))
    visitedUntil = now
  }

  /// The maker's order at the price, and the taker's order that fills it after all better ones.
  private func orders(_ visit: Visit, _ quoting: DemoQuoting) -> (quote: Order, sweep: Order) {
    let (listing, ticks) = (quoting.listing, quoting.midTicks)
    return (
      Order(
        instrument: listing.dot, account: Self.maker, side: visit.side.opposite, priceTicks: ticks,
        quantityLots: listing.lots(worth: visit.value, at: ticks), selfTradePrevention: .cancelOldest),
      Order(
        instrument: listing.dot, account: Self.taker, side: visit.side, timeInForce: .immediateOrCancel,
        priceTicks: ticks, quantityLots: listing.lots(worth: Self.value.sweep, at: ticks))
    )
  }
}
