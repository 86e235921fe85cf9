import Foundation
import Logging
import RialtoClient
import TestSupport
import Testing

@testable import Gateway
@testable import Server

/// A gateway subscribes to books and trades only while a client needs them, and no client can notice that.
@Suite(.takesTurns, .endsIfItHangs) struct MarketDemandTests {
  private struct Scene {
    let server: NodeServer
    let gateway: Gateway
    let http: HTTPTrader

    /// The node's subscriptions to levels.
    var subscriptions: Int {
      get async throws { try await server.loop.submit { [server] in server.market.subscriptions.count }.get() }
    }

    func trade(at price: Int) async throws {
      try await http.place("SELL", 1, at: price, as: 8)
      #expect(try await http.place("BUY", 1, at: price, as: 7)["status"] == "FILLED")
    }

    func waitUntilNothingIsFollowed() async throws {
      try await eventually("the gateway ends its subscriptions") {
        await gateway.marketData.endDemand()
        return try await subscriptions == 0
      }
    }
  }

  private func withScene(_ body: (Scene) async throws -> Void) async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      _ = try await cluster.defineInstrument()
      let configuration = GatewayConfiguration(
        listen: Address(host: "127.0.0.1", port: 0), nodes: [try cluster.address("n1")],
        logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() })
      let (gateway, address) = try await Gateway.start(configuration)
      do {
        let http = HTTPTrader(address: address)
        try await eventually("the gateway is ready") { try await http.ask("GET", "/rialto/v1/ready").status == 200 }
        try await body(Scene(server: server, gateway: gateway, http: http))
      } catch {
        await gateway.stop()
        throw error
      }
      await gateway.stop()
    }
  }

  @Test func answersIncludeWhatHappenedWhileNobodyAsked() async throws {
    try await withScene { scene in
      let http = scene.http
      try await http.place("BUY", 2, at: 5, as: 7)
      try await scene.trade(at: 10)
      #expect(try await http.get("exchangeInfo").status == 200)
      #expect(try await scene.subscriptions == 0, "trading needs no market data")

      let first = try await http.get("depth")
      #expect(first.description.contains(#""bids":[["5","2"]],"asks":[]"#), "\(first)")
      #expect(try await http.get("trades").column("price") == ["10"])
      #expect(try await http.get("ticker/24hr")["count"] == "1")
      #expect(try await scene.subscriptions == 1)

      try await scene.waitUntilNothingIsFollowed()
      try await http.place("SELL", 2, at: 5, as: 8)
      try await http.place("SELL", 3, at: 20, as: 8)
      #expect(try await http.get("ticker/24hr")["count"] == "2")
      #expect(try await http.get("trades").column("price") == ["10", "5"])
      let second = try await http.get("depth")
      #expect(second.description.contains(#""bids":[],"asks":[["20","3"]]"#), "\(second)")
      #expect(try #require(UInt64(second["lastUpdateId"])) > (try #require(UInt64(first["lastUpdateId"]))))
    }
  }

  @Test func aSocketOpensOnceTheMarketIsFollowedAndKeepsItFollowed() async throws {
    try await withScene { scene in
      try await scene.trade(at: 10)
      let name = try await scene.http.get("ticker/price")["symbol"].lowercased()
      try await scene.waitUntilNothingIsFollowed()
      let socket = try RawConnection(to: scene.http.address)
      let request =
        "GET /ws/\(name)@trade HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
        + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
      socket.send(Array(request.utf8))
      _ = try await socket.text(through: "101 Switching Protocols")
      #expect(await scene.gateway.marketData.followsMarketData)

      await scene.gateway.marketData.endDemand()
      try await scene.trade(at: 11)
      #expect(try await !socket.text(through: #""p":"11""#).contains(#""p":"10""#))
      #expect(try await scene.subscriptions == 1)
      socket.finish()
      try await scene.waitUntilNothingIsFollowed()
    }
  }
}

extension MarketData {
  /// As if nobody had asked for a long time.
  fileprivate func endDemand() {
    tendMarketData(atMilliseconds: Uptime.milliseconds + MarketDemand.lingerMilliseconds)
  }
}
