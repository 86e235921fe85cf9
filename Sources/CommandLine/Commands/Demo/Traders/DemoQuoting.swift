import RialtoClient

/// The prices at which the demo's traders may place orders in one round, given a market's steps and price bands.
struct DemoQuoting {
  let listing: Listing
  /// A multiple of the price step; 0 if the step is far above the price.
  let midTicks: Int64
  private let lastTradeTicks: Int64

  /// The middle stays in the inner half of every band. So a price that a user has pushed away returns trade by trade.
  /// - Parameter lastTradeTicks: 0 ignores the bands.
  init(_ listing: Listing, believedTicks: Int64, lastTradeTicks last: Int64) {
    (self.listing, lastTradeTicks) = (listing, last)
    let (bands, step) = (listing.terms.bands, listing.terms.priceStepTicks)
    var mid = believedTicks
    for side in [Side.buy, .sell] where last > 0 {
      for band in [bands.limitPrices(of: side, lastTradeTicks: last), bands.fillPrices(of: side, lastTradeTicks: last)]
      {
        mid = max(mid, last - (last - band.lowerBound) / 2)
        mid = min(mid, last + (band.upperBound - last) / 2)
      }
    }
    midTicks = (mid + step / 2) / step * step
  }

  /// Asks for the last trade only if a user has changed the bands. The demo's own band never bars the way back.
  init(_ listing: Listing, believedTicks: Int64, asking client: RialtoClient) async throws {
    var last: Int64 = 0
    if !listing.terms.bands.isEmpty, listing.terms.bands != DemoMarket.band.applied(to: TradingTerms()).bands {
      last = try await client.conditions(of: nil, in: listing.dot, level: .tentative).lastTradeTicks
    }
    self.init(listing, believedTicks: believedTicks, lastTradeTicks: last)
  }

  /// Moves a maker's quotes to both sides of the middle.
  /// - Parameters:
  ///   - open: all of the maker's orders.
  ///   - first: an order to place before the quotes of its side move.
  func ladders(of maker: AccountID, open: [OrderDetail], first: Order? = nil) -> [EngineCommand] {
    let own = open.filter { $0.symbol == listing.instrument.symbol }
    // The side that the price runs into moves first, or the maker would meet its own orders.
    let isRising = own.contains { $0.side == .sell && $0.priceTicks <= midTicks }
    return (isRising ? [Side.sell, .buy] : [.buy, .sell]).flatMap { side in
      let ladder = QuoteLadder(quoting: self, account: maker, side: side)
      let leading = if let first, first.side == side { [EngineCommand.order(first)] } else { [EngineCommand]() }
      return leading + ladder.commands(for: own.filter { $0.side == side })
    }
  }

  var stepTicks: Int64 { listing.terms.priceStepTicks }

  func limitPrices(of side: Side) -> ClosedRange<Int64> {
    listing.terms.bands.limitPrices(of: side, lastTradeTicks: lastTradeTicks)
  }

  /// A taker's limit: 0.5 % or three steps beyond the middle, as far as the band allows.
  func takerTicks(of side: Side) -> Int64 {
    let band = limitPrices(of: side)
    let room = side == .buy ? band.upperBound - midTicks : midTicks - band.lowerBound
    let steps = min(max(midTicks / 200 / stepTicks, 3), room / stepTicks)
    return midTicks + (side == .buy ? steps : -steps) * stepTicks
  }
}
