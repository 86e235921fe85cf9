import CommandSupport
import Formats
import Primitives
import ScenarioLanguage
import Workloads

/// The result of a scenario as `simulate` and `cluster run` print it.
extension ScenarioResult {
  /// The flow's count, the table, and the failure if there is one.
  package var lines: [String] {
    var table = TextTable([
      ("fault", .left), ("at", .right), ("lasted", .right), ("agreed after", .right), ("messages", .right),
      ("bytes", .right), ("corrections", .right), ("void orders", .right),
    ])
    for row in faults { table.add(row.cells) }
    if let wholeRun { table.add(wholeRun.cells) }
    var lines: [String] = []
    if let flow {
      let rest = flow.unaccepted == 0 ? "" : ", \(flow.unaccepted.grouped) not"
      lines.append("flow: \(flow.accepted.counted("operation")) accepted" + rest)
    }
    if wholeRun != nil { lines += table.lines }
    if let failure { lines.append("failed: \(failure.printable)") }
    return lines
  }

  /// - Parameter name: the scenario's.
  package func add(to json: inout JSONLine, name: String) {
    json.add("scenario", name)
    json.add("passed", failure == nil)
    if let failure { json.add("failure", failure) }
    json.add("faults", faults.map(\.json))
    json.add("whole_run", wholeRun?.json)
    let counts: JSONLine? = flow.map { JSONLine(["accepted": $0.accepted, "not_accepted": $0.unaccepted]) }
    json.add("flow", counts)
  }
}

extension ScenarioResult.Row {
  fileprivate var cells: [String] {
    func time(_ microseconds: UInt64) -> String { microseconds == 0 ? "0" : Duration.microseconds(microseconds).short }
    return [
      text, time(at), time(lasted), agreedAfter.map(time) ?? "never", counts.messages.grouped, counts.bytes.byteText,
      counts.corrections.grouped, counts.voidOrders.grouped,
    ]
  }

  fileprivate var json: JSONLine {
    JSONLine([
      "line": line, "fault": text, "at_us": at, "lasted_us": lasted, "agreed_after_us": agreedAfter,
      "messages": counts.messages, "bytes": counts.bytes, "corrections": counts.corrections,
      "void_orders": counts.voidOrders,
    ])
  }
}
