import Flow
import OrderBook
import Primitives
import Replica
import ScenarioLanguage
import Simulator

/// Sends a scenario's flow to simulated nodes, as `rialto flow` does to real ones.
///
/// Operations go round robin to the nodes that accept orders. An operation is sent again if its node refuses it for
/// now, or ends before it answers. A transfer or a change of settings must be final before the next operation goes.
/// A file keeps its order: all rows that are due go to one node, once the rows before them are answered.
final class SimulatedFlow {
  private static let inFlightPerNodeMax = 1_000
  /// How often it looks while it waits.
  private static let pollMicroseconds: UInt64 = 1_000

  private struct Sent {
    var submission: Int
    var boot: UInt64
    var commands: [EngineCommand]
  }

  private let operations: ContiguousArray<FlowOperation>
  private let plan: Scenario.OrderFlow
  private let instrument: Dot
  private let start: UInt64
  private let isOrdered: Bool
  /// The timestamp of the newest accepted operation.
  private var newest = Stamp.zero
  /// Operations of an earlier call of `send` are in flight.
  private var awaitsAnswers = false
  private var issued = 0
  private var turn = 0
  /// By node, oldest first.
  private var inFlight: [[Sent]]
  private var retries: [[EngineCommand]] = []
  /// The operation that must become final, with its entry once a node has accepted it.
  private var barrier: (commands: [EngineCommand], entry: Dot?)?
  private(set) var accepted = 0
  /// When `send` must be called next.
  private(set) var nextMicroseconds: UInt64

  init(_ flow: ScenarioFlow, _ plan: Scenario.OrderFlow, instrument: Dot, _ world: Simulation) {
    operations = flow.operations
    self.plan = plan
    self.instrument = instrument
    if case .file = plan.source { isOrdered = true } else { isOrdered = false }
    start = world.now
    nextMicroseconds = world.now
    inFlight = Array(repeating: [], count: world.nodes.count)
  }

  var isDone: Bool {
    issued == operations.count && retries.isEmpty && barrier == nil && inFlight.allSatisfy(\.isEmpty)
  }

  private var dueMicroseconds: UInt64 { start + UInt64(issued) * 1_000_000 / UInt64(plan.ratePerSecond) }

  /// Sends all that is due.
  func send(_ world: Simulation, isFinal: (Dot) -> Bool) {
    for node in world.nodes {
      let lost = inFlight[node.index].prefix { node.process == nil || $0.boot != node.boots }.map(\.commands)
      retries += lost
      inFlight[node.index].removeFirst(lost.count)
    }
    if let waiting = barrier, let entry = waiting.entry {
      if isFinal(entry) {
        barrier = nil
      } else if world.views.isVoid(entry) {
        // No node resubmits such an entry.
        barrier = (waiting.commands, nil)
        retries.append(waiting.commands)
        accepted -= 1
      }
    }
    awaitsAnswers = !inFlight.allSatisfy(\.isEmpty)
    // A node may refuse at once, which adds to the retries.
    for _ in 0..<retries.count {
      guard let node = nextNode(world) else { break }
      let again = retries.removeFirst()
      send(again, to: node, world)
    }
    while barrier == nil, issued < operations.count, dueMicroseconds <= world.now, let node = nextNode(world) {
      let operation = operations[issued]
      let commands = self.commands(of: operation, nowMilliseconds: world.wallMilliseconds)
      if operation.kind.isTransfer || operation.kind.isChange { barrier = (commands, nil) }
      issued += 1
      send(commands, to: node, world)
    }
    let poll = world.now + Self.pollMicroseconds
    nextMicroseconds = isDone ? .max : dueMicroseconds > world.now ? min(dueMicroseconds, poll) : poll
  }

  func noteAccepted(_ submission: Int, as first: Dot, through stamp: Stamp, at node: SimulatedNode) {
    guard let commands = answered(submission, node) else { return }
    accepted += 1
    newest = max(newest, stamp)
    if barrier?.commands == commands { barrier = (commands, first) }
  }

  func noteRefused(_ submission: Int, _ reason: RefusalReason, at node: SimulatedNode) {
    guard let commands = answered(submission, node) else { return }
    switch reason {
    case .notReady, .tailFull, .stampAhead, .rebuilding: retries.append(commands)
    case .tooManyPayments, .tooManyRefusedPayments: barrier = nil
    }
  }

  /// - Returns: nil if the submission is not of this flow.
  private func answered(_ submission: Int, _ node: SimulatedNode) -> [EngineCommand]? {
    guard let index = inFlight[node.index].firstIndex(where: { $0.submission == submission }) else { return nil }
    return inFlight[node.index].remove(at: index).commands
  }

  private func nextNode(_ world: Simulation) -> SimulatedNode? {
    if isOrdered, let busy = inFlight.firstIndex(where: { !$0.isEmpty }) {
      return awaitsAnswers || inFlight[busy].count >= Self.inFlightPerNodeMax ? nil : world.nodes[busy]
    }
    for _ in plan.nodes {
      let node = world.nodes[plan.nodes[turn]]
      turn = (turn + 1) % plan.nodes.count
      if node.process?.replica.isReady == true, inFlight[node.index].count < Self.inFlightPerNodeMax { return node }
    }
    return nil
  }

  private func commands(of operation: FlowOperation, nowMilliseconds now: UInt64) -> [EngineCommand] {
    let account = ScenarioFlow.account
    if let list = operation.list(instrument: instrument, account: account, clientTimeMilliseconds: now) {
      return list.commands
    }
    // In a file, a cancel that finds no order does not wait for one.
    let target = isOrdered ? Stamp(1) : .zero
    return [
      operation.command(instrument: instrument, account: account, targetStamp: target, clientTimeMilliseconds: now)
    ]
  }

  private func send(_ commands: [EngineCommand], to node: SimulatedNode, _ world: Simulation) {
    let after = isOrdered ? newest : .zero
    let submission = world.clients.add(
      ClientSubmission(client: 0, commands: commands, after: after, node: node.index, isRepeatable: false))
    inFlight[node.index].append(Sent(submission: submission, boot: node.boots, commands: commands))
    world.receive(submission, at: node.index)
  }
}
