import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// The gateway's conformance to the standards of HTTP, WebSocket and browsers, and its behaviour behind a proxy.
@Suite(.takesTurns) struct HTTPStandardTests {
  private func answer(to text: String, at address: Address) async throws -> RawAnswer {
    var answer: RawAnswer?
    try await HTTPTestClient.connect(to: address) { client in
      try await client.send(Array((text.replacing("\n", with: "\r\n") + "\r\n\r\n").utf8))
      answer = try await client.answer()
    }
    return try #require(answer)
  }

  @Test func answersHaveADateAndRefusalsNameTheMethods() async throws {
    #expect(HTTPDate.text(seconds: 1_000_000_000) == "Sun, 09 Sep 2001 01:46:40 GMT")
    try await withLonelyGateway { _, address throws in
      for (path, methods) in [
        ("/api/v3/order", "GET, POST, DELETE, HEAD"), ("/api/v3/order/test", "POST"), ("/metrics", "GET, HEAD"),
        ("/rialto/v1/events", "GET, HEAD"), ("/rialto/v1/demo/heal", "POST"),
      ] {
        let answer = try await answer(to: "PATCH \(path) HTTP/1.1\nHost: a", at: address)
        #expect(answer.status == 405 && answer.headers["allow"] == methods)
        #expect(answer.headers["date"]?.hasSuffix(" GMT") == true)
      }
    }
  }

  @Test func eachVersionHasItsRules() async throws {
    try await withLonelyGateway { _, address throws in
      for (rest, status) in [
        ("1.1", 400), ("1.1\nHost: a\nHost: b", 400), ("1.0", 200), ("1.0\nExpect: 100-continue", 200),
        ("1.1\nHost: a\nExpect: 100-continue", 100),
      ] {
        #expect(try await answer(to: "GET /api/v3/ping HTTP/\(rest)", at: address).status == status, "\(rest)")
      }
    }
  }

  @Test func anOfferOfAnotherProtocolIsDeclinedAndTheConnectionStays() async throws {
    try await withLonelyGateway { _, address throws in
      try await HTTPTestClient.connect(to: address) { client in
        let offer = "HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n"
        let requests = "GET /api/v3/ping \(offer)\r\nPOST /api/v3/order \(offer)Content-Length: 3\r\n\r\na=b"
        try await client.send(Array((requests + requests).utf8))
        for status in [200, 401, 200, 401] { #expect(try await client.answer().status == status) }
        #expect(try await client.upgrade("/ws").status == 101)
      }
    }
  }

  /// The answers are more than the system's buffers hold.
  @Test func aClientThatHasSentAllGetsAllAnswers() async throws {
    try await withLonelyGateway { _, address throws in
      try await HTTPTestClient.connect(to: address) { client in
        try await client.send(Array(String(repeating: "GET / HTTP/1.1\r\nHost: a\r\n\r\n", count: 100).utf8))
        client.finishSending()
        for _ in 0..<100 { #expect(try await client.answer().status == 200) }
        #expect(try await client.ends())
      }
    }
  }

  @Test func pagesReadWhatTheyMay() async throws {
    try await withLonelyGateway {
      $0.origins = ["https://desk.example:443"]
    } _: { _, address throws in
      let signed = "GET /api/v3/account HTTP/1.1\nHost: 127.0.0.1\nX-MBX-APIKEY: demo-7\nOrigin: "
      let trusted = try await answer(to: signed + "https://desk.example", at: address)
      #expect(trusted.body.contains("-1102"))
      #expect(trusted.headers["access-control-expose-headers"]?.contains("Retry-After") == true)
      let foreign = try await answer(to: signed + "https://other.example", at: address)
      #expect(foreign.body.contains("https://other.example") && foreign.body.contains("--http-origin"))
      for (path, method, status) in [("depth", "GET", 204), ("account", "GET", 405), ("order", "POST", 405)] {
        let asks = "Host: a\nOrigin: https://other.example\nAccess-Control-Request-Method: \(method)"
        #expect(try await answer(to: "OPTIONS /api/v3/\(path) HTTP/1.1\n\(asks)", at: address).status == status)
      }
    }
  }

  @Test func aProxyGivesNoOtherMachineTheDemoKeys() async throws {
    let request = "POST /api/v3/userDataStream HTTP/1.1\nHost: a\nX-MBX-APIKEY: demo-7\n"
    try await withLonelyGateway { gateway, address throws in
      for (header, status) in [
        ("X-Forwarded-For: 127.0.0.1, 198.51.100.4", 401), ("x-real-ip: 2001:db8::4", 401),
        (#"Forwarded: proto=https;For="[2001:db8::4]:80""#, 401), ("Forwarded: for=_hidden", 401),
        ("X-Forwarded-For: 127.0.0.1, ::1", 200), (#"Forwarded: for="[::1]:80";by=198.51.100.4"#, 200),
      ] {
        #expect(try await answer(to: request + header, at: address).status == status, "\(header)")
      }
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws-api/v3", "X-Real-IP: 198.51.100.4\r\n")
        try await client.say(#"{"method":"session.logon","params":{"apiKey":"demo-7"}}"#)
        #expect(try await client.frame().contains("--keys"))
      }
      await gateway.setKeys([AccountKey(key: "demo-7", secret: [1], account: AccountID(7), scopes: .read)])
      #expect(try await answer(to: request + "X-Real-IP: 198.51.100.4", at: address).status == 200)
    }
  }

  @Test func aSiteThatPointsItsNameHereGetsNoDemoKeys() async throws {
    let request = "GET /api/v3/account HTTP/1.1\nX-MBX-APIKEY: demo-7\nHost: "
    try await withLonelyGateway {
      $0.origins = ["https://desk.example:8443"]
    } _: { gateway, address throws in
      for host in ["other.example", "Other.Example.:80", "localhost.example", "127.0.0.1.example", "a.plan"] {
        #expect(try await answer(to: request + host, at: address).body.contains("Host header"), "\(host)")
      }
      for host in [
        "127.0.0.1:80", "[::ffff:127.0.0.1]:80", "localhost:80", "n1.localhost", "node", "desk.example", "a.lan",
        "a.test:80", "a.home.arpa", "a.svc.cluster.local.",
      ] {
        #expect(try await answer(to: request + host, at: address).body.contains("'signature'"), "\(host)")
      }
      #expect(try await answer(to: "GET /api/v3/ping HTTP/1.1\nHost: other.example", at: address).status == 200)
      try await HTTPTestClient.connect(to: address) { client in
        let handshake =
          "GET /ws-api/v3 HTTP/1.1\r\nHost: other.example\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
          + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
        try await client.send(Array(handshake.utf8))
        _ = try await client.answer()
        try await client.say(#"{"method":"session.logon","params":{"apiKey":"demo-7"}}"#)
        #expect(try await client.frame().contains("Host header"))
      }
      await gateway.setKeys([AccountKey(key: "demo-7", secret: [1], account: AccountID(7), scopes: .read)])
      #expect(try await answer(to: request + "other.example", at: address).body.contains("'signature'"))
    }
  }

  @Test func thePageWorksBelowAnyPath() {
    let page = String(decoding: Page.response.body, as: UTF8.self)
    #expect(page.contains("api/v3/") && !page.contains(/["`]\/(api|rialto|ws)|location\.origin/))
  }

  @Test func aWrongOpeningHandshakeIsRefused() async throws {
    let right =
      "GET /ws HTTP/1.1\nHost: a\nConnection: keep-alive, Upgrade\nUpgrade: WebSocket\nSec-WebSocket-Version: 13\n"
      + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="
    try await withLonelyGateway { _, address throws in
      #expect(try await answer(to: right, at: address).status == 101)
      for (part, wrong) in [(": 13", ": 12"), ("dGhl", ""), ("dGhl", "d!hl"), (", Upgrade", ""), ("/1.1", "/1.0")] {
        let answer = try await answer(to: right.replacing(part, with: wrong), at: address)
        #expect(answer.status == 400 && answer.headers["sec-websocket-version"] == "13", "\(part)")
      }
      #expect(try await answer(to: "GET /ws HTTP/1.1\nHost: a", at: address).body.contains("A proxy must"))
    }
  }

  @Test func aReservedCloseCodeIsAProtocolError() async throws {
    try await withLonelyGateway { _, address throws in
      for (code, answer) in [(1_004, 1_002), (1_014, 1_014), (1_100, 1_002), (2_999, 1_002), (3_000, 3_000)] {
        try await HTTPTestClient.connect(to: address) { client in
          _ = try await client.upgrade("/ws")
          try await client.frame([UInt8(code >> 8), UInt8(code & 255)], opcode: 8)
          #expect(try await client.frame() == "close \(answer) ")
        }
      }
    }
  }
}
