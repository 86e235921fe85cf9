import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// Money in HTTP requests and responses, in the cases that need no node.
@Suite(.takesTurns) struct LedgerTests {
  private static let usd = Asset("USD")!

  @Test func aWithdrawalThatAwaitsReconciliationIsNoInternalError() {
    let error = APIError.refused(RequestRefusal(.unsupported, Reconciliation.refusalText))
    #expect(error.code == -2010 && error.message.hasPrefix("Refused: the cluster was restored"))
  }

  /// `Market.bitcoin` with fees of 0.1 % and 0.2 %, and a minimum of 5.
  private static func funded(_ dot: String = "0-1", _ status: TradingStatus = .trading) throws -> Listing {
    var instrument = Market.bitcoin.instrument
    instrument.funding = try Funding(
      base: Asset("BTC")!, quote: usd, makerFee: FeeRate(decimal: "0.001"), takerFee: FeeRate(decimal: "0.002"),
      minNotional: Amount(decimal: "5"))
    return Listing(dot: Dot(dot)!, instrument: instrument, status: status)
  }

  private static func unfunded(_ dot: String, _ symbol: String, _ status: TradingStatus = .trading) -> Listing {
    Listing(dot: Dot(dot)!, instrument: Instrument(symbol: Symbol(symbol)!), status: status)
  }

  private static func parameters(_ text: String) -> Parameters {
    Parameters(text.split(separator: "&").map { $0.split(separator: "=") }.map { (String($0[0]), String($0[1])) })
  }

  @Test func aBuyerPaysItsFeeInTheBaseAndASellerInTheQuote() throws {
    let market = Markets([try Self.funded()]).all[0]
    for (side, fee) in [(Side.buy, "0.00000002 BTC"), (.sell, "0.0000001001 USD")] {
      var trade = AccountOrder.limit("0-7", side, priceTicks: 1_000, lots: 1_001)
        .trade(1, lots: 1_001, priceTicks: 1_000)
      trade.feeRate = market.makerFee
      #expect("\(trade.commission(market)) \(trade.commissionAsset(market))" == fee)
    }
  }

  @Test func exactFeesReachTheCatalogAndTheCommission() throws {
    var listing = try Self.funded()
    let catalog = MarketCatalog()
    catalog.update(from: [listing])
    listing.apply(try InstrumentChange(Self.parameters("fees=EXACT"), of: catalog.markets.all[0]))
    catalog.update(from: [listing])
    let market = catalog.markets.all[0]
    var trade = AccountOrder.limit("0-7", .buy, priceTicks: 1_000, lots: 1_001).trade(1, lots: 1_001, priceTicks: 1_000)
    trade.feeRate = market.makerFee
    #expect(trade.commission(market) == "0.00000001001")
    #expect(market.description(showsPermissionSets: true).text.contains(#""baseCommissionPrecision":17"#))
    #expect(throws: APIError.self) { try InstrumentChange(Self.parameters("fees=ROUNDED"), of: market) }
  }

  @Test func exchangeInfoHasTheTerms() throws {
    let text = Markets([try Self.funded("0-1", .cancelOnly)]).all[0].description(showsPermissionSets: true).text
    #expect(text.contains(#""status":"HALT""#) && text.contains(#""quoteOrderQtyMarketAllowed":true"#))
    #expect(text.contains(#""minNotional":"5.0000000000","applyMinToMarket":true"#))
  }

  @Test(arguments: [("0-1", "1-1"), ("1-1", "0-1")])
  func aSymbolBelongsToItsListedInstrument(old: String, new: String) throws {
    let markets = Markets([Self.unfunded(old, "BTC-USD", .delisted), try Self.funded(new)].sorted { $0.dot < $1.dot })
    #expect(markets.all.map(\.name) == ["BTCUSD"])
    #expect(markets["BTCUSD"]?.dot == Dot(new) && markets["BTC-USD"]?.dot == Dot(new))
    #expect(markets[Dot(old)!]?.status == .delisted)
    #expect(markets.isReplaced(Dot(old)!) && !markets.isReplaced(Dot(new)!))
  }

  @Test func aDelistingRenamesNoOtherInstrument() {
    let markets = Markets([Self.unfunded("0-1", "A-B", .delisted), Self.unfunded("0-2", "A_B")])
    #expect(markets.all.map(\.name) == ["A_B"])
    #expect(markets["AB"]?.status == .delisted)
  }

  @Test func anAssetInTheLedgerHasNoCredit() throws {
    var assets = Assets()
    assets.update(from: Markets([try Self.funded(), Self.unfunded("0-2", "ETH-USD"), Self.unfunded("0-3", "SOL-EUR")]))
    #expect(assets.onCredit == ["ETH", "EUR", "SOL"])
    assets.add(ledgerAssets: [Asset("EUR")!, Asset("GOLD")!])
    #expect(assets.onCredit == ["ETH", "SOL"])
    #expect(assets.names == ["BTC", "ETH", "EUR", "GOLD", "SOL", "USD"])
  }

  @Test func aVoidDefinitionHidesNoCredit() throws {
    let unfunded = Self.unfunded("0-2", "BTC-EUR")
    var assets = Assets()
    assets.update(from: Markets([try Self.funded(), unfunded]))
    assets.add(ledgerAssets: [Self.usd])
    #expect(assets.onCredit == ["EUR"])
    assets.update(from: Markets([unfunded]))
    #expect(assets.onCredit == ["BTC", "EUR"] && assets.inLedger == ["USD"])
  }

  @Test func aHaltIsInDoubtUntilItIsFinalOrVoid() throws {
    let state = MarketCatalog()
    let (trading, halted) = ([try Self.funded()], [try Self.funded("0-1", .cancelOnly)])
    state.finalListings = trading
    state.update(from: halted)
    #expect(state.differsFromFinal)
    state.update(from: trading)
    #expect(!state.differsFromFinal)
  }

  @Test(arguments: [
    ("12.5", 4, "12.5000"), ("0.000000000000000001", 2, "0.000000000000000001"), ("7", 20, "7.00000000000000000000"),
    ("100000000000000000000", 0, "100000000000000000000"),
  ])
  func aBalanceIsNeverRounded(amount: String, decimals: Int, text: String) throws {
    let money = try Balance(account: AccountID(7), asset: Self.usd, free: Amount(decimal: amount), locked: .zero)
    let balance = AssetBalance(money, decimals: decimals)
    #expect(balance.free.text(decimals: balance.decimals) == text)
  }

  @Test(arguments: [
    ("type=DEPOSIT&id=a&asset=USD&amount=1", 7, -2015), ("type=WITHDRAWAL&id=a&asset=USD&amount=1", 7, -2015),
    ("type=PAYMENT&id=a&asset=USD&amount=1&account=8&toAccount=7", 7, -2015),
    ("type=PAYMENT&id=a&asset=USD&amount=1&toAccount=8", 7, 0), ("type=PAYMENT&id=a&asset=USD&amount=1", 7, -1102),
    ("type=DEPOSIT&id=a&asset=USD&amount=1&account=18446744073709551615", 0, 0),
    ("type=DEPOSIT&id=a&asset=USD&amount=1", 0, -1102), ("type=WITHDRAWAL&id=a&asset=USD&amount=1", 0, -1102),
    ("type=PAYMENT&id=a&asset=USD&amount=1&toAccount=8", 0, -1102),
    ("type=PAYMENT&id=a&asset=USD&amount=1&toAccount=8&account=0", 0, 0),
    ("type=DEPOSIT&id=a&asset=USD&amount=1&toAccount=8", 0, -1106),
    ("type=DEPOSIT&account=7&asset=USD&amount=1", 0, -1102),
    ("type=DEPOSIT&account=7&id=a&asset=usd&amount=1", 0, -1100),
    ("type=DEPOSIT&account=7&id=a&asset=USD&amount=-1", 0, -1100),
    ("type=DEPOSIT&account=7&id=a&asset=USD&amount=0.0", 0, -1130),
    ("type=DEPOSIT&account=7&id=a&asset=USD&amount=1e3", 0, -1100),
    ("type=DEPOSIT&account=7&id=a&asset=USD&amount=0.0000000000000000001", 0, -1111),
  ])
  func transfersNeedRightsAndExactAmounts(query: String, account: Int, code: Int) {
    let call = Call(operation: .transfer, parameters: Self.parameters(query), account: KeyRing(nil)["demo-\(account)"])
    do throws(APIError) {
      _ = try Transfer(call)
      #expect(code == 0)
    } catch {
      #expect(error.code == code)
    }
  }

  @Test func onlyTheTradingAPITakesAnEmptyValueAsAbsent() throws {
    let (account, fee) = (Parameters([("account", "")]), Parameters([("makerFee", "")]))
    #expect(throws: APIError.empty("account")) { try Operation.transfer.check(account) }
    #expect(throws: APIError.empty("account")) { try Operation.transfers.check(account) }
    #expect(throws: APIError.empty("makerFee")) { try Operation.defineInstrument.check(fee) }
    try Operation.placeOrder.check(Parameters([("stopPrice", "")]))
  }

  @Test func aDefinitionTakesItsAssetsFromTheSymbol() throws {
    let terms = "symbol=BTC-USD&tick=0.01&lot=0.00000001&makerFee=0.001&takerFee=0.002&minNotional=5"
    #expect(try Instrument(Self.parameters(terms + "&funded=true")) == Self.funded().instrument)
    #expect(throws: APIError.superfluous("makerFee")) { try Instrument(Self.parameters(terms)) }
    #expect(throws: APIError.missing("base")) {
      try Instrument(Self.parameters("symbol=GOLD&tick=1&lot=1&funded=true"))
    }
  }

  @Test func aSymbolOfThreePartsNamesNoAssetsToFund() {
    #expect(throws: APIError.missing("base")) {
      try Instrument(Self.parameters("symbol=A-B-C&tick=1&lot=1&funded=true&quote=C"))
    }
    let market = Markets([Self.unfunded("0-1", "A-B-C")]).all[0]
    #expect([market.name, market.base, market.quote] == ["AB-C", "A", "B-C"])
  }

  @Test func theBestLevelsGiveTheLotsOfAnAmount() {
    var bids = BookSide(isBid: true)
    #expect(bids.lots(worth: 100, after: 0) == 0)
    let levels = [(10, 3), (5, 4)].map { MarketLevel(priceTicks: $0, quantityLots: $1, orders: 1) }
    _ = bids.replace(with: levels, update: 1)
    #expect([29, 44, 100].map { bids.lots(worth: $0, after: 0) } == [2, 5, 17])
    #expect(bids.lots(worth: 20, after: 2) == 3)
  }
}
