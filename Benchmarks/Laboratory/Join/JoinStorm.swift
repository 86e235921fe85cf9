import CommandSupport
import Experiments
import Load
import Measuring
import Primitives
import RialtoClient

/// Members are killed or stopped, are dropped and come back, while others join, or die joining.
extension JoinRun {
  /// The kinds of joining nodes in one step of the join storm.
  private enum Arrival: UInt64 {
    case one
    case two
    case deathWithLease
    case deathAsMember
  }

  func storm(_ report: inout JoinReport) async throws {
    var generator = SeededGenerator(seed: plan.seed ^ 0x73746f726d)
    let start = Timing.wallMicroseconds()
    var storm = JoinReport.Storm()
    let before = try await count()
    for step in 1...plan.storm {
      // Those that trade stay, so that a majority always does: of three to five there is one victim at a time.
      let victims = cluster.names.dropFirst(Self.traders.count)
      let victim = victims.isEmpty ? nil : Array(victims)[Int(generator.below(UInt64(victims.count)))]
      let isKill = generator.below(2) == 0
      let arrival = Arrival(rawValue: generator.below(4)) ?? .one
      Output.note("storm \(step) of \(plan.storm): " + Self.words(victim, isKill, arrival))
      storm.steps += 1
      async let back = disturb(victim, isKill: isKill)
      let arrived = try await arrive(arrival, step)
      storm.leases = storm.leases + arrived + (try await back)
      if victim != nil { if isKill { storm.kills += 1 } else { storm.stops += 1 } }
      if arrival == .deathWithLease || arrival == .deathAsMember { storm.deaths += 1 }
      // Nodes keep only their newest events. The traders see every join, since the storm leaves them alone.
      storm.see(try await cluster.statuses(Self.traders), since: start)
    }
    try await cluster.settle()
    storm.see(try await cluster.statuses(Self.traders), since: start)
    let after = try await count()
    storm.grants = after.grants.map { $0 - (before.grants.max() ?? 0) }
    storm.leases = storm.leases + after.leases - before.leases
    storm.pauseMicrosecondsMax = try await pause(since: start)
    storm.acceptedMicrosecondsMax = load.worst(since: start).accepted
    report.storm = storm
  }

  /// Leases that made somebody a member, as each node has them in its view, and those that the processes which run have
  /// taken.
  private func count() async throws -> (grants: [Int], leases: JoinReport.LeaseTally) {
    let names = cluster.names
    let statuses = try await cluster.statuses()
    guard statuses.count == names.count else { throw BenchFailure("not every node says how many leases it has taken") }
    return (
      statuses.map { Int($0.joinMutex.grantsTotal) }, statuses.map(Self.leases).reduce(JoinReport.LeaseTally(), +)
    )
  }

  private static func leases(_ status: NodeStatus) -> JoinReport.LeaseTally {
    JoinReport.LeaseTally(taken: Int(status.joinMutex.takenTotal), used: Int(status.joinMutex.usedTotal))
  }

  private static func words(_ victim: String?, _ isKill: Bool, _ arrival: Arrival) -> String {
    let fate = victim.map { "\($0) is \(isKill ? "killed" : "stopped") and comes back, " } ?? ""
    switch arrival {
    case .one: return fate + "one joins"
    case .two: return fate + "two join"
    case .deathWithLease: return fate + "a joiner dies with the mutex"
    case .deathAsMember: return fate + "a joiner dies as a member"
    }
  }

  /// Takes a member away until the others have dropped it, and waits until it writes again.
  /// - Returns: the leases that its process had taken, if that was killed: nobody else has counted them.
  private func disturb(_ victim: String?, isKill: Bool) async throws -> JoinReport.LeaseTally {
    guard let victim, let status = try await cluster.status(victim) else { return JoinReport.LeaseTally() }
    try await cluster.inflict(isKill ? .kill : .stop, on: victim)
    try await waitUntil(victim, writes: false)
    try await cluster.heal(isKill ? .kill : .stop, of: victim)
    try await waitUntil(victim, writes: true)
    return isKill ? Self.leases(status) : JoinReport.LeaseTally()
  }

  private func waitUntil(_ member: String, writes: Bool) async throws {
    try await wait(for: "\(member) \(writes ? "a writer again" : "dropped")", everyMilliseconds: 50) {
      try await cluster.all(Self.traders) { status, _ in status.writers.contains(member) == writes }
    }
  }

  /// - Returns: the leases of joiners that have died.
  private func arrive(_ arrival: Arrival, _ step: Int) async throws -> JoinReport.LeaseTally {
    switch arrival {
    case .one: _ = try await start("s\(step)")
    case .two:
      async let other = start("s\(step)b")
      _ = try await start("s\(step)a")
      _ = try await other
    case .deathWithLease:
      _ = try await startDying("s\(step)x", at: .lease)
      return JoinReport.LeaseTally(taken: 1, lost: 1)
    case .deathAsMember:
      // It would live if it had not counted a lease for that.
      _ = try await startDying("s\(step)x", at: .decided)
      return JoinReport.LeaseTally(taken: 1, used: 1)
    }
    return JoinReport.LeaseTally()
  }
}
