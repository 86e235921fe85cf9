import Foundation
import TestSupport
import Testing

/// A flow file gives the same trades on real nodes as in `rialto replay`.
@Suite("Order of a flow file", .takesTurns, .endsIfItHangs)
struct FlowOrderTests {
  /// Writes a random flow whose orders belong to 200 accounts.
  /// - Returns: the trades hash of its replay.
  private func write(to path: String) async throws -> String {
    let flow = try await rialto("flow", "random", "--count", "4500", "--seed", "7", "--out", "-")
    let lines = flow.output.split(separator: "\n")
    var text = "\(lines[0]),account\n"
    for line in lines.dropFirst() {
      let id = try #require(Int(line.split(separator: ",")[1]))
      text += "\(line),\(1 + id % 200)\n"
    }
    try text.write(toFile: path, atomically: true, encoding: .utf8)
    let replay = try await rialto("replay", path, "--json").json()
    #expect(replay["trades"] as? Int ?? 0 > 100 && replay["rejected"] as? Int == 0, "\(replay)")
    return try #require(replay["trades_hash"] as? String)
  }

  @Test func clusterRunKeepsTheOrderOfManyAccounts() async throws {
    let directory = try TemporaryDirectory()
    let path = directory.path + "/flow.csv"
    let expected = try await write(to: path)
    let run = try await rialto("cluster", "run", "--nodes", "3", "--flow", path, "--json")
    let result = try run.json()
    let hashes = (result["nodes"] as? [[String: Any]])?.compactMap { $0["trades_hash"] as? String }
    #expect(run.code == 0 && hashes == [expected, expected, expected], "\(run)")
    #expect(result["in_order"] as? Bool == true && result["rejected"] as? Int == 0, "\(run)")
    withExtendedLifetime(directory) {}
  }

  @Test func flowKeepsTheOrderUnlessItIsConcurrent() async throws {
    let directory = try TemporaryDirectory()
    let path = directory.path + "/flow.csv"
    _ = try await write(to: path)
    try await BackgroundCluster.with(nodes: 3) { cluster in
      // In another order, cancels would find their orders filled.
      let ordered = try await cluster.command("flow \(path) --json").json()
      #expect(ordered["in_order"] as? Bool == true && ordered["accepted"] as? Int == 4_500, "\(ordered)")
      // The book has all these orders by now.
      let concurrent = try await cluster.command("flow \(path) --concurrent --json", code: 1).json()
      #expect(concurrent["in_order"] as? Bool == false && concurrent["taken"] as? Int == 4_500, "\(concurrent)")
    }
    withExtendedLifetime(directory) {}
  }

  @Test func rowsFindTheOrdersThatOtherAccountsHaveOnTheCluster() async throws {
    let directory = try TemporaryDirectory()
    let path = directory.path + "/flow.csv"
    func write(_ rows: String) throws {
      try ("op,id,side,price,qty,account\n" + rows).write(toFile: path, atomically: true, encoding: .utf8)
    }
    try await BackgroundCluster.with(nodes: 1) { cluster in
      try write("L,1,B,50,10,8\n")
      try await cluster.command("flow \(path)")
      // Only 7 lots are left, so the first sale finds too few, and the second fills the order.
      try write("L,2,S,60,1,7\nP,1,,,3,8\nF,3,S,50,8,7\nF,4,S,50,7,7\nC,1,,,,8\n")
      let partial = try await cluster.command("flow \(path) --json", code: 1).json()
      #expect(partial["rejected_by_reason"] as? [String: Int] == ["notOpen": 1], "\(partial)")
      // With --causal, the cancel misses the order that had the id before.
      try write("L,2,S,61,1,7\nC,2,,,,7\n")
      try await cluster.command("flow \(path) --causal", code: 1)
      try write("C,2,,,,7\n")
      try await cluster.command("flow \(path)")
    }
    withExtendedLifetime(directory) {}
  }
}
