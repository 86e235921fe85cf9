import RialtoClient
import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory

@Suite("rialto bench stops", .takesTurns)
struct StopsBenchTests {
  @Test("trades leave every stop waiting with the right extreme, and a seed gives one hash")
  func engine() throws {
    let command = try BenchCommand.Stops.parse(["--stops", "400", "--trades", "60", "--repetitions", "1"])
    let report = StopsReport(books: command.measureEngine { _ in })
    #expect(report.failures == [] && report.books.map(\.stops) == [0, 4, 400] && report.goals.count == 4)
    #expect(Set(report.books.map(\.bookHash)).count == 3)
    #expect(command.measureEngine { _ in }.map(\.bookHash) == report.books.map(\.bookHash))
    #expect(report.lines.allSatisfy { $0.count <= 120 })
  }

  /// A busy machine may drop a writer at any size. The command must then say so.
  @Test("one order makes all stops trade on three nodes")
  func nodes() async throws {
    let outcome = try await rialto("bench", "stops", "--skip", "engine", "--stops", "203", "--accounts", "5", "--json")
    let cascade = try #require(try outcome.json()["cascade"] as? [String: Any], "\(outcome)")
    guard cascade["view_changes"] as? Int == 0 else { return #expect(outcome.code == 1) }
    #expect(outcome.code == 0, "\(outcome)")
    #expect(cascade["final_everywhere_us"] as? Int ?? 0 > 0 && cascade["longest_turn_cpu_us"] as? Int ?? 0 > 0)
  }

  @Test("a dropped writer, a new view and a stop that is left are failures")
  func failures() {
    var node = NodeStatus(
      name: "n1", nodeID: "", clusterID: "", origin: 1, view: 4, entries: 0, orders: 0, fills: 0, applied: 0,
      tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "", tradesHash: "", vector: [], peers: [],
      uptimeSeconds: 0, version: "")
    node.writersDropped = 1
    var cascade = CascadeReport(run: CascadeRun(stops: 100, accounts: 1, trailingPercent: 50, seed: 1))
    (cascade.before, cascade.after, cascade.finalMicroseconds) = ([node], [node], [900])
    #expect(StopsReport(cascade: cascade).isGood)
    cascade.after[0].view = 6
    #expect(cascade.failures == ["the view changed 2 times"])
    cascade.after[0].writersDropped = 2
    (cascade.unsoldAccounts, cascade.finalMicroseconds) = (1, [nil])
    #expect(cascade.failures.count == 4 && !StopsReport(cascade: cascade).isGood)
  }
}
