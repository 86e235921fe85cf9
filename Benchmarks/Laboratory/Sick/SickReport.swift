import Experiments
import Load
import Measuring
import Primitives
import RialtoClient
import Workloads

/// The result of `bench sick`.
struct SickReport: BenchReport, Sendable {
  static let longGapMicroseconds: UInt64 = 50_000

  /// The system, and which of its members gets the fault.
  enum Victim: String, CaseIterable, Sendable {
    case rialto
    case etcdFollower = "etcd-follower"
    case etcdLeader = "etcd-leader"
  }

  /// One fault on one cluster. Times are in microseconds.
  struct Run: Sendable {
    let fault: Sickness
    let victim: Victim
    let round: Int
    /// Why nothing was measured.
    var obstacle: String?
    var gap: UInt64 = 0
    var longGaps: UInt64 = 0
    var median: UInt64 = 0
    var slowest: UInt64 = 0
    var healthyMedian: UInt64 = 0
    var healthyGap: UInt64 = 0
    var unanswered = 0
    // Rialto only.
    var writersDropped: UInt64?
    var healthyWritersDropped: UInt64?
    var returnMicroseconds: UInt64?
    var returnGapMicroseconds: UInt64?
    var lost: Int?
    var detection: Detection?
    var historyBehind: UInt64?
    var mishaps: [String] = []

    var medianPercent: UInt64 { median * 100 / max(1, healthyMedian) }
    private var title: String { "\(fault.rawValue), \(victim.rawValue), round \(round)" }

    var text: String {
      "\(title): " + (obstacle ?? "longest gap \((gap / 1_000).grouped) ms; \(longGaps) over 50 ms")
    }

    var detectionText: String {
      "\(title): " + (detection?.knownMicroseconds.map { "dropped by all after \($0 / 1_000) ms" } ?? "done")
    }

    /// etcd may drop puts when its leader changes, and tells its client to retry. That is no failure.
    var failures: [String] {
      var found = mishaps
      if let lost, lost > 0 { found.append("final, but missing or different on some node: \(lost.counted("order"))") }
      if victim == .rialto, unanswered > 0 { found.append("no final answer: \(unanswered.counted("order"))") }
      return found.map { "\(title): \($0)" }
    }

    mutating func record(_ times: AnswerTimes, healthy: Range<UInt64>, sick: Range<UInt64>) {
      let (gaps, latencies) = (times.gaps(in: sick), times.latencies(in: sick))
      gap = gaps.max() ?? 0
      longGaps = UInt64(gaps.count { $0 > SickReport.longGapMicroseconds })
      (median, slowest) = (latencies.median, latencies.max() ?? 0)
      healthyMedian = times.latencies(in: healthy).median
      healthyGap = times.gaps(in: healthy).max() ?? 0
      unanswered = times.unanswered(in: sick)
    }
  }

  /// All rounds of one fault.
  struct Row {
    let fault: Sickness
    let runs: [Run]

    /// Nil if that system was not measured.
    func median(of victim: Victim = .rialto, _ figure: (Run) -> UInt64?) -> UInt64? {
      runs.filter { $0.victim == victim }.compactMap(figure).percentile(permille: 500)
    }

    func gapMilliseconds(_ victim: Victim) -> UInt64? { median(of: victim) { $0.gap / 1_000 } }
  }

  let plan: BenchCommand.Sick
  var runs: [Run] = []

  /// The runs under load.
  private var measured: [Run] { plan.idle ? [] : runs.filter { $0.obstacle == nil } }
  private var rows: [Row] {
    plan.idle ? [] : plan.faults.map { fault in Row(fault: fault, runs: measured.filter { $0.fault == fault }) }
  }

  /// Why a system cannot be measured with a fault, as far as is known.
  func obstacle(_ fault: Sickness, _ victim: Victim) -> String? {
    victim == .rialto ? runs.first { $0.fault == fault && $0.victim == victim }?.obstacle : fault.obstacleForEtcd
  }

  private var notRun: [(fault: Sickness, system: String, reason: String)] {
    let systems: [(String, Victim)] = [("rialto", .rialto)] + (plan.hasEtcd ? [("etcd", .etcdLeader)] : [])
    return plan.faults.flatMap { fault in
      systems.compactMap { name, victim in obstacle(fault, victim).map { (fault, name, $0) } }
    }
  }

  var workload: Workload {
    if plan.idle { return .idle }
    return .limitOrders(
      "\(BenchCommand.Sick.rate) per second through two nodes", behind: runs.compactMap(\.historyBehind).max(),
      perSecond: BenchCommand.Sick.rate)
  }

  var failures: [String] { runs.flatMap(\.failures) }

  var goals: [Goal.Verdict] {
    if plan.idle {
      // The median round of the fault that takes longest.
      func median(_ time: (Detection) -> UInt64?) -> UInt64? {
        plan.faults.compactMap { fault in
          runs.filter { $0.fault == fault }.compactMap(\.detection).compactMap(time).percentile(permille: 500)
        }.max().map { $0 / 1_000 }
      }
      return Goal.noticed.judge(median(\.noticedMicroseconds)) + Goal.known.judge(median(\.knownMicroseconds))
    }
    return rows.flatMap { row in
      row.fault.gapGoal.judge(row.gapMilliseconds(.rialto), row.fault.rawValue)
        + Goal.longGaps.judge(row.fault == .slowDisk ? row.median(\.longGaps) : nil, row.fault.rawValue)
        + Goal.sickMedian.judge(row.median(\.medianPercent), row.fault.rawValue)
    }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.add("rate", "requests per second") { $0.plan.idle ? 0 : BenchCommand.Sick.rate }
    fields.add("seconds", "seconds of each fault") { $0.plan.isTimed ? $0.plan.seconds : nil }
    fields.add("rounds", "rounds") { $0.plan.rounds }
    fields.add("seed", "seed", .text) { $0.plan.seed }
    fields.list("runs", "Runs", of: \.measured, describeRun)
    fields.list("faults", "The longest gap between final responses, median of the rounds", of: \.rows, describeRow)
    fields.list("detections", "Time since the fault", of: { $0.runs.filter { $0.detection != nil } }, describeDetection)
    fields.list("not_run", "Not run", of: \.notRun) { fields in
      fields.add("fault", "fault", .text) { $0.fault.rawValue }
      fields.add("system", "system", .text) { $0.system }
      fields.add("reason", "reason", .text) { $0.reason }
    }
    fields.add("lost", "final orders lost") { $0.runs.compactMap(\.lost).reduce(0, +) }
    fields.addVerdict()
  }

  private static func describeDetection(_ fields: inout Fields<Run>) {
    func add(_ key: String, _ label: String, _ help: String, _ time: @escaping (Detection) -> UInt64?) {
      fields.add(key, label, .ms, help: help) { $0.detection.flatMap(time).map { $0 / 1_000 } }
    }
    fields.add("fault", "fault", .text) { $0.fault.rawValue }
    fields.add("round", "round") { $0.round }
    add("noticed_ms", "suspected", "the first node suspects or drops the faulty one") { $0.noticedMicroseconds }
    add("given_up_ms", "unreachable", "the first node declares it unreachable or drops it") { $0.givenUpMicroseconds }
    add("known_ms", "dropped by all", "the last node drops it as a writer") { $0.knownMicroseconds }
  }

  private static func describeRow(_ fields: inout Fields<Row>) {
    fields.add("fault", "fault", .text) { $0.fault.rawValue }
    fields.add("gap_ms", "Rialto", .ms) { $0.gapMilliseconds(.rialto) }
    fields.detail("goal_ms", help: "goal") { $0.fault.gapGoal.limit() }
    fields.add("etcd_follower_gap_ms", "etcd follower", .ms) { $0.gapMilliseconds(.etcdFollower) }
    fields.add("etcd_leader_gap_ms", "etcd leader", .ms) { $0.gapMilliseconds(.etcdLeader) }
    fields.add("long_gaps", "long gaps", help: "Rialto's gaps above 50 ms") { $0.median(\.longGaps) }
    fields.add("writers_dropped", "writers dropped") { $0.median(\.writersDropped) }
    fields.add("p50_percent", "p50 ÷ healthy", .hundredths, help: "Rialto's p50, in per cent of the healthy one") {
      $0.median(\.medianPercent)
    }
    fields.table.note =
      "The last three columns describe Rialto: the number of gaps above 50 ms, the writers dropped, and the median "
      + "latency during the fault divided by that before the fault."
    fields.table.charts = [
      Chart(
        picture: "sick", title: "The longest gap between final responses while one node of three is faulty",
        x: ["fault"],
        y: ["gap_ms", "etcd_follower_gap_ms", "etcd_leader_gap_ms"], quantity: "time", scale: .logarithmic)
    ]
  }

  private static func describeRun(_ fields: inout Fields<Run>) {
    fields.add("fault", "fault", .text) { $0.fault.rawValue }
    fields.table.note =
      "A gap is the time from one final response to the next. The table gives the longest gap, and counts those "
      + "above 50 ms as long. Recovery lasts from the end of the fault until all nodes write again. Faults: "
      + "'term', 'kill' and 'stop' send SIGTERM, SIGKILL and SIGSTOP. 'cut-in' and 'cut-out' lose the messages to "
      + "and from the node. 'stutter' pauses the node for part of every second. 'slow-disk' delays each fsync."
    fields.add("system", "system", .text, help: "rialto, etcd-follower or etcd-leader") { $0.victim.rawValue }
    fields.detail("round") { $0.round }
    fields.add("gap_ms", "gap", .ms, help: "the longest during the fault") { $0.gap / 1_000 }
    fields.add("long_gaps", "long gaps", help: "gaps above 50 ms") { $0.longGaps }
    fields.add("p50_us", "p50", .us, help: "latency of answered requests during the fault") { $0.median }
    fields.add("healthy_p50_us", "healthy p50", .us, help: "the same before the fault") { $0.healthyMedian }
    fields.detail("healthy_gap_ms", help: "the longest gap before the fault") { $0.healthyGap / 1_000 }
    fields.detail("slowest_ms") { $0.slowest / 1_000 }
    fields.add("unanswered", "unanswered", help: "requests without a final answer") { $0.unanswered }
    fields.detail("writers_dropped", help: "during the fault; null for etcd, as are the next") { $0.writersDropped }
    fields.detail("healthy_writers_dropped", help: "before the fault: false alarms") { $0.healthyWritersDropped }
    fields.add("return_ms", "recovery", .ms, help: "from the end of the fault until all nodes write again") {
      $0.returnMicroseconds.map { $0 / 1_000 }
    }
    fields.add("return_gap_ms", "gap in recovery", .ms, help: "the longest gap in that time") {
      $0.returnGapMicroseconds.map { $0 / 1_000 }
    }
    fields.detail("lost", help: "final orders that some node lacks at the end") { $0.lost }
  }
}
