import EngineBenchmark
import EventLog
import Glibc
import Gossip
import NIOCore
import Wire

/// A TCP connection over loopback whose other end this thread reads, off the clock.
///
/// The kernel carries what is written to the other end in the writer's time, so that is in it. The event loop is not.
struct StageSocket {
  private let out: Int32
  private let other: Int32
  private static let bufferBytes = 1 << 20

  init() throws(PipelineError) {
    let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    guard listener >= 0 else { throw .system("there is no socket to be had") }
    defer { Glibc.close(listener) }
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    var size = socklen_t(MemoryLayout<sockaddr_in>.size)
    let (client, server) = withUnsafeMutablePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address -> (Int32, Int32) in
        guard bind(listener, address, size) == 0, listen(listener, 1) == 0, getsockname(listener, address, &size) == 0
        else { return (-1, -1) }
        let client = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        // Before connecting, as the window is agreed then; whatever is written at once must fit.
        var bytes = Int32(Self.bufferBytes)
        for end in [client, listener] {
          setsockopt(end, SOL_SOCKET, SO_SNDBUF, &bytes, socklen_t(MemoryLayout<Int32>.size))
        }
        guard client >= 0, connect(client, address, size) == 0 else { return (client, -1) }
        return (client, accept(listener, nil, nil))
      }
    }
    guard client >= 0, server >= 0 else {
      if client >= 0 { Glibc.close(client) }
      throw .system("loopback cannot be connected to")
    }
    out = client
    other = server
  }

  func close() {
    Glibc.close(out)
    Glibc.close(other)
  }

  /// Makes the frame of each batch and writes it.
  func send(_ batches: [Batch]) throws(PipelineError) -> UInt64 {
    var time: UInt64 = 0
    for batch in batches {
      let start = CPUTime.now()
      let message = PeerMessage.batch(batch.sealed)
      let body = message.body
      var buffer = ByteBufferAllocator().buffer(capacity: body.count + Frame.headerByteCount)
      buffer.writeFrame(type: message.frameType, body: body)
      let written = buffer.withUnsafeReadableBytes { Glibc.write(out, $0.baseAddress, $0.count) }
      time += CPUTime.now() - start
      guard written > 0 else { throw .system("the socket takes nothing") }
      // Batches of the flow are a twentieth of the buffer; what does not fit is written off the clock.
      try drain(written)
      var rest = buffer.readableBytes - written
      while rest > 0 {
        let more = buffer.withUnsafeReadableBytes { raw in
          Glibc.write(out, raw.baseAddress.map { $0 + (raw.count - rest) }, rest)
        }
        guard more > 0 else { throw .system("the socket takes nothing") }
        try drain(more)
        rest -= more
      }
    }
    return time
  }

  /// Writes pieces of these sizes.
  func write(_ sizes: [Int]) throws(PipelineError) -> UInt64 {
    let bytes = [UInt8](repeating: 0x61, count: max(1, sizes.max() ?? 1))
    var time: UInt64 = 0
    for size in sizes {
      let start = CPUTime.now()
      let written = bytes.withUnsafeBytes { Glibc.write(out, $0.baseAddress, size) }
      time += CPUTime.now() - start
      guard written > 0 else { throw .system("the socket takes nothing") }
      try drain(written)
    }
    return time
  }

  private func drain(_ count: Int) throws(PipelineError) {
    var left = count
    withUnsafeTemporaryAllocation(byteCount: 65_536, alignment: 16) { buffer in
      while left > 0 {
        let got = read(other, buffer.baseAddress, min(left, buffer.count))
        if got <= 0 { break }
        left -= got
      }
    }
    guard left == 0 else { throw .system("the socket gives nothing") }
  }
}
