import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands

/// The demo's market makers.
@Suite(.takesTurns) struct QuoteLadderTests {
  @Test(arguments: 0..<DemoMarket.defaults.count, Side.allCases)
  func aLadderFollowsThePriceWithoutGrowing(market: Int, side: Side) {
    let market = DemoMarket.defaults[market]
    let listing = Listing(dot: Dot(origin: OriginIndex(0), sequence: 1), instrument: market.instrument)
    let start = listing.ticks(near: market.price)
    func commands(at midTicks: Int64, _ open: [OrderDetail]) -> [EngineCommand] {
      let quoting = DemoQuoting(listing, believedTicks: midTicks, lastTradeTicks: 0)
      return QuoteLadder(quoting: quoting, account: AccountID(101), side: side).commands(for: open)
    }
    let open = commands(at: start, []).enumerated().compactMap { place, command -> OrderDetail? in
      guard case .order(let order) = command else { return nil }
      return OrderDetail(
        dot: Dot(origin: OriginIndex(0), sequence: UInt64(place + 2)), stamp: .zero, symbol: market.instrument.symbol,
        account: order.account, side: side, type: .limit, timeInForce: .goodTillCancel, priceTicks: order.priceTicks,
        quantityLots: order.quantityLots, openLots: order.quantityLots, filledLots: 0, status: .open)
    }
    #expect(Set(open.map(\.priceTicks)).count == QuoteLadder.rungs)
    #expect(open.allSatisfy { side == .buy ? $0.priceTicks < start : $0.priceTicks > start })
    #expect(commands(at: start, open).isEmpty)

    let moves = commands(at: start * 2, open)
    #expect(moves.count == QuoteLadder.rungs && moves.allSatisfy { if case .amend = $0 { true } else { false } })
    let surplus = commands(at: start, open + open)
    #expect(surplus.count == QuoteLadder.rungs && surplus.allSatisfy { if case .cancel = $0 { true } else { false } })
  }
}
