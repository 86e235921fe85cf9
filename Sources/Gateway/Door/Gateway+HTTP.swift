import NIOCore
import NIOHTTP1
import RialtoClient

/// What is answered over HTTP, and to whom.
extension Gateway {
  /// Libraries ask for other markets, too, unless they are told not to.
  private static let otherMarkets: [String: JSON] = [
    "/fapi/v1/exchangeInfo": .raw(#"{"symbols":[]}"#),
    "/dapi/v1/exchangeInfo": .raw(#"{"symbols":[]}"#),
    "/sapi/v1/capital/config/getall": .raw("[]"),
    "/sapi/v1/margin/allPairs": .raw("[]"),
    "/sapi/v1/margin/isolated/allPairs": .raw("[]"),
  ]

  private static let eventsPath = ownPrefix + "events"

  /// Demo keys trade for everybody, so only this machine may reach them.
  func settleKeys(listeningOn address: SocketAddress) {
    guard keys.takesDemoKeys else { return }
    if address.isLoopback {
      logger.info("the gateway takes demo keys: demo-N, its own secret, signs for account N")
    } else {
      keys = KeyRing([])
      logger.warning(
        "the gateway refuses signed requests: demo keys work on loopback only. Start it with a file of keys"
      )
    }
  }

  func serve(_ request: HTTPRequest, on connection: HTTPConnection) {
    guard request["Upgrade"]?.lowercased() == "websocket" else {
      // The rest asks other nodes and starts processes, which must not hold up the loop.
      let preferred = request.path.hasPrefix("/api/") ? executor : nil
      Task(executorPreference: preferred) { await self.answer(request, on: connection) }
      return
    }
    do throws(APIError) {
      try upgrade(request, on: connection)
    } catch {
      connection.finish(refusal(error, to: connection.address))
    }
  }

  private func answer(_ request: HTTPRequest, on connection: HTTPConnection) async {
    if request.method == .GET, request.path == Self.eventsPath { return await openEvents(request, on: connection) }
    connection.finish(await respond(to: request, from: connection.address))
  }

  /// Refuses what was not read as a call. Its path may be unknown, so the weight is always told.
  func refusal(_ error: APIError, to address: ClientAddress) -> HTTPResponse {
    note(error, from: address)
    var response = HTTPResponse(error)
    response["X-MBX-USED-WEIGHT-1M"] = "\(limits.requests(of: address))"
    return response
  }

  func respond(to request: HTTPRequest, from address: ClientAddress) async -> HTTPResponse {
    if request.method == .OPTIONS { return preflight(request, from: address) }
    guard request.path.hasPrefix("/api/v3/") || Operation.paths.contains(request.path) else {
      return await respondBeside(request, from: address)
    }
    let operation = Operation.byPath["\(request.method.rawValue) \(request.path)"]
    var response: HTTPResponse
    var unit = TimeUnit.millisecond
    do throws(APIError) {
      try limits.countRequest(of: address)
      guard let operation else {
        throw Operation.paths.contains(request.path) ? .otherMethod : MissingFeature.refusal(of: request.path)
      }
      unit = try request.timeUnit()
      let answer = try await self.answer(try call(operation, request))
      response = HTTPResponse(answer.status, answer.json.converted(to: unit))
      if let count = answer.orderCount { response["X-MBX-ORDER-COUNT-10S"] = "\(count)" }
    } catch {
      note(error, from: address)
      response = HTTPResponse(error.converted(to: unit))
    }
    response["X-MBX-USED-WEIGHT-1M"] = "\(limits.requests(of: address))"
    allowOrigin(of: request, isSigned: (operation?.permission ?? .anybody) != .anybody, &response)
    return response
  }

  /// What is not of the API that clients know.
  private func respondBeside(_ request: HTTPRequest, from address: ClientAddress) async -> HTTPResponse {
    var response: HTTPResponse
    var isSigned = false
    do throws(APIError) {
      if request.path.hasPrefix(Self.ownPrefix) {
        let path = request.path.dropFirst(Self.ownPrefix.count)
        isSigned = path.hasPrefix("orders/")
        // A load balancer's question is no client's, and must not be refused for its rate.
        if path != "ready" { try limits.countRequest(of: address) }
        response = HTTPResponse(200, try await answerOwn(path, request))
      } else {
        let constant = Self.otherMarkets[request.path]
        guard constant != nil || request.path == "/" || request.path == "/metrics" else {
          throw MissingFeature.refusal(of: request.path)
        }
        guard request.method == .GET else { throw .otherMethod }
        response =
          if let constant { HTTPResponse(200, constant) } else if request.path == "/" { Page.response } else {
            await metrics()
          }
      }
    } catch {
      note(error, from: address)
      response = HTTPResponse(error)
    }
    allowOrigin(of: request, isSigned: isSigned, &response)
    return response
  }

  private func call(_ operation: Operation, _ request: HTTPRequest) throws(APIError) -> Call {
    let (key, parameters) = try caller(request, operation.permission)
    return Call(
      operation: operation, parameters: parameters, account: key,
      receivedMilliseconds: NodeClock.machine.nowMilliseconds)
  }

  /// Who asks, and with which parameters.
  /// - Returns: no key if anybody may ask.
  /// - Throws: what is wrong first with key, signature and time.
  func caller(
    _ request: HTTPRequest, _ permission: Operation.Permission
  ) throws(APIError) -> (key: AccountKey?, parameters: Parameters) {
    let (query, body) = (Form(request.query), Form(Array(request.body.readableBytesView)))
    var parameters = Parameters(request.method == .GET ? query.pairs : query.pairs + body.pairs)
    var signer: AccountKey?
    if permission != .anybody {
      guard trusts(request.head.headers) else { throw .permission }
      // A browser's `EventSource` sends no headers.
      let name = request["X-MBX-APIKEY"] ?? (request.path.hasPrefix(Self.ownPrefix) ? parameters["apiKey"] : nil)
      let key = try keys.key(name, for: permission.scopes)
      if permission != .key {
        let signature = query.signature ?? body.signature
        try keys.check(signature, of: query.signed + body.signed, by: key)
        parameters["signature"] = signature
        try parameters.checkTime(now: market.milliseconds)
      }
      signer = key
    }
    if let name = query.malformed ?? body.malformed { throw .invalid(name) }
    return (signer, parameters)
  }

  // MARK: Browsers

  /// Any page may read what is public; only trusted ones may read the answer to what they signed.
  func allowOrigin(of request: HTTPRequest, isSigned: Bool, _ response: inout HTTPResponse) {
    if !isSigned {
      if request.method == .GET { response["Access-Control-Allow-Origin"] = "*" }
    } else if let origin = request["Origin"], trusts(request.head.headers) {
      response["Access-Control-Allow-Origin"] = origin
      response["Vary"] = "Origin"
    }
  }

  private func preflight(_ request: HTTPRequest, from address: ClientAddress) -> HTTPResponse {
    guard let origin = request["Origin"], trusts(request.head.headers) else {
      return refusal(.otherMethod, to: address)
    }
    var response = HTTPResponse(204, JSON())
    response["Access-Control-Allow-Origin"] = origin
    response["Access-Control-Allow-Methods"] = "GET, POST, PUT, DELETE"
    response["Access-Control-Allow-Headers"] = "X-MBX-APIKEY, X-MBX-TIME-UNIT, Content-Type"
    response["Vary"] = "Origin"
    return response
  }

  /// Whether a request may sign: it comes from no browser, or from a page of the node itself or of a known origin.
  func trusts(_ headers: HTTPHeaders) -> Bool {
    guard let origin = headers.first(name: "Origin") else { return true }
    if configuration.origins.contains(origin) { return true }
    guard let host = headers.first(name: "Host"), origin == "http://\(host)" || origin == "https://\(host)" else {
      return false
    }
    // With a name of its own that leads to this machine, another page could pass for one of the node's, and the demo
    // keys are no secret.
    let name = Address(host)?.host ?? host
    return !keys.takesDemoKeys || name == "localhost" || (try? SocketAddress(ipAddress: name, port: 0)) != nil
  }
}

extension SocketAddress {
  fileprivate var isLoopback: Bool {
    switch self {
    case .v4: ipAddress?.hasPrefix("127.") == true
    case .v6: ipAddress == "::1"
    case .unixDomainSocket: true
    }
  }
}
