import RialtoClient

/// `GET /metrics`. The dashboard and the alerts in `docs/monitoring` rely on these names.
extension Gateway {
  /// Answers even if no node does; `rialto_node_up` is 0 then.
  func metrics() async -> HTTPResponse {
    let status = try? await cluster.askNode { try await $0.briefStatus() }
    var metrics = MetricsText()
    metrics.addNode(isUp: status != nil)
    if let status { metrics.add(status) }
    metrics.family(
      "rialto_http_requests_total", "counter", "HTTP requests that were answered, by status code.",
      (listener?.answers ?? [:]).sorted { $0.key < $1.key }.map { (["code": "\($0.key)"], "\($0.value)") })
    metrics.counters(
      "rialto_http_refusals_total", "Requests refused for a missing permission or an exceeded limit.",
      by: "reason", access.refusals.totals)
    metrics.gauge(
      "rialto_http_connections", "Open connections for HTTP, WebSocket and FIX.", listener?.connectionCount ?? 0)
    metrics.gauge("rialto_fix_sessions", "FIX sessions that have shown a valid key.", listener?.fix.count ?? 0)
    metrics.family(
      "rialto_fix_slow_readers_total", "counter", "FIX sessions that were logged out because too much was unsent.",
      [([:], "\(listener?.fix.slowReaders ?? 0)")])
    metrics.gauge(
      "rialto_certificate_expiry_timestamp_seconds", "When the certificate for HTTPS expires; 0 without one.",
      access.tls?.validity?.until ?? 0)
    metrics.gauge(
      "rialto_certificate_invalid", "Whether the HTTPS certificate has expired or is not valid yet.",
      access.certificateFault() != nil)
    metrics.family(
      "rialto_log_dropped_lines_total", "counter", "Log lines that were dropped because nothing read them in time.",
      [([:], "\(configuration.droppedLogLines())")])
    metrics.addLimits(configuration.memoryUse())
    metrics.addProcess()
    return metrics.response
  }
}

extension MetricsText {
  /// The metrics of a process whose node has not started, or is stopping.
  static var withoutNode: HTTPResponse {
    var metrics = MetricsText()
    metrics.addNode(isUp: false)
    metrics.addProcess()
    return metrics.response
  }

  fileprivate var response: HTTPResponse { HTTPResponse(type: Self.contentType, Array(text.utf8)) }
}
