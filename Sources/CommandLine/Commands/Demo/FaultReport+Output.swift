import CommandSupport
import Formats
import Gateway

extension FaultReport {
  private var earlyRows: [(client: Client, request: String, count: Int)] {
    earlyRequests.flatMap { client, counts in counts.map { (client, $0.key, $0.value) } }.sorted { $0 < $1 }
  }

  var json: JSONLine {
    func row(of client: Client, _ members: KeyValuePairs<String, (any JSONMember)?>) -> JSONLine {
      var row =
        switch client {
        case .account(let account): JSONLine(["account": account])
        case .anonymous(let agent): JSONLine(["account": nil, "user_agent": agent])
        }
      row.add(present: members)
      return row
    }
    let orders: [JSONLine] = doubled.map { order in
      let (cause, reason) = (order.cause.rawValue, order.cause.reason)
      return row(
        of: order.client, ["request": order.request, "order_ids": order.orderIDs, "cause": cause, "reason": reason])
    }
    return JSONLine([
      "rate_limits": rateLimits, "unavailable": unavailable, "timeouts": timeouts, "closed_streams": closedStreams,
      "ignored_retry_after": earlyRows.map { row(of: $0.client, ["request": $0.request, "count": $0.count]) },
      "risky_resends": riskyResends, "doubled_order_count": doubledCount, "doubled_orders": orders,
    ])
  }

  var lines: [String] {
    let early = earlyRows.reduce(0) { $0 + $1.count }
    var lines = [
      "Injected faults: \(rateLimits.counted("rate limit")) (429), \(unavailable.counted("refusal")) (503), "
        + "\(timeouts.counted("timeout")) (-1007), \(closedStreams.counted("closed stream"))",
      "Requests that ignored Retry-After: \(early == 0 ? "none" : early.grouped)",
    ]
    lines += earlyRows.map { "  \($0.client): \($0.request), \($0.count.counted("time"))" }
    if riskyResends > 0 {
      lines.append("Resends that Binance would refuse only because the order was still open: \(riskyResends.grouped)")
    }
    lines.append("Orders that look doubled, here or at Binance: \(doubledCount == 0 ? "none" : doubledCount.grouped)")
    for order in doubled {
      let ids = order.orderIDs.reversed().map { "\($0)" }.joined(separator: " repeats ")
      lines += ["  \(order.client): order \(ids), \(order.request)", "    \(order.cause.reason)."]
    }
    return lines + (doubledCount > doubled.count ? ["  and \((doubledCount - doubled.count).grouped) more"] : [])
  }

  /// Prints the demo's results and this report; in JSON, as one line.
  /// - Throws: the failure of the results, after the report is printed.
  func print(after results: Result<DemoResults, any Error>?, asJSON isJSON: Bool) throws {
    let known = try? results?.get()
    var line = known?.json ?? JSONLine()
    line.add("faults", json)
    Output.result(asJSON: isJSON, line, (known?.lines ?? []) + lines)
    _ = try results?.get()
  }
}
