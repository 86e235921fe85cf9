import Foundation
import TestSupport
import Testing

@Suite("Protective orders on the command line", .takesTurns, .endsIfItHangs)
struct ProtectionCommandTests {
  /// A funded market in which account 7 protects positions, and account 8 moves the price.
  private struct Market {
    let cluster: BackgroundCluster

    init(_ cluster: BackgroundCluster) async throws {
      self.cluster = cluster
      try await cluster.command("instrument define BTC-USD --tick 1 --lot 0.001 --funded --taker-fee 0.002")
      try await cluster.command("funds deposit 100 BTC --account 8 --id a")
      try await cluster.command("funds deposit 1000000 USD --account 8 --id b")
      try await trade(at: 60_000)
    }

    func trade(at price: Int) async throws {
      try await cluster.command("order place sell 0.001 --price \(price) --account 8")
      try await cluster.command("order place buy 0.001 --price \(price) --account 8 --wait-final 60s")
    }

    func json(_ line: String) async throws -> [String: Any] {
      try await cluster.command("\(line) --account 7 --json").json()
    }

    /// - Returns: the ids of the list and of its orders.
    func place(_ line: String) async throws -> (list: String, orders: [String]) {
      let placed = try await json("order \(line) --wait-final 60s")
      let orders = try #require(placed["orders"] as? [[String: Any]])
      return (try #require(placed["list"] as? String), orders.compactMap { $0["id"] as? String })
    }

    func expect(_ line: String, code: Int32 = 0, says words: String...) async throws {
      let outcome = try await cluster.command(line + " --account 7", code: code)
      for words in words { #expect((outcome.output + outcome.errors).contains(words), "\(line): \(outcome)") }
    }
  }

  @Test func aPositionIsProtectedAndExplained() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let market = try await Market(cluster)
      try await cluster.command("funds deposit 3 BTC --account 7 --id c")
      try await market.expect("order place sell 1 BTC-USD --take-profit 70000", says: "open")
      try await market.expect("order place sell 1 BTC-USD --trail 1.5% --client-id trail", says: "open")
      try await market.trade(at: 62_000)
      let trail = try await market.json("order show --client-id trail")
      #expect(trail["extreme"] as? String == "62000" && trail["trigger"] as? String == "61070")
      try await market.expect(
        "explain trail", says: "stop trailing 1.5%", "highest trade 62000, so it triggers at 61070")
      try await market.expect("order amend --client-id trail --quantity 2", code: 1, says: "may only reduce")

      try await market.expect("order oco sell 1 --price 61000 --stop 55000", code: 1, says: "last trade is now 62000")
      let line = "oco sell 1 BTC-USD --price 65000 --stop 55000 --client-id pair"
      let (list, legs) = try await market.place(line)
      try #require(legs.count == 2)
      try await market.expect("order " + line, says: "repeats \(list), which stands", legs[1])
      let other = "order " + line.replacing("65000", with: "66000")
      try await market.expect(other, code: 1, says: "duplicateID", "a new --client-id")
      try await market.expect(
        "order show", says: "trail 1.5%: 61070", "take-profit 70000", "\(list) (oco, client id pair)")
      try await market.expect("order amend \(list) --quantity 0.5", code: 2, says: "name one of its orders: \(legs[0])")
      try await market.expect("order amend \(legs[0]) --quantity 0.5", says: "other leg \(legs[1])")

      try await cluster.command("order place buy 0.1 --price 65000 --account 8 --wait-final 60s")
      try await market.expect("order show \(legs[1])", says: "cancelled (otherLeg)", "partially filled, filled 0.100")
      try await market.expect("explain \(legs[1])", says: "its other leg \(legs[0]) traded")
      try await market.expect("explain pair", says: "entry \(list)   oco list", "placed; 1 of its 2 orders is open")
      try await market.expect("order cancel --client-id pair --wait-final 60s", says: "\(list)  cancel done")
      #expect(try await market.json("order show --client-id pair")["done"] as? Bool == true)
      try await market.expect("order " + line, says: "which has ended", "warning: the stop \(legs[1]) is not open")
      let stop = "order place sell 0.1 --market --stop 70000 --client-id late"
      try await market.expect(stop, says: "is not open: it is cancelled (market), and has traded 0.000 of 0.100")
      #expect(try await (market.json(stop)["warnings"] as? [String])?.first?.hasSuffix("a new client id") == true)

      let log = try await cluster.command("log \(cluster.address("n1")) --json").output.jsonLines()
      #expect(log.first { $0["entry"] as? String == list }?["orders"] as? [String] == legs)
      #expect(log.first { $0["entry"] as? String == legs[0] }?["list"] as? String == list)
      #expect(log.contains { $0["trail_basis_points"] as? Int == 150 })
    }
  }

  @Test func aBracketWarnsOfExitsThatItsFeesLeaveUnfunded() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let market = try await Market(cluster)
      try await cluster.command("funds deposit 200000 USD --account 7 --id c")
      let bracket = "bracket buy 1 BTC-USD --price 60000 --take-profit 70000 --stop 55000"
      let (list, orders) = try await market.place(bracket)
      try #require(orders.count == 3)
      try await market.expect("order show \(orders[1])", says: "held until \(orders[0]) is filled")
      try await market.expect("explain \(orders[2])", says: "0 BTC while it is held", "until \(orders[0]) is filled")
      try await market.expect("order cancel \(orders[2])", says: "every open order of list \(list)")
      try await market.expect("order show \(list)", says: "(otoco)  done")

      try await cluster.command("order place sell 2 --price 60000 --account 8")
      try await market.expect("order " + bracket, says: "may shrink to 0.998", "covers only 0.998 of 1.000")
      try await market.expect("order cancel-all --wait-final 60s")
      // The coins of the first entry pay the fee of the second.
      let covered = try await cluster.command("order \(bracket) --account 7")
      #expect(!covered.errors.contains("warning") && covered.output.contains("stop 55000: waits"), "\(covered)")
    }
  }
}
