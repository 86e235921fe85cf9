import NIOCore
import NIOHTTP1
import RialtoClient

/// The parts of a request that its answer needs. The rest is freed while it is still in the processor's cache.
package struct Responder {
  package let connection: HTTPConnection
  let path: String
  package let parameters: Parameters
  package let readers: OriginPolicy.Readers
  package var unit = TimeUnit.millisecond
  var isSecret = false

  package func send(_ response: consuming HTTPResponse) {
    readers.allow(&response)
    response.add(warningsOf: parameters)
    if isSecret { response["Cache-Control"] = "no-store" }
    if response.status == 405 { response["Allow"] = Router.methods(of: path) }
    connection.finish(response)
  }
}

/// Routing and authentication of HTTP requests.
extension Router {
  package static let ownPrefix = "/rialto/v1/"

  /// Call it on the event loop. It touches no state of the actor, and `assumeIsolated` would allocate twice.
  nonisolated func serve(_ request: HTTPRequest, on connection: HTTPConnection) {
    if request.wantsWebSocket { return assumeIsolated { $0.serveUpgrade(request, on: connection) } }
    guard access.keys.mayHavePublicKeys,
      let (key, account) = access.publicKey(
        request["X-MBX-APIKEY"] ?? request.parameters.peek("apiKey"), signing: request.parameters)
    else { return route(request, on: connection) }
    verifier.verify(request.parameters, Array(request.parameters.form.signed), by: key, of: account) {
      self.route(request, on: connection)
    }
  }

  private nonisolated func route(_ request: HTTPRequest, on connection: HTTPConnection) {
    let operations = Operation.byPath[request.path]
    guard request.method != .OPTIONS, operations != nil || request.path.hasPrefix("/api/v3/") else {
      return assumeIsolated { $0.serveOutsideAPI(request, on: connection) }
    }
    let operation = operations?.operation(request.method.rawValue)
    var responder = origins.responder(
      to: request, isSigned: (operation?.permission ?? .anybody) != .anybody, on: connection)
    do throws(APIError) {
      try access.countRequest(of: connection.address, operation) { try? origins.caller(request, $0.permission).key }
      guard let operation else { throw operations == nil ? MissingFeature.refusal(of: request.path) : .otherMethod }
      responder.unit = try request.timeUnit()
      let (key, parameters) = try origins.caller(request, operation.permission)
      if operation.managesKeys {
        responder.isSecret = true
        try checkKeyRoute(request, isLocal: connection.isFromLoopback)
      } else {
        parameters.forgiveEmptyValues(in: operation)
      }
      if let key {
        access.noteRequest(of: key.account)
        connection.holder = .account(key.account)
      }
      serve(Call(operation: operation, parameters: parameters, account: key), responder)
    } catch {
      finish(with: .failure(error), responder)
    }
  }

  private nonisolated func serve(_ call: Call, _ responder: Responder) {
    let tell: AnswerHandler = { self.finish(with: $0, responder) }
    if call.operation == .placeOrder, trading.placeOrderOnLoop(call, tell: tell) { return }
    assumeIsolated { $0.serveLater(call, responder, tell: tell) }
  }

  private func serveOutsideAPI(_ request: HTTPRequest, on connection: HTTPConnection) {
    Task { await self.sideRoutes.answerOutsideAPI(request, on: connection) }
  }

  private func serveLater(_ call: Call, _ responder: Responder, tell: @escaping AnswerHandler) {
    if call.operation == .statement {
      return sideRoutes.sendStatement(call, responder) { tell(.failure($0)) }
    }
    // The rest asks other nodes and starts processes, which must not hold up the loop.
    let preferred = responder.path.hasPrefix("/api/") ? executor : nil
    Task(executorPreference: preferred) { await self.answer(call, tell: tell) }
  }

  private func answer(_ call: Call, tell: AnswerHandler) async {
    do throws(APIError) { tell(.success(try await answer(call))) } catch { tell(.failure(error)) }
  }

  private nonisolated func finish(with result: Result<Answer, APIError>, _ responder: Responder) {
    let (connection, unit) = (responder.connection, responder.unit)
    var response: HTTPResponse
    switch result {
    case .success(let answer):
      response = HTTPResponse(200, answer.json.converted(to: unit))
      response.orderCount = answer.orderCount
      response.usedWeight = access.limits.requests(of: connection.address)
    case .failure(let error): response = access.refusal(error.converted(to: unit), to: connection.address)
    }
    responder.send(response)
  }

  private func serveUpgrade(_ request: HTTPRequest, on connection: HTTPConnection) {
    do throws(APIError) {
      try upgrade(request, on: connection)
    } catch {
      var response = access.refusal(error, to: connection.address)
      response["Sec-WebSocket-Version"] = Self.socketVersion
      connection.finish(response)
    }
  }

  fileprivate static func methods(of path: String) -> String {
    var methods = ["GET", "POST", "PUT", "DELETE"].filter { Operation.byPath[path]?.operation($0) != nil }
    if methods.isEmpty { methods = [path.hasPrefix(ownPrefix + "demo/") ? "POST" : "GET"] }
    return (methods + (methods.contains("GET") ? ["HEAD"] : [])).joined(separator: ", ")
  }

  /// - Throws: if the gateway does not follow a cluster's keys, or if others could read the answer.
  private nonisolated func checkKeyRoute(_ request: HTTPRequest, isLocal: Bool) throws(APIError) {
    guard request.isConfidential(hasTLS: access.tls != nil, isLocal: isLocal) else { throw .keysInTheClear }
    guard trading.configuration.awaitsKeys else { throw .noSharedKeys }
  }
}

extension OriginPolicy {
  /// Authenticates a request and parses its parameters.
  /// - Returns: no key if anybody may ask.
  /// - Throws: the first error in key, signature and time, in that order.
  package func caller(
    _ request: HTTPRequest, _ permission: Operation.Permission
  ) throws(APIError) -> (key: AccountKey?, parameters: Parameters) {
    let parameters = request.parameters
    var signer: AccountKey?
    if permission != .anybody {
      try check(request, status: 401)
      try access.checkDemoKeys(demoKeyRefusal(of: request))
      // A browser's `EventSource` sends no headers.
      let name = request["X-MBX-APIKEY"] ?? (request.path.hasPrefix(Router.ownPrefix) ? parameters["apiKey"] : nil)
      let key = try access.key(name, for: permission.scopes)
      if permission != .key {
        try access.checkSignature(in: parameters, of: parameters.form.signed, by: key)
        try parameters.checkTime(now: NodeClock.machineMilliseconds)
      }
      signer = key
    }
    if let name = parameters.form.query.malformed ?? parameters.form.body.malformed { throw .invalid(name) }
    return (signer, parameters)
  }

  package func responder(to request: HTTPRequest, isSigned: Bool, on connection: HTTPConnection) -> Responder {
    Responder(
      connection: connection, path: request.path, parameters: request.parameters,
      readers: readers(of: request, isSigned: isSigned))
  }
}

extension Access {
  /// Counts an error, and makes its answer.
  package func refusal(_ error: APIError, to address: ClientAddress) -> HTTPResponse {
    note(error, from: address)
    var response = HTTPResponse(error)
    response.usedWeight = limits.requests(of: address)
    return response
  }
}
