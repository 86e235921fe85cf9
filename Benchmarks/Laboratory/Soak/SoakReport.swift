import Experiments
import RialtoClient
import Workloads

/// The result of `bench soak`.
struct SoakReport: BenchReport, Sendable {
  /// One lost entry can break thousands of sums.
  private static let examplesPerRule = 5
  /// A node remembers client order ids for ten minutes, so it grows at least that long.
  private static let fillingSeconds = 600
  static let levelSecondsMin = 2 * fillingSeconds
  /// The end of a long run, in which faults restart the first node and the gateway too.
  private static let restartingSeconds = 600

  let nodes: Int
  let seconds: Int
  let seed: UInt64
  var samples: [SoakSample] = []
  var hasPruned = false
  private var counts: [String: Int] = [:]
  private var standstills: [String: UInt64] = [:]
  private(set) var violations: [SoakViolation] = []

  init(nodes: Int, seconds: Int, seed: UInt64) { (self.nodes, self.seconds, self.seed) = (nodes, seconds, seed) }

  /// For this long from the start of a run, the first node and the gateway keep their processes.
  static func measuredSeconds(of seconds: Int) -> Int {
    seconds < levelSecondsMin ? 0 : max(levelSecondsMin, seconds - restartingSeconds)
  }

  mutating func conclude(_ recorded: SoakRecorder.State) throws {
    let checker = try SoakChecker(recorded.history)
    violations = recorded.violations + checker.violations.sorted { $0.text < $1.text }
    (counts, standstills) = (recorded.counts, recorded.standstills)
    counts["orders"] = checker.taken.values.reduce(0, +)
    counts["trades"] = Int(recorded.lastTrade)
    counts["transfers"] = recorded.history.transfers.count
    counts["reused"] = recorded.history.reuses.values.reduce(0, +)
    counts["transfer_lists"] = recorded.history.transferLists.count
    counts["statements"] = recorded.history.statements.count
  }

  var workload: Workload {
    func done(_ kinds: RequestKind...) -> Int {
      kinds.flatMap { kind in SoakRun.protocols.map { counts["\($0.name) \(kind.rawValue)"] ?? 0 } }.reduce(0, +)
    }
    var workload = Workload(
      "every order type", accounts: SoakVenue.customers.count, hasClientOrderIDs: true, route: .all, gateways: nodes + 1
    )
    workload.count(
      cancels: done(.cancel, .cancelAll), amends: done(.reduce, .move, .replace, .moveStop),
      of: counts["requests"] ?? 0)
    return workload
  }

  var failures: [String] {
    SoakViolation.Rule.allCases.flatMap { rule in
      let all = violations.filter { $0.rule == rule }
      let rest = all.count - Self.examplesPerRule
      return all.prefix(Self.examplesPerRule).map(\.description) + (rest > 0 ? ["\(rule): \(rest.grouped) more"] : [])
    }
  }

  var goals: [Goal.Verdict] {
    let samples = samples.prefix(Self.measuredSeconds(of: seconds))
    guard samples.count >= Self.levelSecondsMin else { return [] }
    // As far apart as the run allows, so that slow growth adds up.
    let quarter = samples.count / 4
    let ends = samples.dropFirst(Self.fillingSeconds).prefix(quarter) + samples.suffix(quarter)
    let medians = SoakSample.medians(of: Array(ends), periods: 2)
    return SoakSample.measures.enumerated().flatMap { place, measure in
      let (before, last) = (max(1, medians[0].values[place]), medians[1].values[place])
      let growth = (last - min(last, before)) * 100 / before
      return Goal.levelling.judge(growth, measure.label)
    }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.list(
      "kinds", "Requests that took effect", of: { report in RequestKind.allCases.map { ($0, report.counts) } }
    ) { fields in
      fields.add("kind", "request", .text) { $0.0.rawValue }
      for kind in SoakRun.protocols {
        fields.add(kind.name.lowercased(), kind.name, help: "null if the protocol lacks it") { row in
          kind.lacking.contains(row.0) ? nil : row.1["\(kind.name) \(row.0.rawValue)"] ?? 0
        }
      }
    }
    for (key, title, names) in [
      ("attacks", "The hostile account", HostileAccount.Attack.allCases.map(\.rawValue)),
      ("tasks", "The operator", SoakOperator.Chore.allCases.map(\.rawValue)),
      ("faults", "The nodes", SoakFault.allCases.map(\.rawValue) + ["upgraded"]),
    ] {
      fields.list(key, title, of: { report in names.map { ($0, report.counts, report.standstills[$0]) } }) { fields in
        fields.add("what", "what", .text) { $0.0 }
        fields.add("times", "times") { $0.1[$0.0] ?? 0 }
        guard key == "faults" else { return }
        fields.add("standstill_ms", "longest standstill", .ms, help: "longest time in which no request took effect") {
          $0.2
        }
        fields.add("judged", "answers judged") { $0.1["\($0.0)_judged"] ?? 0 }
        fields.add("refused", "refused") { $0.1["\($0.0)_refused"] ?? 0 }
      }
    }
    fields.list(
      "questions", "Answers of faulty servers that were judged",
      of: { report in FaultAnswer.Topic.Kind.allCases.map { ($0, report.counts) } }
    ) { fields in
      fields.add("kind", "query", .text) { $0.0.rawValue }
      for kind in SoakRun.protocols {
        fields.add(kind.name.lowercased(), kind.name) { $0.1["\(kind.name) \($0.0)_judged"] ?? 0 }
      }
    }
    fields.list(
      "periods", "Medians of each period", of: { SoakSample.medians(of: $0.samples, periods: 12) }, describePeriod)
    fields.add("nodes", "nodes") { $0.nodes }
    fields.add("seconds", "seconds") { $0.seconds }
    fields.add("seed", "seed", .text) { $0.seed }
    for (key, label) in [
      ("requests", "requests"), ("refused", "refused or rejected"), ("resent", "sent again"),
      ("unknown", "left without an answer"), ("orders", "orders checked"), ("trades", "trades checked"),
      ("transfers", "transfers checked"), ("forgotten", "transfers forgotten"), ("reused", "expired ids used again"),
      ("transfer_lists", "lists of transfers checked"), ("statements", "statements checked"),
      ("rows", "exported rows compared"),
      ("answers_judged", "answers judged during faults"), ("answers_outdated", "of these, marked as out of date"),
      ("answers_refused", "queries refused during faults"), ("lost_bytes", "unsynced bytes lost"),
      ("torn_writes", "writes torn"),
    ] {
      fields.add(key, label) { $0.counts[key] ?? 0 }
    }
    fields.add("pruned", "history was pruned", .yesOrNo) { $0.hasPruned }
    fields.add("violations", "violations") { $0.violations.count }
    fields.addVerdict()
  }

  private static func describePeriod(_ fields: inout Fields<SoakSample>) {
    fields.add("second", "until second") { $0.second }
    for (index, measure) in SoakSample.measures.enumerated() {
      fields.add(measure.key, measure.label, measure.isBytes ? .bytesAsMiB : .count) { $0.values[index] }
    }
    fields.table.charts = [("Memory and disk", "size", true), ("Open files", "files", false)].map {
      title, quantity, isBytes in
      let keys = SoakSample.measures.filter { $0.isBytes == isBytes }.map(\.key)
      return Chart(picture: "soak", title: title, kind: .curves, x: ["second"], y: keys, quantity: quantity)
    }
  }
}
