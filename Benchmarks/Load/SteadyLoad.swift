import Measuring
import OrderBook
import Primitives
import RialtoClient
import Synchronization
import Wire
import Workloads

/// A load generator that sends orders at a steady rate, and tracks each until it is final.
///
/// A node that is temporarily not a writer refuses orders. A refused order is retried at the next node, and its latency
/// keeps counting.
package final class SteadyLoad: Sendable {
  private static let stepMilliseconds = 5
  private static let answersMillisecondsMax = 10_000
  /// Beyond this many orders, the times of the oldest are dropped.
  private static let ordersMax = 1_000_000
  private static let earlyMax = 1_000
  /// Bounds the work of a node that refuses everything.
  private static let retriesPerStepMax = 16

  /// An order that its node has reported as final and not rejected.
  package struct FinalOrder: Sendable {
    package let dot: Dot
    let order: Order
    let filledLots: Int64

    /// Whether a node's later answer about this order agrees.
    package func matches(_ detail: OrderDetail) -> Bool {
      detail.side == order.side && detail.priceTicks == order.priceTicks && detail.quantityLots == order.quantityLots
        && detail.filledLots >= filledLots
    }
  }

  private struct Sent {
    let order: Order
    /// Wall clock, microseconds since 1970.
    var at: UInt64
    var accepted: UInt64?
    var final: UInt64?
    var outcome: FinalOrder?

    mutating func finish(_ update: OrderUpdate, now: UInt64) {
      final = now - at
      if update.state != .rejected {
        outcome = FinalOrder(dot: update.entry, order: order, filledLots: update.filledLots)
      }
    }
  }

  /// An order's index in the flow, and the index of the node that receives it.
  private typealias Attempt = (place: Int, node: Int)

  private struct State {
    var sent: [Sent] = []
    /// Forgotten from the front of `sent`.
    var forgotten = 0
    /// Places of orders that are accepted and not final.
    var tentative: [Dot: Int] = [:]
    /// Orders whose final update arrived before their acceptance.
    var early: [Dot: OrderUpdate] = [:]
    /// By origin, the highest sequence that was accepted.
    var newest: [OriginIndex: UInt64] = [:]
    var refused: [Attempt] = []
  }

  private let state = Mutex(State())

  package init() {}

  package enum Answer { case accepted, final }

  /// Sends `rate` orders a second, to these nodes in turn, while `work` runs.
  /// - Parameter awaited: the answer that all orders are then given time to get.
  package func run(
    _ addresses: [Address], _ instrument: Dot, _ rate: Int, seed: UInt64, awaited: Answer?,
    during work: () async throws -> Void
  ) async throws {
    var clients: [RialtoClient] = []
    for address in addresses {
      clients.append(
        try await RialtoClient.connect(
          to: address, account: PairedFlow.account, name: "bench", onUpdates: { [weak self] in self?.record($0) }))
    }
    let all = clients
    defer { Task { for client in all { await client.close() } } }
    let task = Task {
      var generator = SeededGenerator(seed: seed)
      let begun = ContinuousClock.now
      var count = 0
      while !Task.isCancelled {
        let due = Int(begun.duration(to: .now).microseconds) * rate / 1_000_000
        while count < due {
          send((add(.nearTheMiddle(instrument, &generator)), count), to: all)
          count += 1
        }
        retry(all)
        try? await Task.sleep(for: .milliseconds(Self.stepMilliseconds))
      }
    }
    defer { task.cancel() }
    try await work()
    task.cancel()
    await task.value
    for _ in 0..<Self.answersMillisecondsMax / Self.stepMilliseconds where awaited != nil {
      guard counts.unanswered > 0 || awaited == .final && state.withLock({ !$0.tentative.isEmpty }) else { break }
      retry(all)
      try await Task.sleep(for: .milliseconds(Self.stepMilliseconds))
    }
  }

  /// - Returns: its place.
  private func add(_ order: Order) -> Int {
    state.withLock { state in
      if state.sent.count == Self.ordersMax {
        state.sent.removeFirst(Self.ordersMax / 2)
        state.forgotten += Self.ordersMax / 2
      }
      state.sent.append(Sent(order: order, at: Timing.wallMicroseconds()))
      return state.forgotten + state.sent.count - 1
    }
  }

  private func send(_ attempt: Attempt, to clients: [RialtoClient]) {
    let order = state.withLock { attempt.place < $0.forgotten ? nil : $0.sent[attempt.place - $0.forgotten].order }
    guard let order else { return }
    clients[attempt.node % clients.count].submit([.order(order)]) { [self] _, outcome in record(outcome, of: attempt) }
  }

  private func retry(_ clients: [RialtoClient]) {
    let attempts = state.withLock { state in
      defer { state.refused.removeFirst(min(state.refused.count, Self.retriesPerStepMax)) }
      return Array(state.refused.prefix(Self.retriesPerStepMax))
    }
    for attempt in attempts { send(attempt, to: clients) }
  }

  private func record(_ outcome: Outcome, of attempt: Attempt) {
    let now = Timing.wallMicroseconds()
    state.withLock { state in
      let index = attempt.place - state.forgotten
      guard index >= 0 else { return }
      let took = now - state.sent[index].at
      switch outcome {
      case .accepted(let acceptance):
        let dot = acceptance.dot
        state.sent[index].accepted = took
        state.newest[dot.origin] = max(dot.sequence, state.newest[dot.origin] ?? 0)
        if let update = state.early.removeValue(forKey: dot) {
          state.sent[index].finish(update, now: now)
        } else {
          state.tentative[dot] = attempt.place
        }
      case .refused(let refusal) where refusal.cause == .notReady && took / 1_000 < Self.answersMillisecondsMax:
        state.refused.append((attempt.place, attempt.node + 1))
      case .refused, .unknown: break
      }
    }
  }

  private func record(_ updates: [OrderUpdate]) {
    let now = Timing.wallMicroseconds()
    state.withLock { state in
      for update in updates where update.flags.contains(.final) {
        if let index = state.tentative.removeValue(forKey: update.entry) {
          if index >= state.forgotten { state.sent[index - state.forgotten].finish(update, now: now) }
        } else if update.entry.sequence > state.newest[update.entry.origin] ?? 0, state.early.count < Self.earlyMax {
          state.early[update.entry] = update
        }
      }
    }
  }

  package var times: AnswerTimes {
    let sent = state.withLock { $0.sent }
    return AnswerTimes(requests: sent.map { sent in .init(sent: sent.at, answered: sent.final.map { sent.at + $0 }) })
  }

  package var finalOrders: [FinalOrder] { state.withLock { $0.sent.compactMap(\.outcome) } }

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
}

extension Order {
  /// A limit order on a random side, within 50 ticks of the middle: about every second one trades.
  static func nearTheMiddle(_ instrument: Dot, _ generator: inout SeededGenerator) -> Order {
    Order(
      instrument: instrument, account: PairedFlow.account, side: generator.below(2) == 0 ? .buy : .sell,
      type: .limit, timeInForce: .goodTillCancel, priceTicks: 6_000_000 + Int64(generator.below(100)) - 50,
      quantityLots: 1_000 * (1 + Int64(generator.below(100))))
  }
}
