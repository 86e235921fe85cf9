import RialtoClient
import TestSupport
import Testing

@testable import Gateway
@testable import Reports

/// An operator is warned about terms that prevent trading in a market, and about no other terms.
@Suite(.takesTurns) struct MarketReviewTests {
  /// The last trade is at 101, and the accounts hold 50 BTC and 10,000 USD.
  private func obstacles(_ change: String, bid: Int64? = nil, ask: Int64? = nil) throws -> [String] {
    func parameters(_ text: String) -> Parameters { Parameters(Form(Array(text.utf8))) }
    let instrument = try Instrument(parameters("symbol=BTC-USD&tick=0.01&lot=0.00000001&funded=true"))
    var review = MarketReview(Listing(dot: Market.bitcoin.dot, instrument: instrument)) { $0.word }
    review.listing.apply(try InstrumentChange(parameters(change), of: .bitcoin))
    (review.lastTradeTicks, review.best) = (10_100, (bid, ask))
    review.supply = try (Amount(decimal: "50"), Amount(decimal: "10000"))
    return review.obstacles
  }

  @Test func aBandIsComparedWithTheBook() throws {
    let band = "priceBand=0.05"
    #expect(try obstacles(band, bid: 9_595, ask: 10_605) == [])
    #expect(try obstacles(band, ask: 9_595) + obstacles(band, bid: 10_605) == [])
    #expect(try obstacles(band, ask: 9_594).joined().contains("95.95 (fill-bid-down, last trade 101.00). Cancel"))
    #expect(try obstacles(band, bid: 10_606).joined().contains("106.05 (fill-ask-up, last trade 101.00). Cancel"))
    #expect(try obstacles(band, bid: 9_594, ask: 10_606).map { $0.contains("Widen") } == [true, true])
    #expect(try obstacles("bidMultiplierUp=1.05", ask: 10_606).joined().hasPrefix("Only market orders can buy"))
    #expect(try obstacles("askMultiplierDown=0.95", bid: 9_594).joined().hasPrefix("Only market orders can sell"))
  }

  @Test(arguments: [
    ("priceStep=10&priceBand=0.005", "takes no limit order"),
    ("priceStep=10&askMultiplierDown=1&askMultiplierUp=1.05", "takes no limit sell"),
    ("priceStep=10&askMultiplierDown=1&bidLimitMultUp=1.05", "No new ask"),
    ("priceStep=10&askMultiplierDown=1&bidMultiplierUp=1.05", "cannot meet"),
    ("priceStep=500", "the price step 500.00 lies above"),
    ("quantityStep=51", "quantity step 51.00000000: all accounts together hold only 50 BTC"),
    ("minNotional=5051", "5051 USD: all accounts together hold only 50 BTC"),
    ("minNotional=10001", "only 10000 USD"), ("minNotional=10000000000000000000", "too large"),
  ])
  func termsThatNoOrderMeetsAreNamed(change: String, words: String) throws {
    let found = try obstacles(change)
    #expect(found.count == 1 && found[0].contains(words), "\(found)")
  }

  @Test(arguments: ["priceStep=10&priceBand=0.01", "priceStep=101", "quantityStep=50", "minNotional=5050"])
  func termsThatOneOrderMeetsPass(change: String) throws { #expect(try obstacles(change) == []) }
}
