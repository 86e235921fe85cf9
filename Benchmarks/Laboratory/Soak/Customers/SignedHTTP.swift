import Experiments
import Formats
import Measuring
import RialtoClient

/// A blocking client that sends signed requests over one HTTPS connection.
struct SignedHTTP: Sendable {
  typealias Parameters = [String: String]

  private let socket: TLSSocket
  private let key: AccountKey

  init(_ server: SoakServer, key: AccountKey) throws {
    (socket, self.key) = (try TLSSocket(server.http, trusting: server.certificate), key)
  }

  /// - Parameter route: method and path.
  func ask(_ route: String, _ parameters: Parameters = [:]) throws -> (status: Int, body: JSONTree) {
    try ask(route, query: parameters.map { "\($0)=\($1)&" }.joined() + "timestamp=\(Timing.wallMilliseconds())")
  }

  /// Equal queries make equal requests.
  func ask(_ route: String, query: String) throws -> (status: Int, body: JSONTree) {
    let signature = key.hmac.code(of: [Array(query.utf8)[...]])
    let head = "Host: localhost\r\nX-MBX-APIKEY: \(key.key)\r\nContent-Length: 0"
    try socket.write(Array("\(route)?\(query)&signature=\(signature) HTTP/1.1\r\n\(head)\r\n\r\n".utf8))
    let status = try need(Int(socket.readLine().dropFirst("HTTP/1.1 ".count).prefix(3)), "a status")
    var length = 0
    while case let line = try socket.readLine(), !line.isEmpty {
      if line.hasPrefix("Content-Length: ") { length = try need(Int(line.drop { !$0.isNumber }), "a length") }
    }
    let text = String(decoding: try socket.read(length), as: UTF8.self)
    return (status, try need(JSONTree("{\"body\":\(text)}"), "JSON instead of \(text)")["body"])
  }

  /// - Throws: `BenchError` unless the status is 200.
  func value(of route: String, _ parameters: Parameters = [:]) throws -> JSONTree {
    let (status, body) = try ask(route, parameters)
    guard status == 200 else { throw BenchError("\(route): \(status) \(body["msg"].literal)") }
    return body
  }
}

/// The reading end of a WebSocket. One thread uses it at a time.
struct EventSocket: Sendable {
  private let socket: TLSSocket

  init(_ server: SoakServer, path: String) throws {
    socket = try TLSSocket(server.http, trusting: server.certificate)
    let head = [
      "GET \(path) HTTP/1.1", "Host: localhost", "Upgrade: websocket", "Connection: Upgrade",
      "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==", "Sec-WebSocket-Version: 13", "", "",
    ]
    try socket.write(Array(head.joined(separator: "\r\n").utf8))
    let status = try socket.readLine()
    guard status.hasPrefix("HTTP/1.1 101") else { throw BenchError("the socket was refused: \(status)") }
    while try !socket.readLine().isEmpty {}
  }

  /// - Returns: nil if no event waits.
  func next() throws -> JSONTree? {
    let (textFrame, pingFrame, pongFrame, masked): (UInt8, UInt8, UInt8, UInt8) = (0x81, 0x89, 0x8A, 0x80)
    while socket.hasInput {
      let head = Array(try socket.read(2))
      let length = head[1] < 126 ? [head[1]] : try socket.read(head[1] == 126 ? 2 : 8)
      let payload = try socket.read(length.reduce(0) { $0 << 8 | Int($1) })
      switch head[0] {
      case textFrame: return try need(JSONTree(String(decoding: payload, as: UTF8.self)), "JSON on a socket")
      case pingFrame: try socket.write([pongFrame, masked | head[1], 0, 0, 0, 0] + payload)
      default: throw BenchError("the socket was closed: \(String(decoding: payload.dropFirst(2), as: UTF8.self))")
      }
    }
    return nil
  }
}
