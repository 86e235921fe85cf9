import NIOHTTP1
import RialtoClient

/// `/rialto/v1`: Rialto's own routes, which the trading API lacks.
extension Gateway {
  static let ownPrefix = "/rialto/v1/"
  /// Demo actions that may run at a time; each is a process.
  private static let actionsMax = 4

  /// - Parameter path: what follows the prefix.
  func answerOwn(_ path: Substring, _ request: HTTPRequest) async throws(APIError) -> JSON {
    let parts = path.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    func expect(_ method: HTTPMethod) throws(APIError) { if request.method != method { throw .otherMethod } }
    switch (parts[0], parts.count) {
    case ("ready", 1):
      try expect(.GET)
      return try await readiness()
    case ("live", 1):
      try expect(.GET)
      if let livenessError { throw livenessError }
      return Self.liveness
    case ("status", 1):
      try expect(.GET)
      var status = try await nodeStatus().json(at: reportedAddress)
      if let fault = certificateFault() { status.add("certificate_fault", fault) }
      return JSON(status)
    case ("cluster", 1):
      try expect(.GET)
      return JSON(await clusterReport().json)
    case ("hash", 1):
      try expect(.GET)
      return try await hash(try caller(request, .anybody).parameters.integer("checkpoint"))
    case ("findings", 1):
      try expect(.GET)
      let status = try await nodeStatus()
      let findings = try await askNode { (client) throws(ClientError) in try await client.findings() }
      return JSON(JSONLine(["node": status.name, "health": status.health, "findings": findings.map(\.json)]))
    case ("orders", 2):
      try expect(.GET)
      let (key, parameters) = try caller(request, .read)
      guard let key else { throw .noKey }
      return try await bothStates(of: parts[1], key.account, parameters)
    case ("demo", 2):
      try expect(.POST)
      return try await perform(parts[1], request)
    case ("events", 1): throw .otherMethod
    default: throw .unknownPath
    }
  }

  /// The node that status, metrics and events describe: the gateway's own, or else the one that it uses.
  var reportedAddress: Address { configuration.isInNode ? configuration.nodes[0] : market.node }

  func reportedNode() async -> RialtoClient? {
    market.node == reportedAddress && market.client != nil || !configuration.isInNode
      ? market.client : await chooser.homeClient()
  }

  /// Queries the reported node.
  func askNode<Value: Sendable>(
    _ question: (RialtoClient) async throws(ClientError) -> Value
  ) async throws(APIError) -> Value {
    guard let client = await reportedNode() else { throw .notReady(chooser.fault?.text ?? market.refusal) }
    do throws(ClientError) { return try await question(client) } catch { throw .notReady("\(error)") }
  }

  func nodeStatus() async throws(APIError) -> NodeStatus {
    try await askNode { (client) throws(ClientError) in try await client.status() }
  }

  func clusterReport() async -> ClusterReport { await survey.look(home: await reportedNode()?.welcome.nodeName) }

  /// - Throws: 503 and why, if an order could not become final through this gateway.
  func readiness() async throws(APIError) -> JSON {
    let obstacle = await chooser.obstacle()
    guard listener?.isClosing == false else { throw .notReady("This gateway is stopping.") }
    if let reason = obstacle ?? certificateFault() ?? keysObstacle ?? shortageForOrders { throw .notReady(reason) }
    if market.isMoving, market.client == nil { try? await synchronizeMarket() }
    guard let client = market.client else { throw .notReady(market.refusal) }
    // Without balances, funds cannot be checked, and every order is refused.
    do throws(ClientError) {
      if configuration.checksFunds, !market.markets.all.allSatisfy(\.isFunded) { _ = try await client.holdings() }
    } catch {
      if case .requestRefused(let refusal) = error, refusal.code == .notFound { throw .notReady(refusal.text) }
    }
    return JSON.object { $0["ready"] = true }
  }

  /// - Parameter number: nil for the newest checkpoint.
  private func hash(_ number: UInt64?) async throws(APIError) -> JSON {
    let found = try await askNode { (client) throws(ClientError) in
      try await client.checkpoints(through: number ?? .max)
    }
    guard let checkpoint = found.last, number ?? checkpoint.number == checkpoint.number else {
      throw .noCheckpoint(before: found.last?.number)
    }
    return JSON(checkpoint.json)
  }

  // MARK: Demo

  private func perform(_ name: Substring, _ request: HTTPRequest) async throws(APIError) -> JSON {
    guard let demo = configuration.demo, keys.takesDemoKeys else { throw .unknownPath }
    try checkOrigin(of: request, status: 403)
    try checkProxy(isForOtherHost: request.isForOtherHost)
    let parameters = try caller(request, .anybody).parameters
    let action: DemoAction =
      switch name {
      case "kill": .kill(try parameters.text("node"))
      case "pause": .pause(try parameters.text("node"))
      case "cut": .cut(try parameters.text("node"))
      case "corrupt": .corrupt(try parameters.text("node"))
      case "heal": .heal
      case "add": .add
      default: throw .unknownPath
      }
    guard demoActions < Self.actionsMax else { throw .notReady("Earlier actions are still running.") }
    demoActions += 1
    defer { demoActions -= 1 }
    do {
      let done = try await demo.perform(action)
      return JSON.object { $0["done"] = done }
    } catch {
      throw .notDone("\(error)".split(whereSeparator: \.isWhitespace).joined(separator: " "))
    }
  }
}

extension CheckpointHashes {
  var json: JSONLine {
    JSONLine([
      "checkpoint": number, "checkpoint_hash": hash.description, "book_hash": bookHash.description,
      "log_hash": logHash.description, "fills_hash": fillsHash.description, "fills": fills,
    ])
  }
}

extension APIError {
  /// As `unavailable`, without the words that only trading libraries need.
  static func notReady(_ reason: String) -> APIError { APIError(503, -1001, reason) }

  /// - Parameter before: the newest checkpoint before the one that was asked for.
  static func noCheckpoint(before: UInt64?) -> APIError {
    let hint = before.map { "the nearest earlier one is \($0)" } ?? "it has no earlier one either"
    return APIError(404, -1130, "This node has no such checkpoint; \(hint).")
  }

  /// A demo cluster cannot do it as it is now.
  static func notDone(_ reason: String) -> APIError { APIError(400, -1130, reason) }
}
