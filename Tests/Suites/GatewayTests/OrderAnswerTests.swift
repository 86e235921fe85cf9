import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// How the HTTP API represents orders and refusals.
@Suite(.takesTurns) struct OrderAnswerTests {
  /// An order with the client order id `my-order-8`, of which a quarter has traded.
  private static let partlyFilled = AccountOrder.limit(
    "0-2002", .sell, priceTicks: 6_425_050, lots: 100_000_000, name: "my-order-8", at: 1_790_000_000_123
  ).filled(lots: 25_000_000, priceTicks: 6_425_050, at: 1_790_000_000_456)

  @Test func queriesTellAnOrder() {
    #expect(
      Self.partlyFilled.json(.bitcoin).text == """
        {"symbol":"BTCUSD","orderId":131203072,"orderListId":-1,"clientOrderId":"my-order-8","price":"64250.50",\
        "origQty":"1.00000000","executedQty":"0.25000000","origQuoteOrderQty":"0.0000000000",\
        "cummulativeQuoteQty":"16062.6250000000","status":"PARTIALLY_FILLED","timeInForce":"GTC","type":"LIMIT",\
        "side":"SELL","stopPrice":"0.00","icebergQty":"0.00000000","time":1790000000123,"updateTime":1790000000456,\
        "isWorking":true,"workingTime":1790000000123,"selfTradePreventionMode":"NONE",\
        "rialto":{"id":"0-2002","final":true}}
        """)
  }

  /// 503 says that nothing has happened.
  @Test(arguments: [false, true]) func aRefusalIsUncertainIfAnotherNodeMayHaveTheCommand(wasSentBefore: Bool) async {
    let completion = await withCheckedContinuation { waiter in
      let submission = InFlightCommand(
        .cancelAll(CancelAll(account: AccountID(7))), Market.bitcoin.instrument.symbol, withinMilliseconds: 0)
      submission.waiter = { waiter.resume(returning: $0) }
      if wasSentBefore { submission.noteRepeat() }
      submission.refuse(.refused(RequestRefusal(.notReady, "this node only follows")))
    }
    let status = if case .failed(let error) = completion { error.status } else { 0 }
    #expect(status == (wasSentBefore ? 504 : 503))
  }

  @Test(arguments: [false, true], [RejectCause.sealed, .insufficientFunds])
  func aSealedEntryIsUncertainIfAnotherNodeMayHaveTheCommand(wasSentBefore: Bool, cause: RejectCause) {
    var order = Self.partlyFilled
    (order.detail.status, order.detail.reason) = (.rejected, cause.rawValue)
    let ofOrder = AccountEntry(entry: order.dot, stamp: Stamp(1), events: [AccountEvent(.rejected, order)])
    for entry in [ofOrder, AccountEntry(entry: order.dot, stamp: Stamp(1), rejection: cause)] {
      var isFinal: Bool?
      let submission = InFlightCommand(.tick, nil, withinMilliseconds: 0)
      submission.waiter = { isFinal = (try? $0.finalEntry()) != nil }
      if wasSentBefore { submission.noteRepeat() }
      submission.end(with: entry)
      #expect(isFinal == !(wasSentBefore && cause == .sealed))
    }
  }

  @Test func submissionsLeaveTheirSetInAnyOrder() {
    let all = (0..<6).map { _ in InFlightCommand(.tick, Market.bitcoin.instrument.symbol, withinMilliseconds: 0) }
    var (set, plain, random) = (InFlightCommandSet(), Set<ObjectIdentifier>(), SeededGenerator(seed: 1))
    for _ in 0..<200 {
      let submission = all[random.pick(0...5)]
      if random.chance(1, of: 2) {
        set.insert(submission)
        plain.insert(ObjectIdentifier(submission))
      } else {
        set.remove(submission)
        plain.remove(ObjectIdentifier(submission))
      }
      #expect(set.all.map { ObjectIdentifier($0) }.sorted() == plain.sorted())
    }
  }

  @Test func aNewOrderIsToldWithItsTrades() {
    var order = AccountOrder.limit(
      "0-2003", .buy, priceTicks: 0, lots: 75_000_000, name: "my-order-9", at: 1_790_000_000_456)
    order.detail.type = .market
    let filled = order.filled(lots: 50_000_000, priceTicks: 6_425_025, at: 1_790_000_000_456)
      .filled(lots: 25_000_000, priceTicks: 6_425_050, at: 1_790_000_000_456)
    let trades = [
      filled.trade(1, lots: 50_000_000, priceTicks: 6_425_025, isMaker: false),
      filled.trade(2, lots: 25_000_000, priceTicks: 6_425_050, isMaker: false),
    ]
    #expect(
      filled.placed(.bitcoin, .full, trades).text == """
        {"symbol":"BTCUSD","orderId":131268608,"orderListId":-1,"clientOrderId":"my-order-9",\
        "transactTime":1790000000456,"price":"0.00","origQty":"0.75000000","executedQty":"0.75000000",\
        "origQuoteOrderQty":"0.0000000000","cummulativeQuoteQty":"48187.7500000000","status":"FILLED",\
        "timeInForce":"GTC","type":"MARKET","side":"BUY","workingTime":1790000000456,"selfTradePreventionMode":"NONE",\
        "fills":[{"price":"64250.25","qty":"0.50000000","commission":"0.0000000000","commissionAsset":"USD",\
        "tradeId":1},\
        {"price":"64250.50","qty":"0.25000000","commission":"0.0000000000","commissionAsset":"USD","tradeId":2}],\
        "rialto":{"id":"0-2003","final":true}}
        """)
    #expect(
      filled.placed(.bitcoin, .ack, trades).text == """
        {"symbol":"BTCUSD","orderId":131268608,"orderListId":-1,"clientOrderId":"my-order-9",\
        "transactTime":1790000000456,"rialto":{"id":"0-2003","final":true}}
        """)
  }

  @Test func aLookupCallsATentativeOrderPending() {
    let order = Order(
      instrument: Market.bitcoin.dot, account: AccountID(7), side: .buy, type: .stop, priceTicks: 0, quantityLots: 1,
      stopPriceTicks: 5)
    let taken = AccountOrder(
      tentative: order, Acceptance(dot: Dot("0-5")!, stamp: Stamp(milliseconds: 9)), Market.bitcoin.instrument.symbol)
    #expect(taken.status == "NEW")
    #expect(taken.json(.bitcoin).text.contains(#""status":"NEW""#))
    #expect(taken.json(.bitcoin, due: taken.detail.stamp).text.contains(#""status":"PENDING_NEW""#))
    #expect(taken.workingTime == -1)
    #expect(taken.name == "rialto-0-5")
    #expect(taken.json(.bitcoin).text.hasSuffix(#""rialto":{"id":"0-5","final":false}}"#))
    var detail = Self.partlyFilled.detail
    detail.isFinal = false
    #expect(AccountOrder(detail).status == "NEW")
    #expect(AccountOrder(detail).detail.filledLots == 0)
  }

  @Test func aCancelHasANameOfItsOwn() {
    #expect(
      Self.partlyFilled.cancelled(at: 1_790_000_000_789).cancelled(.bitcoin, by: "33debeab320b2b91a64c10").text == """
        {"symbol":"BTCUSD","origClientOrderId":"my-order-8","orderId":131203072,"orderListId":-1,\
        "clientOrderId":"33debeab320b2b91a64c10","transactTime":1790000000789,"price":"64250.50",\
        "origQty":"1.00000000",\
        "executedQty":"0.25000000","origQuoteOrderQty":"0.0000000000","cummulativeQuoteQty":"16062.6250000000",\
        "status":"CANCELED","timeInForce":"GTC","type":"LIMIT","side":"SELL","selfTradePreventionMode":"NONE",\
        "rialto":{"id":"0-2002","final":true}}
        """)
  }

  @Test func anAmendIsTold() {
    var order = AccountOrder.limit(
      "0-2005", .sell, priceTicks: 6_425_100, lots: 50_000_000, name: "my-order-9", at: 1_790_000_000_123)
    order.changed = Stamp(milliseconds: 1_790_000_000_789)
    #expect(
      order.amended(.bitcoin, by: Dot("0-2006")!).text == """
        {"transactTime":1790000000789,"executionId":131465216,"amendedOrder":{"symbol":"BTCUSD","orderId":131399680,\
        "orderListId":-1,"origClientOrderId":"my-order-9","clientOrderId":"my-order-9","price":"64251.00",\
        "qty":"0.50000000","executedQty":"0.00000000","preventedQty":"0.00000000","quoteOrderQty":"0.0000000000",\
        "cumulativeQuoteQty":"0.0000000000","status":"NEW","timeInForce":"GTC","type":"LIMIT","side":"SELL",\
        "workingTime":1790000000123,"selfTradePreventionMode":"NONE"}}
        """)
    #expect(order.refusal(ofAmendTo: 1) == nil)
    #expect(order.refusal(ofAmendTo: 50_000_000)?.message == "The requested action would change no state; rejecting")
    #expect(order.refusal(ofAmendTo: 50_000_001)?.message == "Order amend (quantity increase) is not supported.")
    #expect(Self.partlyFilled.refusal(ofAmendTo: 25_000_000)?.message == "Unsupported order combination")
    #expect(order.cancelled().refusal(ofAmendTo: 1)?.message == "Unknown order sent.")
  }

  @Test(
    arguments: [
      (CancelCause.requested, "CANCELED", nil), (.cancelAll, "CANCELED", nil), (.tombstone, "CANCELED", nil),
      (.immediateOrCancel, "EXPIRED", "UNFILLED_IOC_QUANTITY_EXPIRED"),
      (.fillOrKill, "EXPIRED", "UNFILLED_FOK_ORDER_EXPIRED"), (.market, "EXPIRED", "INSUFFICIENT_LIQUIDITY"),
      (.selfTrade, "EXPIRED_IN_MATCH", nil), (.insufficientFunds, "EXPIRED", "INSUFFICIENT_BALANCES"),
    ] as [(CancelCause, String, String?)])
  func endingsHaveReasons(_ reason: CancelCause, _ status: String, _ expiryReason: String?) {
    let order = Self.partlyFilled.cancelled(reason)
    #expect(order.ending.status == status)
    #expect(order.ending.expiryReason == expiryReason)
    #expect(order.preventedLotsInAll == (reason == .selfTrade ? 75_000_000 : 0))
  }

  // MARK: Cancel and replace

  private static let done = JSON.raw("{}")

  @Test func bothHalvesOfAReplacementAreTold() throws {
    let both = CancelReplace(cancelled: .success(Self.done), placed: .success(Answer(Self.done, orderCount: 3)))
    #expect(try both.answer(now: 0).orderCount == 3)
    #expect(
      try both.answer(now: 0).json.text == """
        {"cancelResult":"SUCCESS","newOrderResult":"SUCCESS","cancelResponse":{},"newOrderResponse":{}}
        """)
  }

  private static func failure(_ outcome: CancelReplace) -> APIError? {
    do throws(APIError) {
      _ = try outcome.answer(now: 5_000)
      return nil
    } catch {
      return error
    }
  }

  @Test func aReplacementAtTheLimitSaysHowLongToWait() {
    let limit = APIError.tooManyOrders(limit: 1, retryAfter: 3)
    let half = Self.failure(CancelReplace(cancelled: .success(Self.done), placed: .failure(limit), limit: limit))
    let neither = Self.failure(CancelReplace(cancelled: .failure(.unknownToCancel), limit: limit))
    #expect(half?.code == -2021 && neither?.code == -2022)
    for error in [half, neither] {
      #expect(error?.status == 429 && error?.retryAfter == 3)
      #expect(error?.data?.text.hasSuffix(#","serverTime":5000,"retryAfter":8000}"#) == true)
    }
    #expect(Self.failure(CancelReplace(cancelled: .failure(.timeout), limit: limit)) == .timeout)
  }

  @Test func halfAReplacementIsAConflict() {
    let unknown = CancelReplace(cancelled: .failure(.unknownToCancel))
    #expect(Self.failure(unknown)?.code == -2022)
    #expect(Self.failure(unknown)?.status == 400)
    #expect(
      Self.failure(unknown)?.data?.text == """
        {"cancelResult":"FAILURE","newOrderResult":"NOT_ATTEMPTED",\
        "cancelResponse":{"code":-2011,"msg":"Unknown order sent."},"newOrderResponse":null}
        """)
    let half = CancelReplace(cancelled: .success(Self.done), placed: .failure(.wouldTrade))
    #expect(Self.failure(half)?.code == -2021)
    #expect(Self.failure(half)?.status == 409)
    let unsure = APIError.notReady("stale")
    #expect(Self.failure(CancelReplace(cancelled: .failure(unsure))) == unsure)
    // It may still happen, so nobody may be told that nothing has.
    #expect(Self.failure(CancelReplace(cancelled: .failure(.timeout))) == .timeout)
    #expect(Self.failure(CancelReplace(cancelled: .failure(.timeout), placed: .success(Answer(Self.done)))) == .timeout)
    #expect(Self.failure(CancelReplace(cancelled: .success(Self.done), placed: .failure(.timeout))) == .timeout)
  }

  // MARK: Names

  private static func naming(_ pairs: [(String, String)]) throws -> OrderNaming {
    try OrderNaming(Parameters(pairs))
  }

  @Test func ordersHaveNumbersAndNames() throws {
    #expect(try Self.naming([("orderId", "131203072")]).references == [.dot(Dot("0-2002")!)])
    #expect(try Self.naming([("orderId", "5")]).references.isEmpty)
    #expect(try Self.naming([("origClientOrderId", "a")]).references == [.client(ClientOrderID("a")!)])
    #expect(
      try Self.naming([("origClientOrderId", "rialto-0-5")]).references == [
        .client(ClientOrderID("rialto-0-5")!), .dot(Dot("0-5")!),
      ])
    let both = [("orderId", "131203072"), ("origClientOrderId", "my-order-8")]
    #expect(try Self.naming(both).fits(Self.partlyFilled, .bitcoin))
    #expect(try !Self.naming([both[0], ("origClientOrderId", "other")]).fits(Self.partlyFilled, .bitcoin))
    #expect(try Self.naming([("origClientOrderId", "former")]).fits(Self.partlyFilled, .bitcoin))
    var named = Self.partlyFilled
    named.detail.clientOrderID = ClientOrderID(7)
    #expect(try !Self.naming([("origClientOrderId", APINames.name(of: named.dot))]).fits(named, .bitcoin))
    #expect(throws: APIError.neither("origClientOrderId", "orderId")) { try Self.naming([]) }
  }
}
