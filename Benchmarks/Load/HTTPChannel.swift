import Measuring
import Primitives
import RialtoClient

/// HTTP connections, each with at most one order in flight.
package final class HTTPChannel: OrderChannel {
  private static let patienceMilliseconds: UInt64 = 15_000

  private let sockets: HTTPSockets
  private let order: () -> [UInt8]
  private var sentMicroseconds: [UInt64]
  /// The connections without an order. The last one gets the next.
  private var idle: [Int]

  /// - Parameter order: gives the next request.
  package init(_ address: Address, connections: Int, order: @escaping () -> [UInt8]) throws {
    sockets = try HTTPSockets(address, count: connections)
    self.order = order
    sentMicroseconds = Array(repeating: 0, count: connections)
    idle = (0..<connections).reversed()
  }

  /// - Precondition: a connection is idle.
  package func place(at microseconds: UInt64) throws {
    let index = idle.removeLast()
    sentMicroseconds[index] = microseconds
    try sockets.send(order(), on: index)
  }

  package func readAnswers(_ answered: (_ sent: UInt64, _ now: UInt64) throws -> Void) throws {
    let readable = sockets.readable(waitMilliseconds: Self.patienceMilliseconds)
    guard !readable.isEmpty else {
      throw BenchFailure("\((sockets.count - idle.count).counted("order")) got no answer")
    }
    let now = Timing.microseconds()
    for index in readable {
      guard let answer = try sockets.receive(on: index) else { continue }
      guard answer.isFinalOrder else {
        throw BenchFailure("an order was answered with \(answer.status) \(answer.text)")
      }
      idle.append(index)
      try answered(sentMicroseconds[index], now)
    }
  }
}
