import Foundation
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import CommandSupport
@testable import OperatorCommands

/// The layout of the tables that show the status of nodes.
@Suite(.takesTurns) struct StatusTableTests {
  private func status(_ name: String, _ count: UInt64, health: String) -> NodeStatus {
    var status = NodeStatus(
      name: name, nodeID: "", clusterID: "", origin: 12, view: 118, entries: count, orders: count, fills: count,
      applied: count, tentative: count, finalStamp: 0, lagMilliseconds: Int64(clamping: count),
      bookHash: String(repeating: "ab", count: 32), tradesHash: "", vector: [], peers: [], uptimeSeconds: 0, version: ""
    )
    status.health = health
    return status
  }

  @Test(arguments: [0, 99_999, 100_000, 999_999, 1_234_567, 99_999_999, 12_345_678_901])
  func threeNodesFitAHundredColumns(_ count: UInt64) throws {
    let address = try #require(Address("127.0.0.1:65535"))
    for health in ["sound", "unreconciled", "disk full"] {
      let table = StatusCommand.table(
        ["n1", "n2", "n10"].map { (address, status($0, count, health: health), "abababab") })
      for line in table.lines { #expect(line.count <= 100, "\(line.count) columns: \(line)") }
    }
  }

  @Test func numbersAreAsExactAsThereIsRoom() throws {
    let address = try #require(Address("127.0.0.1:1"))
    let texts: [(UInt64, String)] = [
      (99_999, "99,999"), (100_000, "100 k"), (1_234_567, "1.23 M"), (12_099_999, "12.0 M"),
    ]
    for (count, text) in texts {
      let line = StatusCommand.table([(address, status("n1", count, health: "sound"), nil)]).lines[1]
      #expect(line.contains("  \(text)  "), "\(line)")
    }
  }

  @Test func namesAreInTheOrderInWhichPeopleCount() {
    let names = ["", "2", "10", "a", "n", "n01", "n1", "n2", "n2b", "n2b3", "n10", "n99999999999999999999999", "x"]
    for _ in 0..<20 { #expect(names.shuffled().sorted(byName: \.self) == names) }
  }
}
