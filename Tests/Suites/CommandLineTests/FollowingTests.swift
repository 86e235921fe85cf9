import Foundation
import TestSupport
import Testing

/// The ways to follow trades and orders from outside: two commands, and the manual's Python program.
@Suite(.takesTurns, .endsIfItHangs) struct FollowingTests {
  @Test func noTradeIsLostOrDoubledWhenTheNodeRestarts() async throws {
    try await withOffer { cluster in
      try await buy("1", in: cluster)
      try await buy("2", in: cluster)
      let address = try cluster.address("n1").description
      let follower = try RialtoProcess(["trades", "--follow", "--count", "1", "--json", "--to", address])
      try await follower.prints("\n")
      try await buy("3", in: cluster)
      try await follower.prints(#""number":3"#)
      follower.signal(SIGSTOP)
      #expect(try await cluster.run("kill", "n1").code == 0)
      #expect(try await cluster.run("restart", "n1").code == 0)
      try await buy("4", in: cluster)
      follower.signal(SIGCONT)
      try await follower.prints(#""number":4"#)
      try await cluster.command("instrument define ETH-USD")
      for side in ["buy", "sell"] { try await cluster.command("order place \(side) 5 ETH-USD --price 9") }
      try await follower.prints("ETH-USD")
      let trades = try follower.output.jsonLines()
      #expect(trades.map { $0["number"] as? Int } == [2, 3, 4, 5])
      #expect(trades.map { $0["quantity"] as? String } == (2...5).map { "\($0).00000000" })
    }
  }

  @Test func followingEndsWithItsReaderAndRefusesWhatItCannotDo() async throws {
    try await withOffer { cluster in
      try await buy("1", in: cluster)
      let address = try cluster.address("n1").description
      let head = try await shell(#"set -o pipefail; "$0" trades btc-usd --follow --to "$1" | head -2"#, [address])
      #expect(head.code == 0 && head.errors.isEmpty && head.output.contains(/BTC-USD +buy +100.00 +1.0/), "\(head)")
      #expect(try await cluster.command("trades --follow >/dev/full", code: 2).errors.contains("cannot write"))
      try await cluster.command("trades --follow --tentative", code: 2)
      try await cluster.command("trades GOLD --follow", code: 2)
    }
  }

  @Test func orderShowListsEndedOrdersOnRequest() async throws {
    try await withOffer { cluster in
      try await buy("1", in: cluster)
      try await cluster.command("order place buy 2 --price 50 --client-id low --account 7")
      try await cluster.command("order cancel --client-id low --account 7")
      try await cluster.command("order place buy 3 --price 50 --account 7")
      func statuses(_ options: String) async throws -> [String?] {
        let orders = try await cluster.command("order show --account 7 --json \(options)").json()["orders"]
        return (orders as? [[String: Any]] ?? []).map { $0["status"] as? String }
      }
      #expect(try await statuses("") == ["open"])
      #expect(try await statuses("--all") == ["filled", "cancelled", "open"])
      #expect(try await cluster.command("order show --account 7 --all").output.contains("cancelled (requested)"))
      try await cluster.command("order show 0-2 --all", code: 2)
    }
  }

  @Test func theManualsPythonProgramFollowsTheFillsOfItsOrder() async throws {
    let page = ManualPage(path: "docs/http.md", text: try Repository.text(of: "docs/http.md"))
    let program = try #require(page.blocks(under: "Trade from Python").first).joined(separator: "\n")
    try await withOffer { cluster in
      try await cluster.command("order place sell 0.03 --price 90 --account 8")
      let record = try String(contentsOfFile: cluster.path + "/n1/running.json", encoding: .utf8)
      let http = try #require(record.jsonLines().first?["http"] as? String)
      let python = try RialtoProcess([program, http], shell: #"exec python3 -c "$1" "$2""#)
      try await python.prints("bought 0.03000000 at 90.00\n")
      try await cluster.command("order place sell 1 --market --account 8")
      let run = try await python.outcome()
      #expect(
        run.code == 0 && run.output == "bought 0.03000000 at 90.00\nbought 0.07000000 at 90.00\nFILLED\n", "\(run)")
    }
  }

  /// Runs one node, at which account 8 offers 100 at 100.
  private func withOffer(_ body: (BackgroundCluster) async throws -> Void) async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      try await cluster.command("instrument define BTC-USD")
      try await cluster.command("order place sell 100 --price 100 --account 8")
      try await body(cluster)
    }
  }

  private func buy(_ quantity: String, in cluster: BackgroundCluster) async throws {
    try await cluster.command("order place buy \(quantity) --price 100 --account 7 --wait-final 60s")
  }
}
