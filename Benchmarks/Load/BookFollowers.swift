import Foundation
import Measuring
import RialtoClient
import Synchronization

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
