import COpenSSL
import NIOHTTP1

/// Which connections become WebSockets, and what is said there.
extension Gateway {
  /// - Throws: what the client is told before the connection closes.
  func upgrade(_ request: HTTPRequest, on connection: HTTPConnection) throws(APIError) {
    let parts = request.path.split(separator: "/").map(String.init)
    let query = Parameters(Form(request.query).pairs)
    let session: any SocketSession
    switch parts.first {
    case "ws", "stream":
      var names = parts.dropFirst().compactMap { Form.decoded($0.utf8) }
      names += (query["streams"] ?? "").split(separator: "/").map(String.init)
      // The plus sign of a time zone arrives as a space, unless the client has escaped it.
      names = names.map { $0.replacing(" ", with: "+") }
      if let name = names.first(where: Stream.isImpossible) { throw .noStream(name) }
      guard names.count <= StreamSession.streamsMax else { throw .invalid("streams") }
      session = StreamSession(connection.address, names, isCombined: parts[0] == "stream")
    case "ws-api" where parts == ["ws-api", "v3"]:
      guard trusts(request.head.headers) else { throw .foreignPage }
      session = CallSession(connection.address, returnsLimits: query["returnRateLimits"] != "false")
    default: throw .unknownPath
    }
    guard request.head.method == .GET, request["Sec-WebSocket-Version"] == "13" else {
      throw .invalid("Sec-WebSocket-Version")
    }
    guard let key = request["Sec-WebSocket-Key"] else { throw .missing("Sec-WebSocket-Key") }
    connection.upgrade(to: session, try request.timeUnit(ofSocket: query), answer: Self.answer(to: key))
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

extension [UInt8] {
  var base64: String {
    // A zero follows the text.
    var encoded = [UInt8](repeating: 0, count: (count + 2) / 3 * 4 + 1)
    let length = EVP_EncodeBlock(&encoded, self, Int32(count))
    return String(decoding: encoded.prefix(Int(length)), as: UTF8.self)
  }
}
