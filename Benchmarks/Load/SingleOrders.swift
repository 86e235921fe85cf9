import Glibc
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
    var accepted: [UInt64] = []
    var final: [UInt64] = []
    var pings: [UInt64] = []
  }

  private let instrument: Dot
  private let state: Mutex<State>

  package var accepted: [UInt64] { state.withLock { $0.accepted } }
  package var final: [UInt64] { state.withLock { $0.final } }
  package var pings: [UInt64] { state.withLock { $0.pings } }

  package init(_ address: Address, credential: Credential?, instrument: Dot, seed: UInt64) throws {
    self.instrument = instrument
    let socket = try NodeSocket(address, credential: credential, name: "bench")
    state = Mutex(State(socket: socket, generator: SeededGenerator(seed: seed)))
  }

  deinit { state.withLock { $0.socket.close() } }

  package func forget() {
    state.withLock { state in
      state.accepted = []
      state.final = []
      state.pings = []
    }
  }

  package func trade(_ count: Int) async throws {
    try await Timing.repeated(count) { [self] in try state.withLock { try one(&$0) } }
  }

  package func ping(_ count: Int) async throws {
    try await Timing.repeated(count) { [self] in try state.withLock { try Self.ping(&$0) } }
  }

  private static func ping(_ state: inout State) throws {
    let nonce = state.generator.next()
    let start = ContinuousClock.now
    state.socket.put { ClientRequest.ping(nonce: nonce).write(to: &$0) }
    try state.socket.flush()
    while try !state.socket.receive().contains(.pong(nonce: nonce)) {
      guard start.duration(to: .now) < .seconds(patienceSeconds) else { throw BenchFailure("a ping had no answer") }
    }
    state.pings.append(start.duration(to: .now).nanoseconds)
  }

  /// - Returns: the request's number.
  private static func submit(_ order: Order, _ state: inout State) throws -> UInt64 {
    let submission = SubmitRequest(firstRequest: state.nextRequest, commands: [.order(order)])
    state.nextRequest += 1
    state.socket.put { ClientRequest.submit(submission).write(to: &$0) }
    try state.socket.flush()
    return submission.firstRequest
  }

  private func one(_ state: inout State) throws {
    let order = Order.nearTheMiddle(instrument, &state.generator)
    var dot: Dot?
    // The final update may arrive before the acceptance.
    var final: Set<Dot> = []
    let start = ContinuousClock.now
    var request = try Self.submit(order, &state)
    while true {
      let messages = try state.socket.receive()
      let took = start.duration(to: .now)
      for message in messages {
        switch message {
        case .accepted(let runs):
          guard let run = runs.first(where: { $0.firstRequest == request }) else { continue }
          dot = run.firstDot
          state.accepted.append(took.nanoseconds)
        case .updates(let updates):
          for update in updates where update.flags.contains(.final) { final.insert(update.entry) }
        case .refused(let run) where run.refusal.code == .notReady && took < .seconds(Self.patienceSeconds):
          // The node is no writer for now. The wait counts as this order's latency.
          usleep(Self.retryMicroseconds)
          request = try Self.submit(order, &state)
        case .refused(let run): throw Self.failure("an order was refused: \(run.refusal.text)")
        case .goodbye(let reason): throw Self.failure("the node ended the connection: \(reason)")
        case .answer, .marketSnapshot, .marketChange, .pong: break
        }
      }
      if let dot, final.contains(dot) {
        state.final.append(took.nanoseconds)
        return
      }
      guard took < .seconds(Self.patienceSeconds) else {
        throw Self.failure("an order was not final after \(Self.patienceSeconds) s")
      }
    }
  }

  private static func failure(_ what: String) -> BenchFailure {
    BenchFailure(what + "; the nodes' logs say more: keep them with --dir")
  }
}
