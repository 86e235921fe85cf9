import CommandSupport
import Experiments
import Load
import Measuring
import PeerSystems
import RialtoClient

/// One fault on a new cluster, under a steady load.
extension BenchCommand.Sick {
  /// Requests a second, to both healthy nodes together.
  static let rate = 200
  private static let warmUpMilliseconds = 500
  private static let healthyMilliseconds = 1_500
  private static let pollMilliseconds = 50

  func measure(_ run: SickReport.Run) async throws -> SickReport.Run {
    let directory = dir.map { "\($0)/\(run.victim.rawValue)-\(run.fault.rawValue)-\(run.round)" }
    let experiment = Experiment(nodes: nodes, seed: seed, directory: directory, hasFaults: true)
    if idle { return try await experiment.run { try await measureIdle(run, $0) } }
    if run.victim == .rialto { return try await experiment.run { try await measure(run, $0) } }
    let etcd = try EtcdCluster(programs: PeerPrograms(directory: peers), directory: Scratch.place(directory))
    return try await experiment.run(etcd) { try await measure(run, etcd) }
  }

  /// Lets the load run on the healthy cluster.
  /// - Returns: the time that counts.
  private func healthyPeriod() async throws -> Range<UInt64> {
    try await Task.sleep(for: .milliseconds(Self.warmUpMilliseconds))
    return try await Timing.period { try await Task.sleep(for: .milliseconds(Self.healthyMilliseconds)) }
  }

  private func measure(_ run: SickReport.Run, _ cluster: BenchCluster) async throws -> SickReport.Run {
    var run = run
    let (others, victim) = (Array(cluster.names.dropLast()), cluster.names[nodes - 1])
    try await cluster.waitForMembers()
    do {
      if run.fault == .slowDisk { try await cluster.heal(.slowDisk, of: victim) }
    } catch ClientError.requestRefused, ClientError.goodbye {
      run.obstacle = "this version of rialto cannot be told to sync slowly"
      return run
    }
    var (healthy, sick, returning) = (UInt64(0)..<0, UInt64(0)..<0, UInt64(0)..<0)
    let load = try await cluster.trade(Self.rate, through: Array(others.prefix(2)), seed: seed) { _ in
      healthy = try await healthyPeriod()
      // The fault of a node that a false alarm has dropped would cost nothing.
      try await cluster.waitForMembers(everyMilliseconds: Self.pollMilliseconds)
      let before = try await cluster.statuses(others)
      run.healthyWritersDropped = before.map(\.writersDropped).max()
      let origin = try await cluster.status(victim)?.origin
      sick = try await Timing.period { try await cluster.inflict(run.fault, on: victim, seconds: seconds) }
      let after = try await cluster.statuses(others)
      run.writersDropped = BenchCluster.writersDropped(from: before, to: after)
      run.detection = Detection(victim: victim)
      run.detection?.take(after, of: origin, since: sick.lowerBound, nodes: others.count)
      returning = try await Timing.period {
        do {
          try await cluster.heal(run.fault, of: victim)
          try await cluster.waitForMembers(everyMilliseconds: Self.pollMilliseconds)
        } catch let failure as BenchFailure {
          run.mishaps.append(failure.description)
        }
      }
    }
    let times = load.times
    run.record(times, healthy: healthy, sick: sick)
    run.returnMicroseconds = UInt64(returning.count)
    run.returnGapMicroseconds = times.gaps(in: returning).max()
    run.unanswered = times.unanswered(in: 0..<UInt64.max)
    run.mishaps += try await cluster.disagreement()
    run.historyBehind = cluster.historyBehind
    run.lost = try await lost(load.finalOrders, cluster)
    return run
  }

  private func measureIdle(_ run: SickReport.Run, _ cluster: BenchCluster) async throws -> SickReport.Run {
    var run = run
    try await cluster.settle()
    let (others, victim) = (Array(cluster.names.dropLast()), cluster.names[nodes - 1])
    let before = try await cluster.statuses()
    let start = Timing.wallMicroseconds()
    try await cluster.inflict(run.fault, on: victim, seconds: run.fault == .overload ? seconds : 0)
    if run.fault == .overload {
      // Nodes keep only their newest events, but they count every view change.
      try await Task.sleep(for: BenchCluster.settleTime)
      let after = try await cluster.statuses()
      if after.count < nodes { run.mishaps.append("no answer from \((nodes - after.count).counted("node"))") }
      let hasChanged = after.contains { new in new.viewChanges != before.first { $0.name == new.name }?.viewChanges }
      if hasChanged || BenchCluster.writersDropped(from: before, to: after) ?? 0 > 0 {
        run.mishaps.append("a healthy member was dropped or sealed")
      }
      return run
    }
    let origin = before.first { $0.name == victim }?.origin
    var detection = Detection(victim: victim)
    _ = try await poll(seconds: BenchCluster.patienceSeconds, everyMilliseconds: 200) {
      detection.take(try await cluster.statuses(others), of: origin, since: start, nodes: others.count)
      return detection.knownMicroseconds
    }
    run.detection = detection
    run.mishaps += detection.idleFailures
    try await cluster.heal(run.fault, of: victim)
    try await cluster.waitForMembers()
    return run
  }

  /// Looks up every final order on every node.
  /// - Returns: how many of them some node lacks, or has with other content.
  private func lost(_ orders: [SteadyLoad.FinalOrder], _ cluster: BenchCluster) async throws -> Int {
    var lost: Set<Dot> = []
    for name in cluster.names {
      try await cluster.ask(name) { client in
        for order in orders {
          try await wait(for: "an answer about order \(order.dot)", everyMilliseconds: Self.pollMilliseconds) {
            do {
              if order.matches(try await client.order(.dot(order.dot), level: .final)) { return true }
            } catch ClientError.requestRefused(let refusal) {
              if refusal.cause.isPassing { return false }
            }
            lost.insert(order.dot)
            return true
          }
        }
      }
    }
    return lost.count
  }

  private func measure(_ run: SickReport.Run, _ etcd: EtcdCluster) async throws -> SickReport.Run {
    try await etcd.start()
    let victim = run.victim == .etcdLeader ? etcd.leader : (etcd.leader + 1) % EtcdCluster.memberCount
    try await etcd.connect(to: (0..<EtcdCluster.memberCount).filter { $0 != victim })
    var (healthy, sick) = (UInt64(0)..<0, UInt64(0)..<0)
    let times = try await OpenLoop.answerTimes(of: etcd, rate: Self.rate) {
      healthy = try await healthyPeriod()
      sick = try await Timing.period { try await run.fault.last(seconds: seconds) { etcd.signal(victim, $0) } }
    }
    var result = run
    result.record(times, healthy: healthy, sick: sick)
    return result
  }
}
