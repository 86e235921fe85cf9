import EventLog
import Glibc
import Gossip
import Measuring
import NIOCore
import Wire

/// A TCP connection over loopback. The same thread reads the other end, outside the measured time.
///
/// The kernel delivers the bytes during the write call, so the measured time includes the delivery. It does not include
/// an event loop.
struct StageSocket {
  private let out: Int32
  private let other: Int32
  /// Twenty batches of the flow, so that no write waits.
  private static let bufferBytes: Int32 = 1 << 20

  init() throws {
    let listener = try Sockets.listening()
    defer { Glibc.close(listener.descriptor) }
    out = try Sockets.connected(port: listener.port)
    Sockets.set(TCP_NODELAY, level: Int32(IPPROTO_TCP), of: out, to: Int32(0))
    Sockets.set(SO_SNDBUF, of: out, to: Self.bufferBytes)
    other = accept(listener.descriptor, nil, nil)
    guard other >= 0 else { throw BenchError.system("cannot accept a connection on loopback") }
  }

  func close() {
    Glibc.close(out)
    Glibc.close(other)
  }

  /// Makes the frame of each batch and writes it.
  func send(_ batches: [Batch]) throws -> UInt64 {
    try time(batches) { batch in
      let message = PeerMessage.batch(batch.sealed)
      let body = message.body
      var buffer = ByteBufferAllocator().buffer(capacity: body.count + Frame.headerByteCount)
      buffer.writeFrame(type: message.frameType, body: body)
      return buffer.withUnsafeReadableBytes { Glibc.write(out, $0.baseAddress, $0.count) }
    }
  }

  /// Writes pieces of these sizes.
  func write(_ sizes: [Int]) throws -> UInt64 {
    let bytes = [UInt8](repeating: 0x61, count: max(1, sizes.max() ?? 1))
    return try time(sizes) { Glibc.write(out, bytes, $0) }
  }

  /// - Parameter write: returns how many bytes it wrote.
  private func time<Item>(_ items: [Item], write: (Item) -> Int) throws -> UInt64 {
    var buffer = [UInt8](repeating: 0, count: Int(Self.bufferBytes))
    return try items.reduce(0) { sum, item in
      var count = 0
      let time = CPUTime.of { count = write(item) }
      guard (1...buffer.count).contains(count), recv(other, &buffer, count, Int32(MSG_WAITALL)) == count else {
        throw BenchError("the connection over loopback does not carry a batch")
      }
      return sum + time
    }
  }
}
