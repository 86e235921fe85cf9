import OrderBook
import Pipeline
import Primitives
import RialtoClient
import Synchronization
import Wire
import Workloads

/// A steady flow of orders, each followed until it is final.
package final class SteadyLoad: Sendable {
  private static let stepMilliseconds = 5
  private static let answersMillisecondsMax = 10_000
  /// Beyond this many orders, the times of the oldest are dropped.
  private static let ordersMax = 1_000_000

  private struct Sent {
    /// Wall clock, microseconds since 1970.
    var at: UInt64
    var accepted: UInt64?
    var final: UInt64?
  }

  private struct State {
    var sent: [Sent] = []
    /// Forgotten from the front of `sent`.
    var forgotten = 0
    /// Places of orders that are accepted and not final.
    var tentative: [Dot: Int] = [:]
    /// Orders whose final update arrived before their acceptance.
    var early: Set<Dot> = []
    var isStopped = false
    var clients: [RialtoClient] = []
    var task: Task<Void, Never>?
  }

  private let state = Mutex(State())

  package init() {}

  /// Starts sending `rate` orders a second, to these nodes in turn.
  package func start(_ addresses: [Address], _ instrument: Dot, _ rate: Int, seed: UInt64) async throws {
    var clients: [RialtoClient] = []
    for address in addresses {
      clients.append(
        try await RialtoClient.connect(
          to: address, account: PairedFlow.account, name: "bench", onUpdates: { [weak self] in self?.take($0) }))
    }
    let all = clients
    let task = Task {
      var generator = SeededGenerator(seed: seed)
      let begun = ContinuousClock.now
      var count = 0
      while !state.withLock({ $0.isStopped }) {
        let due = Int(begun.duration(to: .now).microseconds) * rate / 1_000_000
        while count < due {
          send(.nearTheMiddle(instrument, &generator), to: all[count % all.count])
          count += 1
        }
        try? await Task.sleep(for: .milliseconds(Self.stepMilliseconds))
      }
    }
    state.withLock { state in
      state.clients = all
      state.task = task
    }
  }

  private func send(_ command: Command, to client: RialtoClient) {
    let start = Timing.wallMicroseconds()
    let place = state.withLock { state in
      if state.sent.count == Self.ordersMax {
        state.sent.removeFirst(Self.ordersMax / 2)
        state.forgotten += Self.ordersMax / 2
      }
      state.sent.append(Sent(at: start))
      return state.forgotten + state.sent.count - 1
    }
    client.submit([command]) { [self] _, outcome in
      guard case .accepted(let acceptance) = outcome else { return }
      let took = Timing.wallMicroseconds() - start
      state.withLock { state in
        let index = place - state.forgotten
        guard index >= 0 else { return }
        state.sent[index].accepted = took
        if state.early.remove(acceptance.dot) != nil {
          state.sent[index].final = took
        } else {
          state.tentative[acceptance.dot] = place
        }
      }
    }
  }

  private func take(_ updates: [OrderUpdate]) {
    let now = Timing.wallMicroseconds()
    state.withLock { state in
      for update in updates where update.flags.contains(.final) {
        guard let place = state.tentative.removeValue(forKey: update.entry) else {
          // The update may also concern an old order that a later one has traded with.
          if state.early.count < 1_000 { state.early.insert(update.entry) }
          continue
        }
        let index = place - state.forgotten
        if index >= 0 { state.sent[index].final = now - state.sent[index].at }
      }
    }
  }

  /// The longest latencies since `start`, in microseconds. A pending order counts with its age.
  package func worst(since start: UInt64) -> (accepted: UInt64, final: UInt64) {
    let now = Timing.wallMicroseconds()
    return state.withLock { state in
      var worst: (accepted: UInt64, final: UInt64) = (0, 0)
      for sent in state.sent.reversed() {
        if sent.at < start { break }
        worst.accepted = max(worst.accepted, sent.accepted ?? now - sent.at)
        worst.final = max(worst.final, sent.final ?? now - sent.at)
      }
      return worst
    }
  }

  /// Orders sent, and those of them that were refused or have no answer.
  package var counts: (orders: Int, unanswered: Int) {
    state.withLock { state in
      (state.forgotten + state.sent.count, state.sent.count { $0.accepted == nil })
    }
  }

  /// Stops sending and closes the connections, after waiting for outstanding answers if `waits`.
  package func stop(waits: Bool = true) async {
    let (clients, task) = state.withLock { state in
      state.isStopped = true
      defer { (state.clients, state.task) = ([], nil) }
      return (state.clients, state.task)
    }
    await task?.value
    for _ in 0..<Self.answersMillisecondsMax / Self.stepMilliseconds where waits && counts.unanswered > 0 {
      do { try await Task.sleep(for: .milliseconds(Self.stepMilliseconds)) } catch { break }
    }
    for client in clients { await client.close() }
  }
}

extension Command {
  /// A limit order on a random side, within 50 ticks of the middle: about every second one trades.
  static func nearTheMiddle(_ instrument: Dot, _ generator: inout SeededGenerator) -> Command {
    .order(
      Order(
        instrument: instrument, account: PairedFlow.account, side: generator.below(2) == 0 ? .buy : .sell,
        type: .limit, timeInForce: .goodTillCancel, priceTicks: 6_000_000 + Int64(generator.below(100)) - 50,
        quantityLots: 1_000 * (1 + Int64(generator.below(100)))))
  }
}
