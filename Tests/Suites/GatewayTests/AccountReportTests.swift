import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// The reports that WebSockets receive for an account's events.
@Suite(.takesTurns) struct AccountReportTests {
  private static let order = AccountOrder.limit(
    "0-2002", .sell, priceTicks: 6_425_050, lots: 100_000_000, name: "my-order-8", at: 1_790_000_000_123)

  private static func report(_ event: AccountEvent, cancel: String = "") -> String {
    ExecutionReport(
      event: event, stamp: event.order.changed, cancel: cancel, number: 7, sentMilliseconds: 1_790_000_000_460
    ).json(.bitcoin).text
  }

  @Test func aTradeIsReported() {
    let filled = Self.order.filled(lots: 25_000_000, priceTicks: 6_425_050, at: 1_790_000_000_456)
    let trade = filled.trade(2, lots: 25_000_000, priceTicks: 6_425_050)
    #expect(
      Self.report(AccountEvent(.traded, filled, trade: trade)) == """
        {"e":"executionReport","E":1790000000460,"s":"BTCUSD","c":"my-order-8","S":"SELL","o":"LIMIT","f":"GTC",\
        "q":"1.00000000","p":"64250.50","P":"0.00","F":"0.00000000","g":-1,"C":"","x":"TRADE","X":"PARTIALLY_FILLED",\
        "r":"NONE","i":131203072,"l":"0.25000000","z":"0.25000000","L":"64250.50","n":"0.0000000000","N":"USD",\
        "T":1790000000456,"t":2,"I":7,"w":true,"m":true,"M":false,"O":1790000000123,"Z":"16062.6250000000",\
        "Y":"16062.6250000000","Q":"0.0000000000","V":"NONE","W":1790000000123}
        """)
  }

  @Test func aCancelledOrderIsCalledByItsOtherName() {
    let report = Self.report(AccountEvent(.cancelled, Self.order.cancelled()), cancel: "rialto-0-2009")
    #expect(report.contains(#""c":"rialto-0-2009""#))
    #expect(report.contains(#""C":"my-order-8","x":"CANCELED","X":"CANCELED""#))
    #expect(report.contains(#""N":null"#))
    #expect(report.contains(#""t":-1"#))
  }

  @Test func aTriggeredStopFromASnapshotShowsNoStopPrice() {
    var order = Self.order
    order.detail.stamp = .zero
    #expect(Self.report(AccountEvent(.amended, order)).contains(#""P":"0.00""#))
    order.detail.type = .stopLimit
    #expect(!Self.report(AccountEvent(.amended, order)).contains(#""P":"#))
  }

  @Test func onlyACancelHasAnotherName() {
    let expired = Self.report(
      AccountEvent(.cancelled, Self.order.cancelled(.immediateOrCancel)), cancel: "rialto-0-2002")
    #expect(expired.contains(#""c":"my-order-8""#))
    #expect(expired.contains(#""C":"","x":"EXPIRED","X":"EXPIRED""#))
    #expect(expired.hasSuffix(#""eR":"UNFILLED_IOC_QUANTITY_EXPIRED"}"#))
  }

  @Test func selfTradePreventionTellsWhatItTook() {
    var reduced = Self.order
    reduced.detail.quantityLots = 60_000_000
    reduced.detail.openLots = 60_000_000
    reduced.preventedLots = 40_000_000
    let report = Self.report(AccountEvent(.prevented, reduced, lots: 10_000_000))
    #expect(report.contains(#""q":"1.00000000""#))
    #expect(report.contains(#""x":"TRADE_PREVENTION","X":"NEW""#))
    #expect(report.hasSuffix(#""A":"0.40000000","B":"0.10000000"}"#))
    let ended = Self.report(AccountEvent(.cancelled, reduced.cancelled(.selfTrade)))
    #expect(ended.contains(#""x":"TRADE_PREVENTION","X":"EXPIRED_IN_MATCH""#))
    #expect(ended.hasSuffix(#""A":"1.00000000","B":"0.60000000"}"#))
  }

  @Test(arguments: [
    (RejectCause.wouldTrade, "WOULD_MATCH_IMMEDIATELY"), (.duplicateID, "DUPLICATE_ID"),
    (.invalidPrice, "INVALID_PRICE"),
  ])
  func rejectionsHaveReasons(_ reason: RejectCause, _ word: String) {
    var order = Self.order
    order.detail.status = .rejected
    order.detail.reason = reason.rawValue
    #expect(
      Self.report(AccountEvent(.rejected, order)).contains("\"x\":\"REJECTED\",\"X\":\"REJECTED\",\"r\":\"\(word)\""))
  }

  @Test func onlyAnUnknownCauseGetsTheGeneralError() {
    for cause in RejectCause.allCases + [RejectCause(rawValue: 200)] {
      #expect((cause.apiError == .rejected("The book rejected it: \(cause).")) == !cause.isKnown, "\(cause)")
    }
  }

  @Test func balancesAreTold() {
    let balance = AssetBalance(asset: "BTC", decimals: 8, total: SignedAmount(150), locked: SignedAmount(50))
    #expect(
      JSON.position([balance], changed: Stamp(milliseconds: 5), sentMilliseconds: 6).text == """
        {"e":"outboundAccountPosition","E":6,"u":5,"B":[{"a":"BTC","f":"0.00000100","l":"0.00000050"}]}
        """)
  }
}
