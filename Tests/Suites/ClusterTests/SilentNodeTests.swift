import Dispatch
import RialtoClient
import TestSupport
import Testing

@testable import Server

/// What a gateway answers, and places, while its node hangs or is cut off.
@Suite(.takesTurns, .endsIfItHangs) struct SilentNodeTests {
  private func replace(by id: String, mode: String, at http: HTTPTrader) async throws -> HTTPTrader.Reply {
    let order = "symbol=\(TestCluster.symbol)&side=BUY&type=LIMIT&timeInForce=GTC&quantity=1&price=6&finalWithin=10000"
    let names = "&cancelOrigClientOrderId=old&newClientOrderId=\(id)&cancelReplaceMode=\(mode)"
    return try await http.askOnOwnConnection("POST /api/v3/order/cancelReplace", order + names, as: 7)
  }

  /// Blocks the node's event loop while `body` runs.
  private func hang(_ server: NodeServer, _ body: () async throws -> Void) async throws {
    let release = DispatchSemaphore(value: 0)
    defer { release.signal() }
    await withCheckedContinuation { (began: CheckedContinuation<Void, Never>) in
      server.loop.execute {
        began.resume()
        release.wait()
      }
    }
    try await body()
  }

  @Test func readsOfAHungNodeFailInTime() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startMarket()
      try await cluster.withGateway(at: "n1") { http in
        try await http.place("BUY", 1, at: 5, as: 7)
        try #require(try await http.ask("GET", "account", as: 7).status == 200)
        let order = "symbol=\(TestCluster.symbol)&origClientOrderId=unknown"
        try await hang(try cluster.server("n1")) {
          // The gateway has no session of account 8 yet.
          for (request, query, account) in [
            ("GET /rialto/v1/transfers", "", 7), ("GET /api/v3/account", "", 7), ("DELETE /api/v3/order", order, 7),
            ("GET /rialto/v1/statement", "", 7), ("DELETE /api/v3/order", order, 8),
            ("GET /api/v3/depth", "symbol=\(TestCluster.symbol)", 7),
          ] {
            let start = ContinuousClock.now
            let reply = try await http.askOnOwnConnection(request, query, as: account)
            #expect(reply.status == 503 && reply["msg"].contains("does not answer"), "\(request): \(reply)")
            // The promise is two seconds; the rest is for a busy machine.
            #expect(start.duration(to: .now) < .seconds(4), "\(request)")
          }
        }
        try await eventually("reads work again") { try await http.ask("GET", "account", as: 7).status == 200 }
      }
    }
  }

  @Test func aReplacementThatFailsOverPlacesNothingAfterAnother() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startMarket()
      let second = try cluster.address("n2")
      try await cluster.withGateway(at: "n1") { direct in
        try await cluster.withGateway(at: "n3", configure: { $0.nodes.append(second) }) { moving in
          try #require(try await moving.place("BUY", 1, at: 5, as: 7, "&newClientOrderId=old").status == 200)
          try await hang(try cluster.server("n3")) {
            async let late = replace(by: "late", mode: "STOP_ON_FAILURE", at: moving)
            let early = try await replace(by: "early", mode: "STOP_ON_FAILURE", at: direct)
            let loser = try await late
            #expect(early.status == 200 && loser.status != 200, "\(early) \(loser)")
          }
          _ = try await [cluster.connect("n1"), cluster.connect("n3")].rested()
          #expect(try await direct.get("openOrders", as: 7).column("clientOrderId") == ["early"])
        }
      }
    }
  }

  @Test func aCutOffNodeCallsNoOrderClosed() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startMarket()
      try await cluster.withGateway(at: "n3") { http in
        try await cluster.partition([["n1", "n2"], ["n3"]])
        for mode in ["ALLOW_FAILURE", "STOP_ON_FAILURE"] {
          let reply = try await replace(by: "new", mode: mode, at: http)
          #expect(reply.status == 503, "\(mode): \(reply)")
        }
        #expect(try await cluster.connect("n3", account: 7).openOrders().isEmpty)
      }
    }
  }
}
