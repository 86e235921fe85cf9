import NIOCore
import NIOHTTP1
import RialtoClient

/// A request, whole.
struct HTTPRequest: Sendable {
  let head: HTTPRequestHead
  var body = ByteBuffer()
  /// Still percent-encoded.
  let path: String
  let query: [UInt8]

  init(_ head: HTTPRequestHead) {
    self.head = head
    var target = head.uri[...]
    // Proxies may send a whole address: http://host/path.
    if !target.hasPrefix("/"), let scheme = target.firstRange(of: "://") {
      target = target[scheme.upperBound...].drop { $0 != "/" }
    }
    let mark = target.utf8.firstIndex(of: UInt8(ascii: "?")) ?? target.endIndex
    path = String(target[..<mark])
    query = Array(target[mark...].utf8.dropFirst())
  }

  /// `HEAD` is answered as `GET` is, without the body.
  var method: HTTPMethod { head.method == .HEAD ? .GET : head.method }
  subscript(_ header: String) -> String? { head.headers.first(name: header) }

  /// Whether a header's list has a token, which is given in lower case.
  func lists(_ token: String, in header: String) -> Bool {
    head.headers[canonicalForm: header].contains { $0.lowercased() == token }
  }

  var wantsWebSocket: Bool { lists("websocket", in: "Upgrade") }

  /// It offers a protocol such as HTTP/2. The gateway declines by answering as usual.
  var offersOtherProtocol: Bool {
    self["Upgrade"]?.isEmpty == false && !wantsWebSocket && lists("upgrade", in: "Connection")
      && head.method != .CONNECT
  }

  /// After these the decoder may take what comes for another protocol, and read no more requests.
  var mayChangeProtocol: Bool {
    head.method == .CONNECT || head.headers.contains(name: "Upgrade") && !offersOtherProtocol
  }

  /// HTTP/1.1 needs exactly one (RFC 9112, section 3.2).
  var hasValidHost: Bool {
    let count = head.headers["Host"].count
    return count == 1 || count == 0 && head.version == .http1_0
  }
}

/// An answer, whole.
struct HTTPResponse: Sendable {
  var status: Int
  var body: [UInt8]
  var type = "application/json"
  /// Each as a line.
  private var headers = ""

  init(_ status: Int, _ json: JSON) {
    self.status = status
    body = json.utf8
  }

  init(type: String, _ body: [UInt8]) {
    status = 200
    self.body = body
    self.type = type
  }

  init(_ error: APIError) {
    self.init(error.status, error.json)
    if let seconds = error.retryAfter { self["Retry-After"] = "\(seconds)" }
    if status == 401 { self["WWW-Authenticate"] = "X-MBX-APIKEY" }
  }

  subscript(_ header: String) -> String {
    @available(*, unavailable) get { "" }
    set {
      headers += header
      headers += ": "
      headers += newValue
      headers += "\r\n"
    }
  }

  /// As HTTP/1.1 writes it.
  /// - Parameters:
  ///   - request: nil if it could not be read.
  ///   - isLast: whether the connection ends with it.
  ///   - isEndless: whether more of the body follows, until the connection ends.
  func write(
    to buffer: inout ByteBuffer, request: HTTPRequestHead?, date: String, isLast: Bool, isEndless: Bool = false
  ) {
    var response = self
    response["Date"] = date
    if isLast {
      response["Connection"] = "close"
    } else if request?.version == .http1_0 {
      response["Connection"] = "keep-alive"
    }
    if status != 204 {
      response["Content-Type"] = type
      if !isEndless { response["Content-Length"] = String(body.count) }
    }
    let line = "HTTP/1.1 \(status) \(HTTPResponseStatus(statusCode: status).reasonPhrase)\r\n"
    buffer.reserveCapacity(line.utf8.count + response.headers.utf8.count + 2 + body.count)
    buffer.writeString(line)
    buffer.writeString(response.headers)
    buffer.writeStaticString("\r\n")
    if request?.method != .HEAD { buffer.writeBytes(body) }
  }
}
