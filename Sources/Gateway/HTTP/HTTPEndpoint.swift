import NIOCore
import NIOHTTP1

/// The parts of a request that are needed to write its response. The rest of the request is freed early, while it is
/// still in the CPU cache.
struct Responder {
  let connection: HTTPConnection
  let path: String
  let parameters: Parameters
  let readers: OriginPolicy.Readers
  var unit = TimeUnit.millisecond
  var isSecret = false

  func send(_ response: consuming HTTPResponse) {
    readers.allow(&response)
    response.add(warningsOf: parameters)
    if isSecret { response["Cache-Control"] = "no-store" }
    if response.status == 405 { response["Allow"] = Self.methods(of: path) }
    connection.finish(response)
  }

  private static func methods(of path: String) -> String {
    var methods = ["GET", "POST", "PUT", "DELETE"].filter { Operation.byPath[path]?.operation($0) != nil }
    if methods.isEmpty { methods = [path.hasPrefix(OwnRoutes.prefix + "demo/") ? "POST" : "GET"] }
    return (methods + (methods.contains("GET") ? ["HEAD"] : [])).joined(separator: ", ")
  }
}

/// Authenticates HTTP requests, and passes them to the routes. Belongs to the gateway's event loop.
final class HTTPEndpoint: Sendable {
  private let router: Router
  private let ownRoutes: OwnRoutes
  private let statements: StatementDownloads
  private let upgrader: SocketUpgrader
  private let origins: OriginPolicy
  private let verifier: SignatureVerifier
  private let access: Access
  private let executor: LoopExecutor

  init(
    _ router: Router, _ ownRoutes: OwnRoutes, _ statements: StatementDownloads, _ upgrader: SocketUpgrader,
    _ origins: OriginPolicy, _ verifier: SignatureVerifier, _ access: Access, _ executor: LoopExecutor
  ) {
    (self.router, self.ownRoutes, self.statements, self.upgrader) = (router, ownRoutes, statements, upgrader)
    (self.origins, self.verifier, self.access, self.executor) = (origins, verifier, access, executor)
  }

  func serve(_ request: HTTPRequest, on connection: HTTPConnection) {
    if request.wantsWebSocket { return upgrader.serve(request, on: connection) }
    guard access.keys.mayHavePublicKeys,
      let (key, account) = access.publicKey(
        request["X-MBX-APIKEY"] ?? request.parameters.peek("apiKey"), signing: request.parameters)
    else { return route(request, on: connection) }
    verifier.verify(request.parameters, Array(request.parameters.form.signed), by: key, of: account) {
      self.route(request, on: connection)
    }
  }

  private func route(_ request: HTTPRequest, on connection: HTTPConnection) {
    let operations = Operation.byPath[request.path]
    guard request.method != .OPTIONS, operations != nil || request.path.hasPrefix("/api/v3/") else {
      return ownRoutes.assumeIsolated { $0.serve(request, on: connection) }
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
      let call = Call(operation: operation, parameters: parameters, account: key)
      serve(call, responder, try access.injectFault(into: call, from: access.faultClient(of: request)))
    } catch {
      finish(with: .failure(error), responder)
    }
  }

  private func serve(_ call: Call, _ responder: Responder, _ fault: FaultInjector.Filter?) {
    let reply: AnswerHandler = { self.finish(with: fault?($0) ?? $0, responder) }
    if call.operation == .placeOrder, router.orders.placeOrderDirectly(call, reply: reply) { return }
    if call.operation == .statement {
      return statements.assumeIsolated { $0.start(call, responder) { reply(.failure($0)) } }
    }
    // The other routes query other nodes and start processes, which must not block the event loop.
    let preferred = responder.path.hasPrefix("/api/") ? executor : nil
    Task(executorPreference: preferred) { await self.answer(call, on: self.executor, reply: reply) }
  }

  private func answer(_ call: Call, on executor: isolated LoopExecutor, reply: AnswerHandler) async {
    do throws(APIError) { reply(.success(try await router.answer(call))) } catch { reply(.failure(error)) }
  }

  private func finish(with result: Result<Answer, APIError>, _ responder: Responder) {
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

  /// - Throws: if the gateway does not follow a cluster's keys, or if others could read the answer.
  private func checkKeyRoute(_ request: HTTPRequest, isLocal: Bool) throws(APIError) {
    guard request.isConfidential(hasTLS: access.tls != nil, isLocal: isLocal) else { throw .keysInTheClear }
    guard access.sharesKeys else { throw .noSharedKeys }
  }
}
