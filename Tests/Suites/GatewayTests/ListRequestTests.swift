import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// The validation of a request for a new order list, and which error is reported.
@Suite(.takesTurns) struct ListRequestTests {
  private static let oco =
    "side=SELL&quantity=1&aboveType=LIMIT_MAKER&abovePrice=70&belowType=STOP_LOSS&belowStopPrice=55"
  private static let deprecated = "side=SELL&quantity=1&price=70&stopPrice=55"
  private static let working =
    "workingType=LIMIT&workingSide=BUY&workingPrice=60&workingQuantity=1&workingTimeInForce=GTC"
    + "&pendingSide=SELL&pendingQuantity=1"
  private static let oto = working + "&pendingType=MARKET"
  private static let otoco =
    working + "&pendingAboveType=TAKE_PROFIT&pendingAboveStopPrice=70&pendingBelowType=STOP_LOSS"
    + "&pendingBelowTrailingDelta=150"

  /// - Parameter changes: to a good request. An empty value removes a parameter.
  private static func request(_ form: ListForm, _ changes: String = "") throws(APIError) -> ListRequest {
    let good =
      switch form {
      case .oco: oco
      case .deprecatedOCO: deprecated
      case .oto: oto
      case .otoco: otoco
      }
    var seen: Set<Substring> = []
    var pairs: [(String, String)] = []
    for pair in "\(changes)&\(good)".split(separator: "&") {
      let parts = pair.split(separator: "=")
      if seen.insert(parts[0]).inserted, parts.count == 2 { pairs.append((String(parts[0]), String(parts[1]))) }
    }
    return try ListRequest(Parameters(pairs), form, .bitcoin, account: AccountID(7), nowMilliseconds: 1_000)
  }

  @Test func aBracketHasItsWorkingOrderAndThenItsStop() throws {
    let request = try Self.request(.otoco, "listClientOrderId=l&pendingAboveClientOrderId=a")
    let orders = request.list.orders
    #expect(request.list.kind == .otoco && request.list.clientID == ClientOrderID("l") && request.responseType == .full)
    #expect(orders.map(\.side) == [.buy, .sell, .sell] && orders.map(\.type) == [.limit, .stop, .stop])
    #expect(orders.map(\.protection.trailingBasisPoints) == [0, 150, 0])
    #expect(orders.map(\.protection.isTakeProfit) == [false, false, true])
    #expect(orders.map(\.clientOrderID.description) == ["", "", "a"])
  }

  @Test func theDeprecatedRouteGivesTheSameList() throws {
    #expect(try Self.request(.deprecatedOCO).list == Self.request(.oco).list)
    let old = "stopLimitPrice=54&stopLimitTimeInForce=GTC&stopIcebergQty=0.5&trailingDelta=10&limitClientOrderId=a"
    let new =
      "belowType=STOP_LOSS_LIMIT&belowPrice=54&belowTimeInForce=GTC&belowIcebergQty=0.5&belowTrailingDelta=10"
      + "&aboveClientOrderId=a"
    #expect(try Self.request(.deprecatedOCO, old).list == Self.request(.oco, new).list)
  }

  private static let flaws: [(ListForm, String, Int, String)] = [
    (.oco, "aboveType=LIMIT", -1158, "not supported in OCO"), (.oco, "belowType=MARKET", -1158, ""),
    (.oco, "belowType=LIMIT_MAKER", -1168, ""), (.oco, "aboveType=OTHER", -1116, ""),
    (.oco, "side=BUY", -1165, ""), (.oco, "aboveType=STOP_LOSS&belowType=LIMIT_MAKER", -1166, ""),
    (.oco, "side=BUY&aboveType=STOP_LOSS", -1196, ""), (.oco, "aboveType=STOP_LOSS_LIMIT", -1197, ""),
    (.oco, "side=BUY&aboveType=TAKE_PROFIT&belowType=LIMIT_MAKER", -1198, ""),
    (.oco, "belowType=TAKE_PROFIT", -1199, ""),
    (.oco, "belowType=STOP_LOSS_LIMIT&belowPrice=54&belowTimeInForce=IOC&belowIcebergQty=1", -1160, "belowIcebergQty"),
    (.oco, "belowType=STOP_LOSS_LIMIT&belowPrice=54&belowTimeInForce=GTD", -1115, ""),
    (.oco, "belowStopPrice=", -1102, "'belowStopPrice' or 'belowTrailingDelta'"),
    (.oco, "abovePrice=", -1102, "'abovePrice'"), (.oco, "belowPrice=54", -1106, "'belowPrice'"),
    (.oco, "aboveTrailingDelta=100", -1106, "'aboveTrailingDelta'"),
    (.oco, "belowTrailingDelta=9", -1013, "TRAILING_DELTA"), (.oco, "abovePrice=70.001", -1013, "PRICE_FILTER"),
    (.oco, "quantity=0", -1013, "LOT_SIZE"), (.oco, "belowStopPrice=70", -2010, "relationship of the prices"),
    (.oco, "aboveClientOrderId=a&belowClientOrderId=a", -2010, "Duplicate"),
    (.oco, "aboveClientOrderId=a&listClientOrderId=a", -2010, "Duplicate"),
    (.deprecatedOCO, "stopLimitPrice=54", -1128, "together"), (.deprecatedOCO, "stopLimitTimeInForce=GTC", -1128, ""),
    (.deprecatedOCO, "side=BUY", -2010, "relationship of the prices"),
    (.oto, "workingType=MARKET", -1116, ""), (.oto, "workingTimeInForce=", -1102, "'workingTimeInForce'"),
    (.oto, "pendingQuantity=", -1102, "'pendingQuantity'"), (.oto, "pendingSide=LONG", -1117, ""),
    (.otoco, "pendingBelowType=", -1102, "'pendingBelowType'"), (.otoco, "pendingSide=BUY", -1196, ""),
    (.otoco, "pendingBelowStopPrice=71", -2010, "relationship of the prices"),
  ]

  @Test(arguments: flaws) func aFlawIsTold(form: ListForm, changes: String, code: Int, text: String) {
    let error = #expect(throws: APIError.self) { try Self.request(form, changes) }
    #expect(error?.status == 400 && error?.code == code, "\(error?.message ?? "")")
    #expect(text.isEmpty || error?.message.contains(text) == true, "\(error?.message ?? "")")
  }

  @Test func theOrdersOfAListCountAllOrNotAtAll() {
    var counter = WindowCounter<Int>(seconds: 1 << 40, limit: 5)
    #expect([3, 3, 2, 1].map { counter.count(7, by: $0) } == [3, nil, 5, nil])
  }
}
