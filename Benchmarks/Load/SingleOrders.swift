import Glibc
import Measuring
import OrderBook
import Primitives
import RialtoClient
import Synchronization
import Wire

/// Sends one order at a time and waits until it is final. The socket blocks, as those to the other systems do.
package final class SingleOrders: Sendable {
  /// An order that is not final by then fails the benchmark.
  static let patienceSeconds = 10
  private static let retryMicroseconds: UInt32 = 20_000

  private struct State {
    var socket: NodeSocket
    var generator: SeededGenerator
    var nextRequest: UInt64 = 1

    mutating func send(_ request: Request) throws {
      socket.put { request.write(to: &$0) }
      try socket.flush()
    }
  }

  private let instrument: Dot
  private let state: Mutex<State>

  package init(_ address: Address, credential: Credential?, instrument: Dot, seed: UInt64) throws {
    self.instrument = instrument
    let socket = try NodeSocket(address, credential: credential, name: "bench")
    state = Mutex(State(socket: socket, generator: SeededGenerator(seed: seed)))
  }

  deinit { state.withLock { $0.socket.close() } }

  /// Nanoseconds until an order was accepted, and until it was final.
  package typealias Times = (accepted: UInt64, final: UInt64)

  @discardableResult package func trade(_ count: Int) async throws -> [Times] {
    try await onThread { [self] in try (0..<count).map { _ in try state.withLock { try one(&$0) } } }
  }

  /// A round trip that the node answers by itself.
  package func ping() throws {
    try state.withLock { state in
      let (nonce, deadline) = (state.generator.next(), ContinuousClock.now + .seconds(Self.patienceSeconds))
      try state.send(.ping(nonce: nonce))
      while try !state.socket.receive().contains(.pong(nonce: nonce)) {
        guard .now < deadline else { throw BenchFailure("a ping had no answer") }
      }
    }
  }

  /// - Returns: the request's number.
  private static func submit(_ order: Order, _ state: inout State) throws -> UInt64 {
    defer { state.nextRequest += 1 }
    try state.send(.submit(SubmitRequest(firstRequest: state.nextRequest, commands: [.order(order)])))
    return state.nextRequest
  }

  private func one(_ state: inout State) throws -> Times {
    let order = Order.nearTheMiddle(instrument, &state.generator)
    var accepted: (dot: Dot, took: UInt64)?
    // The final update may arrive before the acceptance.
    var final: Set<Dot> = []
    let start = Timing.nanoseconds()
    var request = try Self.submit(order, &state)
    while true {
      let messages = try state.socket.receive()
      let took = Timing.nanoseconds() - start
      let isLate = took / 1_000_000_000 >= Self.patienceSeconds
      for message in messages {
        switch message {
        case .accepted(let runs):
          if let run = runs.first(where: { $0.firstRequest == request }) { accepted = (run.firstDot, took) }
        case .updates(let updates):
          for update in updates where update.flags.contains(.final) { final.insert(update.entry) }
        case .refused(let run) where run.refusal.cause == .notReady && !isLate:
          // The node is no writer for now. The wait counts as this order's latency.
          usleep(Self.retryMicroseconds)
          request = try Self.submit(order, &state)
        case .refused(let run): throw Self.failure("an order was refused: \(run.refusal.text)")
        case .goodbye(let reason): throw Self.failure("the node ended the connection: \(reason)")
        case .answer, .marketSnapshot, .marketChange, .pong, .lane, .position, .unknown: break
        }
      }
      if let accepted, final.contains(accepted.dot) { return (accepted.took, took) }
      if isLate { throw Self.failure("an order was not final after \(Self.patienceSeconds) s") }
    }
  }

  private static func failure(_ what: String) -> BenchFailure {
    BenchFailure(what + "; the nodes' logs say more: keep them with --dir")
  }
}
