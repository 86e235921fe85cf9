import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import Reports

/// The table of limits, and the warnings, gauges and documents that follow from it.
@Suite(.takesTurns) struct ClusterLimitTests {
  /// A status in which only this limit's count is in use.
  private static func status(_ limit: String, used: Int, name: String = "n1") -> NodeStatus {
    var status = ClusterReportTests.status(name)
    status.rules = 7
    switch limit {
    case "transfer_ids", "transfer_ids_for_payments": status.transfers = used
    case "assets": status.assets = used
    case "incidents": status.incidentRecords = used
    case "instruments": status.instrumentCount = used
    case "accounts_with_terms": status.accountsWithTerms = used
    case "cancel_afters": status.cancelAfters = used
    case "snapshot_bytes": status.snapshotBytes = used
    case "keys": status.keyCount = used
    case "members": status.members = (0..<used).map { "n\($0)" }
    case "origins": status.origins = used
    case "views": status.view = UInt64(used)
    default: Issue.record("this test does not know the limit \(limit)")
    }
    return status
  }

  private static func use(_ limit: String, _ used: Int) throws -> LimitUse {
    try #require(status(limit, used: used).limitUses.first { $0.limit.name == limit })
  }

  @Test(arguments: ClusterLimit.all.map(\.name)) func eachLimitWarnsFromFourFifthsOn(limit: String) throws {
    let max = try Self.use(limit, 0).max
    let first = (max * 4 + 4) / 5
    #expect(try Self.use(limit, first - 1).warning == nil)
    let warning = try #require(try Self.use(limit, first).warning)
    #expect(warning.hasPrefix("\(first.grouped) of \(max.grouped) "))
    #expect(try Self.use(limit, max).warning?.hasPrefix("all \(max.grouped) ") == true)

    let status = Self.status(limit, used: first)
    #expect(status.warnings.contains(warning))
    var metrics = MetricsText()
    metrics.add(status)
    #expect(metrics.text.contains("\nrialto_limit_used{limit=\"\(limit)\"} \(first)\n"))
    #expect(metrics.text.contains("\nrialto_limit_max{limit=\"\(limit)\"} \(max)\n"))
    #expect(try Repository.text(of: "docs/reference/limits.md").contains("\n| `\(limit)` | \(max.grouped) |"))
  }

  @Test(arguments: ["transfer_ids", "transfer_ids_for_payments", "snapshot_bytes"])
  func aRetentionIsTheRemedy(limit: String) throws {
    let warning = try #require(try Self.use(limit, Self.use(limit, 0).max).warning)
    #expect(warning.contains("`rialto funds retention 365d`") && !warning.contains("new cluster"))
  }

  @Test func aClusterWarnsOnceForEachLimit() {
    var statuses = [4_000, 4_001, 7].enumerated().map { Self.status("instruments", used: $1, name: "n\($0 + 1)") }
    statuses[2].overdueSnapshot = "a snapshot is overdue"
    let warnings = NodeStatus.warnings(of: statuses)
    #expect(warnings.count == 2 && warnings.last == "n3: a snapshot is overdue")
    #expect(warnings.first?.hasPrefix("4,001 of 4,096 instruments are used") == true)
  }

  @Test func aCountThatANodeDoesNotReportHasNoGauge() {
    #expect(
      ClusterReportTests.status("n1").limitUses.map(\.limit.name) == ["snapshot_bytes", "members", "origins", "views"])
  }
}
