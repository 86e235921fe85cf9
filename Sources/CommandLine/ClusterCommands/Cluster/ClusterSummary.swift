import CommandSupport
import Formats
import Reports
import RialtoClient
import ScenarioLanguage
import TraderCommands
import Workloads

/// The result of `cluster run`, as text and as JSON.
struct ClusterSummary {
  var statuses: [NodeStatus]
  var cluster: ClusterReport
  /// From the last acceptance until all books were final and the same; nil if they never were.
  var convergence: Duration?
  /// The checkpoint that all nodes share, and that covers all fills; nil if the history tables were compared instead.
  var checkpoint: CheckpointHashes?
  var report: FlowReport
  var seed: UInt64 = 0
  /// The limit on the order flow, in operations per second.
  var rateLimit: Int?
  var kills = 0
  var partition: PartitionSides?
  var corruption: FlipDiagnosis?
  var hasFlow = true
  /// A bit was flipped, so nodes may have seen each other's hashes differ.
  var hasFlips = false
  var scenario: (name: String, result: ScenarioResult)?
  /// Writers that were dropped while the nodes started.
  var droppedBefore: UInt64 = 0
  var missing = 0
  /// Acknowledged orders that became void and were not resubmitted. Their clients were notified.
  var void = 0
  /// Acknowledged orders whose content was compared in every node's file.
  var lookedUp = 0
  /// One for each node; none if the flow had no money.
  var audits: [FundsAudit] = []

  private var writersDropped: UInt64? { statuses.map(\.writersDropped).max() }
  private var auditLag: UInt64 { statuses.reduce(0) { $0 + $1.auditLag } }

  /// More than agreement: all nodes have the same book and fills after the last order.
  var isConverged: Bool {
    convergence != nil && !cluster.agreement.hasFault && Set(statuses.map(\.bookHash)).count == 1
      && (checkpoint != nil || Set(statuses.map(\.tradesHash)).count == 1)
      && statuses.allSatisfy { $0.tentative == 0 && (hasFlips || $0.bookMismatches == 0) }
  }
  var isGood: Bool {
    isConverged && missing == 0 && report.isGood && audit?.isConserved != false && corruption?.isGood != false
      && scenario?.result.failure == nil
  }

  /// Call it last: the scenario passes only if everything else is good.
  mutating func add(_ result: ScenarioResult, ofScenario name: String) {
    var result = result
    let unaccepted = report.total.refused + report.total.unknown + report.unsent
    if hasFlow { result.flow = ScenarioResult.FlowCounts(accepted: report.total.accepted, unaccepted: unaccepted) }
    if !isGood, result.failure == nil {
      result.failure = report.isGood ? "the final check of the nodes failed" : "the nodes did not accept the whole flow"
    }
    scenario = (name, result)
  }

  /// A failed audit if there is one, otherwise the first.
  private var audit: FundsAudit? { audits.first { !$0.isConserved } ?? audits.first }

  /// Orders that the log holds, rejected ones included; the same at every node once they agree.
  private var orders: UInt64 { statuses.map(\.orders).max() ?? 0 }
  private var ordersPerSecond: Int { hasFlow ? report.duration.perSecond(Int(orders)) : 0 }

  var json: JSONLine {
    let total = report.total
    var line = JSONLine([
      "nodes": statuses.map(json), "checkpoint_hash": checkpoint?.hash.description, "converged": isConverged,
      "convergence_ms": convergence.map { $0.microseconds / 1_000 }, "orders_per_second": ordersPerSecond,
      "entries_per_second": report.acceptedPerSecond, "accepted": total.accepted,
      "rejected": total.rejections.reasons.total, "rejected_by_reason": total.rejections.reasons.json,
      "repeated": total.rejections.repeated, "refused": total.refused, "unknown": total.unknown,
      "seconds": report.duration, "latency_us_p50": total.latency.percentile(permille: 500).microseconds,
      "latency_us_p99": total.latency.percentile(permille: 990).microseconds, "seed": seed, "kills": kills,
      "acknowledged_missing": missing, "acknowledged_void": void, "acknowledged_compared": lookedUp,
      "writers_dropped": writersDropped, "writers_dropped_before": droppedBefore, "workload": report.workload.json,
      "audit": audit?.assets.map(\.json), "conserved": audit?.isConserved, "judgement": cluster.verdict.summary,
      "final_us_p50": total.finality.value(permille: 500), "final_us_p99": total.finality.value(permille: 990),
      "partition": partition?.json, "corruption": corruption?.json, "verdict": cluster.verdict.json,
      "in_order": report.isInOrder,
    ])
    if let scenario { scenario.result.add(to: &line, name: scenario.name) }
    return line
  }

  private func json(_ status: NodeStatus) -> JSONLine {
    JSONLine([
      "name": status.name, "entries": status.entries, "orders": status.orders, "fills": status.fills,
      "trades_hash": auditLag == 0 ? status.tradesHash : "", "book_hash": status.bookHash,
      "applications": status.applications, "rollback_depth_max": status.rollbackDepthMax,
    ])
  }

  func show() {
    if report.failures > 0 { Output.result(report.total.rejections.text) }
    if hasFlow { report.workload.lines.forEach(Output.result) }
    // A node that was killed has lost its count.
    if kills == 0, let all = writersDropped {
      Output.result(
        "writers dropped: \(all - min(all, droppedBefore))"
          + (droppedBefore > 0 ? ", and \(droppedBefore) more before the flow began" : ""))
    }
    if let partition {
      ([""] + partition.lines(sealed: report.total.rejections.reasons[.sealed])).forEach(Output.result)
    }
    if kills > 0 || partition != nil || missing > 0 {
      Output.result(
        (kills > 0 ? "\(kills.counted("kill")); " : "")
          + "acknowledged entries missing anywhere: \(missing) (all checked by log length, "
          + "\(lookedUp.grouped) by content)"
          + (void > 0 ? "; \(void) are void because their node was sealed before it had replicated them" : ""))
    }
    if report.total.unknown > 0 {
      Output.result("\(report.total.unknown.grouped) operations were never answered: their outcome is unknown")
    }
    if let refusal = report.total.firstRefusal {
      Output.result("refused: \(report.total.refused.grouped); the first: \(refusal)")
    }
    if let warning = report.orderWarning { Output.result(warning) }
    if report.isCutShort { Output.result("the flow stopped early; not sent: \(report.unsent.grouped)") }
    if let audit { LedgerText.lines(audit.assets).forEach(Output.result) }
    // Nodes can agree at an old checkpoint, and yet not converge.
    if isConverged && corruption == nil || !cluster.isGood { cluster.verdict.lines.forEach(Output.result) }
    if !isConverged, convergence != nil, !cluster.agreement.hasFault, auditLag > 0 {
      Output.result(
        "all hold the same book, but \(auditLag.grouped) entries are missing from the stalled history tables: "
          + "keep the files with --dir and look at `rialto status`")
    } else if !isConverged {
      Output.result("the nodes did NOT converge; keep their files with --dir and look at `rialto status`")
    }
    if let corruption { ([""] + corruption.lines).forEach(Output.result) }
    ([""] + headline).forEach(Output.result)
    if let scenario { ([""] + scenario.result.lines).forEach(Output.result) }
  }

  private var headline: [String] {
    ["agreement   " + agreementText] + (hasFlow ? ["throughput  " + throughputText, "latency     " + latencyText] : [])
  }

  private var agreementText: String {
    guard isConverged, let convergence else { return "NO: see above" }
    let same =
      statuses.count == 1 ? "there is only one node" : "all \(statuses.count) nodes have the same book and fills"
    let faults = [
      missing > 0 ? "acknowledged entries are MISSING" : nil,
      audit?.isConserved == false ? "the audit of the money FAILED" : nil,
    ]
    let time = hasFlow ? ", \(convergence.short) after the last order" : ""
    return (["yes, " + same + time] + faults.compactMap { $0 }).joined(separator: ", but ")
  }

  private var throughputText: String {
    let text = "\(report.acceptedPerSecond.counted("operation")) accepted per second for \(report.duration.short)"
    if let rateLimit { return text + ", of \(rateLimit.grouped) requested" }
    if report.workload.historyLag?.keptUp == false { return text + ", while order history lags" }
    // Order history can also absorb a short burst, which says nothing about sustained throughput.
    return text + (isPaced ? ", with order history up to date" : "")
  }

  /// Whether the history tables paced the flow. Only such a flow measures the time to finality.
  private var isPaced: Bool { report.total.finality.count > 0 }

  private var latencyText: String {
    guard report.total.accepted > 0 else { return "not measured: no operation was accepted" }
    let times = isPaced ? report.total.finality : report.total.latency
    let until = isPaced ? "final, in a sample of \(times.count.grouped)" : "accepted"
    return "\(times.percentile(permille: 500).short) (p50), \(times.percentile(permille: 990).short) (p99) "
      + "until an operation is \(until)"
  }
}
