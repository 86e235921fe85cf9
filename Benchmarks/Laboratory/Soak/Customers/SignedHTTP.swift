import Load
import Measuring
import RialtoClient

/// Signed requests over one HTTP connection. They block.
struct SignedHTTP: Sendable {
  typealias Parameters = [String: String]

  private let sockets: HTTPSockets
  private let key: AccountKey

  init(_ address: Address, key: AccountKey) throws { (sockets, self.key) = (try HTTPSockets(address, count: 1), key) }

  /// - Parameter route: method and path.
  func ask(_ route: String, _ parameters: Parameters = [:]) throws -> (status: Int, body: JSONTree) {
    let query = parameters.map { "\($0)=\($1)&" }.joined() + "timestamp=\(Timing.wallMilliseconds())"
    let signature = HMAC().code(of: [Array(query.utf8)[...]], secret: key.secret)
    let head = "Host: localhost\r\nX-MBX-APIKEY: \(key.key)\r\nContent-Length: 0"
    let answer = try sockets.ask(Array("\(route)?\(query)&signature=\(signature) HTTP/1.1\r\n\(head)\r\n\r\n".utf8))
    return (answer.status, try need(JSONTree("{\"body\":\(answer.text)}"), "JSON instead of \(answer.text)")["body"])
  }

  /// - Throws: `BenchError` unless the status is 200.
  func value(of route: String, _ parameters: Parameters = [:]) throws -> JSONTree {
    let (status, body) = try ask(route, parameters)
    guard status == 200 else { throw BenchError("\(route): \(status) \(body["msg"].literal)") }
    return body
  }
}

/// The reading end of a WebSocket. One thread uses it at a time.
struct EventSocket: @unchecked Sendable {
  private let socket: BlockingSocket

  init(_ address: Address, path: String) throws {
    socket = try BlockingSocket(host: address.host, port: address.port)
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
    while socket.hasInput(waitMilliseconds: 0) {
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
