import TestSupport
import Testing

@testable import Laboratory

@Suite("rialto bench funds", .takesTurns)
struct FundsBenchTests {
  @Test("a small run trades alike with and without money, and restores its ledgers")
  func run() throws {
    let command = try BenchCommand.Funds.parse(["--accounts", "700", "--operations", "4000", "--repetitions", "1"])
    let report = command.measure { _ in }
    #expect(report.failures == [])
    #expect(report.flows.map(\.name) == ["normal", "normal with ids", "mixed"])
    #expect(report.flows.allSatisfy { $0.fills > 0 })
    #expect(report.ledgers.map(\.accounts) == [70, 700])
    #expect(report.ledgers[0].snapshotBytes < report.ledgers[1].snapshotBytes)
  }

  @Test("more accounts than the ledger has transfers for are refused")
  func limit() {
    #expect(throws: (any Error).self) { try BenchCommand.Funds.parse(["--accounts", "3000000"]) }
  }
}
