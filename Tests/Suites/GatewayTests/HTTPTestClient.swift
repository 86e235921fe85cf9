import Foundation
import Logging
import NIOCore
import NIOPosix
import RialtoClient
import Testing

@testable import Gateway

/// An HTTP response, as it was received from the network.
struct RawAnswer {
  var status: Int
  /// By name in lower case.
  var headers: [String: String]
  var body: String
}

/// A connection that sends exactly what a test wants, and reads answers and frames.
struct HTTPTestClient {
  private let outbound: NIOAsyncChannelOutboundWriter<ByteBuffer>
  private var inbound: NIOAsyncChannelInboundStream<ByteBuffer>.AsyncIterator
  private var buffer: [UInt8] = []

  static func connect(
    to address: Address, _ body: (inout HTTPTestClient) async throws -> Void
  ) async throws {
    let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .connect(host: address.host, port: Int(address.port)) { channel in
        channel.eventLoop.makeCompletedFuture {
          try NIOAsyncChannel<ByteBuffer, ByteBuffer>(
            wrappingChannelSynchronously: channel, configuration: .init(isOutboundHalfClosureEnabled: true))
        }
      }
    try await channel.executeThenClose { inbound, outbound in
      var client = HTTPTestClient(outbound: outbound, inbound: inbound.makeAsyncIterator())
      try await body(&client)
    }
  }

  func send(_ bytes: [UInt8]) async throws { try await outbound.write(ByteBuffer(bytes: bytes)) }

  /// Closes this side's direction only.
  func finishSending() { outbound.finish() }

  /// - Parameter headers: each with its line's end.
  func request(_ line: String, _ headers: String = "", body: String = "") async throws {
    let length = body.isEmpty ? "" : "Content-Length: \(body.utf8.count)\r\n"
    try await send(Array("\(line) HTTP/1.1\r\nHost: 127.0.0.1\r\n\(headers)\(length)\r\n\(body)".utf8))
  }

  /// - Returns: false at the end of the connection.
  private mutating func readMore() async throws -> Bool {
    guard let next = try await inbound.next() else { return false }
    buffer += next.readableBytesView
    return true
  }

  /// The bytes that have come next; nil at the end of the connection.
  mutating func bytes() async throws -> ByteBuffer? { try await inbound.next() }

  /// Whether the other side closes, and says nothing more.
  mutating func ends() async throws -> Bool {
    do { return try await !readMore() && buffer.isEmpty } catch { return buffer.isEmpty }
  }

  mutating func answer() async throws -> RawAnswer {
    while true {
      if let end = buffer.firstRange(of: Array("\r\n\r\n".utf8)) {
        var lines = String(decoding: buffer[..<end.lowerBound], as: UTF8.self).components(separatedBy: "\r\n")[...]
        let status = Int(lines.removeFirst().split(separator: " ")[1]) ?? 0
        let headers = Dictionary(
          lines.map { line in
            let parts = line.split(separator: ":", maxSplits: 1)
            return (parts[0].lowercased(), parts[1].trimmingCharacters(in: .whitespaces))
          }, uniquingKeysWith: { "\($0),\($1)" })
        let count = headers["content-length"].flatMap { Int($0) } ?? 0
        if buffer.count >= end.upperBound + count {
          let body = String(decoding: buffer[end.upperBound..<(end.upperBound + count)], as: UTF8.self)
          buffer.removeFirst(end.upperBound + count)
          return RawAnswer(status: status, headers: headers, body: body)
        }
      }
      try #require(try await readMore(), "the connection ended before an answer")
    }
  }

  // MARK: WebSocket

  /// - Parameter headers: each with its line's end.
  mutating func upgrade(_ path: String, _ headers: String = "") async throws -> RawAnswer {
    try await request(
      "GET \(path)",
      "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\(headers)")
    return try await answer()
  }

  /// Sends a frame as clients do: masked.
  func frame(_ payload: [UInt8], opcode: UInt8 = 1, isLast: Bool = true) async throws {
    let mask: [UInt8] = [1, 2, 3, 4]
    var bytes = [opcode | (isLast ? 0x80 : 0)]
    if payload.count < 126 {
      bytes.append(0x80 | UInt8(payload.count))
    } else {
      bytes.append(0x80 | 127)
      bytes += (0..<8).reversed().map { UInt8(truncatingIfNeeded: payload.count >> ($0 * 8)) }
    }
    try await send(bytes + mask + payload.enumerated().map { $1 ^ mask[$0 % 4] })
  }

  func say(_ text: String) async throws { try await frame(Array(text.utf8)) }

  /// - Returns: what the next frame says; of others than text frames with their name before it.
  mutating func frame() async throws -> String {
    while true {
      if buffer.count >= 4 {
        var (start, count) = (2, Int(buffer[1]))
        if count == 126 { (start, count) = (4, Int(buffer[2]) << 8 | Int(buffer[3])) }
        if buffer.count >= start + count {
          let payload = Array(buffer[start..<(start + count)])
          let opcode = buffer[0] & 15
          buffer.removeFirst(start + count)
          let text = String(decoding: opcode == 8 ? payload[2...] : payload[...], as: UTF8.self)
          switch opcode {
          case 1: return text
          case 8: return "close \(Int(payload[0]) << 8 | Int(payload[1])) \(text)"
          case 9: return "ping \(text)"
          case 10: return "pong \(text)"
          default: return "opcode \(opcode)"
          }
        }
      }
      try #require(try await readMore(), "the connection ended before a frame")
    }
  }
}

/// A gateway whose only node closes every connection.
/// - Parameter stops: false if the test stops it.
func withLonelyGateway(
  on host: String = "127.0.0.1", stops: Bool = true, _ change: (inout GatewayConfiguration) -> Void = { _ in },
  _ body: (Gateway, Address) async throws -> Void
) async throws {
  let node = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
    .childChannelInitializer { $0.close() }
    .bind(host: "127.0.0.1", port: 0).get()
  let port = UInt16(try #require(node.localAddress?.port))
  var configuration = GatewayConfiguration(
    listen: Address(host: host, port: 0), nodes: [Address(host: "127.0.0.1", port: port)],
    logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() })
  configuration.isExposed = host != "127.0.0.1"
  change(&configuration)
  let (gateway, address) = try await Gateway.start(configuration)
  let result = await Result { try await body(gateway, Address(host: "127.0.0.1", port: address.port)) }
  if stops { await gateway.stop() }
  try await node.close()
  try result.get()
}

extension Result where Failure == any Error {
  fileprivate init(catching body: () async throws -> Success) async {
    do { self = .success(try await body()) } catch { self = .failure(error) }
  }
}
