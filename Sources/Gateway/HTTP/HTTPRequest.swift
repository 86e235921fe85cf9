import NIOCore
import NIOHTTP1

/// A complete HTTP request. Only the connection that receives it mutates it.
final class HTTPRequest: @unchecked Sendable {
  let head: HTTPRequestHead
  /// Still percent-encoded.
  let path: String
  /// The query, then the body.
  private var text: [UInt8]
  private let queryCount: Int
  /// Read it only once the body is whole.
  private(set) lazy var parameters = Parameters(Form(text, queryCount: queryCount))
  /// A bit for the length of each header's name, modulo 64. Most headers that the gateway looks for are missing.
  private let nameLengths: UInt64

  init(_ head: HTTPRequestHead) {
    self.head = head
    var target = head.uri
    // Proxies may send a whole address: http://host/path.
    if target.utf8.first != UInt8(ascii: "/"), let scheme = target.firstRange(of: "://") {
      target = String(target[scheme.upperBound...].drop { $0 != "/" })
    }
    (path, text) = target.withUTF8 { bytes in
      let mark = bytes.end(of: bytes.indices, at: "?")
      return (String(decoding: bytes[..<mark], as: UTF8.self), Array(bytes[mark...].dropFirst()))
    }
    queryCount = text.count
    nameLengths = head.headers.reduce(0) { $0 | 1 &<< $1.name.utf8.count }
  }

  var bodyCount: Int { text.count - queryCount }

  /// Whether its `Content-Length` is beyond the limit. The decoder accepts up to 2^64 - 1, and trailing spaces.
  var announcesLongBody: Bool {
    guard let length = self["Content-Length"] else { return false }
    return Int(length) ?? Int(length.filter(\.isNumber)) ?? .max > HTTPConnection.bodyBytesMax
  }

  func append(body bytes: ByteBuffer) { bytes.withUnsafeReadableBytes { text.append(contentsOf: $0) } }

  /// `HEAD` is answered as `GET` is, without the body.
  var method: HTTPMethod { head.method == .HEAD ? .GET : head.method }
  subscript(_ header: String) -> String? { mayHave(header) ? head.headers.first(name: header) : nil }

  /// False only if it has no such header.
  func mayHave(_ header: String) -> Bool { nameLengths & 1 &<< header.utf8.count != 0 }

  /// Whether a header's list has a token, which is given in lower case.
  func lists(_ token: String, in header: String) -> Bool {
    mayHave(header) && head.headers[canonicalForm: header].contains { $0.lowercased() == token }
  }

  var wantsWebSocket: Bool { lists("websocket", in: "Upgrade") }

  /// It offers a protocol such as HTTP/2. The gateway declines by answering as usual.
  var offersOtherProtocol: Bool {
    self["Upgrade"]?.isEmpty == false && !wantsWebSocket && lists("upgrade", in: "Connection")
      && head.method != .CONNECT
  }

  /// After these the decoder may take what comes for another protocol, and read no more requests.
  var mayChangeProtocol: Bool {
    head.method == .CONNECT || self["Upgrade"] != nil && !offersOtherProtocol
  }

  /// HTTP/1.1 needs exactly one (RFC 9112, section 3.2).
  var hasValidHost: Bool {
    let count = head.headers.count { name, _ in
      name.utf8.count == 4 && name.utf8.elementsEqual("host".utf8) { $0 | 32 == $1 }
    }
    return count == 1 || count == 0 && head.version == .http1_0
  }
}

/// A complete HTTP response.
struct HTTPResponse: Sendable {
  /// How a request's method and HTTP version affect the framing of its response.
  struct Framing {
    let hasBody: Bool
    /// An HTTP/1.0 client needs an explicit keep-alive header, and does not support chunked encoding.
    let isHTTP10: Bool

    /// - Parameter request: nil if it could not be read.
    init(_ request: HTTPRequestHead?) {
      (hasBody, isHTTP10) = (request?.method != .HEAD, request?.version == .http1_0)
    }
  }

  var status: Int
  var body: [UInt8]
  var type = "application/json"
  /// Binance sends this count under two names, and libraries read either.
  var usedWeight: Int?
  var orderCount: Int?
  /// The others, each as a line.
  private var headers: [UInt8] = []

  /// Room for the status line and the headers that `bytes` adds.
  private static let ownHeaderBytes = 336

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

  subscript(_ header: StaticString) -> String {
    @available(*, unavailable) get { "" }
    set {
      headers.append(atMost: header.utf8CodeUnitCount + newValue.utf8.count + 4) { $0.write(header: header, newValue) }
    }
  }

  /// Call it after the route has read the parameters that it uses.
  mutating func add(warningsOf parameters: Parameters) {
    if let text = parameters.warnings(isRefused: status >= 400).header { self["X-Rialto-Warning"] = text }
  }

  /// As HTTP/1.1 writes it.
  /// - Parameters:
  ///   - isLast: whether the connection ends with it.
  ///   - isEndless: whether more of the body follows, until the connection ends.
  ///   - bodyBytesMax: the caller writes the body beyond it.
  func bytes(
    _ framing: Framing, date: String, isLast: Bool, isEndless: Bool = false, bodyBytesMax: Int = .max,
    in buffers: inout ReusedBuffer
  ) -> ByteBuffer {
    let start = body.prefix(bodyBytesMax)
    let bytesMax = Self.ownHeaderBytes + headers.count + date.utf8.count + type.utf8.count + start.count
    return buffers.make(atMost: bytesMax) { room in
      var cursor = TextCursor(room.assumingMemoryBound(to: UInt8.self))
      cursor.write(text: "HTTP/1.1 ")
      cursor.write(digitsOf: UInt64(status))
      cursor.write(text: " ")
      cursor.write(string: HTTPResponseStatus(statusCode: status).reasonPhrase)
      cursor.write(text: "\r\n")
      if let orderCount { cursor.write(header: "X-MBX-ORDER-COUNT-10S", orderCount) }
      if let usedWeight {
        cursor.write(header: "X-MBX-USED-WEIGHT", usedWeight)
        cursor.write(header: "X-MBX-USED-WEIGHT-1M", usedWeight)
      }
      headers.withUnsafeBufferPointer { cursor.write(bytes: $0) }
      cursor.write(header: "Date", date)
      if isLast {
        cursor.write(header: "Connection", "close")
      } else if framing.isHTTP10 {
        cursor.write(header: "Connection", "keep-alive")
      }
      if status != 204 {
        cursor.write(header: "Content-Type", type)
        if !isEndless { cursor.write(header: "Content-Length", body.count) }
      }
      cursor.write(text: "\r\n")
      if framing.hasBody { start.withUnsafeBufferPointer { cursor.write(bytes: $0) } }
      return cursor.count
    }
  }
}

extension TextCursor {
  fileprivate mutating func write(header name: StaticString, _ number: Int) {
    write(text: name)
    write(text: ": ")
    write(digitsOf: UInt64(number))
    write(text: "\r\n")
  }

  fileprivate mutating func write(header name: StaticString, _ value: String) {
    write(text: name)
    write(text: ": ")
    write(string: value)
    write(text: "\r\n")
  }
}
