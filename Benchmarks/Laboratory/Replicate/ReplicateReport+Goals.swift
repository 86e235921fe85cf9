import Experiments
import Load
import Workloads

/// The goals of `bench replicate`. They apply to a market on three nodes, without reads.
extension ReplicateReport {
  /// The peers that sync before they answer, as Rialto does.
  static let syncedPeers = [PeerKind.etcd, .natsSynced].map(\.rawValue)

  var goals: [Goal.Verdict] {
    guard plan.nodes == 3, plan.reads == 0, plan.workload != .paired, let run = runs.first, run.load.finals > 0
    else { return [] }
    let drops = Goal.drops.judge(run.writersDropped)
    if plan.searchTables { return Goal.historyLag.judge(run.historyBehindMilliseconds) + drops }
    return latencyGoal(.steadyMedian, run, permille: 500) + drops + latencyGoal(.steadyTail, run, permille: 990)
  }

  /// Only a peer that has reached a fixed rate sets a goal.
  private func latencyGoal(_ goal: Goal, _ run: Run, permille: Int) -> [Goal.Verdict] {
    peers.filter { Self.syncedPeers.contains($0.name) }.flatMap { peer -> [Goal.Verdict] in
      guard let steady = peer.steady, steady.reachesRate, let base = steady.latency.value(permille: permille) else {
        return []
      }
      return goal.judge(run.load.finality.value(permille: permille), peer.name, beside: base)
    }
  }
}
