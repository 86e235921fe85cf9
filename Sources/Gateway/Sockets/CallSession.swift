import NIOCore
import RialtoClient

/// What is said on `/ws-api/v3`: requests and their answers, and events of accounts. Belongs to the gateway's event
/// loop.
final class CallSession: SocketSession, @unchecked Sendable {
  /// Requests that are not answered yet. While there are as many, no more are read.
  static let underWayMax = 256
  static let subscriptionsMax = 100

  private let address: ClientAddress
  private let returnsLimits: Bool
  private var socket: WebSocket?
  private var connectedSince: UInt64 = 0
  private var logon: (key: AccountKey, since: UInt64)?
  private var subscriptions: [Int: (sink: AccountSink, isOfLogon: Bool)] = [:]
  private var subscribed = 0
  private var underWay = 0

  init(_ address: ClientAddress, returnsLimits: Bool) {
    self.address = address
    self.returnsLimits = returnsLimits
  }

  func open(_ socket: WebSocket, _ gateway: isolated Gateway) {
    self.socket = socket
    connectedSince = gateway.market.milliseconds
  }

  func close(_ gateway: isolated Gateway) {
    socket = nil
    gateway.trust.detach(self)
    end(gateway) { _ in true }
  }

  func resume(_ gateway: isolated Gateway) {}
  func check(_ gateway: isolated Gateway) {}
  func stop(_ notice: JSON) { socket?.send(JSON.object { $0.member("event", notice) }) }

  // MARK: Requests

  func take(_ text: [UInt8], _ gateway: isolated Gateway) {
    guard let request = JSONValue(text), case .object = request.content else {
      return answer(JSON.raw("null"), 400, APIError.noRequest.json, limits: nil)
    }
    underWay += 1
    if underWay == Self.underWayMax { socket?.isBusy = true }
    gateway.serve(request, of: self)
  }

  fileprivate func answer(_ request: JSONValue, _ gateway: isolated Gateway) async {
    var parameters = Parameters()
    var (status, result) = (200, JSON())
    do throws(APIError) {
      try gateway.limits.countRequest(of: address)
      let signed = SignedParameters(request["params"])
      parameters = signed.parameters
      guard let method = request["method"]?.text else { throw .missing("method") }
      (status, result) = try await answer(
        method.hasPrefix("v3/") ? String(method.dropFirst(3)) : method, signed, gateway)
    } catch {
      gateway.note(error, from: address)
      (status, result) = (error.status, error.json)
    }
    let showsLimits = parameters["returnRateLimits"].map { $0 != "false" } ?? returnsLimits
    answer(
      request["id"].map { JSON($0.source) } ?? .raw("null"), status, result,
      limits: showsLimits ? gateway.requestLimits(of: address) : nil)
    underWay -= 1
    if underWay == Self.underWayMax - 1 { socket?.isBusy = false }
  }

  private func answer(_ id: JSON, _ status: Int, _ result: JSON, limits: JSON?) {
    socket?.send(
      JSON.object {
        $0.member("id", id)
        $0["status"] = status
        $0.member(status < 400 ? "result" : "error", result)
        if let limits { $0.member("rateLimits", limits) }
      })
  }

  private func answer(
    _ method: String, _ signed: SignedParameters, _ gateway: isolated Gateway
  ) async throws(APIError) -> (Int, JSON) {
    switch method {
    case "session.logon":
      let key = try key(signed, for: [], gateway)
      try gateway.refuseIfSentAgain(signed.parameters)
      logon = (key, gateway.market.milliseconds)
      return (200, status(gateway))
    case "session.status": return (200, status(gateway))
    case "session.logout":
      logon = nil
      end(gateway) { $0.isOfLogon }
      return (200, status(gateway))
    case "userDataStream.subscribe.signature":
      return (200, try await subscribe(try key(signed, for: .read, gateway), isOfLogon: false, gateway))
    case "userDataStream.subscribe":
      return (200, try await subscribe(try gateway.keys.key(logon?.key.key, for: .read), isOfLogon: true, gateway))
    case "userDataStream.unsubscribe":
      let id = try signed.parameters.integer("subscriptionId").map { Int($0) }
      if let id, subscriptions[id] == nil { throw .invalid("subscriptionId") }
      end(gateway, only: id) { _ in true }
      return (200, .raw("{}"))
    case "session.subscriptions":
      return (200, JSON.array { for id in subscriptions.keys.sorted() { $0.element { $0["subscriptionId"] = id } } })
    default:
      guard let operation = Operation.byName[method] else { throw MissingFeature.refusal(of: method) }
      var call = Call(
        operation: operation, parameters: signed.parameters, receivedMilliseconds: NodeClock.machine.nowMilliseconds)
      if operation.permission != .anybody { call.account = try key(signed, for: operation.permission.scopes, gateway) }
      let answer = try await gateway.answer(call)
      return (answer.status, answer.json)
    }
  }

  /// Who asks: the signer, or whoever is logged on.
  private func key(
    _ signed: SignedParameters, for scopes: AccountKey.Scopes, _ gateway: isolated Gateway
  ) throws(APIError) -> AccountKey {
    let (name, signature) = (signed.parameters["apiKey"], signed.parameters["signature"])
    if let logon, !gateway.keys.isValid(logon.key) { throw .permission }
    let key = try gateway.keys.key(name ?? logon?.key.key, for: scopes)
    if signature != nil || key.key != logon?.key.key {
      try gateway.keys.check(signature, of: [signed.payload[...]], by: key)
    }
    try signed.parameters.checkTime(now: gateway.market.milliseconds)
    if let socket { try gateway.attach(key, to: self) { socket.close(.policyViolation, "its key has changed") } }
    return key
  }

  private func status(_ gateway: isolated Gateway) -> JSON {
    let now = gateway.market.milliseconds
    return JSON.object {
      if let (key, since) = logon {
        $0["apiKey"] = key.key
        $0[time: "authorizedSince"] = since
      } else {
        $0.null("apiKey")
        $0.null("authorizedSince")
      }
      $0[time: "connectedSince"] = connectedSince
      $0["returnRateLimits"] = returnsLimits
      $0[time: "serverTime"] = now
      $0["userDataStream"] = !subscriptions.isEmpty
    }
  }

  // MARK: Accounts

  private func subscribe(
    _ key: AccountKey, isOfLogon: Bool, _ gateway: isolated Gateway
  ) async throws(APIError) -> JSON {
    guard !subscriptions.values.contains(where: { $0.sink.account == key.account }) else { throw .subscribed }
    guard subscriptions.count < Self.subscriptionsMax, let socket else { throw .unavailable("Too many subscriptions.") }
    let id = subscribed
    subscribed += 1
    let sink = AccountSink(key.account, socket) { event in
      let event = JSON(event.text.readableBytesView)
      return ByteBuffer(
        frame: .text,
        JSON.object {
          $0["subscriptionId"] = id
          $0.member("event", event)
        })
    }
    subscriptions[id] = (sink, isOfLogon)
    do throws(APIError) {
      try await sink.begin(gateway)
    } catch {
      subscriptions[id] = nil
      throw error
    }
    return JSON.object { $0["subscriptionId"] = id }
  }

  private func end(
    _ gateway: isolated Gateway, only id: Int? = nil, where isMeant: ((sink: AccountSink, isOfLogon: Bool)) -> Bool
  ) {
    for (other, subscription) in subscriptions where (id ?? other) == other && isMeant(subscription) {
      subscriptions[other] = nil
      subscription.sink.end(gateway)
    }
  }
}

extension Gateway {
  fileprivate func serve(_ request: JSONValue, of session: CallSession) {
    Task(executorPreference: executor) { await session.answer(request, self) }
  }

  fileprivate func requestLimits(of address: ClientAddress) -> JSON {
    JSON.array {
      $0.element {
        $0["rateLimitType"] = "REQUEST_WEIGHT"
        $0["interval"] = "MINUTE"
        $0["intervalNum"] = 1
        $0["limit"] = configuration.requestsPerMinute
        $0["count"] = limits.requests(of: address)
      }
    }
  }
}
