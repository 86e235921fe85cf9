import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// A WebSocket for an account's events always reports an unknown key or an exceeded limit.
@Suite(.takesTurns) struct SocketAccountTests {
  @Test(arguments: [String(repeating: "k", count: 64), "short"]) func anUnknownListenKeyIsTold(
    name: String
  )
    async throws
  {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws/\(name)")
        #expect(try await client.frame().hasPrefix(#"{"e":"listenKeyExpired""#))
        #expect(try await client.frame().hasPrefix("close 1008 no such listen key"))
      }
    }
  }

  @Test func otherStreamsOutlastAnUnknownListenKey() async throws {
    let name = String(repeating: "k", count: 64)
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/stream?streams=btcusd@trade/\(name)")
        #expect(try await client.frame().hasPrefix(#"{"stream":"\#(name)","data":{"e":"listenKeyExpired""#))
        try await client.say(#"{"method":"SUBSCRIBE","params":["\#(name)"],"id":1}"#)
        #expect(try await client.frame().contains("no such stream or listen key"))
      }
    }
  }

  @Test func aLimitSaysWhenToComeAgain() async throws {
    try await withLonelyGateway {
      $0.requestsPerMinute = 1
    } _: { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws-api/v3")
        // A minute may end in between.
        var answer = ""
        for _ in 0..<3 where !answer.contains("429") {
          try await client.say(#"{"method":"ping"}"#)
          answer = try await client.frame()
        }
        let times = try #require(answer.firstMatch(of: /"data":\{"serverTime":(\d+),"retryAfter":(\d+)\}/))
        #expect((1...60_000).contains((Int(times.2) ?? 0) - (Int(times.1) ?? 0)))
      }
    }
  }

  @Test func anOrderIsToldItsAccountsLimitEvenIfItFails() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws-api/v3")
        var answer: String
        // On a busy machine a request can be too old when it arrives.
        repeat {
          let time = NodeClock.machine.nowMilliseconds
          let payload = Array("apiKey=demo-7&recvWindow=60000&timestamp=\(time)".utf8)
          let signature = HMAC(secret: Array("demo-7".utf8)).code(of: [payload[...]])
          let parameters = #"{"apiKey":"demo-7","recvWindow":60000,"timestamp":\#(time),"signature":"\#(signature)"}"#
          try await client.say(#"{"method":"order.place","params":\#(parameters)}"#)
          answer = try await client.frame()
        } while answer.contains("outside of the recvWindow")
        #expect(answer.contains(#""rateLimits":[{"rateLimitType":"ORDERS""#), "\(answer)")
      }
    }
  }

  @Test func whatASessionCannotDoIsNamed() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws-api/v3")
        for (request, word) in [
          (#""session.status","params":{"colour":1}"#, "'colour'"), (#""ping","params":[1]"#, "'params'"),
          (#""ping","params":{"returnRateLimits":"no"}"#, "'returnRateLimits'"),
          (#""userDataStream.unsubscribe","params":{"subscriptionId":3}"#, "-2036"),
        ] {
          try await client.say(#"{"method":\#(request)}"#)
          #expect(try await client.frame().contains(word), "\(request)")
        }
      }
    }
  }
}
