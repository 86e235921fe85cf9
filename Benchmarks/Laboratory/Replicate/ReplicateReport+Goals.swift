import Experiments
import Load
import Workloads

/// The goals of `bench replicate`. They apply to three nodes, without reads.
extension ReplicateReport {
  /// The peers that sync before they answer, as Rialto does.
  static let syncedPeers = [PeerKind.etcd, .natsSynced].map(\.rawValue)

  var goals: [Goal.Verdict] {
    guard plan.nodes == 3, plan.reads == 0, let run = runs.first, run.load.finals > 0 else { return [] }
    let nats = peers.first { $0.name == "nats" }.map {
      UInt64($0.writesPerSecond * 1_000 / max(1, run.ordersPerSecond))
    }
    if plan.workload == .paired { return run.rate == 0 ? pairedGoals(run) + Goal.natsPaired.judge(nats) : [] }
    let drops = Goal.drops.judge(run.writersDropped)
    if plan.searchTables {
      return Goal.natsKept.judge(nats) + Goal.historyLag.judge(run.historyBehindMilliseconds) + drops
    }
    if run.rate == 0 { return (plan.workload.isFunded ? Goal.natsFunded : .natsPeak).judge(nats) + drops }
    return latencyGoals(run, [(.steadyMedian, 500), (.doubleTail, 990)]) + drops
      + latencyGoals(run, [(.steadyTail, 990)])
  }

  private func pairedGoals(_ peak: Run) -> [Goal.Verdict] {
    Goal.pairedCPU.judge(peak.cpuNanosecondsPerOrder) + Goal.pairedReapplied.judge(peak.reapplicationsPerThousand)
      + Goal.pairedBytes.judge(peak.journalBytesPerOrder)
      + Goal.pairedTail.judge(plan.noLatency ? nil : runs.last?.load.finality.value(permille: 990))
  }

  /// A peer that misses the rate sets no goal.
  private func latencyGoals(_ run: Run, _ goals: [(Goal, permille: Int)]) -> [Goal.Verdict] {
    peers.filter { Self.syncedPeers.contains($0.name) }.flatMap { peer -> [Goal.Verdict] in
      guard let steady = peer.steady, steady.reachesRate else { return [] }
      return goals.flatMap { goal, permille -> [Goal.Verdict] in
        guard let base = steady.latency.value(permille: permille) else { return [] }
        return goal.judge(run.load.finality.value(permille: permille), peer.name, beside: base)
      }
    }
  }
}
