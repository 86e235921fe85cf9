import Foundation
import TestSupport
import Testing

/// Replays of order flows that reach the matching-step budget, or the limit of a balance.
@Suite(.takesTurns) struct BudgetReplayTests {
  private func replay(_ rows: [String]) async throws -> CommandOutcome {
    let scratch = try TemporaryDirectory()
    defer { withExtendedLifetime(scratch) {} }
    let path = scratch.path + "/flow.csv"
    try (["op,id,side,price,qty,display,stop"] + rows).joined(separator: "\n").write(
      toFile: path, atomically: true, encoding: .utf8)
    return try await rialto(["replay", path, "--json", "--events", scratch.path + "/events.csv"])
  }

  @Test func budgetsStopSlicingIcebergs() async throws {
    let rows = (1...3).map { "L,\($0),S,100,1000,1," } + ["L,4,B,100,3000,,"]
    #expect(try await replay(rows).json()["trades"] as? Int == 1_003)
  }

  @Test func ticksEmptyTheQueue() async throws {
    let rows = ["L,1,B,100,20000,,"] + (10..<11_010).map { "M,\($0),S,,1,,100" } + ["L,2,S,100,1,,"]
    let result = try await replay(rows).json()
    #expect(result["triggered"] as? Int == 11_000 && result["waiting_stops"] as? Int == 0)
    #expect(result["trades"] as? Int == 11_001)
  }

  @Test func anUncoveredMarketBuyIsRejected() async throws {
    let scratch = try TemporaryDirectory()
    defer { withExtendedLifetime(scratch) {} }
    let path = scratch.path + "/flow.csv"
    let rows = [
      "op,id,side,price,qty,account,base,quote,asset,amount", "T,,,1,1,,A,B,,", "D,a,,,,1,,,A,2", "D,b,,,,2,,,B,15",
      "L,1,S,10,2,1,,,,", "M,2,B,,2,2,,,,",
    ]
    try rows.joined(separator: "\n").write(toFile: path, atomically: true, encoding: .utf8)
    let new = try await rialto("replay", path, "--json")
    #expect(try new.json()["trades"] as? Int == 0 && new.errors.contains("does not cover order 2"))
  }
}
