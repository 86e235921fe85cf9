import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// An answer names every part of its request that had no effect.
@Suite(.takesTurns) struct WarningTests {
  @Test(arguments: ["/api/v3/ping", "/rialto/v1/live", "/rialto/v1/events", "/sapi/v1/margin/allPairs", "/"])
  func everyKindOfRouteNamesWhatItHasNotRead(path: String) async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        try await client.request("GET \(path)?limt=5&empty=&a%0D%0Ab=1&%zz=1&signature=1", body: "inBody=1")
        let warning = try #require(try await client.answer().headers["x-rialto-warning"])
        for name in ["limt", "empty", "a??b", "%zz", "signature", "inBody"] { #expect(warning.contains("'\(name)'")) }
      }
    }
  }

  @Test func aPlainAnswerHasBothWeightsAndNoWarning() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        for path in ["ping", "account?omitZeroBalances=true"] {
          try await client.request("GET /api/v3/\(path)")
          let headers = try await client.answer().headers
          let weight: String = try #require(headers["x-mbx-used-weight"])
          #expect(weight == headers["x-mbx-used-weight-1m"])
          #expect(headers["x-rialto-warning"] == nil)
        }
      }
    }
  }

  @Test func aRepeatAndALoweredLimitAreNamed() throws {
    let parameters = Parameters([("limit", "5000"), ("limit", "1")])
    #expect(try parameters.limit() == 1_000)
    let warning = try #require(parameters.warnings().header)
    #expect(warning.contains("maximum of 1000") && warning.contains("the first value counts"))
  }

  @Test func warningsFitIntoAProxysBuffer() throws {
    let parameters = Parameters()
    for _ in 0..<100 { parameters.warn(String(repeating: "x", count: 1_000)) }
    let warning = try #require(parameters.warnings().header)
    #expect(warning.utf8.count < 3_000 && warning.hasSuffix("left out."))
  }

  @Test(arguments: [
    ("/ws-api/v3", #"{"method":"ping","params":{"limt":5}}"#, #""warnings":["Parameter 'limt'"#),
    ("/ws-api/v3", #"{"method":"session.status","params":{"apiKey":"a"}}"#, #""warnings":["Parameter 'apiKey'"#),
    ("/ws-api/v3", #"{"method":"ping","param":{}}"#, #""warnings":["Parameter 'param'"#),
    ("/ws-api/v3", #"{"method":"order.cancel","params":{},"params":{}}"#, "'params' sent when not required"),
    ("/ws-api/v3", #"{"jsonrpc":"2.0","method":"order.cancel"}"#, #""warnings":["Parameter 'jsonrpc'"#),
    ("/ws", #"{"method":"SUBSCRIBE","param":["a@trade"]}"#, #""warnings":["Parameter 'param'"#),
    ("/ws", #"{"method":"LIST_SUBSCRIPTIONS","params":["a"]}"#, #""warnings":["Parameter 'params'"#),
    ("/ws", #"{"method":"SUBSCRIBE","params":"a@trade"}"#, "params must be a list"),
  ])
  func socketsNameWhatTheyHaveNotRead(path: String, message: String, text: String) async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        let head = try await client.upgrade(path + "?streams=0&returnRateLimits=false")
        let unread = path == "/ws" ? "returnRateLimits" : "streams"
        #expect(head.headers["x-rialto-warning"] == "Parameter '\(unread)' was ignored: this request does not use it.")
        try await client.say(message)
        #expect(try await client.frame().contains(text))
      }
    }
  }
}
