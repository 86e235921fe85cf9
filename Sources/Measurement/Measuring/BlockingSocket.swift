import Foundation

/// A blocking TCP connection on loopback, for clients that measure one request at a time.
package final class BlockingSocket {
  private static let chunkBytes = 1 << 16

  package let descriptor: Int32
  private var buffer: [UInt8] = []
  private var start = 0
  private var chunk = [UInt8](repeating: 0, count: chunkBytes)

  package init(host: String = "127.0.0.1", port: UInt16) throws {
    descriptor = try Sockets.connected(to: host, port: port)
  }

  deinit { close(descriptor) }

  package func write(_ bytes: [UInt8]) throws { try Sockets.write(bytes, to: descriptor) }

  private func fill() throws {
    if start == buffer.count {
      buffer.removeAll(keepingCapacity: true)
      start = 0
    } else if start > Self.chunkBytes {
      buffer.removeFirst(start)
      start = 0
    }
    while true {
      let count = recv(descriptor, &chunk, Self.chunkBytes, 0)
      if count < 0, errno == EINTR { continue }
      if count < 0 { throw BenchError.system("no answer") }
      if count == 0 { throw BenchError("the other side has closed the connection") }
      buffer += chunk[..<count]
      return
    }
  }

  /// Whether there is something to read, now or within that time.
  package func hasInput(waitMilliseconds: Int32) -> Bool {
    var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return start < buffer.count || poll(&request, 1, waitMilliseconds) > 0
  }

  /// Reads the next `count` bytes.
  package func read(_ count: Int) throws -> ArraySlice<UInt8> {
    while buffer.count - start < count { try fill() }
    defer { start += count }
    return buffer[start..<start + count]
  }

  /// All that has come, and at least one byte.
  func readSome() throws -> ArraySlice<UInt8> {
    if start == buffer.count { try fill() }
    return try read(buffer.count - start)
  }

  /// Lets `body` look at the next line, without its end, as bytes.
  package func nextLine<Value>(bytesMax: Int = .max, _ body: (UnsafeRawBufferPointer) throws -> Value) throws -> Value {
    var searched = start
    while true {
      let end = buffer.withUnsafeBytes { raw -> Int? in
        guard searched < raw.count, let base = raw.baseAddress else { return nil }
        return memchr(base + searched, 10, raw.count - searched).map { UnsafeRawPointer($0) - base }
      }
      if let end {
        defer { start = end + 1 }
        let last = end > start && buffer[end - 1] == 13 ? end - 1 : end
        return try buffer.withUnsafeBytes { try body(UnsafeRawBufferPointer(rebasing: $0[start..<last])) }
      }
      let known = buffer.count - start
      guard known < bytesMax else { throw BenchError("a line without an end") }
      try fill()
      searched = start + known
    }
  }

  /// Reads up to the next CR LF.
  package func readLine() throws -> String { try nextLine(bytesMax: 1 << 20) { String(decoding: $0, as: UTF8.self) } }
}
