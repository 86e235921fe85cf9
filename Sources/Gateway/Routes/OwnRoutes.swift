import NIOHTTP1

/// Serves CORS preflight requests, and the paths that have no `Operation`: most of `/rialto/v1`, the live page and the
/// metrics.
///
/// The caller has not authenticated or checked these requests.
actor OwnRoutes: LoopActor {
  static let prefix = "/rialto/v1/"
  private static let eventsPath = prefix + "events"
  /// Besides the events, these answers have details for an admin.
  private static let pathsWithDetails = ["status", "cluster", "findings"].map { prefix + $0 }

  /// Libraries ask for other markets, too, unless they are configured not to.
  private static let otherMarkets: [String: JSON] = [
    "/fapi/v1/exchangeInfo": .raw(#"{"symbols":[]}"#),
    "/dapi/v1/exchangeInfo": .raw(#"{"symbols":[]}"#),
    "/sapi/v1/capital/config/getall": .raw("[]"),
    "/sapi/v1/margin/allPairs": .raw("[]"),
    "/sapi/v1/margin/isolated/allPairs": .raw("[]"),
  ]

  private let sessions: AccountSessions
  private let freshness: Freshness
  private let queries: OrderQueryRoutes
  private let health: HealthRoutes
  private let cluster: ClusterReporter
  private let listener: Listener
  private let origins: OriginPolicy
  private let access: Access
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(
    _ sessions: AccountSessions, _ freshness: Freshness, _ queries: OrderQueryRoutes, _ health: HealthRoutes,
    _ cluster: ClusterReporter, _ listener: Listener, _ origins: OriginPolicy, _ access: Access
  ) {
    (self.sessions, self.freshness, self.queries, self.health) = (sessions, freshness, queries, health)
    (self.cluster, self.listener, self.origins, self.access) = (cluster, listener, origins, access)
  }

  func serve(_ request: HTTPRequest, on connection: HTTPConnection) { Task { await answer(request, on: connection) } }

  private func answer(_ request: HTTPRequest, on connection: HTTPConnection) async {
    if request[TimeUnit.header] != nil {
      request.parameters.warn(ignoring: TimeUnit.header, because: "this route has only milliseconds")
    }
    if request.method == .GET, request.path == Self.eventsPath { return await openEvents(request, on: connection) }
    var response: HTTPResponse
    let admin = Self.pathsWithDetails.contains(request.path) ? signingAdmin(of: request, on: connection) : nil
    do throws(APIError) {
      if request.method == .OPTIONS { return connection.finish(try origins.preflight(request)) }
      response = try await respond(request, from: connection.address, Audience(of: admin))
      response.usedWeight = access.limits.requests(of: connection.address)
    } catch {
      response = access.refusal(error, to: connection.address)
    }
    let isSigned = admin != nil || request.path.hasPrefix(Self.prefix + "orders/")
    var responder = origins.responder(to: request, isSigned: isSigned, on: connection)
    responder.isSecret = admin != nil
    responder.send(response)
  }

  /// The admin key that has signed a request which anybody may send.
  ///
  /// Any other signature only earns a warning, since the request is valid without one.
  private func signingAdmin(of request: HTTPRequest, on connection: HTTPConnection) -> AccountKey? {
    guard request.parameters.peek("signature") != nil else { return nil }
    do throws(APIError) {
      return try origins.caller(request, .admin).key
    } catch {
      // A customer's library may sign every request.
      if error.code != APIError.permission.code { access.note(error, from: connection.address) }
      request.parameters.warn("The request was not signed by an admin, and counts as unsigned: \(error.message)")
      return nil
    }
  }

  private func respond(
    _ request: HTTPRequest, from address: ClientAddress, _ audience: Audience
  ) async throws(APIError) -> HTTPResponse {
    if request.path.hasPrefix(Self.prefix) {
      let path = request.path.dropFirst(Self.prefix.count)
      // A load balancer's probe is no client's request, and must not be refused for its rate.
      if path != "ready", path != "live" { try access.countRequest(of: address) }
      return HTTPResponse(200, try await answerOwn(path, request, audience))
    }
    if SocketUpgrader.isSocketPath(request.path) { throw .noUpgrade }
    let constant = Self.otherMarkets[request.path]
    guard constant != nil || request.path == "/" || request.path == "/metrics" else {
      throw MissingFeature.refusal(of: request.path)
    }
    guard request.method == .GET else { throw .otherMethod }
    if let constant { return HTTPResponse(200, constant) }
    return request.path == "/" ? Page.response : await health.metrics()
  }

  // MARK: /rialto/v1

  /// - Parameter path: what follows the prefix.
  private func answerOwn(
    _ path: Substring, _ request: HTTPRequest, _ audience: Audience
  ) async throws(APIError) -> JSON {
    let parts = path.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    func expect(_ method: HTTPMethod) throws(APIError) { if request.method != method { throw .otherMethod } }
    switch (parts[0], parts.count) {
    case ("ready", 1):
      try expect(.GET)
      return try await health.readiness(for: ReadinessPurpose(request.parameters))
    case ("live", 1):
      try expect(.GET)
      if let error = health.livenessError { throw error }
      return HealthRoutes.liveness
    case ("status", 1):
      try expect(.GET)
      let reading = try await cluster.reading(for: audience, hashesTrades: true)
      var status = await cluster.json(of: reading.status, for: audience)
      if let fault = access.certificateFault() { status.add("certificate_fault", fault) }
      return JSON(status)
    case ("cluster", 1):
      try expect(.GET)
      return JSON(await cluster.report(for: audience).json)
    case ("hash", 1):
      try expect(.GET)
      return try await cluster.hash(try origins.caller(request, .anybody).parameters.integer("checkpoint"))
    case ("findings", 1):
      try expect(.GET)
      let reading = try await cluster.reading(for: audience)
      let (status, findings) = (reading.status, reading.findings)
      return JSON(JSONLine(["node": status.name, "health": status.health, "findings": findings.map(\.json)]))
    case ("orders", 2):
      try expect(.GET)
      let (key, parameters) = try origins.caller(request, .read)
      guard let key else { throw .noKey }
      let tracer = parameters.isOn("trace") ? cluster : nil
      return try await queries.bothStates(of: parts[1], key.account, parameters, tracedBy: tracer)
    case ("demo", 2):
      try expect(.POST)
      return try await perform(parts[1], request)
    case ("events", 1): throw .otherMethod
    default: throw .unknownPath
    }
  }

  /// Answers with a stream, or with why there is none.
  private func openEvents(_ request: HTTPRequest, on connection: HTTPConnection) async {
    let (wantsOrders, wantsCluster) = (request.parameters.isOn("orders"), request.parameters.isOn("cluster"))
    do throws(APIError) {
      try access.countRequest(of: connection.address)
      let owner = try origins.caller(request, wantsOrders ? .read : .anybody).key
      let key = owner ?? signingAdmin(of: request, on: connection)
      if owner != nil { try await freshness.requireCurrent() }
      let session = if let owner { try await sessions.session(owner.account) } else { nil as AccountSession? }
      if let key { connection.holder = .account(key.account) }
      try listener.makeRoomToListen(for: connection.holder)
      if let session { try sessions.checkRoom(toFollow: session) }
      var response = HTTPResponse(type: "text/event-stream", [])
      response["Cache-Control"] = "no-store"
      // nginx would hold events back until its buffer is full.
      response["X-Accel-Buffering"] = "no"
      origins.readers(of: request, isSigned: key != nil).allow(&response)
      response.add(warningsOf: request.parameters)
      guard request.head.method != .HEAD else { return connection.finish(response) }
      if let key {
        // It may have been removed while the node was asked.
        guard access.keys.isValid(key) else { throw .permission }
        try access.attach(key, to: connection) { connection.stop() }
      }
      guard let channel = connection.beginStream(response) else { return access.detach(connection) }
      let stream = EventStream(channel, for: Audience(of: key), wantsCluster: wantsCluster)
      session?.watch(stream)
      stream.whenClosed { [access] in
        access.detach(connection)
        session?.unwatch(stream)
      }
      await cluster.add(stream)
    } catch {
      origins.responder(to: request, isSigned: wantsOrders, on: connection).send(
        access.refusal(error, to: connection.address))
    }
  }

  // MARK: Demo

  private func perform(_ name: Substring, _ request: HTTPRequest) async throws(APIError) -> JSON {
    guard let demo = cluster.demo, access.keys.takesDemoKeys else { throw .unknownPath }
    try origins.check(request, status: 403)
    try access.checkDemoKeys(origins.demoKeyRefusal(of: request))
    let parameters = try origins.caller(request, .anybody).parameters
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
    try parameters.refuseOthers(than: Operation.commonParameters.union(["heal", "add"].contains(name) ? [] : ["node"]))
    try parameters.refuseContradictions()
    return try await cluster.perform(action, in: demo)
  }
}

extension Parameters {
  /// A switch that needs no value, as in `?orders`.
  fileprivate func isOn(_ name: String) -> Bool {
    guard takeEmptyNames(where: { $0 == name }).isEmpty else { return true }
    guard let text = self[name]?.lowercased(), text != "false", text != "0" else { return false }
    if text != "true", text != "1" { warn("Parameter '\(name)' was taken as true. Send true or false.") }
    return true
  }
}
