import Load
import Workloads

/// The goals of `bench replicate`. They apply to three nodes without reads, and most need a peer in the same run.
extension ReplicateReport {
  /// The peers that sync before they answer, as Rialto does.
  static let syncedPeers = [PeerKind.etcd, .natsSynced].map(\.rawValue)
  /// Rialto's p99 may be so many times that of the better peer.
  static let tailTimesMax = 2

  var goals: [BenchGoal] {
    guard plan.nodes == 3, plan.reads == 0, let run = runs.first, run.load.finals > 0 else { return [] }
    if plan.workload == .paired { return run.rate == 0 ? pairedGoals(run) : [] }
    let drops = goal("writers_dropped", limit: 0, run.writersDropped)
    if plan.searchTables {
      return natsGoal(run, limit: 1_000)
        + goal("audit_lag_ms_max", limit: Run.tablesMillisecondsMax, run.tablesBehindMilliseconds) + drops
    }
    return (run.rate == 0 ? natsGoal(run, limit: plan.workload.isFunded ? 400 : 333) : latencyGoals(run)) + drops
  }

  /// Holds a rate against the peak of NATS JetStream with its default settings.
  private func natsGoal(_ run: Run, limit: UInt64) -> [BenchGoal] {
    let nats = peers.first { $0.name == "nats" }.map { $0.writesPerSecond * 1_000 / max(1, run.ordersPerSecond) }
    return goal("nats's writes for 1,000 orders", limit: limit, nats.map { UInt64($0) })
  }

  /// A peer that misses the rate sets no goal.
  private func latencyGoals(_ run: Run) -> [BenchGoal] {
    peers.filter { Self.syncedPeers.contains($0.name) }.flatMap { peer -> [BenchGoal] in
      guard let steady = peer.steady, steady.reachesRate, let p50 = steady.latency.value(permille: 500),
        let p99 = steady.latency.value(permille: 990)
      else { return [] }
      let (own, times) = (run.load.finality, UInt64(Self.tailTimesMax))
      return goal("final_us_p50, ahead of \(peer.name)", limit: max(1, p50) - 1, own.value(permille: 500))
        + goal("final_us_p99, within \(times) times \(peer.name)", limit: times * p99, own.value(permille: 990))
    }
  }

  private func pairedGoals(_ peak: Run) -> [BenchGoal] {
    let p99 = plan.noLatency ? nil : runs.last?.load.finality.value(permille: 990)
    return goal("cpu_ns_per_order", limit: 1_600, peak.cpuNanosecondsPerOrder)
      + goal("reapplications_per_1000", limit: 500, peak.reapplicationsPerThousand)
      + goal("journal_bytes_per_order", limit: 20, peak.journalBytesPerOrder)
      + goal("final_us_p99 at half the rate", limit: 20_000, p99) + natsGoal(peak, limit: 125)
  }
}
