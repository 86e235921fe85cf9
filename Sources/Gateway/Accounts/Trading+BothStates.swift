import RialtoClient

/// The tentative and the final state of one order.
extension Trading {
  /// `GET /rialto/v1/orders/ID`.
  func bothStates(
    of id: Substring, _ account: AccountID, _ parameters: Parameters, tracedBy tracer: ClusterReporter?
  ) async throws(APIError) -> JSON {
    let wait = try parameters.integer("wait") ?? 0
    guard wait <= Parameters.finalWithinMillisecondsMax else {
      throw .invalid("wait", above: Parameters.finalWithinMillisecondsMax, "ms")
    }
    try await requireCurrent()
    guard let dot = Dot(id) ?? UInt64(id).flatMap({ Dot(orderNumber: $0) }), dot.sequence > 0,
      dot.origin.int < Limits.originsMax, let order = try await find([.dot(dot)], of: account)
    else { throw .unknownOrder }
    let level: ReadLevel = wait == 0 ? .final : .atLeast(order.detail.stamp, waitMilliseconds: wait)
    // In this order, the tentative state is never older than the final one.
    let final = try await detail(dot, level, account)
    let tentative = try await detail(dot, .tentative, account)
    let market = try await marketData.market(order.instrumentName)
    // The node names a resubmitted order by its copy, which is the entry that has spread.
    let entry = tentative ?? order.detail
    let trace = try await tracer?.trace(entry.dot, entry.stamp, for: account)
    return JSON.object { json in
      json["id"] = dot.description
      if let trace { json.member("trace", trace) }
      for (name, detail): (StaticString, OrderDetail?) in [("final", final), ("tentative", tentative)] {
        guard let detail else {
          json[name] = nil
          continue
        }
        json.object(name) { json in
          AccountOrder(detail: detail, changed: detail.stamp).writeState(market, to: &json)
          json.array("fills") { for fill in detail.fills { $0.element { fill.write(market, to: &$0) } } }
          json["fillsOmitted"] = detail.fillsOmitted
        }
      }
    }
  }

  /// - Returns: nil if the order is not there at this level.
  private func detail(_ dot: Dot, _ level: ReadLevel, _ account: AccountID) async throws(APIError) -> OrderDetail? {
    try await ask(account) { (client) throws(ClientError) in
      do throws(ClientError) {
        return try await client.order(.dot(dot), level: level)
      } catch {
        if error.refusalCode == .notFound || error.refusalCode == .timedOut { return nil }
        throw error
      }
    }
  }
}
