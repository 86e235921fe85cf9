import Experiments
import Measuring
import RialtoClient
import Workloads

/// The result of `bench join`.
struct JoinReport: BenchReport, Sendable {
  struct Round: Sendable {
    /// From the start of the process.
    var joinedMicroseconds: UInt64
    var pauseMicroseconds: UInt64 = 0
    var acceptedMicrosecondsMax: UInt64 = 0
    var finalMicrosecondsMax: UInt64 = 0

    var text: String {
      "a member after \(joinedMicroseconds / 1_000) ms; finality paused for \(pauseMicroseconds / 1_000) ms, orders "
        + "were accepted after at most \(acceptedMicrosecondsMax / 1_000) ms"
    }
  }

  struct Storm: Sendable {
    var steps = 0
    var kills = 0
    var stops = 0
    var deaths = 0
    /// Origins that became members since the storm began, as members have seen it that were there all along.
    var joined: Set<UInt32> = []
    /// Leases that made somebody a member since then, as each node has them in its view.
    var grants: [Int] = []
    /// Leases as those who took them have counted the votes, since the storm began.
    var leases = LeaseTally()
    var pauseMicrosecondsMax: UInt64 = 0
    var acceptedMicrosecondsMax: UInt64 = 0

    /// Collects the joins that these nodes have recorded. A member that only takes a new origin has not joined.
    mutating func see(_ statuses: [NodeStatus], since start: UInt64) {
      for status in statuses {
        let renewed = status.events.filter { $0.kind == .removed }
        let added = status.events.filter { event in
          event.kind == .added && event.at >= start
            && !renewed.contains { $0.view == event.view && $0.member == event.member }
        }
        joined.formUnion(added.compactMap(\.origin))
      }
    }
  }

  /// Leases of the join mutex, counted by joiners.
  struct LeaseTally: Hashable, Sendable {
    var taken = 0
    /// Which made the joiner a member.
    var used = 0
    /// Whose holder died with them.
    var lost = 0

    static func + (left: LeaseTally, right: LeaseTally) -> LeaseTally {
      LeaseTally(taken: left.taken + right.taken, used: left.used + right.used, lost: left.lost + right.lost)
    }

    static func - (left: LeaseTally, right: LeaseTally) -> LeaseTally {
      LeaseTally(taken: left.taken - right.taken, used: left.used - right.used, lost: left.lost - right.lost)
    }
  }

  let plan: BenchCommand.Join
  /// At the end of the steady load.
  var historyBehind: UInt64?
  var entriesHeld: UInt64 = 0
  var rounds: [Round] = []
  var leaseWasHeld: Bool?
  var nextJoinedMicroseconds: UInt64?
  var decidedPauseMicroseconds: UInt64?
  var sealedMicroseconds: UInt64?
  var storm: Storm?
  var orders = 0
  var unanswered = 0
  /// Found during the run.
  var mishaps: [String] = []

  private var joined: [UInt64] { rounds.map { $0.joinedMicroseconds / 1_000 } }
  private var accepted: UInt64 { (rounds.map(\.acceptedMicrosecondsMax).max() ?? 0) / 1_000 }
  private var pause: UInt64 { (rounds.map(\.pauseMicroseconds).max() ?? 0) / 1_000 }
  /// The extra time that a joiner took after the holder of the mutex had died.
  private var delay: UInt64? {
    nextJoinedMicroseconds.map { $0 / 1_000 }.map { $0 - min($0, joined.median) }
  }

  var goals: [Goal.Verdict] {
    Goal.joined.judge(joined.median) + Goal.acceptedDuringJoin.judge(accepted)
      + Goal.leaseDelay.judge(delay)
      + Goal.deadJoinerPause.judge(decidedPauseMicroseconds.map { $0 / 1_000 })
  }

  var failures: [String] {
    var found = mishaps
    if leaseWasHeld == false { found.append("the joiner that was to die with the mutex did not hold it") }
    if let storm, storm.leases.used != storm.joined.count {
      found.append(
        "others saw \(storm.joined.count.counted("node")) join in the storm, and joiners count "
          + storm.leases.used.counted("lease"))
    }
    if let storm, !storm.grants.allSatisfy({ $0 == storm.joined.count }) {
      found.append(
        "others saw \(storm.joined.count.counted("node")) join in the storm, and the views have \(storm.grants) leases")
    }
    if unanswered > 0 { found.append("refused or not answered: \(unanswered.grouped) of \(orders.counted("order"))") }
    return found
  }

  var workload: Workload {
    .limitOrders(
      "\(plan.rate.grouped) per second, after a random order flow", behind: historyBehind, perSecond: plan.rate)
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.detail("entries", help: "as requested") { $0.plan.entries }
    fields.add("rate", "orders per second") { $0.plan.rate }
    fields.add("seed", "seed", .text) { $0.plan.seed }
    fields.add("entries_held", "entries before the first round") { $0.entriesHeld }
    fields.list("rounds", "A node joins", of: \.rounds) { fields in
      fields.table.show("#", "round")
      fields.add("joined_ms", "joined", .ms, help: "since its process started") { $0.joinedMicroseconds / 1_000 }
      fields.add("pause_ms", "finality paused", .ms) { $0.pauseMicroseconds / 1_000 }
      fields.add("accepted_ms_max", "slowest acceptance", .ms) { $0.acceptedMicrosecondsMax / 1_000 }
      fields.add("final_ms_max", "slowest finality", .ms) { $0.finalMicrosecondsMax / 1_000 }
      fields.table.charts = [
        Chart(
          picture: "members", title: "A node joins while orders arrive", x: ["#"],
          y: ["joined_ms", "pause_ms", "accepted_ms_max"], quantity: "time")
      ]
    }
    fields.add("joined_ms_median", "joined, median", .ms) { $0.joined.median }
    fields.add("joined_ms_max", "joined, max", .ms) { $0.joined.max() ?? 0 }
    fields.add("pause_ms_max", "longest pause", .ms) { $0.pause }
    fields.add("accepted_ms_max", "slowest acceptance", .ms) { $0.accepted }
    fields.group(
      "lease", "A joining node crashes while it holds the join mutex", isOptional: true,
      of: { $0.delay == nil ? nil : $0 }
    ) {
      fields in
      fields.add("held", "a member had granted it the lease", .yesOrNo) { $0.leaseWasHeld }
      fields.add("next_joined_ms", "the next node joined after", .ms) { $0.nextJoinedMicroseconds.map { $0 / 1_000 } }
      fields.add("delay_ms", "delay compared with the median join", .ms) { $0.delay }
    }
    let decided: (Self) -> Self? = { $0.sealedMicroseconds == nil ? nil : $0 }
    fields.group("decided", "A joining node crashes just after it became a member", isOptional: true, of: decided) {
      fields in
      fields.add("pause_ms", "finality paused", .ms) { $0.decidedPauseMicroseconds.map { $0 / 1_000 } }
      fields.add("sealed_ms", "until all had removed it", .ms) { $0.sealedMicroseconds.map { $0 / 1_000 } }
    }
    fields.group("storm", "Storm", isOptional: true, of: \.storm) { fields in
      fields.add("steps", "steps") { $0.steps }
      fields.add("kills", "members killed") { $0.kills }
      fields.add("stops", "members stopped") { $0.stops }
      fields.add("deaths", "joiners that died") { $0.deaths }
      fields.add("joins", "joins, as undisturbed members saw them") { $0.joined.count }
      fields.add("grants_total", "leases that made a member, by the views") { $0.grants.max() ?? 0 }
      fields.add("leases_taken", "leases, as joiners counted them") { $0.leases.taken }
      fields.add("leases_used", "leases that made a member") { $0.leases.used }
      fields.add("leases_lost", "leases whose holder died") { $0.leases.lost }
      fields.add("accepted_ms_max", "slowest acceptance", .ms) { $0.acceptedMicrosecondsMax / 1_000 }
      fields.add("pause_ms_max", "longest pause", .ms) { $0.pauseMicrosecondsMax / 1_000 }
    }
    fields.add("orders", "orders") { $0.orders }
    fields.add("unanswered", "refused or not answered") { $0.unanswered }
    fields.addVerdict()
  }
}
