import Foundation
import Measuring
import Primitives
import RialtoClient
import Synchronization
import Workloads

/// The rate and latency of a server at full load.
package struct HTTPRate: Sendable {
  package var perSecond = 0
  package var latency = LatencyHistogram()
  /// The server's CPU time for each answer.
  package var cpuNanoseconds: UInt64 = 0
  package var loadCPUNanoseconds: UInt64 = 0

  /// Keeps one order under way on each connection.
  /// - Throws: `BenchFailure` at the first answer that is no final order.
  package init(_ address: Address, pid: Int32, connections: Int, warmUp: Int, seconds: Int, order: () -> [UInt8]) throws
  {
    let sockets = try HTTPSockets(address, count: connections)
    let start = Timing.microseconds() + UInt64(warmUp) * 1_000_000
    let end = start + UInt64(seconds) * 1_000_000
    var sent = [UInt64](repeating: Timing.microseconds(), count: connections)
    var before: (server: ProcessFigures, load: UInt64)?
    for index in 0..<connections { try sockets.send(order(), on: index) }
    var underWay = connections
    while underWay > 0 {
      let readable = sockets.readable(waitMilliseconds: 15_000)
      guard !readable.isEmpty else { throw BenchFailure("\(underWay.counted("order")) got no answer") }
      let now = Timing.microseconds()
      if before == nil, now >= start { before = (try ProcessFigures(pid), CPUTime.ofProcess()) }
      for index in readable {
        guard let answer = try sockets.receive(on: index) else { continue }
        guard answer.isFinalOrder else {
          throw BenchFailure("an order was answered with \(answer.status) \(answer.text)")
        }
        guard now < end else {
          underWay -= 1
          continue
        }
        if now >= start { latency.record(now - sent[index]) }
        sent[index] = now
        try sockets.send(order(), on: index)
      }
    }
    perSecond = latency.count / seconds
    let spent = try ProcessFigures(pid).cpuMicroseconds - (before?.server.cpuMicroseconds ?? 0)
    cpuNanoseconds = spent * 1_000 / UInt64(max(1, latency.count))
    loadCPUNanoseconds = (CPUTime.ofProcess() - (before?.load ?? 0)) / UInt64(max(1, latency.count))
  }
}

/// WebSockets that follow the changes of a book. Some of them never read.
package final class BookFollowers: Sendable {
  private let reading: HTTPSockets
  private let stalled: HTTPSockets
  private let isOver = Atomic(false)

  package init(_ address: Address, stream: String, count: Int, stalled: Int) throws {
    reading = try HTTPSockets(address, count: count - stalled)
    // With a small buffer they stall within the run.
    self.stalled = try HTTPSockets(address, count: stalled, receiveBytes: 4_096)
    let upgrade =
      "GET /ws/\(stream) HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
      + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
    for sockets in [reading, self.stalled] {
      for index in 0..<sockets.count {
        let answer = try sockets.ask(Array(upgrade.utf8), on: index)
        guard answer.status == 101 else { throw BenchFailure("a WebSocket was refused: \(answer.text)") }
      }
    }
  }

  /// Reads until `stop`.
  /// - Returns: the fewest bytes that any socket received.
  package func read() throws -> Int {
    var bytes = [Int](repeating: 0, count: reading.count)
    var ponged = ContinuousClock.now
    while !isOver.load(ordering: .relaxed) {
      for index in reading.readable(waitMilliseconds: 0) { bytes[index] += try reading.skip(on: index) }
      if ponged.duration(to: .now) > .seconds(20) {
        ponged = .now
        for index in bytes.indices { try reading.send([0x8a, 0x80, 0, 0, 0, 0], on: index) }
      }
      // Real clients wake up on machines of their own.
      usleep(50_000)
    }
    return bytes.min() ?? 0
  }

  package func stop() { isOver.store(true, ordering: .relaxed) }
}
