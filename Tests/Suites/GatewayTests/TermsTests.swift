import TestSupport
import Testing

@testable import Gateway
@testable import RialtoClient

/// The terms of accounts and instruments in requests and answers.
@Suite(.takesTurns) struct TermsTests {
  private static func parameters(_ text: String) -> Parameters { Parameters(Form(Array(text.utf8))) }

  /// A funded `Market.bitcoin` as the catalog has it after a change.
  private static func market(_ change: String = "status=TRADING") throws -> Market {
    let definition = "symbol=BTC-USD&tick=0.01&lot=0.00000001&funded=true&makerFee=0.001&takerFee=0.002"
    var listing = Listing(dot: Market.bitcoin.dot, instrument: try Instrument(parameters(definition)))
    let catalog = MarketCatalog()
    catalog.update(from: [listing])
    listing.apply(try InstrumentChange(parameters(change), of: .bitcoin))
    catalog.update(from: [listing])
    return catalog.markets.all[0]
  }

  private static func terms(_ change: String) throws -> AccountTerms {
    try AccountChange(parameters("account=7&" + change)).applied(to: AccountTerms())
  }

  @Test(arguments: [
    "priceStep=0", "priceStep=0.015", "quantityStep=-1", "priceBand=0", "priceBand=1", "priceBand=0.0000001",
    "bidMultiplierUp=0.9", "askLimitMultDown=0", "askLimitMultUp=1001", "makerFee=-0.001",
  ])
  func aBadTermOfAnInstrumentIsNamed(change: String) {
    let error = #expect(throws: APIError.self) { try Self.market(change) }
    #expect(error?.message.contains("'\(change.prefix { $0 != "=" })'") == true)
  }

  @Test(arguments: [
    "frozen=1", "makerFee=-1.1", "makerFee=--1", "takerFee=-0.1", "maxOpenOrders=-1", "maxPayments=NONE",
  ])
  func aBadTermOfAnAccountIsNamed(change: String) {
    let error = #expect(throws: APIError.self) { try Self.terms(change + "&maxRefusedPayments=1") }
    #expect(error?.message.contains("'\(change.prefix { $0 != "=" })'") == true)
  }

  @Test func filtersFollowTheTerms() throws {
    let market = try Self.market("priceStep=0.5&quantityStep=0.001&bidMultiplierUp=1.2&askLimitMultDown=0.9")
    let text = market.description(showsPermissionSets: true).text
    for part in [
      #""minPrice":"0.50""#, #""tickSize":"0.50""#, #""minQty":"0.00100000""#, #""stepSize":"0.00100000""#,
      #""bidMultiplierDown":"0","bidMultiplierUp":"1.2","askMultiplierDown":"0","askMultiplierUp":"1000000""#,
    ] {
      #expect(text.contains(part))
    }
    #expect(JSON.array(market.terms.bands.writeRule).text == #"[{"ruleType":"PRICE_RANGE","askLimitMultDown":"0.9"}]"#)
    #expect(try !JSON.array(Self.market("bidLimitMultUp=2").filters).text.contains("PERCENT"))
  }

  @Test func aMultiplierOverridesTheBand() throws {
    let bands = try Self.market("priceBand=0.05&bidMultiplierDown=NONE").terms.bands
    #expect(bands[.limitBidDown] == nil && bands[.fillBidDown]?.description == "0.95")
  }

  @Test func ownRatesHoldOnlyInFundedInstruments() throws {
    let terms = try Self.terms("makerFee=-0.00015")
    #expect(try Self.market().commissions(under: terms).text.contains(#""maker":"-0.00015000","taker":"0.00200000""#))
    #expect(Market.bitcoin.fees(under: terms) == .none)
    let account = JSON.object { Markets().writeHighestCommissions(under: terms, to: &$0) }
    #expect(account.text.contains(#""makerCommission":-1,"#))
  }

  @Test func aRebateIsInTheAssetThatTheMakerPaysWith() throws {
    let market = try Self.market()
    for (side, amount, asset) in [(Side.sell, "0.00010000", "BTC"), (.buy, "0.0010000000", "USD")] {
      var trade = AccountOrder.limit("0-7", side, priceTicks: 1_000, lots: 100_000_000)
        .trade(1, lots: 100_000_000, priceTicks: 1_000)
      trade.feeRate = try FeeRate(signedDecimal: "-0.0001")
      let json = JSON.object { trade.writeRebate(market, to: &$0) }
      #expect(json.text == #"{"rebate":"\#(amount)","rebateAsset":"\#(asset)"}"#)
      #expect(Double(trade.commission(market)) == 0)
    }
  }
}
