import NIOCore
import NIOWebSocket

/// The interface through which market data feeds write to a WebSocket. Belongs to the gateway's event loop.
protocol EventSink: AnyObject, Sendable {
  /// False while the other side does not read what was written: then events that may be merged wait, others queue.
  var isWritable: Bool { get }
  func send(_ event: SocketEvent)
}

/// A WebSocket message, encoded once for all subscribers of a stream.
final class SocketEvent: @unchecked Sendable {
  /// `btcusd@trade`; nil for an account's.
  let stream: String?
  let json: JSON
  private lazy var inMicroseconds = SocketEvent(json.converted(to: .microsecond), stream: stream)
  private(set) lazy var frame = ByteBuffer(frame: .text, json)
  /// As `{"stream":…,"data":…}`.
  private(set) lazy var combinedFrame = stream.map { wrapped(in: $0) } ?? frame

  init(_ json: JSON, stream: String? = nil) {
    self.stream = stream
    self.json = json
  }

  func converted(to unit: TimeUnit) -> SocketEvent { unit == .millisecond ? self : inMicroseconds }

  func wrapped(in stream: String) -> ByteBuffer {
    ByteBuffer(
      frame: .text,
      JSON.object {
        $0["stream"] = stream
        $0.member("data", json)
      })
  }
}

extension ByteBuffer {
  /// A frame as a server sends it: whole, and not masked. So it is the same for every socket.
  init(frame opcode: WebSocketOpcode, _ payload: ByteBuffer) {
    let count = payload.readableBytes
    self = ByteBufferAllocator().buffer(capacity: count + 10)
    writeInteger(0x80 | UInt8(webSocketOpcode: opcode))
    if count < 126 {
      writeInteger(UInt8(count))
    } else if count < 1 << 16 {
      writeInteger(UInt8(126))
      writeInteger(UInt16(count))
    } else {
      writeInteger(UInt8(127))
      writeInteger(UInt64(count))
    }
    writeImmutableBuffer(payload)
  }

  init(frame opcode: WebSocketOpcode, _ json: JSON) { self.init(frame: opcode, ByteBuffer(bytes: json.utf8)) }
}
