import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import ClusterCommands
@testable import CommandSupport
@testable import Gateway
@testable import Reports
@testable import TraderCommands

/// `rialto top`.
@Suite(.takesTurns, .endsIfItHangs) struct TopTests {
  private func screen(names: [String]) throws -> TopScreen {
    let nodes = names.map { name in
      let status = NodeStatus(
        name: name, nodeID: "", clusterID: "", origin: 0, view: 0, entries: 1_234, orders: 0, fills: 0, applied: 0,
        tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "5d42df8f48", tradesHash: "", vector: [], peers: [],
        uptimeSeconds: 0, version: "")
      return ClusterReport.Node(name: name, state: .up, reading: .init(status: status))
    }
    let levels = { (start: Int64, step: Int64) in
      (0..<50).map { MarketLevel(priceTicks: start + $0 * step, quantityLots: UInt128(1 + $0), orders: 1) }
    }
    let market = TopMarket.Picture(
      instrument: try Instruments.standard(parseSymbol("BTC-USD")), place: (1, 1),
      sides: MarketSides(bids: levels(9_900, -1), asks: levels(10_100, 1)), trades: [])
    return TopScreen(cluster: ClusterReport(nodes, home: nil, isDemo: false), market: market, keys: "q quit")
  }

  @Test func itFillsEveryTerminalAndFitsIntoIt() throws {
    let screen = try screen(names: ["n1", "n2", String(repeating: "😀", count: 8)])
    for columns in [1, 20, 75, 80, 250] {
      for rows in 1...60 {
        let lines = screen.lines(columns: columns, rows: rows)
        #expect(lines.count == rows && lines.allSatisfy { $0.columns <= columns }, "\(columns) × \(rows)")
      }
    }
    let text = screen.lines(columns: 80, rows: 24).map { $0.text(hasColours: false) }
    let ask = try #require(text.lastIndex { $0.hasPrefix("ask") })
    #expect(text[ask].contains("101.00") && text[ask + 1].hasPrefix("bid") && text[ask + 1].contains("99.00"))
  }

  @Test func aNameCannotSteerTheTerminal() throws {
    let lines = try screen(names: ["\u{1b}[2J\r\n\u{9b}<script>"]).lines(columns: 100, rows: 24)
    let text = lines.map { $0.text(hasColours: false) }.joined()
    #expect(text.contains("<script>") && !text.unicodeScalars.contains { $0.properties.generalCategory == .control })
  }

  /// `top` gives up if no node answers in time.
  private func answered(_ arguments: String...) async throws -> CommandOutcome {
    try await eventually("a node answers") { () -> CommandOutcome? in
      let run = try await rialto(["top"] + arguments)
      return run.code == 2 ? nil : run
    }
  }

  @Test func itShowsALocalClusterAndItsLoss() async throws {
    try await BackgroundCluster.with(nodes: 3) { cluster in
      let address = try cluster.address("n1").description
      #expect(try await rialto("flow", "random", "--to", address, "--count", "200", "--seed", "1").code == 0)
      let shown = try await eventually("all agree") { () -> String? in
        let output = try await rialto("top", "--dir", cluster.path).output
        return output.contains("all agree") && output.contains("3/3 write") && output.contains("BTC-USD") ? output : nil
      }
      #expect(shown.contains("\nask ") && shown.contains("\nbid ") && !shown.contains("\u{1b}"), "\(shown)")
      #expect(try await answered("--to", address, "--json").json()["agreement"] as? Bool == true)
      #expect(try await cluster.run("kill", "n2").code == 0)
      let after = try await answered("--dir", cluster.path, "--json")
      let members = try #require(try after.json()["members"] as? [[String: Any]])
      #expect(after.code == 1 && members[1]["state"] as? String == "down", "\(after)")
    }
  }
}
