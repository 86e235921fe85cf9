import CommandSupport
import Experiments
import Formats
import Inspect
import Measuring
import Primitives
import RialtoClient
import Workloads

/// The result of `bench diff` without `--live`.
struct DiffBenchReport: BenchReport {
  struct Row {
    var kind: String
    var entries: UInt64 = 0
    var exchangesMax = 0
    var bytesMax = 0
    var milliseconds: [Int] = []
    var wrong: [Wrong] = []

    mutating func add(_ found: Divergence, milliseconds: Int) {
      exchangesMax = max(exchangesMax, found.cost.exchanges)
      bytesMax = max(bytesMax, found.cost.bytes)
      self.milliseconds.append(milliseconds)
    }

    var runs: Int { milliseconds.count }
    var right: Int { runs - wrong.count }
    var slowest: Int { milliseconds.max() ?? 0 }
  }

  struct Wrong {
    var kind: String
    var seed: UInt64
    var done: String
    var found: String
  }

  var entries: UInt64 = 0
  var fills: UInt64 = 0
  var buildSeconds = 0.0
  var rows: [Row] = []
  var scale: [Row] = []
  /// Whether running nodes were compared, over loopback.
  var isRunning = false

  var wrong: [Wrong] { (rows + scale).flatMap(\.wrong) }
  var workload: Workload { .history(isRunning: isRunning) }
  var failures: [String] { wrong.prefix(10).map { "\($0.kind), seed \($0.seed): \($0.done); but \($0.found)" } }
  var isGood: Bool { wrong.isEmpty && (!isRunning || goals.allSatisfy(\.isMet)) }

  var goals: [Goal.Verdict] {
    func worst(_ value: (Row) -> Int) -> UInt64 { UInt64((rows + scale).map(value).max() ?? 0) }
    let goals = Goal.diffExchanges.judge(worst(\.exchangesMax)) + Goal.diffBytes.judge(worst(\.bytesMax))
    return isRunning ? goals + Goal.diffTime.judge(worst(\.slowest)) : goals
  }

  /// Covers everything but times: histories, faults and searches follow from the seed.
  private var result: Hash256 {
    let rows = (rows + scale).map { "\($0.kind) \($0.runs) \($0.right) \($0.exchangesMax) \($0.bytesMax)\n" }
    return SHA256().hash(Array("\(entries) \(fills)\n\(rows.joined())".utf8))
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("entries", "entries of history") { $0.entries }
    fields.add("fills", "fills") { $0.fills }
    fields.detail("build_seconds") { Duration.seconds($0.buildSeconds) }
    fields.list("kinds", "By kind of fault", of: \.rows) { fields in
      fields.add("kind", "kind", .text) { $0.kind }
      describeRow(&fields, .bars, by: "kind")
    }
    fields.list("scale", "By length of history (altered entry, skipped fill)", of: \.scale) { fields in
      fields.add("entries", "entries") { "\($0.entries)" }
      describeRow(&fields, .logCurves, by: "entries")
    }
    fields.detail("wrong", help: "each wrong diagnosis: kind, seed, done, found") { report in
      report.wrong.map { JSONLine(["kind": $0.kind, "seed": $0.seed, "done": $0.done, "found": $0.found]) }
    }
    fields.addGoals()
    fields.add("result", "result hash", .hash, help: "a hash of all but times; not with --running", isOptional: true) {
      $0.isRunning ? nil : $0.result.description
    }
    fields.addGood()
  }

  private static func describeRow(_ fields: inout Fields<Row>, _ kind: Chart.Kind, by key: String) {
    fields.add("runs", "runs") { $0.runs }
    fields.add("right", "diagnosed correctly") { $0.right }
    fields.add("exchanges_max", "requests, max") { $0.exchangesMax }
    fields.add("bytes_max", "bytes, max") { $0.bytesMax }
    fields.add("ms_median", "median", .ms) { $0.milliseconds.upperMedian }
    fields.add("ms_max", "slowest", .ms) { $0.slowest }
    fields.table.charts = [
      Chart(
        picture: "diff", title: "Requests sent", kind: kind, x: [key], y: ["exchanges_max"], quantity: "requests"),
      Chart(picture: "diff", title: "Bytes exchanged", kind: kind, x: [key], y: ["bytes_max"], quantity: "bytes"),
      Chart(
        picture: "diff", title: "Time to locate the difference", kind: kind, x: [key], y: ["ms_median", "ms_max"],
        quantity: "time"),
    ]
  }
}
