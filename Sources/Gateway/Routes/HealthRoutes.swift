/// Serves liveness, readiness and metrics, on the gateway's own port and for a `ProbeServer`.
actor HealthRoutes: LoopActor {
  static var liveness: JSON { JSON.object { $0["live"] = true } }

  private let configuration: GatewayConfiguration
  private let upstream: Upstream
  private let marketData: MarketData
  private let cluster: ClusterReporter
  private let access: Access
  private let listener: Listener
  private let fixLogons: FIXLogons
  private let fixPort: FIXPort
  nonisolated var executor: LoopExecutor { marketData.executor }

  init(
    _ configuration: GatewayConfiguration, _ upstream: Upstream, _ marketData: MarketData, _ cluster: ClusterReporter,
    _ access: Access, _ listener: Listener, _ fixLogons: FIXLogons, _ fixPort: FIXPort
  ) {
    (self.configuration, self.upstream, self.marketData, self.cluster) = (configuration, upstream, marketData, cluster)
    (self.access, self.listener, self.fixLogons, self.fixPort) = (access, listener, fixLogons, fixPort)
  }

  /// Nil unless only a restart helps.
  nonisolated var livenessError: APIError? { upstream.fault == .restored ? .notReady(GatewayFault.restored.text) : nil }

  /// - Throws: 503 and why, if such commands could not become final through this gateway.
  func readiness(for purpose: ReadinessPurpose) async throws(APIError) -> JSON {
    let obstacle = await upstream.obstacle(to: purpose, moves: configuration.isInNode)
    guard listener.isOpen else { throw .notReady("This gateway is stopping.") }
    if let reason = obstacle ?? access.obstacle(to: purpose) { throw .notReady(reason) }
    let client = try await marketData.connectedClient()
    // Without balances, funds cannot be checked, and every order is refused.
    do throws(ClientError) {
      if purpose == .orders, configuration.checksFunds, !marketData.catalog.markets.all.allSatisfy(\.isFunded) {
        _ = try await client.holdings()
      }
    } catch {
      if case .requestRefused(let refusal) = error, refusal.cause == .notFound { throw .notReady(refusal.text) }
    }
    // A load balancer sends FIX clients as soon as it has this answer.
    await fixPort.listen()
    return JSON.object { $0["ready"] = true }
  }

  /// In a node, the node itself must take the commands: its native clients cannot trade through another writer.
  func probeReadiness(for purpose: ReadinessPurpose) async -> HTTPResponse {
    do throws(APIError) {
      if configuration.isInNode {
        let status = try await cluster.briefStatus()
        if let reason = status.notReadyReason, !purpose.tolerates(status) {
          throw .notReady("\(status.name): \(reason)")
        }
      }
      if listener.hasStarted { _ = try await readiness(for: purpose) }
      return HTTPResponse(200, JSON.object { $0["ready"] = true })
    } catch {
      return HTTPResponse(error)
    }
  }

  /// Reports maintenance whenever the gateway is not ready for orders.
  func systemStatus() async -> JSON {
    do throws(APIError) {
      _ = try await readiness(for: .orders)
      return .raw(#"{"status":0,"msg":"normal"}"#)
    } catch {
      return JSON.object { json in
        json["status"] = 1
        json["msg"] = "system_maintenance"
        json.object("rialto") { $0["reason"] = error.message }
      }
    }
  }

  /// The dashboard and the alerts in `docs/monitoring` rely on these names.
  /// It answers even if no node does; `rialto_node_up` is 0 then.
  func metrics() async -> HTTPResponse {
    let status = try? await cluster.briefStatus()
    var metrics = MetricsText()
    metrics.addNode(isUp: status != nil)
    if let status { metrics.add(status) }
    metrics.family(
      "rialto_http_requests_total", "counter", "HTTP requests that were answered, by status code.",
      listener.answers.sorted { $0.key < $1.key }.map { (["code": "\($0.key)"], "\($0.value)") })
    metrics.counters(
      "rialto_http_refusals_total", "Requests refused for a missing permission or an exceeded limit.",
      by: "reason", access.refusals.totals)
    metrics.gauge(
      "rialto_http_connections", "Open connections for HTTP, WebSocket and FIX.", listener.connectionCount)
    metrics.gauge("rialto_fix_sessions", "FIX sessions that have shown a valid key.", fixLogons.count)
    metrics.family(
      "rialto_fix_slow_readers_total", "counter", "FIX sessions that were logged out because too much was unsent.",
      [([:], "\(fixLogons.slowReaders)")])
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
