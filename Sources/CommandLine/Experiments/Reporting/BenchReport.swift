import CommandSupport
import Formats
import Primitives
import RialtoClient
import Workloads

/// The result of a benchmark. It declares its `Fields`; text, JSON, CSV, pictures and Markdown follow from them.
///
/// To add a benchmark, conform its result, pass that to `BenchOutput`, and give it a step and a section in `bench all`.
package protocol BenchReport {
  static func describe(_ fields: inout Fields<Self>)
  var workload: Workload { get }
  /// One line for each thing that must hold and did not.
  var failures: [String] { get }
  var goals: [Goal.Verdict] { get }
  var isGood: Bool { get }
  /// A picture of more than the JSON holds; nil draws the charts of the tables.
  var ownPicture: String? { get }
  /// Lines for a terminal that no table can show. They stand above the last table.
  var ownLines: [String] { get }
  /// The lists whose objects are the rows of `--csv` if there are several seeds. By default, those of the JSON.
  var measurements: JSONLine { get }
}

extension BenchReport {
  package var goals: [Goal.Verdict] { [] }
  package var isGood: Bool { failures.isEmpty }
  package var ownPicture: String? { nil }
  package var ownLines: [String] { [] }
  package var measurements: JSONLine { json }

  package static var fields: Fields<Self> {
    Fields(Table("", isTransposed: true) { [$0] }) { fields in
      describe(&fields)
      fields.detail("workload", help: "what the figures were measured with") { $0.workload.json }
    }
  }

  package var json: JSONLine { Self.fields.json(self) }

  /// The report for a terminal.
  var lines: [String] {
    let result = JSONTree(json.text) ?? .null
    let verdicts = goals.map(\.text)
    let fields = Self.fields
    let body = fields.parts.flatMap { $0.lines(result) } + ownLines + fields.table.lines(result)
    return workload.lines + body + (verdicts.isEmpty ? [] : [""] + verdicts)
  }
}

extension Fields where Subject: BenchReport {
  package mutating func addGoals() {
    detail("goals", help: "each: name, limit, value, met") { report in
      report.goals.map { JSONLine(["name": $0.name, "limit": $0.limit, "value": $0.value, "met": $0.isMet]) }
    }
  }

  package mutating func addFailures() {
    detail("failures", help: "each thing that must hold and did not") { $0.failures }
  }
  package mutating func addGood() { add("good", "all checks passed", .yesOrNo) { $0.isGood } }

  /// The usual end of a report.
  package mutating func addVerdict() {
    addGoals()
    addFailures()
    addGood()
  }
}

extension Workload {
  package static func limitOrders(_ pace: String, behind: UInt64?, perSecond: Int = 0) -> Workload {
    Workload("limit orders, \(pace)", historyLag: behind.map { HistoryLag(behind: $0, operationsPerSecond: perSecond) })
  }
}
