import NIOCore
import NIOHTTP1

/// The cross-origin policy: which web pages may read responses, and which may send signed requests.
struct OriginPolicy: Sendable {
  /// The web origins that may read a response.
  enum Readers {
    case noPage
    case anyPage(isAskedByPage: Bool)
    case pages(of: String)

    func allow(_ response: inout HTTPResponse) {
      switch self {
      case .noPage: break
      case .anyPage(let isAskedByPage):
        response["Access-Control-Allow-Origin"] = "*"
        if isAskedByPage { response["Access-Control-Expose-Headers"] = exposedHeaders }
      case .pages(let origin):
        response["Access-Control-Allow-Origin"] = origin
        response["Vary"] = "Origin"
        response["Access-Control-Expose-Headers"] = exposedHeaders
      }
    }
  }

  private static let exposedHeaders =
    "Retry-After, Date, X-MBX-USED-WEIGHT, X-MBX-USED-WEIGHT-1M, X-MBX-ORDER-COUNT-10S, X-Rialto-Warning"
  private static let privateDomains = [
    ".localhost", ".localdomain", ".internal", ".lan", ".test", ".home.arpa", ".cluster.local",
  ]

  /// Pages of other origins that may sign requests.
  let trusted: [String]
  /// As the operator has named it.
  let listenHost: String
  let access: Access

  /// Any page may read what is public; only trusted ones may read the answer to what they signed.
  func readers(of request: HTTPRequest, isSigned: Bool) -> Readers {
    let origin = request["Origin"]
    guard isSigned else { return request.method == .GET ? .anyPage(isAskedByPage: origin != nil) : .noPage }
    guard let origin, foreignOrigin(of: request) == nil else { return .noPage }
    return .pages(of: origin)
  }

  func preflight(_ request: HTTPRequest) throws(APIError) -> HTTPResponse {
    guard let origin = request["Origin"] else { throw .otherMethod }
    var response = HTTPResponse(204, JSON())
    if foreignOrigin(of: request) == nil {
      response["Access-Control-Allow-Origin"] = origin
      response["Access-Control-Allow-Methods"] = "GET, POST, PUT, DELETE"
    } else {
      // The answer to the request itself says whether this page may read it.
      guard ["GET", "HEAD"].contains(request["Access-Control-Request-Method"]),
        Operation.byPath[request.path]?.operation("GET")?.permission ?? .anybody == .anybody
      else { throw APIError(405, APIError.otherMethod.code, Self.advice(for: origin)) }
      response["Access-Control-Allow-Origin"] = "*"
      response["Access-Control-Allow-Methods"] = "GET"
    }
    response["Access-Control-Allow-Headers"] = "X-MBX-APIKEY, X-MBX-TIME-UNIT, Content-Type, *"
    response["Vary"] = "Origin"
    return response
  }

  /// - Throws: -2015 with this status, if the request comes from a page that may not sign.
  func check(_ request: HTTPRequest, status: Int) throws(APIError) {
    guard let origin = foreignOrigin(of: request) else { return }
    throw APIError(status, APIError.permission.code, Self.advice(for: origin))
  }

  /// Why a request may not use demo keys; nil if it may.
  ///
  /// A site can point its DNS name at this machine. Its page then sends a `GET` without `Origin`, and only `Host`
  /// reveals the site.
  func demoKeyRefusal(of request: HTTPRequest) -> APIError? {
    func refusal(_ reason: String) -> APIError {
      APIError(401, APIError.permission.code, "Demo keys work on this machine only, and \(reason).")
    }
    if request.isForOtherHost {
      return refusal("a proxy has forwarded this request for another one. Start the gateway with --keys")
    }
    guard let site = request["Host"].flatMap(Self.site), site != Self.site(listenHost),
      !trusted.contains(where: { Self.site(String($0.split(separator: "/").last ?? "")) == site })
    else { return nil }
    return refusal(
      "the Host header names the site \(site.clipped(utf8Max: 300)). Use localhost, or start the gateway with --keys, "
        + "or with --http-origin and that site's origin")
  }

  /// The name in `host:port`, if a stranger could own it. Nobody can register an IP address, a name without a dot, or
  /// a name in a private domain.
  private static func site(_ host: String) -> String? {
    let name = host.utf8.prefix { $0 != UInt8(ascii: ":") }
    guard name.contains(where: { $0 > UInt8(ascii: "9") }), name.contains(UInt8(ascii: ".")) else { return nil }
    let labels = String(decoding: name, as: UTF8.self).lowercased().split(separator: ".")
    let site = labels.joined(separator: ".")
    return privateDomains.contains { ".\(site)".hasSuffix($0) } ? nil : site
  }

  private static func advice(for origin: String) -> String {
    "A page of the origin \(origin.clipped(utf8Max: 300)) may not sign requests. Start the gateway with --http-origin "
      + "and that origin, or make the proxy forward the Host header."
  }

  /// - Returns: nil if the request comes from no browser, from the gateway's own page, or from a known origin.
  private func foreignOrigin(of request: HTTPRequest) -> String? {
    guard let given = request["Origin"] else { return nil }
    let origin = Self.canonical(given)
    if trusted.contains(where: { Self.canonical($0) == origin }) { return nil }
    guard let host = request["Host"], ["http://", "https://"].contains(where: { Self.canonical($0 + host) == origin })
    else { return given }
    // Another page could point its own name at this machine and pass for ours, and the demo keys are no secret.
    let name = Address(host)?.host ?? host
    let isOurs =
      !access.keys.takesDemoKeys || name == "localhost" || (try? SocketAddress(ipAddress: name, port: 0)) != nil
    return isOurs ? nil : given
  }

  /// An origin as browsers write it: in lower case, and without the default port.
  private static func canonical(_ origin: String) -> String {
    let origin = origin.lowercased()
    let port = origin.hasPrefix("https://") ? ":443" : ":80"
    return origin.hasSuffix(port) ? String(origin.dropLast(port.count)) : origin
  }

  /// Authenticates a request and parses its parameters.
  /// - Returns: no key if anybody may ask.
  /// - Throws: the first error in key, signature and time, in that order.
  func caller(
    _ request: HTTPRequest, _ permission: Operation.Permission
  ) throws(APIError) -> (key: AccountKey?, parameters: Parameters) {
    let parameters = request.parameters
    var signer: AccountKey?
    if permission != .anybody {
      try check(request, status: 401)
      try access.checkDemoKeys(demoKeyRefusal(of: request))
      // A browser's `EventSource` sends no headers.
      let name = request["X-MBX-APIKEY"] ?? (request.path.hasPrefix(OwnRoutes.prefix) ? parameters["apiKey"] : nil)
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

  func responder(to request: HTTPRequest, isSigned: Bool, on connection: HTTPConnection) -> Responder {
    Responder(
      connection: connection, path: request.path, parameters: request.parameters,
      readers: readers(of: request, isSigned: isSigned))
  }
}

extension HTTPRequest {
  /// Whether a proxy says that it passes the request on for a client that is not on this machine, or that it hides.
  var isForOtherHost: Bool {
    var clients: [String] = []
    guard mayHave("Forwarded") || mayHave("X-Forwarded-For") || mayHave("X-Real-IP") else { return false }
    for (name, value) in head.headers where name.utf8.count >= "Forwarded".utf8.count {
      switch name.lowercased() {
      case "x-forwarded-for", "x-real-ip": clients += value.split(separator: ",").map(String.init)
      case "forwarded":
        for hop in value.lowercased().filter({ !$0.isWhitespace }).split(separator: ",") {
          let client = hop.split(separator: ";").first { $0.hasPrefix("for=") }
          clients.append(String(client?.dropFirst("for=".count) ?? "unknown"))
        }
      default: break
      }
    }
    return clients.contains { client in
      let text = client.filter { !$0.isWhitespace && $0 != "\"" }
      let host = Address(text)?.host ?? text.filter { $0 != "[" && $0 != "]" }
      return (try? SocketAddress(ipAddress: host, port: 0))?.isLoopback != true
    }
  }

  /// Whether it has crossed the network only encrypted, as far as its connection and its proxies say.
  func isConfidential(hasTLS: Bool, isLocal: Bool) -> Bool {
    guard hasTLS || isLocal else { return false }
    guard isForOtherHost else { return true }
    let pairs = head.headers["Forwarded"].flatMap { $0.lowercased().filter { $0 != "\"" }.split { ",; ".contains($0) } }
    let schemes =
      head.headers[canonicalForm: "X-Forwarded-Proto"].map { $0.lowercased() }
      + pairs.filter { $0.hasPrefix("proto=") }.map { String($0.dropFirst("proto=".count)) }
    return schemes.first.map { $0 == "https" } ?? hasTLS
  }
}
