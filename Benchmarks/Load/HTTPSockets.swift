import Glibc
import Measuring
import RialtoClient

/// Many connections to one HTTP server, served by one thread. The thread does as little as possible, because it shares
/// the processors with the server that it measures.
package final class HTTPSockets: @unchecked Sendable {
  private let poller: Poller
  private var descriptors: [Int32] = []
  /// By connection, the start of an answer that is not whole yet.
  private var begun: [[UInt8]]
  private var chunk = [UInt8](repeating: 0, count: 1 << 16)

  var count: Int { descriptors.count }

  /// - Parameter receiveBytes: the size of each receive buffer; nil lets the system choose.
  package init(_ address: Address, count: Int, receiveBytes: Int32? = nil) throws {
    begun = Array(repeating: [], count: count)
    poller = try Poller()
    for index in 0..<count {
      descriptors.append(try Sockets.connected(to: address.host, port: address.port, receiveBytes: receiveBytes))
      try poller.add(descriptors[index], tag: index)
    }
  }

  deinit { for descriptor in descriptors { close(descriptor) } }

  func send(_ request: [UInt8], on index: Int) throws {
    guard Glibc.send(descriptors[index], request, request.count, Int32(MSG_NOSIGNAL)) == request.count else {
      throw BenchFailure("the server has closed a connection")
    }
  }

  /// The connections on which something has come.
  func readable(waitMilliseconds: UInt64) -> [Int] { poller.readable(waitMicroseconds: waitMilliseconds * 1_000) }

  /// Reads once, and forgets it.
  /// - Returns: how many bytes came.
  @discardableResult func skip(on index: Int) throws -> Int {
    let count = recv(descriptors[index], &chunk, chunk.count, 0)
    guard count > 0 else { throw BenchFailure("the server has closed a connection, or has not answered") }
    return count
  }

  /// Reads once. At most one request may be in flight on the connection.
  /// - Returns: nil while the answer is incomplete.
  func receive(on index: Int) throws -> HTTPAnswer? {
    let count = try skip(on: index)
    begun[index] += chunk[..<count]
    guard let answer = HTTPAnswer(begun[index]) else { return nil }
    begun[index] = []
    return answer
  }

  /// Sends a request and waits for its answer.
  package func ask(_ request: [UInt8], on index: Int = 0) throws -> HTTPAnswer {
    try send(request, on: index)
    return try answer(on: index)
  }

  func answer(on index: Int) throws -> HTTPAnswer {
    while true { if let answer = try receive(on: index) { return answer } }
  }
}

package struct HTTPAnswer {
  package let status: Int
  let body: ArraySlice<UInt8>

  package var text: String { String(decoding: body, as: UTF8.self) }
  /// An order that is not final in time has status 200, too.
  package var isFinalOrder: Bool { status == 200 && body.suffix(14).elementsEqual(#""final":true}}"#.utf8) }

  /// - Returns: nil unless head and body are whole.
  init?(_ bytes: [UInt8]) {
    func number(at start: Int) -> Int {
      bytes[start...].prefix { (48...57).contains($0) }.reduce(0) { $0 * 10 + Int($1 - 48) }
    }
    guard let head = Self.end(of: "\r\n\r\n", in: bytes) else { return nil }
    let length = Self.end(of: "Content-Length: ", in: bytes).flatMap { $0 < head ? number(at: $0) : nil } ?? 0
    guard bytes.count >= head + length else { return nil }
    status = number(at: min(head, "HTTP/1.1 ".utf8.count))
    body = bytes[head..<head + length]
  }

  private static func end(of text: StaticString, in bytes: [UInt8]) -> Int? {
    let count = text.utf8CodeUnitCount
    return bytes.withUnsafeBytes { bytes in
      guard let base = bytes.baseAddress else { return nil }
      var place = 0
      while place + count <= bytes.count,
        let found = memchr(base + place, Int32(text.utf8Start.pointee), bytes.count - count - place + 1)
      {
        place = UnsafeRawPointer(found) - base
        if memcmp(found, text.utf8Start, count) == 0 { return place + count }
        place += 1
      }
      return nil
    }
  }
}
