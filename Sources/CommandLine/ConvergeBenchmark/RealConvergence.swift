import CommandSupport
import Convergence
import Experiments
import Gossip
import Inspect
import Measuring
import OperatorCommands
import OrderBook
import Primitives
import RialtoClient
import Server
import Workloads

/// Runs one plan on real node processes on this machine.
///
/// Orders go to the nodes at times drawn from the seed, without waiting for responses. Each node's record of arrival
/// times is read afterwards, so the polling interval does not affect the times. All processes share one clock; times
/// are rounded up to milliseconds.
struct RealConvergence {
  private typealias Real = ConvergenceOutcome.Real

  static let nodesMax = 25
  /// Longer ones change the view, and what the smaller half took meanwhile is void.
  static let partitionMicrosecondsMax: UInt64 = 1_000_000
  /// Before the measuring, so that nobody is new to anybody.
  private static let settleMilliseconds = 1_500

  let plan: ConvergencePlan
  let cluster: BenchCluster

  /// - Throws: `BenchFailure` if nodes refuse orders though no writer was dropped, or end with different books.
  func run(_ clients: [RialtoClient]) async throws -> ConvergenceOutcome {
    let instrument = try await cluster.instrument()
    var generator = SeededGenerator(seed: plan.seed)
    let atStart = try await cluster.statuses(isBrief: true)
    Output.note("warming up: \((plan.warmUp * plan.nodes).counted("batch"))")
    _ = try await write(plan.warmUp * plan.nodes, clients, instrument.dot, &generator) { $0 % clients.count }
    try await Task.sleep(for: .milliseconds(Self.settleMilliseconds))

    Output.note("measuring: \(plan.entries.counted("batch")), \(plan.rate) per second")
    let (before, warm) = try await figures()
    var places = generator.split()
    let disturbing = try disturbances(clients, &generator)
    let orders = try await write(plan.entries, clients, instrument.dot, &generator) { _ in
      Int(places.below(UInt64(clients.count)))
    }
    try await disturbing.value
    // A node that is not ready may still have orders to resubmit.
    let disagreement = try await cluster.disagreement { $0.bookMismatches == 0 && $0.ready }
    if let first = disagreement.first { throw BenchFailure(first) }
    let (after, atEnd) = try await figures()
    var spent = after.since(before)
    spent.writersDropped = BenchCluster.writersDropped(from: atStart, to: atEnd) ?? 0
    var outcome = try await outcome(orders, clients, spent)
    outcome.batchesSent = zip(warm, atEnd).map { Self.batchesSent($1) - Self.batchesSent($0) }
    let accepted = UInt64(orders.filter { $0.acceptance != nil }.reduce(0) { $0 + $1.commands.count })
    guard outcome.untimed == 0 || atEnd[0].restingOrders >= warm[0].restingOrders + accepted else {
      throw BenchFailure("the books lack orders that a dropped writer had accepted")
    }
    return outcome
  }

  /// Submits batches, and waits for their answers.
  private func write(
    _ count: Int, _ clients: [RialtoClient], _ instrument: Dot, _ generator: inout SeededGenerator,
    at place: (Int) -> Int
  ) async throws -> [OrderLog.Sent] {
    let orders = OrderLog()
    try await orders.write(
      count, of: plan, to: clients, instrument, account: BenchCluster.account, &generator, at: place)
    try await wait(for: "an answer to every order", seconds: 30, everyMilliseconds: 20) { orders.isAnswered }
    return orders.all
  }

  /// Cuts the cluster in halves when it is time, and heals it.
  private func disturbances(
    _ clients: [RialtoClient], _ generator: inout SeededGenerator
  ) throws -> Task<Void, any Error> {
    guard let partition = plan.partition else { return Task {} }
    let halves = ConvergencePlan.Partition.halves(of: clients.count, &generator)
    return Task {
      let begun = ContinuousClock.now
      for (after, isCut) in [
        (partition.startMicroseconds, true), (partition.startMicroseconds + partition.lengthMicroseconds, false),
      ] {
        try await Task.sleep(until: begun + .microseconds(Int64(after)), clock: .continuous)
        // Messages are lost, but links stay open: a closed link would drop its writer at once.
        try await clients.separate(halves, isCut ? .inbound : nil)
      }
    }
  }

  // MARK: Outcome

  private func outcome(
    _ sent: [OrderLog.Sent], _ clients: [RialtoClient], _ spent: Real
  ) async throws -> ConvergenceOutcome {
    let refused = sent.compactMap(\.refusal)
    if let first = refused.first, spent.writersDropped == 0 {
      throw BenchFailure("refused: \(refused.count.counted("order")); the first: \(first)")
    }
    let orders = spent.writersDropped == 0 ? sent : try await Self.logged(sent, clients[0])
    var outcome = ConvergenceOutcome(plan: plan)
    let first = orders.first?.at ?? 0
    outcome.written = orders.map { $0.at - first }
    outcome.neighboursMean = plan.nodes - 1
    outcome.knew = Array(repeating: ConvergenceOutcome.never, count: orders.count * plan.nodes)
    var final = [UInt32](repeating: 0, count: orders.count)
    Output.note("collecting the arrival times from every node")
    try await withThrowingTaskGroup(of: (Int, [EntryTrace]).self) { group in
      for (node, client) in clients.enumerated() {
        group.addTask { (node, try await Self.traces(orders, client)) }
      }
      for try await (node, traces) in group {
        for (entry, trace) in traces.enumerated() {
          if let arrived = trace.arrivedMilliseconds, trace.isHeld {
            outcome.knew[entry * plan.nodes + node] = Self.until(arrived, orders[entry].at)
          }
          let end = trace.finalMilliseconds.map { Self.until($0, orders[entry].at) }
          final[entry] = max(final[entry], end ?? ConvergenceOutcome.never)
        }
      }
    }
    outcome.real = spent
    outcome.real?.finalEverywhere = final.filter { $0 != ConvergenceOutcome.never }.sorted()
    outcome.resultHash = resultHash(orders, outcome)
    return outcome
  }

  /// The batches that were neither refused nor void. Resubmitted orders are other entries, and cannot be traced.
  private static func logged(_ orders: [OrderLog.Sent], _ client: RialtoClient) async throws -> [OrderLog.Sent] {
    let accepted = orders.filter { $0.acceptance != nil }
    return zip(accepted, try await traces(accepted, client)).filter { $1.isHeld }.map(\.0)
  }

  private static func until(_ milliseconds: UInt64, _ at: UInt64) -> UInt32 {
    let end = (milliseconds + 1) * 1_000
    return end > at ? UInt32(clamping: end - at) : 0
  }

  private static func traces(_ orders: [OrderLog.Sent], _ client: RialtoClient) async throws -> [EntryTrace] {
    var traces: [EntryTrace] = []
    for order in orders {
      guard let acceptance = order.acceptance else { continue }
      guard case .trace(let trace) = try await client.ask(replica: .trace(acceptance.dot, acceptance.stamp))
      else { throw BenchFailure("\(client.welcome.nodeName) does not say when it had \(acceptance.dot)") }
      traces.append(trace)
    }
    return traces
  }

  /// Covers the orders, their nodes and their holders, but not the times, which differ in every run.
  private func resultHash(_ orders: [OrderLog.Sent], _ outcome: ConvergenceOutcome) -> Hash256 {
    var writer = ByteWriter()
    for (entry, order) in orders.enumerated() {
      writer.writeVarint(UInt64(order.node))
      for case .order(let command) in order.commands {
        writer.writeSigned(command.priceTicks)
        writer.writeSigned(command.quantityLots)
      }
      for node in 0..<plan.nodes {
        writer.write(outcome.knew[entry * plan.nodes + node] == ConvergenceOutcome.never ? 0 : 1)
      }
    }
    return SHA256().hash(writer.bytes)
  }

  private static func batchesSent(_ status: NodeStatus) -> UInt64 {
    status.cluster.framesByKind[PeerMessage.Kind.batch.name] ?? 0
  }

  /// The counters of all nodes together since they started, and the status of each.
  private func figures() async throws -> (Real, [NodeStatus]) {
    let statuses = try await cluster.statuses()
    guard statuses.count == plan.nodes else { throw BenchFailure("a node does not answer") }
    var sum = try Real(processes: cluster.names.compactMap { cluster.nodes.process($0)?.pid })
    for status in statuses {
      sum.bytes += status.bytesSent
      sum.messages += status.messagesSent
      sum.framesByKind.merge(status.cluster.framesByKind, uniquingKeysWith: +)
      sum.duplicates += status.duplicateBatches
    }
    return (sum, statuses)
  }
}

extension ConvergenceOutcome.Real {
  /// Reads the clock, the machine's load, and the processor time of these processes.
  init(processes: [Int32]) throws {
    self.init()
    for figures in try processes.map(ProcessFigures.init) {
      cpuMilliseconds += figures.cpuMicroseconds / 1_000
      systemMilliseconds += figures.systemMicroseconds / 1_000
    }
    loadHundredths = UInt64(Machine.loadHundredths())
    measuredMilliseconds = Timing.wallMicroseconds() / 1_000
  }
}
