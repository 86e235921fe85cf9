import Commands
import Convergence
import Foundation
import Inspect
import OrderBook
import Primitives
import RialtoClient
import Synchronization
import Workloads

/// Runs one plan on nodes that are processes of this machine.
///
/// Orders are submitted at nodes and times drawn from the seed, whether earlier ones have been answered or not. When a
/// node had one is in its own journal of arrivals, which is read afterwards, so that asking does not blur it. All
/// processes read one clock; the journal has whole milliseconds, of which the end counts.
struct RealConvergence {
  static let nodesMax = 25
  /// Longer ones change the view, and what the smaller half took meanwhile is void.
  static let partitionMicrosecondsMax: UInt64 = 1_000_000
  /// Before the measuring, so that nobody is new to anybody.
  private static let settleMilliseconds = 1_500
  private static let answerSecondsMax = 30

  let plan: ConvergencePlan
  let cluster: LocalCluster
  let watch: ClusterWatch

  init(plan: ConvergencePlan, cluster: LocalCluster) {
    self.plan = plan
    self.cluster = cluster
    watch = ClusterWatch(cluster)
  }

  /// - Throws: `BenchFailure` if nodes do not become members, refuse orders, or do not hold the same book at the end.
  func run() async throws -> ConvergenceOutcome {
    let names = cluster.names
    Output.note("\(plan.nodes.counted("node")) started; waiting until all are linked")
    try await BenchCluster.wait(for: "all \(names.count) nodes members of one view, linked to each other") {
      try await watch.areMembers(names)
    }
    let clients = try await cluster.connectAll(account: BenchCluster.account)
    let instrument = try await Instruments.findOrDefine(
      try Instruments.standard(parseSymbol(Instruments.defaultSymbol)), at: clients)
    var generator = SeededGenerator(seed: plan.seed)
    Output.note("warming up: \((plan.warmUp * plan.nodes).counted("batch"))")
    let early = OrderLog()
    try await write(plan.warmUp * plan.nodes, clients, instrument.dot, &generator, into: early) { $0 % clients.count }
    try await early.waitForAnswers(seconds: Self.answerSecondsMax)
    try await Task.sleep(for: .milliseconds(Self.settleMilliseconds))

    Output.note("measuring: \(plan.entries.counted("batch")), \(plan.rate) a second")
    let before = try await figures(names)
    var places = generator.split()
    let disturbing = try disturbances(clients, &generator)
    let orders = OrderLog()
    try await write(plan.entries, clients, instrument.dot, &generator, into: orders) { _ in
      Int(places.below(UInt64(clients.count)))
    }
    try await orders.waitForAnswers(seconds: Self.answerSecondsMax)
    try await disturbing.value
    if let disagreement = try await watch.disagreement(names) { throw BenchFailure(disagreement) }
    let after = try await figures(names)
    var outcome = try await outcome(orders.all, clients)
    outcome.real = ConvergenceOutcome.Real(
      finalEverywhere: outcome.real?.finalEverywhere ?? [], bytes: after.bytes - before.bytes,
      messages: after.messages - before.messages, duplicates: after.duplicates - before.duplicates,
      cpuMilliseconds: after.cpuMilliseconds - before.cpuMilliseconds,
      measuredMilliseconds: after.milliseconds - before.milliseconds, loadHundredths: before.loadHundredths)
    for client in clients { await client.close() }
    return outcome
  }

  // MARK: Writing

  private func write(
    _ count: Int, _ clients: [RialtoClient], _ instrument: Dot, _ generator: inout SeededGenerator,
    into orders: OrderLog, at place: (Int) -> Int
  ) async throws {
    let gap = 1_000_000 / UInt64(max(1, plan.rate))
    let begun = ContinuousClock.now
    let ordersPerBatch = ConvergenceRun.orders(batchBytes: plan.batchBytes)
    for index in 0..<count {
      let due = UInt64(index) * gap + generator.below(max(1, gap))
      try await Task.sleep(until: begun + .microseconds(Int64(due)), clock: .continuous)
      let node = place(index)
      // They rest, so that nothing but them is written, besides the checkpoints.
      let commands = (0..<ordersPerBatch).map { _ in
        Command.order(
          Order(
            instrument: instrument, account: BenchCluster.account, side: .buy, type: .limit,
            timeInForce: .goodTillCancel, priceTicks: 10_000 + Int64(generator.below(97)),
            quantityLots: 1 + Int64(generator.below(31))))
      }
      let slot = orders.add(node: node, commands)
      clients[node].submit(commands) { position, outcome in
        // All of them have come when the last one has.
        if position == commands.count - 1 { orders.answered(slot, outcome) }
      }
    }
  }

  /// Cuts the cluster in halves when it is time, and heals it.
  private func disturbances(
    _ clients: [RialtoClient], _ generator: inout SeededGenerator
  ) throws -> Task<Void, any Error> {
    guard let partition = plan.partition else { return Task {} }
    var order = Array(clients.indices)
    for index in stride(from: order.count - 1, to: 0, by: -1) {
      order.swapAt(index, Int(generator.below(UInt64(index + 1))))
    }
    let halves = [Array(order.prefix(clients.count / 2)), Array(order.dropFirst(clients.count / 2))]
    return Task {
      let begun = ContinuousClock.now
      for (after, isCut) in [
        (partition.startMicroseconds, true), (partition.startMicroseconds + partition.lengthMicroseconds, false),
      ] {
        try await Task.sleep(until: begun + .microseconds(Int64(after)), clock: .continuous)
        try await withThrowingTaskGroup(of: Void.self) { group in
          for (half, other) in [(halves[0], halves[1]), (halves[1], halves[0])] {
            let cuts = isCut ? other.map { CutLink(node: clients[$0].nodeKey.nodeID, direction: .both) } : []
            for node in half { group.addTask { try await clients[node].inject(.links(cuts)) } }
          }
          try await group.waitForAll()
        }
      }
    }
  }

  // MARK: What came of it

  private func outcome(_ orders: [OrderLog.Sent], _ clients: [RialtoClient]) async throws -> ConvergenceOutcome {
    let refused = orders.compactMap(\.refusal)
    if let first = refused.first {
      throw BenchFailure("not taken: \(refused.count.counted("order")); the first: \(first)")
    }
    var outcome = ConvergenceOutcome(plan: plan)
    let first = orders.first?.at ?? 0
    outcome.written = orders.map { $0.at - first }
    outcome.neighboursMean = plan.nodes - 1
    outcome.knew = Array(repeating: ConvergenceOutcome.never, count: orders.count * plan.nodes)
    var final = [UInt32](repeating: 0, count: orders.count)
    Output.note("asking every node when it had what")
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
    outcome.real = ConvergenceOutcome.Real(finalEverywhere: final.filter { $0 != ConvergenceOutcome.never }.sorted())
    outcome.resultHash = resultHash(orders, outcome)
    return outcome
  }

  private static func until(_ milliseconds: UInt64, _ at: UInt64) -> UInt32 {
    let end = (milliseconds + 1) * 1_000
    return end > at ? UInt32(clamping: end - at) : 0
  }

  private static func traces(_ orders: [OrderLog.Sent], _ client: RialtoClient) async throws -> [EntryTrace] {
    var traces: [EntryTrace] = []
    for order in orders {
      guard let acceptance = order.acceptance else { continue }
      guard
        case .trace(let trace) = try Answer(
          bytes: try await client.inspect(Question.trace(acceptance.dot, acceptance.stamp).bytes))
      else { throw BenchFailure("\(client.welcome.nodeName) does not say when it had \(acceptance.dot)") }
      traces.append(trace)
    }
    return traces
  }

  /// What was written where, and who has it; not the times, which no two runs share.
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

  // MARK: Figures

  private struct Figures {
    var bytes: UInt64 = 0
    var messages: UInt64 = 0
    var duplicates: UInt64 = 0
    var cpuMilliseconds: UInt64 = 0
    var milliseconds: UInt64 = 0
    var loadHundredths: UInt64 = 0
  }

  /// Of all nodes together, since they started.
  private func figures(_ names: [String]) async throws -> Figures {
    var sum = Figures()
    for (name, status) in try await watch.statuses(names) {
      sum.bytes += status.bytesSent
      sum.messages += status.messagesSent
      sum.duplicates += status.duplicateBatches
      sum.cpuMilliseconds += cluster.process(name).map { Self.cpuMilliseconds(of: $0.pid) } ?? 0
    }
    sum.milliseconds = BenchCluster.wallMicroseconds() / 1_000
    var load = 0.0
    if getloadavg(&load, 1) == 1 { sum.loadHundredths = UInt64(load * 100) }
    return sum
  }

  /// User and system time of a process; 0 if the system does not tell.
  static func cpuMilliseconds(of process: Int32) -> UInt64 {
    guard let data = FileManager.default.contents(atPath: "/proc/\(process)/stat") else { return 0 }
    // The name, in brackets, may have blanks in it; behind it utime and stime are the 12th and 13th.
    let fields = String(decoding: data, as: UTF8.self).split(separator: ")").last?.split(separator: " ") ?? []
    guard fields.count > 12, let user = UInt64(fields[11]), let system = UInt64(fields[12]) else { return 0 }
    return (user + system) * 1_000 / UInt64(max(1, sysconf(Int32(_SC_CLK_TCK))))
  }
}

/// Batches of orders that were submitted, and what the nodes said.
private final class OrderLog: Sendable {
  struct Sent: Sendable {
    var node: Int
    var commands: [Command]
    /// Just before it was handed over: wall clock, microseconds since 1970.
    var at: UInt64
    /// Of the last of its orders.
    var acceptance: Acceptance?
    var refusal: String?
  }

  private let sent = Mutex<[Sent]>([])

  var all: [Sent] { sent.withLock { $0 } }

  func add(node: Int, _ commands: [Command]) -> Int {
    sent.withLock { sent in
      sent.append(Sent(node: node, commands: commands, at: BenchCluster.wallMicroseconds()))
      return sent.count - 1
    }
  }

  func answered(_ slot: Int, _ outcome: Outcome) {
    sent.withLock { sent in
      switch outcome {
      case .accepted(let acceptance): sent[slot].acceptance = acceptance
      case .refused(let refusal): sent[slot].refusal = "\(refusal)"
      case .unknown(let error): sent[slot].refusal = "\(error)"
      }
    }
  }

  func waitForAnswers(seconds: Int) async throws {
    try await BenchCluster.wait(for: "an answer to every order", seconds: seconds, everyMilliseconds: 20) {
      sent.withLock { sent in sent.allSatisfy { $0.acceptance != nil || $0.refusal != nil } }
    }
  }
}
