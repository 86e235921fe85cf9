import CommandSupport
import Formats
import OrderBook
import RialtoClient
import Workloads

extension FlowReport {
  /// A table, and what went wrong, on stderr; the sum on stdout.
  func show(file: String, json: Bool) {
    table.note()
    noteMoney(file: file)
    for backoff in outages {
      // Nothing is lost if the other nodes took everything.
      let text = "\(backoff.name) takes no orders: \(backoff.reason)"
      if isGood { Output.note(text) } else { Output.errorLine(text) }
    }
    if let refusal = total.firstRefusal { Output.note("refused: \(total.refused.grouped); the first: \(refusal)") }
    if total.unknown > 0 { Output.note("not answered, and may have taken effect: \(total.unknown.grouped)") }
    if unsent > 0 { Output.note("not sent\(isCutShort ? "" : ", since no node accepted any more"): \(unsent.grouped)") }
    if !isRandom, total.rejections.reasons[.duplicateID] > ledgerDuplicates {
      Output.note("duplicateID: another order has the id; \(ReplayRejections.rule)")
    }
    if !hasVerdicts, total.accepted > 0 {
      Output.note("not everything is known to be final: the book may have rejected more than is shown here")
    }
    if let orderWarning { Output.note(orderWarning) }
    if let pacedText { Output.note(pacedText) }
    workload.lines.forEach(Output.note)
    Output.result(json ? line.text : sum)
  }

  /// The throughput and the time to finality; nil unless the order flow was paced to keep order history up to date.
  /// Scripts may parse this line, so its wording must not change.
  private var pacedText: String? {
    guard total.finality.count > 0 else { return nil }
    let (p50, p99) = (total.finality.percentile(permille: 500), total.finality.percentile(permille: 990))
    return "paced by the tables: \(acceptedPerSecond.grouped) operations a second, "
      + "final after \(p50.short) (p50), \(p99.short) (p99)"
  }

  /// Explains on stderr the rejections that have to do with money or terms.
  package func noteMoney(file: String) {
    for note in lineNotes {
      // The deposits of a random flow have no line.
      Output.note(isRandom ? "a deposit\(note.drop { $0 != ":" })" : "\(file == "-" ? "stdin" : file):\(note)")
    }
    if total.rejections.reasons[.insufficientFunds] > 0 {
      let remedy = isRandom ? "--funded deposits enough first" : "`rialto replay` names the first line"
      Output.note("insufficientFunds: an account's free money did not cover an operation; \(remedy)")
    }
    for reason in RejectCause.allCases where total.rejections.reasons[reason] > 0 {
      if reason == .frozen || reason == .tooManyOrders {
        Output.note("\(reason): an account's terms forbade an operation; see `rialto account show`")
      } else if reason.isOfTradingTerms, let why = reason.explanation(account: .fees) {
        Output.note("\(reason): \(why.message)")
      }
    }
  }

  private var table: TextTable {
    // A column of its own only where something was repeated.
    let hasRepeats = total.rejections.repeated > 0
    var columns: [(heading: String, alignment: TextTable.Alignment)] = [
      ("node", .left), ("accepted", .right), ("rejected", .right),
    ]
    if hasRepeats { columns.append(("repeated", .right)) }
    columns += [("refused", .right), ("again", .right), ("p50", .right), ("p99", .right), ("max", .right)]
    var table = TextTable(columns)
    for (name, counts) in nodes + [("all", total)] {
      var cells = [name, counts.stood.grouped, counts.rejections.reasons.total.grouped]
      if hasRepeats { cells.append(counts.rejections.repeated.grouped) }
      cells += [counts.refused.grouped, counts.retried.grouped]
      cells += [500, 990].map { counts.latency.percentile(permille: $0).short }
      table.add(cells + [counts.latency.max.short])
    }
    return table
  }

  private var sum: String {
    let rate = "\(acceptedPerSecond.short)/s"
    guard total.rejections.total > 0 else { return "\(total.accepted.grouped) accepted in \(duration.short): \(rate)" }
    return "\(total.accepted.grouped) taken; of these, \(total.rejections.text) (\(duration.short), \(rate))"
  }

  private var line: JSONLine {
    func latency(_ permille: Int) -> Int64 { total.latency.percentile(permille: permille).microseconds }
    return JSONLine([
      "accepted": total.stood, "refused": total.refused, "retried": total.retried, "unknown": total.unknown,
      "seconds": duration, "orders_per_second": acceptedPerSecond, "latency_us_p50": latency(500),
      "latency_us_p90": latency(900), "latency_us_p99": latency(990), "latency_us_p999": latency(999),
      "latency_us_max": total.latency.longest, "taken": total.accepted,
      "rejected": total.rejections.reasons.total, "rejected_by_reason": total.rejections.reasons.json,
      "repeated": total.rejections.repeated, "unsent": unsent, "final": hasVerdicts,
      "troubles": outages.map { "\($0.name): \($0.reason)" }, "workload": workload.json,
      "final_us_p50": total.finality.value(permille: 500), "final_us_p99": total.finality.value(permille: 990),
      "in_order": isInOrder,
    ])
  }
}

extension FlowCounts {
  /// Accepted operations without the known rejections.
  var stood: Int { accepted - min(accepted, rejections.total) }
}
