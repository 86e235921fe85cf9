import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// Open orders and balances, as the gateway derives them from an account's events.
@Suite(.takesTurns) struct AccountBookTests {
  private static let markets = Markets([
    Listing(dot: Market.bitcoin.dot, instrument: Market.bitcoin.instrument),
    Listing(
      dot: Dot("0-2")!, instrument: Instrument(symbol: Symbol("ETH-USD")!, tick: Increment(mantissa: 5, scale: 1)!)),
  ])

  /// `BTC 999998.50000000 0.75000000`, free and locked.
  private static func balances(_ book: AccountBook, credit: UInt64 = 1_000_000) -> [String] {
    var assets = Assets()
    assets.update(from: markets)
    return book.balances(assets.names, assets, markets, credit: credit).map {
      "\($0.asset) \($0.free.text(decimals: $0.decimals)) \($0.locked.text(decimals: $0.decimals))"
    }
  }

  @Test func aRenamedOrderIsKnownOnlyByItsNewID() {
    let order = AccountOrder.limit("1-2", .buy, priceTicks: 5, lots: 3, name: "old")
    var (book, renamed) = (AccountBook([order]), order)
    renamed.detail.clientOrderID = ClientOrderID("new")!
    #expect(book.names(replacedBy: [AccountEvent(.amended, renamed)]) == [order.dot: "old"])
    var ended = book
    book.apply([AccountEvent(.amended, renamed)])
    #expect(book[.client(ClientOrderID("new")!)] == renamed && !book.has(ClientOrderID("old")!))
    ended.apply([AccountEvent(.amended, renamed), AccountEvent(.cancelled, renamed.cancelled())])
    #expect(!ended.has(ClientOrderID("old")!) && !ended.has(ClientOrderID("new")!))
  }

  @Test func openOrdersAreKnownByTheirNames() {
    let order = AccountOrder.limit("0-7", .buy, priceTicks: 100, lots: 5, name: "mine")
    var book = AccountBook([order])
    #expect(book[.dot(order.dot)] == order)
    #expect(book[.client(ClientOrderID("mine")!)] == order)
    book.apply([AccountEvent(.cancelled, order.cancelled())])
    #expect(book.orders.count == 0)
    #expect(book[.client(ClientOrderID("mine")!)] == nil)
  }

  @Test func anEntryLeavesEachOrderInItsLastState() {
    let ended = AccountOrder.limit("0-7", .buy, priceTicks: 100, lots: 5, name: "ended")
    let open = AccountOrder.limit("0-8", .buy, priceTicks: 100, lots: 3, name: "open")
    var book = AccountBook()
    book.apply([AccountEvent(.placed, open), AccountEvent(.placed, ended), AccountEvent(.cancelled, ended.cancelled())])
    #expect(book.orders.rows { _ in true }.map(\.order) == [open] && book.orders.count == 1)
    #expect(Self.balances(book) == Self.balances(AccountBook([open])))
  }

  @Test func openOrdersHoldBackWhatTheyMayCost() {
    let sell = AccountOrder.limit("0-7", .sell, priceTicks: 6_425_050, lots: 75_000_000)
    var stop = AccountOrder.limit("0-8", .buy, priceTicks: 0, lots: 200_000_000)
    stop.detail.type = .stop
    stop.detail.stopPriceTicks = 100
    var book = AccountBook([sell, stop])
    #expect(
      Self.balances(book) == [
        "BTC 999999.25000000 0.75000000", "ETH 1000000 0", "USD 999998.0000000000 2.0000000000",
      ])
    book.apply([AccountEvent(.cancelled, stop.cancelled())])
    book.apply([AccountEvent(.cancelled, sell.cancelled())])
    #expect(
      Self.balances(book) == [
        "BTC 1000000.00000000 0.00000000", "ETH 1000000 0", "USD 1000000.0000000000 0.0000000000",
      ])
  }

  @Test func tradesMoveBalancesOnce() {
    let order = AccountOrder.limit("0-7", .buy, priceTicks: 6_425_025, lots: 100_000_000, name: "mine")
    var book = AccountBook([order])
    book.beginCounting()
    let half = order.filled(lots: 50_000_000, priceTicks: 6_425_025)
    for number in [UInt64(4), 5] {
      let trade = half.trade(number, lots: 50_000_000, priceTicks: 6_425_025)
      book.apply([
        AccountEvent(.traded, number == 4 ? half : half.filled(lots: 50_000_000, priceTicks: 6_425_025), trade: trade)
      ])
    }
    #expect(!book.isCounted)
    // The sums have the trade with number 4, and an earlier sale.
    var holding = AccountHolding(instrument: Market.bitcoin.dot)
    holding.add(.sell, lots: 300_000_000, priceTicks: 100)
    holding.add(.buy, lots: 50_000_000, priceTicks: 6_425_025)
    let isWhole = book.count([holding], through: 4)
    #expect(isWhole)
    #expect(book.isCounted)
    #expect(
      Self.balances(book, credit: 1) == [
        "BTC -1.00000000 0.00000000", "ETH 1 0", "USD -64246.2500000000 0.0000000000",
      ])
  }

  @Test func anOrderEndsWithItsDate() {
    var order = AccountOrder.limit("0-7", .buy, priceTicks: 100, lots: 5)
    order.detail.timeInForce = .goodTillDate
    order.detail.expiry = Stamp(milliseconds: 1_000)
    var book = AccountBook([order, .limit("0-8", .buy, priceTicks: 100, lots: 5)])
    #expect(book.orders.nextExpiry?.milliseconds == 1_000)
    let early = book.expire(book.orders.expiring(through: Stamp(order.detail.expiry.value - 1)))
    #expect(early.isEmpty)
    let events = book.expire(book.orders.expiring(through: order.detail.expiry))
    #expect(events.map(\.kind) == [.expired])
    #expect(events.first?.order.ending.expiryReason == "GOOD_TILL_DATE")
    #expect(book.orders.rows { _ in true }.map(\.order.dot) == [Dot("0-8")!])
    #expect(book.orders.nextExpiry == nil)
  }

  @Test func amountsHave256Bits() {
    let credit = SignedAmount(1_000_000, exponent: 36)
    #expect(credit.text(decimals: 36) == "1000000." + String(repeating: "0", count: 36))
    #expect((credit - credit) == .zero)
    #expect((SignedAmount(1) - credit).text(decimals: 36) == "-999999." + String(repeating: "9", count: 36))
    #expect(SignedAmount(25, times: 4).text(decimals: 0) == "100")
    #expect((-SignedAmount(5)).text(decimals: 2) == "-0.05")
  }
}
