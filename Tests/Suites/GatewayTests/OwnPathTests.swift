import Primitives
import RialtoClient
import Synchronization
import TestSupport
import Testing

@testable import Gateway

/// The web page, the metrics and `/rialto/v1`, in the cases that need no node.
@Suite(.takesTurns, .timeLimit(.minutes(30))) struct OwnPathTests {
  private final class Recorder: DemoCluster {
    let actions = Mutex<[DemoAction]>([])

    func nodes() -> [DemoNode] { [DemoNode(name: "n7", address: nil, http: nil, isPaused: false)] }

    func perform(_ action: DemoAction) async throws -> String {
      actions.withLock { $0.append(action) }
      return "it is \"done\""
    }
  }

  @Test func thePageIsOneFileThatMayRunItsOwnScriptOnly() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        try await client.request("GET /")
        let page = try await client.answer()
        #expect(page.headers["content-type"] == "text/html; charset=utf-8")
        #expect(page.body.utf8.count < 370_000 && !page.body.contains("/*STYLE*/"))
        let start = try #require(page.body.firstRange(of: #"<script type="module">"#)).upperBound
        let end = try #require(page.body.firstRange(of: "</script>")).lowerBound
        let hash = SHA256().hash(Array(page.body[start..<end].utf8)).bytes.base64
        #expect(page.headers["content-security-policy"]?.contains("script-src 'sha256-\(hash)';") == true)
      }
    }
  }

  @Test func withoutANodeMetricsSaySoAndQueriesAreRefused() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        let cases = [
          ("GET /rialto/v1/status", 503), ("GET /rialto/v1/hash", 503), ("GET /rialto/v1/hash?checkpoint=x", 400),
          ("POST /rialto/v1/status", 405), ("POST /rialto/v1/events", 405), ("GET /rialto/v1/nothing", 404),
          ("GET /rialto/v1/orders/0-1", 401), ("GET /rialto/v1/events?orders", 401), ("POST /metrics", 405),
          ("POST /rialto/v1/demo/heal", 404), ("GET /rialto/v1/", 404),
        ]
        for (line, status) in cases {
          try await client.request(line)
          #expect(try await client.answer().status == status, "\(line)")
        }
        try await client.request("GET /metrics")
        let metrics = try await client.answer()
        #expect(metrics.headers["content-type"] == "text/plain; version=0.0.4; charset=utf-8")
        #expect(metrics.body.contains("\nrialto_node_up 0\n"))
        #expect(metrics.body.contains("\nrialto_http_requests_total{code=\"503\"} 2\n"))
      }
    }
  }

  @Test func onlyTheOwnPageMayPressButtons() async throws {
    let demo = Recorder()
    try await withLonelyGateway {
      $0.demo = demo
    } _: { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        let cases = [
          ("POST /rialto/v1/demo/kill?node=n1", "https://other.example", 403),
          ("GET /rialto/v1/demo/kill?node=n2", "http://127.0.0.1", 405),
          ("POST /rialto/v1/demo/kill", "http://127.0.0.1", 400),
          ("POST /rialto/v1/demo/kill?node=n3", "http://127.0.0.1", 200),
        ]
        for (line, origin, status) in cases {
          try await client.request(line, "Origin: \(origin)\r\n")
          #expect(try await client.answer().status == status, "\(line)")
        }
        #expect(demo.actions.withLock { $0 } == [.kill("n3")])
        try await client.request("GET /rialto/v1/cluster")
        #expect(try await client.answer().body.contains(#""name":"n7","address":null,"http":null,"state":"down""#))
      }
    }
  }

  @Test func buttonsAreForLoopbackOnly() async throws {
    let demo = Recorder()
    try await withLonelyGateway(on: "0.0.0.0") {
      $0.demo = demo
    } _: { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        try await client.request("POST /rialto/v1/demo/heal")
        #expect(try await client.answer().status == 404)
        #expect(demo.actions.withLock { $0.isEmpty })
      }
    }
  }

  @Test func aStreamEndsWithItsClientAndWithTheGateway() async throws {
    try await withLonelyGateway(stops: false) { gateway, address in
      try await HTTPTestClient.connect(to: address) { client in
        try await client.request("GET /rialto/v1/events")
        let head = try await client.answer()
        #expect(head.headers["content-type"] == "text/event-stream" && head.headers["content-length"] == nil)
        // The head is sent before the stream is added.
        while await gateway.cluster.streams.count == 0 { try await Task.sleep(for: .milliseconds(10)) }
        #expect(await gateway.cluster.streams.count == 1)
      }
      while await gateway.cluster.streams.count > 0 { try await Task.sleep(for: .milliseconds(10)) }
      try await HTTPTestClient.connect(to: address) { client in
        try await client.request("GET /rialto/v1/events")
        #expect(try await client.answer().status == 200)
        await gateway.stop()
        #expect(try await client.ends())
      }
    }
  }
}
