import OrderBook
import Primitives
import TestSupport
import Testing

/// Stop buys without a limit price lock no money, so each account may have only a limited number of them.
@Suite(.takesTurns) struct UnbackedOrderTests {
  @Test(arguments: [false, true], [false, true]) func theCapNeedsRules4AndFunding(isAdopted: Bool, isFunded: Bool) {
    var venue = Venue()
    if isAdopted { venue.apply(.adoptRules(.shares)) }
    let funding = isFunded ? Funding(base: Asset("BTC")!, quote: Asset("USD")!) : nil
    venue.apply(.instrument(Instrument(symbol: Symbol("BTC-USD")!, tick: .one, lot: .one, funding: funding)))
    let instrument = venue.newest
    func refusals(of account: UInt64, _ count: Int) -> Int {
      var stop = Order(
        instrument: instrument, account: AccountID(account), side: .buy, type: .stop, priceTicks: 0, quantityLots: 1)
      stop.stopPriceTicks = 100
      return (0..<count).count { _ in venue.apply(.order(stop)) == .tooManyOrders }
    }
    let first = [refusals(of: 7, 205), refusals(of: 8, 200)]
    #expect(first == [isAdopted && isFunded ? 5 : 0, 0])
    venue.apply(.cancelAll(CancelAll(account: AccountID(7))))
    venue.apply(.account(AccountChange(account: AccountID(8), unbackedOrdersMax: 210)))
    let second = [refusals(of: 7, 201), refusals(of: 8, 12)]
    #expect(second == (isFunded ? [1, 2] : [0, 0]))
  }
}
