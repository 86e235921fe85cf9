import Foundation
import TestSupport
import Testing

/// Replays of order flows that reach the matching-step budgets of protocol versions 5 and 6.
@Suite(.takesTurns) struct BudgetReplayTests {
  private func replay(_ rows: [String], _ options: String...) async throws -> CommandOutcome {
    let scratch = try TemporaryDirectory()
    defer { withExtendedLifetime(scratch) {} }
    let path = scratch.path + "/flow.csv"
    try (["op,id,side,price,qty,display,stop"] + rows).joined(separator: "\n").write(
      toFile: path, atomically: true, encoding: .utf8)
    return try await rialto(["replay", path, "--json", "--events", scratch.path + "/events.csv"] + options)
  }

  @Test func onlyBudgetsStopSlicingIcebergs() async throws {
    let rows = (1...3).map { "L,\($0),S,100,1000,1," } + ["L,4,B,100,3000,,"]
    #expect(try await replay(rows).json()["trades"] as? Int == 1_003)
    for rules in ["5", "6", "7"] { #expect(try await replay(rows, "--rules", rules).json()["trades"] as? Int == 1_003) }
    #expect(try await replay(rows, "--rules", "4").json()["trades"] as? Int == 3_000)
    #expect(try await replay(rows, "--old-rules").json()["trades"] as? Int == 3_000)
  }

  @Test(arguments: ["5", "6"]) func ticksEmptyTheQueueAndEqualResultsKeepTheHash(rules: String) async throws {
    let rows = ["L,1,B,100,20000,,"] + (10..<11_010).map { "M,\($0),S,,1,,100" } + ["L,2,S,100,1,,"]
    let (new, old) = try await (replay(rows, "--rules", rules).json(), replay(rows, "--rules", "4").json())
    #expect(new["triggered"] as? Int == 11_000 && new["waiting_stops"] as? Int == 0)
    for key in ["trades_hash", "book_hash"] { #expect(try #require(new[key] as? String) == old[key] as? String) }
  }

  @Test func anUncoveredMarketBuyTradesOnlyBeforeVersion7() async throws {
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
    #expect(try await rialto("replay", path, "--json", "--rules", "6").json()["trades"] as? Int == 1)
  }

  @Test func otherRulesAreRefused() async throws {
    for rules in ["3", "8"] { #expect(try await replay([], "--rules", rules).errors.contains("must be 4, 5, 6 or 7")) }
    #expect(try await replay([], "--rules", "4", "--old-rules").errors.contains("not both"))
  }
}
