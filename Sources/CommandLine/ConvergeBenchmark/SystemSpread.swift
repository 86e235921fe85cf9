import CommandSupport
import Convergence
import Experiments
import Measuring
import Primitives

/// The propagation times of one system for the entries of a plan: a row of the comparison with Serf.
struct SystemSpread: Sendable {
  let name: String
  /// For Serf, its plan has Serf's interval and fanout.
  let outcome: ConvergenceOutcome

  /// Measures as many agents as the plan has nodes, with one user event for each batch.
  /// - Throws: `BenchError` if Serf is not installed, or does not work.
  static func ofSerf(_ plan: ConvergencePlan, programs: String?) async throws -> SystemSpread {
    guard let serf = try? SerfCluster(programs: PeerPrograms(directory: programs), directory: Scratch.temporary) else {
      throw BenchError("it is not installed; run Scripts/peers, or install the Debian package serf")
    }
    return try await Experiment(seed: plan.seed).run(serf) {
      Output.note("starting \(plan.nodes.counted("Serf agent"))")
      try await serf.start(agents: plan.nodes)
      Output.note("measuring Serf: \(plan.entries.counted("event")), \(plan.rate) per second")
      var generator = SeededGenerator(seed: plan.seed)
      var outcome = ConvergenceOutcome(plan: plan)
      outcome.plan.gossip.pushMicroseconds = SerfCluster.gossipMicroseconds
      outcome.plan.gossip.fanout = SerfCluster.fanout
      outcome.written = (0..<plan.entries).map { plan.dueMicroseconds(ofBatch: $0, &generator) }
      let events = outcome.written.map { (dueMicroseconds: $0, agent: Int(generator.below(UInt64(plan.nodes)))) }
      let before = try ConvergenceOutcome.Real(processes: serf.pids)
      let times = try await serf.spread(events, payloadBytes: plan.batchBytes)
      outcome.real = try ConvergenceOutcome.Real(processes: serf.pids).since(before)
      outcome.knew = times.map { $0.map { UInt32(clamping: $0) } ?? ConvergenceOutcome.never }
      return SystemSpread(name: "Serf", outcome: outcome)
    }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("system", "system", .text) { $0.name }
    fields.add("nodes", "nodes") { $0.outcome.plan.nodes }
    fields.add("rate", "entries/s") { $0.outcome.plan.rate }
    fields.add("push_us", "gossip interval", DisplayUnit(name: "ms", divisor: 1e3)) {
      $0.outcome.plan.gossip.pushMicroseconds
    }
    fields.add("fanout", "fanout") { $0.outcome.plan.gossip.fanout }
    for (name, permille) in [("p50", 500), ("p99", 990), ("max", 1_000)] {
      fields.add("\(name)_us", name, .usAsMs) { $0.outcome.everywhere.percentile(permille: permille) }
    }
    fields.add("missing", "missing") { $0.outcome.missing }
    fields.add("cpu_permille", "CPU, %", .tenths) { $0.outcome.real?.cpuPermille }
    fields.table.note =
      "With an interval of 0, a node forwards an entry immediately. Serf's events are not signed, stored or ordered."
    fields.table.charts = [
      Chart(
        picture: "real", title: fields.table.title, x: ["system", "nodes"], y: ["p50_us", "p99_us", "max_us"],
        quantity: "propagation time", scale: .logarithmic)
    ]
  }
}
