import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// The HTTP listener, with valid and invalid requests.
@Suite(.takesTurns) struct HTTPListenerTests {
  @Test func pipelinedRequestsAreAnsweredInTheirOrder() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        let paths = ["/api/v3/ping", "/nothing", "/api/v3/time", "/dapi/v1/exchangeInfo", "/api/v3/ping?a=b"]
        for path in paths { try await client.request("GET \(path)") }
        var bodies: [String] = []
        for _ in paths { bodies.append(try await client.answer().body) }
        #expect(bodies[0] == "{}")
        #expect(bodies[1] == #"{"code":-1020,"msg":"This operation is not supported."}"#)
        #expect(bodies[2].hasPrefix(#"{"serverTime":1"#))
        #expect(bodies[3...] == [#"{"symbols":[]}"#, "{}"])
      }
    }
  }

  /// In which requests are counted.
  private static var minute: UInt64 { NodeClock.machine.nowMilliseconds / 60_000 }

  @Test func answersSayWhatClientsRead() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        let minute = Self.minute
        // The count begins again with each minute.
        func counts(_ count: Int, _ answer: RawAnswer) -> Bool {
          guard let used = answer.headers["x-mbx-used-weight-1m"].flatMap({ Int($0) }) else { return false }
          return Self.minute == minute ? used == count : used <= count
        }
        try await client.request("GET /api/v3/ping")
        var answer = try await client.answer()
        #expect(answer.status == 200)
        #expect(answer.headers["content-type"] == "application/json")
        #expect(counts(1, answer), "\(answer.headers)")
        #expect(answer.headers["access-control-allow-origin"] == "*")
        try await client.request("PATCH /api/v3/order")
        answer = try await client.answer()
        #expect(answer.status == 405)
        #expect(counts(2, answer), "\(answer.headers)")
        try await client.request("GET /rialto/v1/ready")
        #expect(try await client.answer().status == 503)
      }
    }
  }

  /// The first flaw counts: path, key, signature, time.
  @Test func signedRequestsAreCheckedInOrder() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        let right =
          "symbol=BTCUSD&timestamp=1790000000000&recvWindow=5000"
          + "&signature=2d0d46b451fe61a153e539f7cb8e1f888b6f2f2302b2653e9e427cf1522c322c"
        let cases: [(path: String, key: String, answer: String)] = [
          ("/api/v3/noOrders", "", "404 -1020"),
          ("/api/v3/openOrders?\(right)", "", "401 -2014"),
          ("/api/v3/openOrders?\(right)", "me", "401 -2015"),
          ("/api/v3/openOrders?a=b", "demo-7", "400 -1102"),
          ("/api/v3/openOrders?a=b&\(right)", "demo-7", "400 -1022"),
          // Right but for its time, which has long passed.
          ("/api/v3/openOrders?\(right)", "demo-7", "400 -1021"),
        ]
        for (path, key, expected) in cases {
          try await client.request("GET \(path)", key.isEmpty ? "" : "X-MBX-APIKEY: \(key)\r\n")
          let answer = try await client.answer()
          #expect("\(answer.status) \(answer.body.dropFirst(8).prefix(5))" == expected)
        }
      }
    }
  }

  @Test func whatIsTooLongOrNoHTTPIsAnsweredAndEnds() async throws {
    let long = String(repeating: "a", count: 70_000)
    let chunk = "8000\r\n\(long.prefix(0x8000))\r\n"
    let cases: [(String, Int)] = [
      ("GET /api/v3/ping HTTP/1.1\r\nX: \(long.prefix(16_500))\r\n\r\n", 431),
      ("GET /api/v3/ping?\(long.prefix(16_500)) HTTP/1.1\r\n\r\n", 431),
      ("POST /api/v3/order HTTP/1.1\r\nContent-Length: 70000\r\n\r\n\(long)", 413),
      ("POST /api/v3/order HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n\(chunk)\(chunk)\(chunk)", 413),
      ("hello\r\n\r\n", 400),
    ]
    try await withLonelyGateway { _, address in
      for (text, status) in cases {
        try await HTTPTestClient.connect(to: address) { client in
          // What came before it is answered first.
          try await client.request("GET /api/v3/ping")
          try await client.send(Array(text.utf8))
          #expect(try await client.answer().status == 200)
          let answer = try await client.answer()
          #expect(answer.status == status)
          #expect(answer.headers["connection"] == "close")
          #expect(answer.headers["x-mbx-used-weight-1m"] != nil)
          #expect(try await client.ends())
        }
      }
    }
  }

  @Test func requestsBeyondTheLimitAreRefused() async throws {
    try await withLonelyGateway {
      $0.requestsPerMinute = 2
    } _: { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        for _ in 0..<3 { try await client.request("GET /api/v3/ping") }
        // A minute may end between them.
        let statuses = [try await client.answer().status, try await client.answer().status]
        let last = try await client.answer()
        #expect(statuses == [200, 200])
        guard last.status != 200 else { return }
        #expect(last.status == 429)
        #expect(last.body.contains("current limit is 2 request weight per 1 MINUTE."))
        #expect((1...60).contains(Int(last.headers["retry-after"] ?? "") ?? 0))
      }
    }
  }

  @Test func pagesOfOthersMayNotSign() async throws {
    try await withLonelyGateway {
      $0.origins = ["https://desk.example"]
    } _: { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        for (origin, status, code) in [
          ("http://127.0.0.1", 204, "-1102"), ("https://desk.example", 204, "-1102"),
          ("https://other.example", 405, "-2015"),
          ("null", 405, "-2015"),
        ] {
          try await client.request("OPTIONS /api/v3/order", "Origin: \(origin)\r\n")
          let preflight = try await client.answer()
          #expect(preflight.status == status)
          #expect(preflight.headers["access-control-allow-origin"] == (status == 204 ? origin : nil))
          try await client.request("GET /api/v3/openOrders", "Origin: \(origin)\r\nX-MBX-APIKEY: demo-7\r\n")
          #expect(try await client.answer().body.contains(code))
        }
      }
      // A name that leads here may be anybody's.
      try await HTTPTestClient.connect(to: address) { client in
        let text = "POST /api/v3/order HTTP/1.1\r\nHost: other.example\r\nOrigin: http://other.example\r\n\r\n"
        try await client.send(Array(text.utf8))
        #expect(try await client.answer().body.contains("-2015"))
      }
    }
  }

  @Test func demoKeysAreForLoopbackOnly() async throws {
    try await withLonelyGateway(on: "0.0.0.0") { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        try await client.request("POST /api/v3/userDataStream", "X-MBX-APIKEY: demo-7\r\n")
        #expect(try await client.answer().status == 401)
      }
    }
  }

  @Test func listenKeysBelongToTheirOwner() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        func ask(_ method: String, _ query: String = "", by key: String = "demo-7") async throws -> String {
          try await client.request("\(method) /api/v3/userDataStream\(query)", "X-MBX-APIKEY: \(key)\r\n")
          return try await client.answer().body
        }
        let answer = try await ask("POST")
        let name = String(answer.dropFirst(14).dropLast(2))
        #expect(name.utf8.count == 64)
        #expect(try await ask("POST") == answer)
        #expect(try await ask("PUT", "?listenKey=\(name)") == "{}")
        #expect(try await ask("PUT", "?listenKey=\(name)", by: "demo-8").contains("-1125"))
        #expect(try await ask("DELETE", "?listenKey=\(name)") == "{}")
        #expect(try await ask("DELETE", "?listenKey=\(name)").contains("-1125"))
        #expect(try await ask("PUT").contains("-1102"))
      }
    }
  }
}
