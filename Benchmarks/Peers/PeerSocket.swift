import Foundation

/// A TCP connection on loopback that blocks: the client of a measurement of one thing at a time needs no more.
final class PeerSocket {
  static let timeoutSeconds = 10
  private static let chunkBytes = 1 << 16

  let descriptor: Int32
  private var buffer: [UInt8] = []
  private var start = 0
  private var chunk = [UInt8](repeating: 0, count: chunkBytes)

  init(port: UInt16) throws {
    descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { throw Self.failure("no socket") }
    var address = Self.loopback(port: port)
    let length = socklen_t(MemoryLayout<sockaddr_in>.size)
    let isConnected = withUnsafePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(descriptor, $0, length) == 0 }
    }
    // From here on deinit closes it.
    guard isConnected else { throw Self.failure("port \(port)") }
    var on: Int32 = 1
    setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
    var patience = timeval(tv_sec: Self.timeoutSeconds, tv_usec: 0)
    for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
      setsockopt(descriptor, SOL_SOCKET, option, &patience, socklen_t(MemoryLayout<timeval>.size))
    }
  }

  deinit { close(descriptor) }

  static func loopback(port: UInt16) -> sockaddr_in {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    return address
  }

  private static func failure(_ what: String) -> PeerError { PeerError("\(what): \(String(cString: strerror(errno)))") }

  func write(_ bytes: [UInt8]) throws {
    var sent = 0
    while sent < bytes.count {
      let count = bytes.withUnsafeBytes {
        send(descriptor, $0.baseAddress! + sent, $0.count - sent, Int32(MSG_NOSIGNAL))
      }
      if count < 0 {
        if errno == EINTR { continue }
        throw Self.failure("the connection is lost")
      }
      sent += count
    }
  }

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
      if count < 0 { throw Self.failure("no answer") }
      if count == 0 { throw PeerError("the other side has closed the connection") }
      buffer += chunk[..<count]
      return
    }
  }

  /// Whether there is something to read, now or within that time.
  func hasInput(waitMilliseconds: Int32) -> Bool {
    var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return start < buffer.count || poll(&request, 1, waitMilliseconds) > 0
  }

  /// The next so many bytes.
  func read(_ count: Int) throws -> ArraySlice<UInt8> {
    while buffer.count - start < count { try fill() }
    defer { start += count }
    return buffer[start..<start + count]
  }

  /// Lets `body` look at the next line, without its end, as bytes.
  func nextLine<Value>(bytesMax: Int = .max, _ body: (UnsafeRawBufferPointer) throws -> Value) throws -> Value {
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
      guard known < bytesMax else { throw PeerError("a line without an end") }
      try fill()
      searched = start + known
    }
  }

  /// Reads up to the next CR LF.
  func readLine() throws -> String { try nextLine(bytesMax: 1 << 20) { String(decoding: $0, as: UTF8.self) } }
}
