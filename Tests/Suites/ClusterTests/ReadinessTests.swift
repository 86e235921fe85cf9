import Foundation
import FoundationNetworking
import RialtoClient
import Synchronization
import TestSupport
import Testing

@testable import Server
@testable import Storage

/// The readiness that nodes and gateways report under faults, and which node a client then uses.
@Suite(.takesTurns, .endsIfItHangs) struct ReadinessTests {
  /// `rialto gateway` in front of some nodes.
  private struct Front {
    let process: RialtoProcess
    let place: String

    init(_ nodes: [Address]) async throws {
      let to = nodes.map(\.description).joined(separator: ",")
      let process = try RialtoProcess(["gateway", "--insecure", "--http", "127.0.0.1:0", "--to", to, "--json"])
      try await eventually("it listens") { process.output.hasSuffix("\n") }
      self.process = process
      place = try #require(try process.output.jsonLines().first?["http"] as? String)
    }

    func ask(_ path: String, method: String = "GET") async throws -> (status: Int, text: String) {
      var request = URLRequest(url: try #require(URL(string: "http://\(place)\(path)")))
      request.httpMethod = method
      request.setValue("demo-7", forHTTPHeaderField: "X-MBX-APIKEY")
      let (data, response) = try await URLSession.shared.data(for: request)
      return ((response as? HTTPURLResponse)?.statusCode ?? 0, String(decoding: data, as: UTF8.self))
    }

    func buy() async throws -> (status: Int, text: String) {
      let query =
        "symbol=BTCUSD&side=BUY&type=LIMIT&timeInForce=GTC&quantity=1&price=5&finalWithin=500&recvWindow=60000"
        + "&timestamp=\(nowMilliseconds())"
      let signature = HMAC(secret: Array("demo-7".utf8)).code(of: [Array(query.utf8)[...]])
      return try await ask("/api/v3/order?\(query)&signature=\(signature)", method: "POST")
    }

    func buyUntilFinal() async throws {
      try await eventually("an order is final") { try await buy().text.contains(#""final":true"#) }
    }

    func refusal(containing text: String) async throws -> String {
      try await eventually("it is not ready: \(text)") { () -> String? in
        let answer = try await ask("/rialto/v1/ready")
        return answer.status == 503 && answer.text.contains(text) ? answer.text : nil
      }
    }
  }

  @Test func aGatewayLeavesANodeThatIsCutOff() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      let lone = try await Front([cluster.address("n1")])
      try await lone.buyUntilFinal()
      let front = try await Front(cluster.names.map(cluster.address))
      try await front.buyUntilFinal()
      try await cluster.partition([["n1"], ["n2", "n3"]])

      #expect(try await !lone.refusal(containing: "hears no majority").contains("Internal error"))
      #expect(try await lone.ask("/rialto/v1/live").status == 200)
      #expect(try await lone.ask("/metrics").text.contains("\nrialto_ready 0\n"))
      try await front.buyUntilFinal()
      try await eventually("the market has moved, too") {
        try await front.ask("/rialto/v1/status").text.contains(/^\{"name":"n[23]"/)
      }
      try await eventually("the metrics name it") {
        try await front.ask("/metrics").text.contains(#"rialto_node_missing{peer="n1"} 1"#)
      }
    }
  }

  @Test func anObserverIsNotReadyAndNothingIsWrongWithThat() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let observer = try await cluster.start("o", peers: ["n1"], follows: true).address
      _ = try await Front([observer]).refusal(containing: "only follows")
      let both = "\(observer),\(try cluster.address("n1"))"
      try await eventually("status is good") { try await rialto("status", "--to", both).code == 0 }
    }
  }

  @Test func statusIsNotGoodWhileAMemberRefusesOrders() async throws {
    try await withCluster(3) { cluster in
      let run = try await rialto("status", "--to", cluster.start("n1").address.description)
      #expect(run.code == 1 && run.output.contains("n1: this node takes no orders before it hears from"), "\(run)")
    }
  }

  @Test func clientsKeepToOneCluster() async throws {
    try await withCluster(1) { first in
      try await withCluster(1, salt: 2) { second in
        let nodes = [try await first.start("n1").address, try await second.start("n1").address]
        for cluster in [first, second] { _ = try await cluster.defineInstrument() }
        let to = nodes.map(\.description).joined(separator: ",")
        for command in [["status"], ["hash"], ["findings"], ["flow", "random", "--count", "9"]] {
          let run = try await rialto(command + ["--to", to])
          #expect(run.code == 2 && run.errors.contains("belong to different clusters"), "\(run)")
        }
        // These do not wait for a slow node.
        for command in ["book", "top"] {
          try await eventually("\(command) refuses") {
            try await rialto(command, "--to", to).errors.contains("different clusters")
          }
        }
        let front = try await Front(nodes)
        try await front.buyUntilFinal()
        try await first.stop("n1")
        try await eventually("it has tried the other one") { front.process.errors.contains("another cluster") }
        #expect(try await front.buy().status == 503)
        #expect(try await second.connect("n1").status().orders == 0)
      }
    }
  }

  private final class SteppedClock: Sendable {
    let ahead = Atomic<UInt64>(0)
    func now() -> UInt64 { NodeConfiguration.systemMilliseconds() + ahead.load(ordering: .relaxed) }
  }

  @Test func tradingContinuesAfterAClockWasAhead() async throws {
    try await withCluster(1) { cluster in
      let clock = SteppedClock()
      clock.ahead.store(3_600_000, ordering: .relaxed)
      let node = try await cluster.start("n1", wallClock: clock.now).address
      _ = try await cluster.defineInstrument()
      clock.ahead.store(0, ordering: .relaxed)
      try await eventually("the log says it") { cluster.log.contains("s ahead of this node's clock") }
      let front = try await Front([node])
      try await front.buyUntilFinal()
      let time = try #require(try await front.ask("/api/v3/time").text.jsonLines().first?["serverTime"] as? Int)
      #expect(time <= nowMilliseconds())
      #expect(try await front.ask("/metrics").text.contains(/\nrialto_clock_lead_seconds 3\d\d\d/))
      #expect(try await rialto("status", "--to", node.description).output.contains("n1: the cluster's time is 3,"))

      // The cluster's time runs at half speed now, and an order's own time must not get ahead of it.
      let client = try await cluster.connect("n1")
      // A clock is ahead by the time that its query took.
      let carried = try await eventually("a prompt answer") { () -> NodeClock? in
        let asked = ContinuousClock.now
        let clock = try await client.clock()
        return asked.duration(to: .now) < .milliseconds(200) ? clock : nil
      }
      let start = carried.nowMilliseconds
      try await eventually("some time has passed") { carried.nowMilliseconds > start + 1_200 }
      let here = carried.nowMilliseconds
      #expect(try await here < client.status().clockMilliseconds + 500)
    }
  }

  @Test func aLongReaderIsToldOf() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", configure: { $0.walHeldBytesMax = 1 })
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let reader = try SQLiteConnection(cluster.directory("n1") + "/" + Store.fileName)
      try reader.run("BEGIN")
      _ = try reader.integer("SELECT count(*) FROM log")
      func isReported() async throws -> Bool {
        try await client.accepted(.limit(instrument, .buy, 5, 1))
        return try await client.status().warnings.contains { $0.contains("write-ahead log") }
      }
      try await eventually("the status says it", isReported)
      #expect(cluster.log.contains("a reader keeps a transaction open"))
      reader.close()
      try await eventually("it is over") { try await !isReported() }
    }
  }
}
