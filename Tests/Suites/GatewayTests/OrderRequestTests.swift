import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// The validation of a request for a new order, and which of several errors is reported.
@Suite(.takesTurns) struct OrderRequestTests {
  private static let now: UInt64 = 1_790_000_000_000

  /// - Parameter text: `side=BUY&type=LIMIT`.
  private static func request(_ text: String) throws(APIError) -> OrderRequest {
    let pairs = text.split(separator: "&").map { pair in
      let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      return (String(parts[0]), String(parts[1]))
    }
    return try OrderRequest(Parameters(pairs), .bitcoin, account: AccountID(7), nowMilliseconds: now)
  }

  private static func refusal(_ text: String) -> APIError? {
    do throws(APIError) {
      _ = try request(text)
      return nil
    } catch {
      return error
    }
  }

  @Test func aLimitOrderHasAPriceAndAQuantity() throws {
    let request = try Self.request(
      "side=BUY&type=LIMIT&timeInForce=GTC&quantity=0.5&price=64250.25&newClientOrderId=my-order-7"
        + "&timestamp=1789999999000&finalWithin=20")
    #expect(
      request.order
        == Order(
          instrument: Dot("0-1")!, account: AccountID(7), side: .buy, priceTicks: 6_425_025, quantityLots: 50_000_000,
          clientOrderID: ClientOrderID("my-order-7")!, clientTimeMilliseconds: 1_789_999_999_000))
    #expect(request.responseType == .full)
    #expect(request.finalWithinMilliseconds == 20)
  }

  @Test(arguments: [
    ("type=MARKET", OrderType.market, TimeInForce.goodTillCancel, false, OrderRequest.ResponseType.full),
    ("type=MARKET&timeInForce=FOK", .market, .fillOrKill, false, .full),
    ("type=LIMIT_MAKER&price=1", .limit, .goodTillCancel, true, .ack),
    ("type=STOP_LOSS&stopPrice=1", .stop, .goodTillCancel, false, .ack),
    ("type=STOP_LOSS_LIMIT&stopPrice=1&price=1&timeInForce=IOC", .stopLimit, .immediateOrCancel, false, .ack),
    ("type=LIMIT&price=1&timeInForce=GTD&goodTillDate=1790000000001", .limit, .goodTillDate, false, .full),
    ("type=LIMIT&price=1&timeInForce=GTC&newOrderRespType=RESULT", .limit, .goodTillCancel, false, .result),
  ])
  func typesAreTheBooks(
    _ text: String, _ type: OrderType, _ timeInForce: TimeInForce, _ postOnly: Bool,
    _ responseType: OrderRequest.ResponseType
  ) throws {
    let request = try Self.request("side=SELL&quantity=1&" + text)
    #expect(request.order.type == type)
    #expect(request.order.timeInForce == timeInForce)
    #expect(request.order.postOnly == postOnly)
    #expect(request.responseType == responseType)
    #expect(request.order.clientTimeMilliseconds == Self.now)
  }

  @Test(arguments: [
    ("type=TAKE_PROFIT&stopPrice=1", OrderType.stop, true, 0, Int64(100)),
    ("type=TAKE_PROFIT_LIMIT&stopPrice=1&trailingDelta=2000&price=1&timeInForce=GTC", .stopLimit, true, 2_000, 100),
    ("type=STOP_LOSS&trailingDelta=10.0", .stop, false, 10, 0),
  ])
  func aStopMayTakeProfitOrTrail(
    _ text: String, _ type: OrderType, _ isTakeProfit: Bool, _ basisPoints: Int, _ stopTicks: Int64
  ) throws {
    let order = try Self.request("side=SELL&quantity=1&" + text).order
    #expect(order.type == type && order.stopPriceTicks == stopTicks)
    #expect(order.protection == Protection(isTakeProfit: isTakeProfit, trailingBasisPoints: basisPoints))
  }

  @Test func datesMayBeInMicroseconds() throws {
    let text = "side=SELL&quantity=1&type=LIMIT&price=1&timeInForce=GTD&goodTillDate="
    #expect(try Self.request(text + "1790000000001000").order.expiry == Stamp(milliseconds: 1_790_000_000_001))
    #expect(Self.refusal(text + "1790000000000") == .invalid("goodTillDate"))
    #expect(Self.refusal(text + "9223372036854775807") == .invalid("goodTillDate"))
  }

  @Test func aClientsClockMayBeAhead() throws {
    let request = try Self.request("side=SELL&quantity=1&type=MARKET&timestamp=1790000000900")
    #expect(request.order.clientTimeMilliseconds == Self.now)
  }

  /// Each has everything but one thing.
  @Test(arguments: [
    ("type=MARKET&quantity=1", APIError.missing("side")),
    ("side=buy&type=MARKET&quantity=1", .side),
    ("side=BUY&quantity=1", .missing("type")),
    ("side=BUY&type=TRAILING_STOP&quantity=1", .orderType),
    ("side=BUY&type=TAKE_PROFIT&quantity=1", .neither("stopPrice", "trailingDelta")),
    ("side=BUY&type=TAKE_PROFIT_LIMIT&quantity=1&stopPrice=1&timeInForce=GTC", .missing("price")),
    ("side=BUY&type=MARKET&quantity=1&trailingDelta=100", .superfluous("trailingDelta")),
    ("side=BUY&type=STOP_LOSS&quantity=1&trailingDelta=0", .trailingDelta),
    ("side=BUY&type=STOP_LOSS&quantity=1&trailingDelta=9", .trailingDelta),
    ("side=BUY&type=STOP_LOSS&quantity=1&trailingDelta=2001", .trailingDelta),
    ("side=BUY&type=STOP_LOSS&quantity=1&trailingDelta=65636", .trailingDelta),
    ("side=BUY&type=STOP_LOSS&quantity=1&trailingDelta=10.5", .trailingDelta),
    ("side=BUY&type=MARKET", .missing("quantity")),
    ("side=BUY&type=MARKET&quoteOrderQty=100&quantity=1", .superfluous("quoteOrderQty")),
    ("side=BUY&type=MARKET&quoteOrderQty=0", .notional),
    ("side=BUY&type=MARKET&quoteOrderQty=500000000", .notional),
    ("side=BUY&type=MARKET&quoteOrderQty=1.00000000001", .tooPrecise("quoteOrderQty")),
    ("side=BUY&type=MARKET&quoteOrderQty=-1", .illegal("quoteOrderQty", range: Decimal.range)),
    ("side=BUY&type=LIMIT&timeInForce=GTC&quantity=1&price=1&quoteOrderQty=100", .superfluous("quoteOrderQty")),
    ("side=BUY&type=MARKET&quantity=1&price=1", .superfluous("price")),
    ("side=BUY&type=MARKET&quantity=1&stopPrice=1", .superfluous("stopPrice")),
    ("side=BUY&type=MARKET&quantity=1&timeInForce=GTC", .combination),
    ("side=BUY&type=STOP_LOSS&quantity=1", .neither("stopPrice", "trailingDelta")),
    ("side=BUY&type=STOP_LOSS&quantity=1&stopPrice=1&timeInForce=GTC", .superfluous("timeInForce")),
    ("side=BUY&type=LIMIT&quantity=1&price=1", .missing("timeInForce")),
    ("side=BUY&type=LIMIT&quantity=1&price=1&timeInForce=DAY", .timeInForce),
    ("side=BUY&type=LIMIT&quantity=1&timeInForce=GTC", .missing("price")),
    ("side=BUY&type=LIMIT&quantity=1&price=1&timeInForce=GTD", .missing("goodTillDate")),
    ("side=BUY&type=LIMIT&quantity=1&price=1&timeInForce=GTC&goodTillDate=1", .superfluous("goodTillDate")),
    ("side=BUY&type=LIMIT_MAKER&quantity=1&price=1&timeInForce=IOC", .combination),
    ("side=BUY&type=LIMIT&quantity=1&price=1&timeInForce=IOC&icebergQty=1", .combination),
    ("side=BUY&type=MARKET&quantity=1&selfTradePreventionMode=TRANSFER", .selfTradeMode),
    ("side=BUY&type=MARKET&quantity=1&newOrderRespType=ALL", .invalid("newOrderRespType")),
    ("side=BUY&type=MARKET&quantity=1&finalWithin=10001", .invalid("finalWithin", above: 10_000, "ms")),
    (
      "side=BUY&type=MARKET&quantity=1&newClientOrderId=1234567890123456789012345678901234567",
      .invalid("newClientOrderId", above: 36, "bytes")
    ),
    ("side=BUY&type=MARKET&quantity=1e3", .illegal("quantity", range: Decimal.range)),
    ("side=BUY&type=MARKET&quantity=-1", .illegal("quantity", range: Decimal.range)),
    ("side=BUY&type=MARKET&quantity=0", .lotSize),
    ("side=BUY&type=MARKET&quantity=0.000000001", .lotSize),
    ("side=BUY&type=MARKET&quantity=46116860185", .lotSize),
    ("side=BUY&type=LIMIT&quantity=1&price=0&timeInForce=GTC", .priceFilter),
    ("side=BUY&type=LIMIT&quantity=1&price=0.001&timeInForce=GTC", .priceFilter),
    ("side=BUY&type=STOP_LOSS&quantity=1&stopPrice=0", .priceFilter),
    ("side=BUY&type=LIMIT&quantity=1000000000&price=10000000000&timeInForce=GTC", .notional),
    ("side=BUY&type=LIMIT&quantity=1&price=1&timeInForce=GTC&icebergQty=2", .icebergQuantity),
    ("side=BUY&type=LIMIT&quantity=1&price=1&timeInForce=GTC&icebergQty=0.00099999", .icebergParts),
  ])
  func aFlawIsTold(_ text: String, _ error: APIError) { #expect(Self.refusal(text) == error) }

  @Test func parametersComeBeforeTheGrid() {
    let offGrid = "side=BUY&type=LIMIT&quantity=0&price=0.001&timeInForce=GTC"
    #expect(Self.refusal(offGrid) == .priceFilter)
    #expect(Self.refusal(offGrid + "&finalWithin=x") == .illegal("finalWithin", range: Parameters.integerRange))
  }
}
