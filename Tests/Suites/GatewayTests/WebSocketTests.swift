import NIOCore
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// WebSockets, with valid and invalid client behaviour.
@Suite(.takesTurns) struct WebSocketTests {
  /// Libraries open their sockets on connections that have carried HTTP.
  @Test func anyRequestMayBeTheUpgrade() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        for _ in 0..<2 {
          try await client.request("GET /api/v3/ping")
          #expect(try await client.answer().status == 200)
        }
        let answer = try await client.upgrade("/ws/0")
        #expect(answer.status == 101)
        #expect(answer.headers["sec-websocket-accept"] == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
        try await client.say(#"{"method":"LIST_SUBSCRIPTIONS","id":3}"#)
        #expect(try await client.frame() == #"{"result":[],"id":3}"#)
      }
    }
  }

  @Test func anIdleSocketIsCheckedOnlyWhenItsPingIsDue() async throws {
    func visits(_ gateway: isolated Gateway, afterSeconds seconds: Int64) -> Int {
      // This one finds out when the socket needs the next.
      gateway.listener.check(.now())
      let before = gateway.listener.visits
      gateway.listener.check(.now() + .seconds(seconds))
      return gateway.listener.visits - before
    }
    try await withLonelyGateway { gateway, address in
      try await HTTPTestClient.connect(to: address) { client in
        #expect(try await client.upgrade("/ws-api/v3").status == 101)
        // The answer shows that the socket has taken over from HTTP.
        try await client.say(#"{"method":"ping","id":3}"#)
        _ = try await client.frame()
        #expect(await visits(gateway, afterSeconds: 0) == 0)
        #expect(await visits(gateway, afterSeconds: WebSocket.pingSeconds) == 1)
      }
    }
  }

  @Test func anUpgradeThatIsRefusedEnds() async throws {
    try await withLonelyGateway { _, address in
      for (path, headers, status) in [
        ("/nothing", "", 404), ("/ws-api/v4", "", 404), ("/ws-api/v3", "Origin: https://other.example\r\n", 403),
        ("/stream/" + String(repeating: "a/", count: 1_025), "", 400),
      ] {
        try await HTTPTestClient.connect(to: address) { client in
          let answer = try await client.upgrade(path, headers)
          #expect(answer.status == status)
          #expect(try await client.ends())
        }
      }
    }
  }

  @Test(arguments: [
    (#"{"method":"SUBSCRIBE","params":["btcusd@trade"],"id":"a7"}"#, #"{"result":null,"id":"a7"}"#),
    (#"{"method":"UNSUBSCRIBE","params":["btcusd@trade"]}"#, #"{"result":null,"id":null}"#),
    (#"{"method":"GET_PROPERTY","params":["combined"],"id":5}"#, #"{"result":true,"id":5}"#),
    (#"{"method":"NONSENSE","id":6}"#, #"{"error":{"code":2,"msg":"Invalid request: unknown method"},"id":6}"#),
    (
      #"{"method":"LIST_SUBSCRIPTIONS","id":1.5}"#,
      #"{"error":{"code":2,"msg":"Invalid request: id must be an integer, a string or null"},"id":null}"#
    ),
    (
      #"{"method":"SUBSCRIBE","params":["btcusd@trade","btcusd@blockTrade"],"id":9}"#,
      #"{"error":{"code":2,"msg":"Invalid request: no such stream: btcusd@blockTrade"},"id":9}"#
    ),
    ("[1]", #"{"error":{"code":2,"msg":"Invalid request: no JSON object"},"id":null}"#),
    (
      #"{"method":"SUBSCRIBE","params":[7],"id":8}"#,
      #"{"error":{"code":2,"msg":"Invalid request: params must be a list of streams"},"id":8}"#
    ),
  ])
  func controlMessagesAreAnswered(message: String, answer: String) async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/stream?streams=0")
        try await client.say(message)
        #expect(try await client.frame() == answer)
      }
    }
  }

  @Test func whatIsNoTextOrTooLongCloses() async throws {
    try await withLonelyGateway { _, address in
      for (payload, opcode, close) in [
        ([1, 2], 2, "1003 text only"), (Array(repeating: 97, count: 65_537), 1, "1009 "), ([], 0, "1002 "),
        ([], 5, "1002 "),
        ([3, 232], 8, "1000 "), ([255], 1, "1007 "), ([3], 8, "1002 "), ([3, 231], 8, "1002 "), ([3, 237], 8, "1002 "),
      ] as [([UInt8], UInt8, String)] {
        try await HTTPTestClient.connect(to: address) { client in
          _ = try await client.upgrade("/ws")
          try await client.frame([104, 105], opcode: 9)
          #expect(try await client.frame() == "pong hi")
          try await client.frame(payload, opcode: opcode)
          #expect(try await client.frame() == "close \(close)")
          #expect(try await client.ends())
        }
      }
    }
  }

  @Test func callsAreAnsweredOverOneSocket() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws-api/v3?returnRateLimits=false")
        // In fragments, with a ping between them.
        try await client.frame(Array(#"{"id":"x1","met"#.utf8), isLast: false)
        try await client.frame([], opcode: 9)
        try await client.frame(Array(#"hod":"v3/ping"}"#.utf8), opcode: 0)
        #expect(try await client.frame() == "pong ")
        #expect(try await client.frame() == #"{"id":"x1","status":200,"result":{}}"#)
        try await client.say(#"{"id":2,"method":"ping","params":{"returnRateLimits":true}}"#)
        let limits = #"[{"rateLimitType":"REQUEST_WEIGHT","interval":"MINUTE","intervalNum":1,"limit":1200000,"count":"#
        #expect(try await client.frame().hasPrefix(#"{"id":2,"status":200,"result":{},"rateLimits":"# + limits))
        try await client.say("hello")
        #expect(
          try await client.frame()
            == #"{"id":null,"status":400,"error":{"code":-1135,"msg":"Invalid JSON Request"}}"#)
        try await client.say(#"{"method":"userDataStream.subscribe"}"#)
        #expect(try await client.frame().hasPrefix(#"{"id":null,"status":401,"error":{"code":-2014"#))
      }
    }
  }

  @Test(arguments: [
    ("/stream", #"{"stream":"!serverShutdown","data":{"e":"serverShutdown","E":"#),
    ("/ws-api/v3", #"{"event":{"e":"serverShutdown","E":"#),
  ])
  func aStopIsToldBeforeItCloses(path: String, notice: String) async throws {
    try await withLonelyGateway(stops: false) { gateway, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade(path)
        async let stopped: Void = gateway.stop()
        #expect(try await client.frame().hasPrefix(notice))
        #expect(try await client.frame() == "close 1001 ")
        #expect(try await client.ends())
        await stopped
      }
    }
  }
}
