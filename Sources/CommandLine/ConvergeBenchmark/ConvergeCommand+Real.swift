import ArgumentParser
import CommandSupport
import Convergence
import Experiments
import Measuring
import Workloads

/// The runs of one point of `bench converge --real`.
extension ConvergeCommand {
  enum Part: String, CaseIterable, ExpressibleByArgument, Sendable { case cut, serf }

  private struct Run: Sendable {
    let outcome: ConvergenceOutcome
    let historyBehind: UInt64
    var cut: PartitionOutcome?
  }

  /// A run with `--partition-length` has neither part: its nodes drop nobody, and Serf would have no partition.
  func includes(_ part: Part) -> Bool { partitionLength == nil && !skipped.contains(part) }

  /// The point is this program's last round.
  func measureProcesses(_ plan: ConvergencePlan, into report: inout ConvergeReport) async throws {
    let rounds = before == nil ? 1 : rounds ?? Self.roundsDefault
    var turns = ProgramTurns(plan: plan)
    for round in 1...rounds {
      if let before {
        Output.note("round \(round) of \(rounds): \(before)")
        do {
          turns.add(.success(try await run(plan, program: before, cuts: false).outcome), isBefore: true)
        } catch let failure as BenchFailure {
          turns.add(.failure(failure), isBefore: true)
        }
        Output.note("round \(round) of \(rounds): this program")
      }
      let own = try await run(plan, program: nil, cuts: round == rounds && includes(.cut))
      turns.add(.success(own.outcome), isBefore: false)
      if round == rounds { try await finish(own, in: &report) }
    }
    if before != nil { report.comparisons.append(turns) }
  }

  /// Reports a run as a point, and measures Serf beside it.
  private func finish(_ run: Run, in report: inout ConvergeReport) async throws {
    let plan = run.outcome.plan
    report.outcomes.append(run.outcome)
    if let cut = run.cut { report.cuts.append(cut) }
    if run.historyBehind >= report.workload.historyLag?.behindEntries ?? 0 {
      let perSecond = plan.rate * ConvergenceRun.orders(batchBytes: plan.batchBytes)
      report.workload = .limitOrders("all resting", behind: run.historyBehind, perSecond: perSecond)
    }
    guard includes(.serf) else { return }
    do {
      let serf = try await SystemSpread.ofSerf(plan, programs: peers)
      report.systems += [SystemSpread(name: "Rialto", outcome: run.outcome), serf]
    } catch let error as BenchError {
      report.serfError = error.description
    }
  }

  private func run(_ plan: ConvergencePlan, program: String?, cuts: Bool) async throws -> Run {
    // A partition during the spread measures gossip. The smaller half must stay writers, or its entries would be void.
    let patience = plan.partition == nil ? [] : ["--drop-after", "1m"]
    let further =
      patience + [
        "--round-milliseconds", "\(roundMilliseconds)", "--push-milliseconds", "\(pushMilliseconds)",
        "--announce-milliseconds", "\(announceMilliseconds)",
      ]
    let experiment = Experiment(
      nodes: plan.nodes, fanout: plan.gossip.fanout, seed: plan.seed, hasFaults: cuts, program: program
    ) { _ in further }
    return try await experiment.run { cluster in
      try await cluster.waitForMembers()
      let outcome = try await cluster.askAll(RealConvergence(plan: plan, cluster: cluster).run)
      if outcome.real?.writersDropped != 0 { NodeLogs.noteDrop() }
      var run = Run(outcome: outcome, historyBehind: cluster.historyBehind)
      guard cuts else { return run }
      run.cut = try await cluster.askAll { clients in
        var cut = try await PartitionRun(cluster, clients, seed: plan.seed)
        return try await cut.run()
      }
      return run
    }
  }
}
