import COpenSSL
import NIOHTTP1

/// Upgrades connections to WebSockets. Belongs to the gateway's event loop.
struct SocketUpgrader: Sendable {
  private static let socketVersion = "13"

  let router: Router
  let subscriptions: AccountSubscriptions
  let marketData: MarketData
  let listener: Listener
  let origins: OriginPolicy
  let verifier: SignatureVerifier
  let access: Access

  static func isSocketPath(_ path: String) -> Bool {
    ["ws", "stream"].contains(path.split(separator: "/").first) || path == "/ws-api/v3"
  }

  func serve(_ request: HTTPRequest, on connection: HTTPConnection) {
    do throws(APIError) {
      try upgrade(request, on: connection)
    } catch {
      var response = access.refusal(error, to: connection.address)
      response["Sec-WebSocket-Version"] = Self.socketVersion
      connection.finish(response)
    }
  }

  /// - Throws: the error that the client gets before the connection closes.
  private func upgrade(_ request: HTTPRequest, on connection: HTTPConnection) throws(APIError) {
    let parts = request.path.split(separator: "/").map(String.init)
    let query = request.parameters
    let session: any SocketSession
    var accounts: [AccountID] = []
    try access.countRequest(of: connection.address)
    if let reason = access.shortageForOrders { throw .unavailable(reason) }
    switch parts.first {
    case "ws", "stream":
      var names = parts.dropFirst().compactMap { Form.decoded($0.utf8) }
      guard names.count == parts.count - 1, query.form.query.malformed != "streams" else {
        throw .invalid("streams")
      }
      names += (query["streams"] ?? "").split(separator: "/").map(String.init)
      // The plus sign of a time zone arrives as a space, unless the client has escaped it.
      names = names.map { $0.replacing(" ", with: "+") }
      if let name = names.first(where: Stream.isImpossible) { throw .noStream(name) }
      guard names.count <= StreamSession.streamsMax else {
        throw .invalid("streams", above: StreamSession.streamsMax, "streams")
      }
      if let text = StreamSession.warning(of: names, marketData.catalog) { query.warn(text) }
      accounts = names.compactMap { access.listenKeys.owner(of: $0)?.account }
      session = StreamSession(
        connection.address, names, isCombined: parts[0] == "stream", access, marketData, subscriptions,
        faultClient: access.faultClient(of: request))
    case "ws-api" where parts == ["ws-api", "v3"]:
      try origins.check(request, status: 403)
      session = CallSession(
        connection.address, returnsLimits: try query.flag("returnRateLimits") ?? true,
        demoKeyRefusal: origins.demoKeyRefusal(of: request), router, verifier, subscriptions, access,
        marketData.catalog,
        faultClient: access.faultClient(of: request))
    default: throw .unknownPath
    }
    let answer = Self.answer(to: try Self.handshakeKey(of: request))
    let unit = try request.timeUnit(ofSocket: query)
    let warnings = query.warnings()
    if let account = accounts.first { connection.holder = .account(account) }
    // A socket of the API names its account only later.
    try listener.makeRoomToListen(for: session is StreamSession ? connection.holder : nil)
    let wakesMarket = session is StreamSession && marketData.assumeIsolated { $0.isResting }
    guard wakesMarket || !accounts.isEmpty else {
      return connection.upgrade(to: session, unit, answer: answer, warnings)
    }
    // The client expects every event from the answer on, so the gateway must follow market and accounts first.
    connection.holdForUpgrade()
    marketData.executor.spawn { [accounts] _ in
      if wakesMarket { try? await marketData.synchronizeBooks() }
      // After a failure the socket tries again, and closes with the reason.
      for account in accounts { if (try? await subscriptions.sessionForFollower(account)) == nil { break } }
      connection.upgrade(to: session, unit, answer: answer, warnings)
    }
  }

  /// Checks the opening handshake (RFC 6455, section 4.2.1).
  private static func handshakeKey(of request: HTTPRequest) throws(APIError) -> String {
    guard request.head.method == .GET, request.head.version == .http1_1 else { throw .unreadable }
    guard request.lists("upgrade", in: "Connection") else { throw .invalid("Connection") }
    guard request["Sec-WebSocket-Version"] == socketVersion else { throw .invalid("Sec-WebSocket-Version") }
    guard let key = request["Sec-WebSocket-Key"] else { throw .missing("Sec-WebSocket-Key") }
    // 16 bytes in base64.
    guard key.utf8.count == 24, key.hasSuffix("=="),
      key.dropLast(2).allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "+" || $0 == "/") })
    else { throw .invalid("Sec-WebSocket-Key") }
    return key
  }

  /// Proves to the client that it speaks to a WebSocket, as RFC 6455 wants it.
  static func answer(to key: String) -> String {
    let text = Array("\(key)258EAFA5-E914-47DA-95CA-C5AB0DC85B11".utf8)
    var digest = [UInt8](repeating: 0, count: 20)
    let done = EVP_Q_digest(nil, "SHA1", nil, text, text.count, &digest, nil)
    precondition(done == 1, "libcrypto offers no SHA-1")
    return digest.base64
  }
}
