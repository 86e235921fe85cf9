import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// A request is either executed exactly as given, or refused with the name of the unsupported part.
@Suite(.takesTurns) struct CallRefusalTests {
  @Test(arguments: [
    "strategyId", "strategyType", "pegPriceType", "pegOffsetType", "pegOffsetValue", "stopprice",
  ])
  func ordersRefuseWhatTheyWouldDrop(name: String) {
    let parameters = Parameters([("symbol", "BTCUSD"), ("timestamp", "1"), (name, "1")])
    for operation in [Operation.placeOrder, .testOrder, .cancelReplace] {
      #expect(throws: APIError.superfluous(name)) { try operation.check(parameters) }
    }
  }

  @Test func readsPassOverNamesThatMeanNothing() {
    #expect(throws: Never.self) { try Operation.depth.check(Parameters([("symbol", "BTCUSD"), ("_", "17")])) }
  }

  @Test(arguments: [
    ("/api/v3/trades?symbol=BTCUSD&startTime=1", "", 400, "Parameter 'startTime' sent when not required."),
    ("/api/v3/ticker/price?symbol=A&symbols=B", "", 400, "Send either 'symbol' or 'symbols'."),
    ("/api/v3/ticker/price?symbolStatus=OPEN", "", 400, "Invalid symbolStatus."),
    ("/api/v3/ticker/24hr?type=SMALL", "", 400, "parameter 'type'"),
    ("/api/v3/ticker?windowSize=8d", "", 400, "parameter 'windowSize'"),
    ("/api/v3/ticker/tradingDay?timeZone=15", "", 400, "parameter 'timeZone'"),
    ("/api/v3/exchangeInfo?permissions=ALL", "", 400, "parameter 'permissions'"),
    ("/api/v3/exchangeInfo?showPermissionSets=no", "", 400, "parameter 'showPermissionSets'"),
    ("/api/v3/time", "X-MBX-TIME-UNIT: NANOSECOND\r\n", 400, "parameter 'X-MBX-TIME-UNIT'"),
    ("/api/v3/time", "Accept: application/sbe\r\n", 406, "no binary encoding"),
    ("/api/v3/orderList/opo", "", 404, "Rialto has no OPO or OPOCO lists: /api/v3/orderList/opo"),
    ("/sapi/v1/margin/account", "", 404, "margin or sub-accounts: /sapi/v1/margin/account"),
    ("/sapi/v1/asset/tradeFee", "", 401, "-2014"),
    ("/sapi/v1/system/status", "", 200, #"{"status":1,"msg":"system_maintenance""#),
  ])
  func requestsAreRefusedByName(path: String, headers: String, status: Int, text: String) async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        try await client.request("GET \(path)", headers)
        let answer = try await client.answer()
        #expect(answer.status == status && answer.body.contains(text), "\(answer)")
      }
    }
  }

  @Test(arguments: [
    ("/ws/btcusd@blockTrade", "No such stream: btcusd@blockTrade"),
    ("/stream?streams=btcusd@kline_1d@+08:00/BTCUSD@trade", "No such stream: BTCUSD@trade"),
    ("/ws?timeUnit=SECOND", "'timeUnit'"), ("/ws-api/v3?responseFormat=sbe", "no binary encoding"),
    ("/ws-api/v3?sbeSchemaId=3", "'sbeSchemaId'"),
  ])
  func addressesOfSocketsAreRefusedByName(path: String, text: String) async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        let answer = try await client.upgrade(path)
        #expect(answer.status >= 400 && answer.body.contains(text), "\(answer)")
      }
    }
  }

  @Test func methodsAreRefusedByName() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws-api/v3")
        try await client.say(#"{"id":1,"method":"sor.order.place"}"#)
        #expect(try await client.frame().contains("Rialto has no smart order routing: sor.order.place"))
        try await client.say(#"{"id":2,"method":"depth","params":{"symbol":"BTCUSD","fromId":5}}"#)
        #expect(try await client.frame().contains("Parameter 'fromId' sent when not required."))
      }
    }
  }

  @Test func aRefusedNumberIsOutsideTheRangeThatTheRefusalNames() {
    let parameters = Parameters([("timestamp", "1790000000000.5"), ("fromId", "9223372036854775808")])
    #expect(throws: APIError.illegal("timestamp", range: "^[0-9]{1,20}$")) { try parameters.time("timestamp") }
    #expect(throws: APIError.overflow("fromId")) { try parameters.integer("fromId") }
  }
}
