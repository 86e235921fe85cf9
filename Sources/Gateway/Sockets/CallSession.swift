import NIOCore

/// The protocol of `/ws-api/v3`: requests and their answers, and events of accounts. Belongs to the gateway's event
/// loop.
final class CallSession: SocketSession, @unchecked Sendable {
  /// Requests that are not answered yet. While there are as many, no more are read.
  static let inFlightMax = 256
  static let subscriptionsMax = 100

  private let router: Router
  private let verifier: SignatureVerifier
  private let accounts: AccountSubscriptions
  private let access: Access
  private let catalog: MarketCatalog
  private let address: ClientAddress
  private let returnsLimits: Bool
  private let demoKeyRefusal: APIError?
  private let faultClient: FaultReport.Client?
  private var socket: WebSocket?
  private var connectedSince: UInt64 = 0
  private var logon: (key: AccountKey, since: UInt64)?
  private var subscriptions: [Int: (sink: AccountSink, belongsToLogon: Bool)] = [:]
  private var subscribed = 0
  private var inFlight = 0
  /// The requests behind one whose signature is being verified, or whose id is being looked up; nil while none is.
  private var held: CircularBuffer<CheckedContinuation<Void, Never>>?
  /// The request whose id is being looked up.
  private var lookingUp: Parameters?
  private(set) var holder: ConnectionHolder

  /// The side effects of a request that its response reports, whether the request succeeds or not.
  private struct Outcome {
    /// The account whose new orders the request counts against.
    var trader: AccountID?
    /// The subscriptions that it has ended.
    var ended: [Int] = []
  }

  init(
    _ address: ClientAddress, returnsLimits: Bool, demoKeyRefusal: APIError?, _ router: Router,
    _ verifier: SignatureVerifier, _ accounts: AccountSubscriptions, _ access: Access, _ catalog: MarketCatalog,
    faultClient: FaultReport.Client?
  ) {
    self.faultClient = faultClient
    (self.address, self.returnsLimits, self.demoKeyRefusal) = (address, returnsLimits, demoKeyRefusal)
    (self.router, self.verifier, self.accounts) = (router, verifier, accounts)
    (self.access, self.catalog, holder) = (access, catalog, .address(address))
  }

  func open(_ socket: WebSocket) {
    self.socket = socket
    connectedSince = NodeClock.machineMilliseconds
  }

  func close() {
    socket = nil
    access.detach(self)
    _ = end { _ in true }
  }

  func check() -> NIODeadline { .distantFuture }
  func stop() { socket?.send(JSON.object { $0.member("event", .shutdown(at: catalog.milliseconds)) }) }

  // MARK: Requests

  func receive(_ text: [UInt8]) {
    guard let request = JSONValue(text), case .object = request.content else {
      return answer(JSON.raw("null"), 400, APIError.noRequest.json, limits: nil)
    }
    inFlight += 1
    if inFlight == Self.inFlightMax { socket?.isBusy = true }
    accounts.executor.spawn { _ in await self.answer(request) }
  }

  private func answer(_ request: JSONValue, isolation: isolated (any Actor)? = #isolation) async {
    var (status, result) = (200, JSON())
    var (showsLimits, outcome) = (returnsLimits, Outcome())
    let (signed, stray) = (SignedParameters(request["params"]), request.strayMembers)
    let method = (request["method"]?.text).map { $0.hasPrefix("v3/") ? String($0.dropFirst(3)) : $0 }
    let operation = method.flatMap { Operation.byName[$0] }
    if held != nil || access.keys.mayHavePublicKeys || mayNeedLookup(operation, signed.parameters) {
      await verifyInOrder(signed)
      if mayNeedLookup(operation, signed.parameters) {
        (held, lookingUp) = (held ?? [], signed.parameters)
      } else {
        admitNext()
      }
    }
    do throws(APIError) {
      showsLimits = (try? signed.parameters.flag("returnRateLimits")) ?? returnsLimits
      try access.countRequest(of: address, operation) { try? key(signed, for: $0.permission.scopes) }
      _ = try signed.parameters.flag("returnRateLimits")
      switch request["params"]?.content {
      case nil, .null, .object: break
      case .array(let elements) where elements.isEmpty: break
      case .array, .string, .number, .boolean: throw .invalid("params")
      }
      guard let method else { throw .missing("method") }
      if operation?.isStrict == true, let name = stray.first(where: { $0 != "jsonrpc" }) { throw .superfluous(name) }
      result = try await answer(method, signed, &outcome)
    } catch {
      access.note(error, from: address)
      (status, result) = (error.status, error.withRetryTime(now: catalog.milliseconds).json)
    }
    endLookup(of: signed.parameters)
    var warnings = signed.parameters.warnings(isRefused: status >= 400)
    warnings.add(strayMembers: stray)
    answer(
      request["id"].map { JSON(Array($0.source)) } ?? .raw("null"), status, result,
      limits: showsLimits ? access.limits.json(of: outcome.trader, address) : nil, warnings)
    for id in outcome.ended {
      socket?.send(Self.wrap(.event("eventStreamTerminated", at: catalog.milliseconds), of: id))
    }
    inFlight -= 1
    if inFlight == Self.inFlightMax - 1 { socket?.isBusy = false }
  }

  /// Waits for the verdict on a public key's signature. Later requests wait too: no order overtakes its logon.
  private func verifyInOrder(_ signed: SignedParameters, isolation: isolated (any Actor)? = #isolation) async {
    if held != nil { await withCheckedContinuation { held?.append($0) } }
    let name = signed.parameters.peek("apiKey") ?? logon?.key.key
    if let (key, account) = access.publicKey(name, signing: signed.parameters) {
      if held == nil { held = [] }
      await withCheckedContinuation { (turn: CheckedContinuation<Void, Never>) in
        verifier.verify(signed.parameters, [signed.payload[...]], by: key, of: account) { turn.resume() }
      }
    }
  }

  private func admitNext() { if let next = held?.popFirst() { next.resume() } else { held = nil } }

  /// Whether the request is an order that may wait for a lookup of its id. No cancel may overtake it meanwhile.
  private func mayNeedLookup(_ operation: Operation?, _ parameters: Parameters) -> Bool {
    guard operation?.placesOrder == true, let time = parameters.peek("timestamp").flatMap({ UInt64($0) }) else {
      return false
    }
    let sent = time >= Parameters.microsecondsMin ? time / 1_000 : time
    return !router.window.surelyCovers(age: ClientIDWindow.age(ofRequestAt: sent), of: nil)
  }

  private func endLookup(of parameters: Parameters) {
    guard lookingUp === parameters else { return }
    lookingUp = nil
    admitNext()
  }

  private func answer(_ id: JSON, _ status: Int, _ result: JSON, limits: JSON?, _ warnings: Warnings = Warnings()) {
    socket?.send(
      JSON.object {
        $0.member("id", id)
        $0["status"] = status
        $0.member(status < 400 ? "result" : "error", result)
        if let limits { $0.member("rateLimits", limits) }
        warnings.write(to: &$0)
      })
  }

  private func answer(
    _ method: String, _ signed: SignedParameters, _ outcome: inout Outcome,
    isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> JSON {
    if method.hasPrefix("session.") || method.hasPrefix("userDataStream."), Operation.byName[method] == nil {
      let own = method == "userDataStream.unsubscribe" ? ["subscriptionId"] : []
      try signed.parameters.refuseOthers(than: Operation.commonParameters.union(own))
    }
    switch method {
    case "session.logon":
      let key = try key(signed, for: [])
      try access.refuseReplay(signed.parameters, of: key.account)
      logon = (key, NodeClock.machineMilliseconds)
      return status
    case "session.status": return status
    case "session.logout":
      logon = nil
      outcome.ended = end { $0.belongsToLogon }
      return status
    case "userDataStream.subscribe.signature":
      return try await subscribe(try key(signed, for: .read), belongsToLogon: false)
    case "userDataStream.subscribe":
      return try await subscribe(try access.keys.key(logon?.key.key, for: .read), belongsToLogon: true)
    case "userDataStream.unsubscribe":
      let id = try signed.parameters.integer("subscriptionId").map { Int($0) }
      if let id, subscriptions[id] == nil { throw .notSubscribed }
      outcome.ended = end(only: id) { _ in true }
      return .raw("{}")
    case "session.subscriptions":
      return JSON.array { for id in subscriptions.keys.sorted() { $0.element { $0["subscriptionId"] = id } } }
    default:
      guard let operation = Operation.byName[method] else { throw MissingFeature.refusal(of: method) }
      var call = Call(operation: operation, parameters: signed.parameters)
      if operation.permission != .anybody { call.account = try key(signed, for: operation.permission.scopes) }
      if lookingUp === signed.parameters { call.onLookedUp = { [own = signed.parameters] in self.endLookup(of: own) } }
      if let key = call.account { access.noteRequest(of: key.account) }
      if operation.placesOrder { outcome.trader = call.account?.account }
      return try await answer(call).json
    }
  }

  private func answer(_ call: Call, isolation: isolated (any Actor)? = #isolation) async throws(APIError) -> Answer {
    var client = faultClient
    // Once a socket has shown a key, its requests for market data count for that account too.
    if client != nil, case .account(let account) = holder { client = .account(account) }
    let fault = try access.injectFault(into: call, from: client)
    let result: Result<Answer, APIError>
    do { result = .success(try await router.answer(call)) } catch { result = .failure(error) }
    return try (fault?(result) ?? result).get()
  }

  /// The key that has signed the request, or else the one that is logged on.
  private func key(_ signed: SignedParameters, for scopes: AccountKey.Scopes) throws(APIError) -> AccountKey {
    let (name, signature) = (signed.parameters["apiKey"], signed.parameters.signature)
    try access.checkDemoKeys(demoKeyRefusal)
    if let logon, !access.keys.isValid(logon.key) { throw .permission }
    let key = try access.key(name ?? logon?.key.key, for: scopes)
    if signature != nil || key.key != logon?.key.key {
      try access.checkSignature(in: signed.parameters, of: [signed.payload[...]], by: key)
    }
    try signed.parameters.checkTime(now: NodeClock.machineMilliseconds)
    if socket != nil { try access.attach(key, to: self) { self.revoke() } }
    holder = .account(key.account)
    return key
  }

  private func revoke() {
    answer(.raw("null"), APIError.permission.status, APIError.permission.json, limits: nil)
    socket?.close(.policyViolation, "its key has changed")
  }

  private var status: JSON {
    JSON.object {
      $0["apiKey"] = logon?.key.key
      if let logon { $0[time: "authorizedSince"] = logon.since } else { $0["authorizedSince"] = nil }
      $0[time: "connectedSince"] = connectedSince
      $0["returnRateLimits"] = returnsLimits
      $0[time: "serverTime"] = NodeClock.machineMilliseconds
      $0["userDataStream"] = !subscriptions.isEmpty
    }
  }

  // MARK: Accounts

  private static func wrap(_ event: JSON, of subscription: Int) -> JSON {
    JSON.object {
      $0["subscriptionId"] = subscription
      $0.member("event", event)
    }
  }

  private func subscribe(
    _ key: AccountKey, belongsToLogon: Bool, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> JSON {
    guard !subscriptions.values.contains(where: { $0.sink.account == key.account }) else { throw .subscribed }
    guard subscriptions.count < Self.subscriptionsMax, let socket else { throw .unavailable("Too many subscriptions.") }
    let id = subscribed
    subscribed += 1
    if id == 0 { access.injectClose(of: socket, from: faultClient, on: accounts.executor.loop) }
    let sink = AccountSink(key.account, socket, accounts) { ByteBuffer(frame: .text, Self.wrap($0.json, of: id)) }
    subscriptions[id] = (sink, belongsToLogon)
    do throws(APIError) {
      try await sink.begin()
    } catch {
      subscriptions[id] = nil
      throw error
    }
    return JSON.object { $0["subscriptionId"] = id }
  }

  /// - Returns: the ids of the subscriptions that it has ended, ascending.
  private func end(only id: Int? = nil, where isMeant: ((sink: AccountSink, belongsToLogon: Bool)) -> Bool) -> [Int] {
    let ended = subscriptions.filter { (id ?? $0.key) == $0.key && isMeant($0.value) }.keys.sorted()
    for id in ended { subscriptions.removeValue(forKey: id)?.sink.end() }
    return ended
  }
}

extension APIError {
  fileprivate static let notSubscribed = APIError(400, -2036, "User Data Stream subscription not active.")

  fileprivate func withRetryTime(now: UInt64) -> APIError {
    guard retryAfter != nil, data == nil else { return self }
    var error = self
    error.data = JSON.object { writeRetryTime(now: now, to: &$0) }
    return error
  }
}
