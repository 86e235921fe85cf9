import Measuring

/// A minimal client for unary gRPC calls over HTTP/2 without TLS, on one blocking socket.
///
/// It does not decode incoming header blocks: a response with a message is a success, and a response without one is a
/// failure. So it need not track the server's header compression, and its own headers use none.
final class GRPCConnection {
  private enum FrameType {
    static let data: UInt8 = 0
    static let headers: UInt8 = 1
    static let reset: UInt8 = 3
    static let settings: UInt8 = 4
    static let ping: UInt8 = 6
    static let goAway: UInt8 = 7
    static let windowUpdate: UInt8 = 8
  }
  private static let acknowledged: UInt8 = 1
  private static let endOfStream: UInt8 = 1
  private static let endOfHeaders: UInt8 = 4
  private static let windowMax = 1 << 30
  private static let frameBytesMax = 1 << 24

  private let socket: BlockingSocket
  private let authority: String
  private var nextStream: UInt32 = 1
  /// Bytes that the other side takes before it says that it takes more.
  private var sendWindow = 65_535
  /// Bytes received since the last flow-control window update was sent.
  private var received = 0
  /// Messages of streams that have not ended.
  private var messages: [UInt32: [UInt8]] = [:]
  /// Streams that have ended, oldest first, with their messages; nil if the call has failed.
  private var ended: [(stream: UInt32, message: [UInt8]?)] = []

  init(port: UInt16) throws {
    socket = try BlockingSocket(port: port)
    authority = "127.0.0.1:\(port)"
    var bytes = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
    bytes += Self.frame(FrameType.settings, 0, 0, [])
    bytes += Self.frame(FrameType.windowUpdate, 0, 0, Self.fixed(UInt32(Self.windowMax)))
    try socket.write(bytes)
  }

  var descriptor: Int32 { socket.descriptor }

  private static func fixed(_ value: UInt32) -> [UInt8] {
    (0..<4).map { UInt8(truncatingIfNeeded: value >> (24 - 8 * $0)) }
  }

  private static func frame(_ type: UInt8, _ flags: UInt8, _ stream: UInt32, _ payload: [UInt8]) -> [UInt8] {
    Array(fixed(UInt32(payload.count)).dropFirst()) + [type, flags] + fixed(stream) + payload
  }

  /// Indexed names where the static table has them, values as they are.
  private func headers(_ path: String) -> [UInt8] {
    func text(_ value: String) -> [UInt8] { [UInt8(value.utf8.count)] + Array(value.utf8) }
    // :method POST, :scheme http, :path, :authority, content-type, te
    return [0x83, 0x86, 0x04] + text(path) + [0x01] + text(authority) + [0x0f, 0x10] + text("application/grpc")
      + [0x00] + text("te") + text("trailers")
  }

  /// Sends a request; its answer is one that `awaitAnswer` waits for.
  /// - Returns: its stream.
  @discardableResult
  func begin(_ path: String, _ message: [UInt8]) throws -> UInt32 {
    let body = [0] + Self.fixed(UInt32(message.count)) + message
    while sendWindow < body.count { try readFrame() }
    sendWindow -= body.count
    let stream = nextStream
    nextStream += 2
    messages[stream] = []
    try socket.write(
      Self.frame(FrameType.headers, Self.endOfHeaders, stream, headers(path))
        + Self.frame(FrameType.data, Self.endOfStream, stream, body))
    return stream
  }

  /// Waits until one of the requests is answered.
  /// - Returns: the message.
  @discardableResult
  func awaitAnswer() throws -> [UInt8] {
    while ended.isEmpty { try readFrame() }
    guard let message = ended.removeFirst().message else { throw BenchError("the call has failed") }
    return message
  }

  /// Reads the frames that have come, without waiting for more.
  /// - Returns: the calls that have ended.
  func takeEnded() throws -> [(stream: UInt32, message: [UInt8]?)] {
    while socket.hasInput(waitMilliseconds: 0) { try readFrame() }
    defer { ended = [] }
    return ended
  }

  func call(_ path: String, _ message: [UInt8]) throws -> [UInt8] {
    try begin(path, message)
    return try awaitAnswer()
  }

  private func readFrame() throws {
    let head = Array(try socket.read(9))
    let count = Int(head[0]) << 16 | Int(head[1]) << 8 | Int(head[2])
    guard count < Self.frameBytesMax else { throw BenchError("a frame of \(count) bytes") }
    let (type, flags) = (head[3], head[4])
    let stream = head[5...].reduce(UInt32(0)) { $0 << 8 | UInt32($1) } & 0x7fff_ffff
    let payload = Array(try socket.read(count))
    switch type {
    case FrameType.data:
      messages[stream]?.append(contentsOf: payload)
      received += count
      if received > Self.windowMax / 2 {
        try socket.write(Self.frame(FrameType.windowUpdate, 0, 0, Self.fixed(UInt32(received))))
        received = 0
      }
      if flags & Self.endOfStream != 0 { end(stream) }
    case FrameType.headers: if flags & Self.endOfStream != 0 { end(stream) }
    case FrameType.reset: throw BenchError("the call was refused")
    case FrameType.settings:
      if flags & Self.acknowledged == 0 {
        try socket.write(Self.frame(FrameType.settings, Self.acknowledged, 0, []))
      }
    case FrameType.ping:
      if flags & Self.acknowledged == 0 {
        try socket.write(Self.frame(FrameType.ping, Self.acknowledged, 0, payload))
      }
    case FrameType.goAway: throw BenchError("the other side ends the connection")
    case FrameType.windowUpdate:
      if stream == 0, count == 4 { sendWindow += Int(payload.reduce(UInt32(0)) { $0 << 8 | UInt32($1) }) }
    default: break
    }
  }

  private func end(_ stream: UInt32) {
    guard let body = messages.removeValue(forKey: stream) else { return }
    ended.append((stream, body.count >= 5 && body[0] == 0 ? Array(body.dropFirst(5)) : nil))
  }
}
