import Experiments
import Load
import Workloads

/// The goals of `bench replicate`. They apply to a market on three nodes, without reads.
extension ReplicateReport {
  /// The peers that sync before they answer, as Rialto does.
  static let syncedPeers = [PeerKind.etcd, .natsSynced].map(\.rawValue)

  var goals: [Goal.Verdict] {
    guard plan.nodes == 3, plan.reads == 0, plan.workload != .paired, let run = runs.first, run.load.finals > 0 else {
      return []
    }
    let drops = Goal.drops.judge(run.writersDropped)
    if plan.searchTables { return Goal.tablesLag.judge(run.tablesBehindMilliseconds) + drops }
    return run.rate == 0 ? drops : latencyGoals(run) + drops
  }

  /// A peer that misses the rate sets no goal.
  private func latencyGoals(_ run: Run) -> [Goal.Verdict] {
    peers.filter { Self.syncedPeers.contains($0.name) }.flatMap { peer -> [Goal.Verdict] in
      guard let steady = peer.steady, steady.reachesRate, let p50 = steady.latency.value(permille: 500),
        let p99 = steady.latency.value(permille: 990)
      else { return [] }
      return Goal.steadyMedian.judge(run.load.finality.value(permille: 500), peer.name, beside: p50)
        + Goal.steadyTail.judge(run.load.finality.value(permille: 990), peer.name, beside: p99)
    }
  }
}
