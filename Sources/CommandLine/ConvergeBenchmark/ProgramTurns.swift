import Convergence
import Experiments
import Measuring

/// The runs of one plan, in which an earlier binary and this binary ran alternately.
struct ProgramTurns {
  struct Turn {
    let plan: ConvergencePlan
    let isBefore: Bool
    let result: Result<ConvergenceOutcome, BenchFailure>

    var outcome: ConvergenceOutcome? { try? result.get() }
    var failure: String? { if case .failure(let failure) = result { failure.description } else { nil } }
  }

  /// A figure that is compared; less is better.
  private struct Cost {
    let key: String
    let ratioKey: String
    let label: String
    let unit: DisplayUnit
    let value: (ConvergenceOutcome) -> UInt64?
  }

  let plan: ConvergencePlan
  private(set) var turns: [Turn] = []

  mutating func add(_ result: Result<ConvergenceOutcome, BenchFailure>, isBefore: Bool) {
    turns.append(Turn(plan: plan, isBefore: isBefore, result: result))
  }

  /// This program's median in percent of the earlier one's, rounded up; nil if one of them has no figure.
  private func percent(_ cost: Cost) -> UInt64? {
    func median(isBefore: Bool) -> UInt64? {
      turns.filter { $0.isBefore == isBefore }.compactMap { $0.outcome.flatMap(cost.value) }.percentile(permille: 500)
    }
    guard let own = median(isBefore: false), let earlier = median(isBefore: true), earlier > 0 else { return nil }
    return (own * 100 + earlier - 1) / earlier
  }

  private static var costs: [Cost] {
    func time(_ name: String, _ label: String, _ value: @escaping (ConvergenceOutcome) -> UInt32?) -> Cost {
      Cost(key: name + "_us", ratioKey: name + "_percent", label: label, unit: .usAsMs) { value($0).map { UInt64($0) } }
    }
    return [
      Cost(key: "frames_per_entry_tenths", ratioKey: "frames_percent", label: "frames an entry", unit: .tenths) {
        $0.messagesPerEntryTenths
      },
      Cost(
        key: "cpu_permille", ratioKey: "cpu_percent", label: "CPU",
        unit: DisplayUnit(name: "%", divisor: 10, decimals: 1)
      ) { $0.real?.cpuPermille },
      time("p50", "spread p50") { $0.everywhere.percentile(permille: 500) },
      time("final_p50", "final p50") { $0.real?.finalEverywhere.percentile(permille: 500) },
      time("final_p99", "final p99") { $0.real?.finalEverywhere.percentile(permille: 990) },
    ]
  }

  static func describeTurn(_ fields: inout Fields<Turn>) {
    fields.add("program", "program", .text) { $0.isBefore ? "before" : "this" }
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.detail("fanout") { $0.plan.gossip.fanout }
    fields.detail("rate") { $0.plan.rate }
    for cost in costs { fields.add(cost.key, cost.label, cost.unit) { $0.outcome.flatMap(cost.value) } }
    fields.add("writers_dropped", "writers dropped") { $0.outcome?.real?.writersDropped }
    fields.add("untimed", "untimed") { $0.outcome?.untimed }
    fields.add("missing", "missing") { $0.outcome?.missing }
    fields.add("failure", "failure", .text) { $0.failure }
  }

  static func describeRatios(_ fields: inout Fields<Self>) {
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.add("fanout", "fanout") { $0.plan.gossip.fanout }
    fields.add("rate", "rate") { $0.plan.rate }
    for cost in costs { fields.add(cost.ratioKey, cost.label, .hundredths) { $0.percent(cost) } }
  }
}
