import Foundation
import RialtoClient
import TestSupport
import Testing

/// `rialto demo` as a newcomer uses it, and the cleanup after it exits.
@Suite(.takesTurns, .endsIfItHangs) struct DemoTests {
  @Test func itsSuggestionsWorkAndItsMarketsSurviveFaults() async throws {
    let place = try TemporaryDirectory()
    let demo = try await Demo(in: place)
    let client = try await demo.connect("n1", account: 7)
    for symbol in try demo.start.markets.map({ try #require(Symbol($0)) }) {
      try await eventually("\(symbol) is deep") {
        let book = try await client.book(symbol: symbol, depth: 30)
        return book.bids.count == 30 && book.asks.count == 30
      }
    }

    #expect((try await demo.get("klines?symbol=SOLUSD&interval=1d&limit=1000") as? [Any])?.count == 1_000)

    let (depth, order) = (try demo.command("http", 0), try demo.command("http", 1))
    // If the machine stalls for seconds, cancel-after empties the books for a moment.
    try await eventually("curl shows asks") { try await demo.paste(depth).contains(#""asks":[[""#) }
    try await eventually("the order fills") { try await demo.paste(order).contains(#""status":"FILLED""#) }
    let dollars = try Amount(decimal: "99000")..<Amount(decimal: "100000")
    try await eventually("the order is paid") {
      try await client.funds().balances.contains { $0.asset == Asset("USD") && dollars.contains($0.free) }
    }
    #expect(try await demo.paste(demo.command("funds", 0)).contains("BTC"))

    try await checkControls(in: demo, client)

    // The page's node fails. Its maker's quotes go, and come back with it.
    _ = try await demo.paste("rialto cluster kill n1")
    let maker = try await demo.connect("n2", account: 101)
    try await eventually("cancel-after removes the quotes") { try await maker.openOrders().isEmpty }
    try await eventually("the page trades again") { try await demo.paste(order).contains(#""status":"FILLED""#) }

    // All nodes come back on other ports.
    _ = try await demo.paste("rialto cluster kill n2 && rialto cluster kill n3")
    try await eventually("the page has no node") { try await demo.paste(depth).contains("-1001") }
    #expect(try await demo.paste("curl -X POST http://\(demo.start.http)/rialto/v1/demo/heal").contains("done"))
    let returned = try await demo.connect("n2", account: 101)
    try await eventually("the maker quotes again") { try await !returned.openOrders().isEmpty }
    try await eventually("the page follows") { try await demo.paste(order).contains(#""status":"FILLED""#) }
    try await eventually("the page shows three sound nodes, and no others") {
      try await demo.paste("curl http://\(demo.start.http)/rialto/v1/cluster").contains(#""good":true"#)
    }
    _ = try await demo.paste(demo.command("funds", 1))

    let nodes = try demo.nodes()
    demo.process.signal(SIGHUP)
    let end = try await demo.process.outcome()
    #expect(end.code == 0 && end.errors.contains("n1 is down"), "\(end)")
    #expect(!nodes.contains(where: isAlive) && !FileManager.default.fileExists(atPath: demo.start.directory))
  }

  @Test func aSecondDemoKeepsApartAndLeavesNothingWhenKilled() async throws {
    let index = try TemporaryDirectory()
    let first = try await Demo(in: index)
    let leftover = URL(fileURLWithPath: first.start.directory).deletingLastPathComponent().path + "/1"
    try FileManager.default.createDirectory(atPath: leftover + "/n1", withIntermediateDirectories: true)
    let second = try await Demo(in: index, port: String(try #require(first.start.http.split(separator: ":").last)))
    #expect(second.start.http != first.start.http && !FileManager.default.fileExists(atPath: leftover))

    // Without the line that names one, commands refuse to choose.
    let found = try await shell(#"cd "$1" && TMPDIR=$1 "$0" cluster status"#, [index.path])
    #expect(found.code == 2 && [first, second].allSatisfy { found.errors.contains($0.start.directory) }, "\(found)")

    // A node that another command has started, and that cannot react.
    _ = try await second.paste("rialto cluster restart n2 && rialto cluster pause n2")
    let nodes = try second.nodes()
    second.process.signal(SIGKILL)
    try await eventually("nothing is left") {
      !nodes.contains(where: isAlive) && !FileManager.default.fileExists(atPath: second.start.directory)
    }
    #expect(try first.nodes().allSatisfy(isAlive))
    first.process.signal(SIGTERM)
    #expect(try await first.process.exitCode() == 0)
  }

  @Test(arguments: ["2", "10"]) func otherSizesAreRefused(nodes: String) async throws {
    let outcome = try await shell(#""$0" demo --port 0 --nodes "$1""#, [nodes])
    #expect(outcome.code == 2 && outcome.errors.contains("between 3 and 9"), "\(outcome)")
  }

  /// A user pushes the price far away, and an operator pins it there with a band, steps and a freeze.
  private func checkControls(in demo: Demo, _ client: RialtoClient) async throws {
    let symbol = try #require(Symbol("BTC-USD"))
    #expect(try await client.listings().allSatisfy { $0.terms.bands[.fillAskDown]?.description == "0.95" })
    let freeze = "for n in 101 102 103 201 202 203; do rialto account set --account $n --frozen"
    let steps = [
      "\(freeze) yes || exit; done", "rialto order place sell 0.01 BTC-USD --price 30000 --account 8",
      "rialto order place buy 0.01 BTC-USD --price 30000 --account 9",
      "rialto instrument set BTC-USD --price-band 0.2 --price-step 7 --quantity-step 0.0003 --status post-only",
      "\(freeze) no || exit; done",
    ]
    _ = try await demo.paste(steps.joined(separator: " && "))
    try await eventually("the makers quote inside the band") {
      let book = try await client.book(symbol: symbol, depth: 10)
      return book.bids.count == 10 && book.asks.count == 10
    }
    _ = try await demo.paste("rialto instrument set BTC-USD --status trading")
    try await eventually("the price leaves the first band on its way back") {
      try await client.trades(symbol: symbol, count: 1).contains { $0.priceTicks > 3_600_000 }
    }
    _ = try await demo.paste("rialto instrument set BTC-USD --price-band none")
  }

  /// A zombie has no command line.
  private func isAlive(_ node: Demo.Node) -> Bool {
    FileManager.default.contents(atPath: "/proc/\(node.pid)/cmdline")?.isEmpty == false
  }
}
