import Foundation
import TestSupport
import Testing

/// The output of the trading commands, each tested against its own nodes.
@Suite("Trading commands", .takesTurns, .endsIfItHangs)
struct TradingCommandTests {
  private static func run(_ line: String, _ address: String) async throws -> CommandOutcome {
    try await rialto(line.split(separator: " ").map(String.init) + ["--to", address])
  }

  @Test func pricesBelowZeroAreOutOfRangeHoweverTheyAreWritten() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let node = try cluster.address("n1").description
      #expect(try await Self.run("instrument define SPREAD", node).code == 0)
      let limit = "is out of range; it must be above 0 and at most"
      for (line, message) in [
        ("order place buy 1 --price -17", "price: -17 \(limit) 46116860184273879.04"),
        ("order place buy 1 --price=-17", "price: -17 \(limit) 46116860184273879.04"),
        ("order place buy 1 --market --stop -0.5", "stop: -0.5 \(limit)"),
        ("order place buy -1 --price 17", "quantity: -1 \(limit)"),
        ("order place buy 1 --price 17 --display -1", "display: -1 \(limit)"),
        ("order place buy 1 --price -17x", "price: '-17x' is not a decimal number"),
      ] {
        let run = try await Self.run(line, node)
        #expect(run.code == 2 && run.errors.contains("error: \(message)"), "\(line): \(run)")
      }
      let placed = try await Self.run("order place buy 1 --price 17 --client-id mine --json", node)
      #expect(placed.code == 0)
      let amended = try await Self.run("order amend --client-id mine --price -3", node)
      #expect(amended.code == 2 && amended.errors.contains("price: -3 \(limit)"))
    }
  }

  @Test func whatHasEndedHasNothingOpen() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let node = try cluster.address("n1").description
      #expect(try await Self.run("instrument define BTC-USD", node).code == 0)
      for line in ["order place buy 1 --price 10 --tif ioc", "order place sell 2 --market"] {
        let placed = try await Self.run(line + " --json", node).json()
        #expect(placed["state"] as? String == "cancelled" && placed["open"] as? String == "0.00000000")
        let id = try #require(placed["id"] as? String)
        let shown = try await Self.run("order show \(id) --json", node).json()
        #expect(shown["status"] as? String == "cancelled" && shown["open"] as? String == "0.00000000")
      }
    }
  }

  @Test func libraryTextsStayInLibraries() async throws {
    let port = try ReservedPort()
    let address = port.address.description
    let advice = "Check that the node runs and listens there."
    for line in ["book", "order place buy 1 --price 1", "flow random --count 1"] {
      let run = try await Self.run(line, address)
      #expect(run.code == 2)
      #expect(run.errors.hasSuffix("error: cannot connect to \(address): Connection refused. \(advice)\n"), "\(run)")
    }
  }

  @Test func aFlowTellsWhatTheBookHasRejected() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let node = try cluster.address("n1").description
      let directory = try TemporaryDirectory()
      let file = directory.path + "/flow.csv"
      func flow(_ rows: String) async throws -> CommandOutcome {
        try ("op,id,side,price,qty\n" + rows).write(toFile: file, atomically: true, encoding: .utf8)
        return try await rialto("flow", file, "--to", node)
      }
      let bad = try await flow("L,101,B,0,10\nL,102,B,5,0\nC,999,,,\n")
      #expect(bad.code == 1)
      #expect(
        bad.output.hasPrefix(
          "3 taken; of these, 3 rejected: invalidPrice 1, invalidQuantity 1, unknownOrder 1 ("), "\(bad)")

      let good = try await flow("L,1,S,101,5\n")
      #expect(good.code == 0 && good.output.hasPrefix("1 accepted in "), "\(good)")
      let same = try await flow("L,1,S,101,5\n")
      #expect(same.code == 1 && same.output.hasPrefix("1 taken; of these, 1 repeated ("), "\(same)")
      let other = try await flow("L,1,S,107,5\n")
      #expect(other.code == 1 && other.output.hasPrefix("1 taken; of these, 1 rejected: duplicateID 1 ("), "\(other)")
      // The order of a flow before this one; and one that the book has never taken.
      let cancels = try await flow("C,1,,,\nL,2,S,0,5\nC,2,,,\nL,3,S,7,5\n")
      #expect(cancels.output.hasPrefix("4 taken; of these, 2 rejected: invalidPrice 1, unknownOrder 1 ("), "\(cancels)")

      let json = try await rialto("flow", file, "--to", node, "--json").json()
      #expect(json["taken"] as? Int == 4 && json["accepted"] as? Int == 0 && json["repeated"] as? Int == 1)
      #expect(json["final"] as? Bool == true)
      let workload = try #require(json["workload"] as? [String: Any])
      #expect(workload["accounts"] as? Int == 1 && workload["cancels_percent"] as? Int == 50)
      #expect(workload["tables_kept_up"] as? Bool == true && workload["tables_behind"] is Int)
      #expect(good.errors.contains("workload: file: 1 account, client order ids, no cancels"), "\(good)")
    }
  }
}
