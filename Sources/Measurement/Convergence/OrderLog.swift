import Measuring
import OrderBook
import Primitives
import RialtoClient
import Synchronization

/// Submits the batches of `bench converge --real`, and records the nodes' answers.
package final class OrderLog: Sendable {
  package struct Sent: Sendable {
    package var node: Int
    package var commands: [EngineCommand]
    /// Just before it was handed over: wall clock, microseconds since 1970.
    package var at: UInt64
    /// The answer to its last order.
    package var acceptance: Acceptance?
    package var refusal: String?
  }

  private let sent = Mutex<[Sent]>([])

  package var all: [Sent] { sent.withLock { $0 } }

  package var isAnswered: Bool { all.allSatisfy { $0.acceptance != nil || $0.refusal != nil } }

  package init() {}

  /// Submits `count` batches at the plan's rate, without waiting for answers.
  /// - Parameter place: picks the client for the batch of that number.
  package func write(
    _ count: Int, of plan: ConvergencePlan, to clients: [RialtoClient], _ instrument: Dot, account: AccountID,
    _ generator: inout SeededGenerator, at place: (Int) -> Int
  ) async throws {
    let begun = ContinuousClock.now
    let ordersPerBatch = ConvergenceRun.orders(batchBytes: plan.batchBytes)
    for index in 0..<count {
      let due = plan.dueMicroseconds(ofBatch: index, &generator)
      try await Task.sleep(until: begun + .microseconds(Int64(due)), clock: .continuous)
      let node = place(index)
      // All orders rest, so the nodes write only these and checkpoints.
      let commands = (0..<ordersPerBatch).map { _ in
        EngineCommand.order(
          Order(
            instrument: instrument, account: account, side: .buy, type: .limit,
            timeInForce: .goodTillCancel, priceTicks: 10_000 + Int64(generator.below(97)),
            quantityLots: 1 + Int64(generator.below(31))))
      }
      submit(commands, to: clients, at: node)
    }
  }

  /// Submits one batch, without waiting for its answer.
  package func submit(_ commands: [EngineCommand], to clients: [RialtoClient], at node: Int) {
    let slot = add(node: node, commands)
    clients[node].submit(commands) { position, outcome in
      // All of them have come when the last one has.
      if position == commands.count - 1 { self.answered(slot, outcome) }
    }
  }

  private func add(node: Int, _ commands: [EngineCommand]) -> Int {
    sent.withLock { sent in
      sent.append(Sent(node: node, commands: commands, at: Timing.wallMicroseconds()))
      return sent.count - 1
    }
  }

  private func answered(_ slot: Int, _ outcome: Outcome) {
    sent.withLock { sent in
      switch outcome {
      case .accepted(let acceptance): sent[slot].acceptance = acceptance
      case .refused(let refusal): sent[slot].refusal = "\(refusal)"
      case .unknown(let error): sent[slot].refusal = "\(error)"
      }
    }
  }
}
