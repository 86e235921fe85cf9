import CommandSupport
import EventLog
import Flow
import Foundation
import Measuring
import OperatorCommands
import Reports
import RialtoClient
import ScenarioLanguage
import Storage
import TraderCommands
import Workloads

/// `cluster run`: starts local nodes, sends an order flow, plays a scenario if asked, and compares the nodes.
struct ClusterRun {
  /// The default account of operations and status requests. Every node knows an account, so any node may
  /// cancel any of its orders.
  static let account = AccountID(1)
  static let secondsDefault = 30
  static let agreementSecondsMax = 60
  /// The checkpoint of the second in which the last order came is closed by then; and how long it may take.
  static let closedMilliseconds = 1_500
  static let checkpointSecondsMax = 5
  /// How long the hash of all trades is waited for where nothing depends on it.
  static let tradesHashSecondsMax = 3
  static let lookedUpMax = 20_000

  let options: ClusterCommand.Run

  private var hasFaults: Bool { options.chaos != nil || options.scenario != nil }

  func run() async throws -> ClusterSummary {
    let file = try options.scenario.map { try ScenarioFile(path: $0) }
    try file?.checkForRealNodes()
    let settings = file?.scenario.settings
    let seed = settings?.seed ?? options.seed ?? UInt64.random(in: 0..<1 << 32)
    let plan = try file.map(Self.plan) ?? planOfOptions(seed: seed)
    let nodeOptions = try (file?.scenario ?? options.chaos?.scenario(plan))?.nodeOptions ?? [:]
    let (count, fanout) = (settings?.nodes ?? options.nodeCount, settings?.fanout ?? options.fanout ?? 3)
    let directory = ClusterDirectory(path: options.dir ?? ScratchLocation.path("rialto"))
    ScratchLocation.warnIfInMemory(directory.path)
    if options.seed == nil, file == nil { Output.note("seed \(seed)") }
    let cluster = LocalCluster(directory: directory)
    let names = ClusterDirectory.names(settings?.machines ?? count)
    let relay = try settings?.latency.map { try DelayRelay(members: names.count, delayMicroseconds: $0.lowerBound) }
    defer { relay?.stop() }
    let direct: @Sendable (String) -> [String] = { _ in [] }
    let arguments = try relay?.start(between: names) ?? direct
    try directory.claim(making: true)
    return try await StopSignals.cancelling {
      try directory.create(.init(nodes: count, fanout: fanout, seed: seed, logLevel: options.logLevel))
      try directory.set(http: !options.isWithoutHTTP)
      try directory.set(options.writers)
      try directory.set(nodeOptions: nodeOptions)
      try await cluster.startAll(count, further: arguments)
      for name in cluster.names { Output.note("\(name) listens on \(cluster.process(name)?.places ?? "")") }
      if let http = cluster.process(cluster.names[0])?.http { Output.note("watch it live: http://\(http)/") }
      // Others may kill, pause and cut off nodes while orders come.
      directory.release()
      var summary = try await trade(plan, file?.scenario, WatchedNodes(cluster), arguments: arguments)
      summary.seed = seed
      return summary
    } cleanUp: { isInterrupted in
      await cluster.end(removing: options.dir == nil)
      if isInterrupted { Output.note("interrupted; all nodes have been stopped") }
    }
  }

  private static func plan(of file: ScenarioFile) -> ClusterFlow.Plan {
    guard let flow = file.flow, let step = file.scenario.flow else { return ClusterFlow.Plan(nodes: ["n1"]) }
    let isFile = if case .file = step.source { true } else { false }
    return ClusterFlow.Plan(
      source: FlowSource(flow.operations), instrument: flow.instrument, nodes: step.nodes.map(Scenario.nodeName),
      ratePerSecond: step.ratePerSecond, isOrdered: isFile)
  }

  private func planOfOptions(seed: UInt64) throws -> ClusterFlow.Plan {
    let content =
      options.flow == "random" ? nil : try options.flowFile.readToSend(options.flow, account: Self.account)
    let instrument = try (content?.units ?? (options.funded ? .funded(nil) : FlowUnits())).instrument()
    let random = RandomFlow(seed: seed, configuration: RandomFlow.Configuration(mix: options.mix))
    var source = content.map { FlowSource($0.operations) } ?? FlowSource(random)
    source.fund(instrument, besides: Self.account)
    let defaults = options.chaos?.flowDefaults
    let seconds = options.seconds ?? (content == nil ? defaults?.seconds ?? Self.secondsDefault : nil)
    let rate = options.rate ?? (options.pace == .tables || options.order.causal ? nil : defaults?.rate)
    return ClusterFlow.Plan(
      source: source, instrument: instrument, nodes: ClusterDirectory.names(options.nodeCount), ratePerSecond: rate,
      length: seconds.map { Duration.seconds($0) }, isPacedByHistory: options.pace == .tables,
      isOrdered: options.order.keepsOrder(isRandom: content == nil))
  }

  private func trade(
    _ plan: ClusterFlow.Plan, _ scenario: Scenario?, _ nodes: WatchedNodes,
    arguments: @escaping @Sendable (String) -> [String]
  ) async throws -> ClusterSummary {
    let (cluster, table) = (nodes.cluster, ClusterTable(cluster: nodes.cluster))
    let flow = try await ClusterFlow(plan, to: nodes, hasFaults: hasFaults)
    // Connects now: the time until all agree must not include that of connecting.
    let droppedBefore = await nodes.read().statuses.map(\.writersDropped).max() ?? 0
    var player = await ScenarioPlayer(nodes, flow: flow, arguments: arguments)
    let watcher = Task { await table.watch() }
    defer {
      watcher.cancel()
      flow.driver.stop()
    }
    if let scenario {
      // An empty flow asks its node for the time, which a fault could prevent later.
      if scenario.flow == nil { _ = try await flow.end() }
      try await player.play(scenario)
    } else if let chaos = options.chaos {
      try await chaos.play(flow, with: &player, awaitsDrop: options.writers.given["--drop-after"] == nil)
    } else {
      flow.start()
    }
    let end = try await flow.end()
    if hasFaults { try await player.finish() }
    watcher.cancel()
    var report = end.report
    let requests = player.requests.accepted
    report.total.lastAccepted = (requests.map(\.at) + [report.total.lastAccepted].compactMap { $0 }).max()
    report.total.acknowledged += requests.map(\.entry.dot)
    let settled = requests.isEmpty && report.total.accepted > 0 ? end.settled : nil
    var summary = try await agree(cluster, connected: try? await nodes.clients(), settled: settled, report, table)
    summary.report = await flow.driver.verdicts(on: summary.report)
    summary.report.gateways = cluster.names.count { cluster.process($0)?.http != nil }
    if let source = scenario?.flow?.source, case .generated = source { summary.report.isRandom = true }
    summary.report.noteMoney(file: scenario?.flowPath ?? options.flow)
    (summary.rateLimit, summary.droppedBefore) = (plan.ratePerSecond, droppedBefore)
    (summary.kills, summary.partition, summary.corruption) = (player.kills, player.partition, player.diagnosis)
    (summary.hasFlow, summary.hasFlips) = (plan.instrument != nil, player.hasFlipped)
    try findMissing(flow.acknowledged, in: cluster, &summary)
    guard let name = options.scenario ?? options.chaos?.rawValue else { return summary }
    // A view change cuts the tail of a log, and the log never grows again.
    let ends = summary.statuses.max { $0.entries < $1.entries }?.vector ?? []
    func isVoid(_ dot: Dot) -> Bool { dot.origin.int < ends.count && ends[dot.origin.int] < dot.sequence }
    let ofRequests: [Stamp] = requests.filter { $0.isOrder && isVoid($0.entry.dot) }.map(\.entry.stamp)
    let ofFlow: [Stamp] = flow.acknowledged.filter { isVoid($0.dot) }.map(\.stamp)
    summary.add(player.result(voidStamps: ofRequests + ofFlow), ofScenario: name)
    return summary
  }

  // MARK: Acknowledged orders

  private func findMissing(
    _ acknowledged: [ClusterFlow.Order], in cluster: LocalCluster, _ summary: inout ClusterSummary
  ) throws {
    let stores = try cluster.names.map { try Store.openReadOnly(directory: cluster.directory.node($0).path) }
    defer { for store in stores { store.close() } }
    // Logs have no holes: a node with an origin's newest acknowledged entry has all earlier ones.
    for dot in summary.report.total.acknowledged {
      let lacking = summary.statuses.count {
        $0.vector.count <= dot.origin.int || $0.vector[dot.origin.int] < dot.sequence
      }
      if lacking > 0, try !stores.contains(where: { try $0.voidEntry(dot) != nil }) { summary.missing += lacking }
    }
    try lookUp(acknowledged, stores, &summary)
  }

  /// Looks up acknowledged orders in every node's file. Each must be there under its order id, or under another id if a
  /// sealed node resubmitted it. Otherwise its author must have kept it as void.
  private func lookUp(_ all: [ClusterFlow.Order], _ stores: [StoreReader], _ summary: inout ClusterSummary) throws {
    let step = max(1, all.count / Self.lookedUpMax)
    for order in stride(from: 0, to: all.count, by: step).lazy.map({ all[$0] }) {
      summary.lookedUp += 1
      let id = ClientOrderID(order.id)
      let lacking = try stores.count {
        try $0.order(order.dot)?.order.clientOrderID != id && $0.order(account: order.account, clientOrderID: id) == nil
      }
      if lacking == 0 { continue }
      let isVoid = try stores.contains {
        guard case .command(.order(let kept)) = try $0.voidEntry(order.dot)?.payload else { return false }
        return kept.clientOrderID == id
      }
      if isVoid { summary.void += 1 } else { summary.missing += lacking }
    }
  }

  // MARK: Agreement

  /// A node that repairs itself from a peer's snapshot ends its connections. The comparison then begins again, at most
  /// once for each node.
  private func agree(
    _ cluster: LocalCluster, connected: [RialtoClient]?, settled: AwakeClock.Instant?, _ report: FlowReport,
    _ table: ClusterTable
  ) async throws -> ClusterSummary {
    var connected = connected
    var repeats = 0
    while true {
      var clients = connected ?? []
      do {
        if connected == nil { clients = try await cluster.connectAll(account: Self.account) }
        return try await agree(clients, settled: repeats == 0 ? settled : nil, report, table)
      } catch ClientError.goodbye where repeats < cluster.names.count {
        for client in clients { await client.close() }
        connected = nil
        repeats += 1
      }
    }
  }

  /// - Parameter settled: when all nodes had applied the last order, if that is known.
  private func agree(
    _ clients: [RialtoClient], settled: AwakeClock.Instant?, _ report: FlowReport, _ table: ClusterTable
  ) async throws -> ClusterSummary {
    let last = report.total.lastAccepted ?? .now
    var report = report
    var watch = ConvergenceWatch(settled: settled)
    var statuses: [NodeStatus] = []
    let deadline = AwakeClock().now + .seconds(Self.agreementSecondsMax)
    while AwakeClock().now < deadline {
      statuses = try await Self.statuses(clients)
      report.historyBehind = statuses.reduce(report.historyBehind ?? 0) { max($0, $1.auditLag) }
      watch.note(statuses, at: .now)
      if Self.areAtRest(statuses) { break }
      try await Task.sleep(for: .milliseconds(watch.equalSince == nil ? 5 : 50))
    }
    let convergence = Self.holdTheSame(statuses) ? watch.equalSince.map { last.duration(to: $0) } : nil
    table.show(statuses.map { NodeReading(status: $0) }, seconds: nil)
    var checkpoint: CheckpointHashes?
    if convergence != nil {
      if !needsHistory { checkpoint = try await commonCheckpoint(clients, since: last, fills: statuses.first?.fills) }
      if checkpoint == nil || options.json {
        statuses = try await waitForHistory(clients, secondsMax: checkpoint == nil ? nil : Self.tradesHashSecondsMax)
      }
    } else {
      statuses = try await Self.statuses(clients, hashesTrades: true)
    }
    var summary = ClusterSummary(
      statuses: statuses, cluster: try await ClusterReport(asking: clients), convergence: convergence,
      checkpoint: checkpoint, report: report)
    if statuses.contains(where: { $0.assets ?? 0 > 0 }) {
      summary.audits = try await clients.mapAtOnce { try await Self.answer(of: $0) { try await $0.auditFunds() } }
    }
    for client in clients { await client.close() }
    return summary
  }

  /// Whether the run must wait for the history tables. They provide the hash of a flow file's trades, the lookup of
  /// acknowledged orders after a fault, and the contents of the files that `--dir` keeps.
  private var needsHistory: Bool {
    options.tables || hasFaults || options.flow != "random" || options.dir != nil
  }

  /// The checkpoint that all nodes have closed over this many fills; nil if there is none in time, or they differ.
  private func commonCheckpoint(
    _ clients: [RialtoClient], since last: AwakeClock.Instant, fills: UInt64?
  ) async throws -> CheckpointHashes? {
    try await poll(seconds: Self.checkpointSecondsMax, everyMilliseconds: 50) {
      // The second of the last order has ended by then.
      guard last.duration(to: .now) >= .milliseconds(Self.closedMilliseconds) else { return nil }
      let agreement = try await ClusterReport(asking: clients).agreement
      guard agreement.isUnanimous, agreement.nodes.count == clients.count,
        let checkpoint = agreement.nodes[0].checkpoint, checkpoint.fills == fills,
        agreement.nodes.allSatisfy({ $0.reading.newestCheckpoint == checkpoint.number })
      else { return nil }
      return checkpoint
    }
  }

  /// The trades hash comes from the history tables, which lag under load. Waits for as long as they or their
  /// hashes make progress, or at most `secondsMax`.
  private func waitForHistory(_ clients: [RialtoClient], secondsMax: Int?) async throws -> [NodeStatus] {
    let end = secondsMax.map { AwakeClock().now + .seconds($0) }
    var hashes: [String] = []
    var least = UInt64.max
    var deadline = AwakeClock().now
    var nextNote = AwakeClock().now + .seconds(1)
    while true {
      let statuses = try await Self.statuses(clients, hashesTrades: true)
      let lag = statuses.reduce(0) { $0 + $1.auditLag }
      // Members attest the last second meanwhile.
      let isAtRest = Self.areAtRest(statuses)
      if lag == 0, isAtRest { return statuses }
      let now = AwakeClock().now
      if lag < least || isAtRest && statuses.map(\.tradesHash) != hashes {
        deadline = now + .seconds(Self.agreementSecondsMax)
      }
      (least, hashes) = (min(least, lag), statuses.map(\.tradesHash))
      guard now < (isAtRest ? end ?? deadline : deadline) else { return statuses }
      if now >= nextNote, lag > 0 {
        Output.note("the nodes are writing their order history: \(lag.grouped) entries to go")
        nextNote = now + .seconds(5)
      }
      try await Task.sleep(for: .milliseconds(50))
    }
  }

  /// Nothing is submitted any more: all that a lost connection says is which node has gone.
  private static func answer<Value: Sendable>(
    of client: RialtoClient, _ ask: (RialtoClient) async throws -> Value
  ) async throws -> Value {
    do {
      return try await ask(client)
    } catch ClientError.connectionLost {
      throw CommandError(
        "\(client.welcome.nodeName) disconnected while the nodes were being compared",
        advice: "Keep the nodes' files with --dir: their logs say why.")
    }
  }

  private static func statuses(_ clients: [RialtoClient], hashesTrades: Bool = false) async throws -> [NodeStatus] {
    try await clients.mapAtOnce { client in
      try await answer(of: client) { try await hashesTrades ? $0.status() : $0.briefStatus() }
    }
  }

  /// A node that is not ready may have orders to send again.
  private static func areAtRest(_ statuses: [NodeStatus]) -> Bool {
    holdTheSame(statuses) && statuses.allSatisfy { $0.tentative == 0 && $0.ready && $0.hasQueuedOrders != true }
  }

  private static func holdTheSame(_ statuses: [NodeStatus]) -> Bool {
    guard let first = statuses.first else { return false }
    return statuses.allSatisfy {
      $0.holdsSameEntries(as: first) && $0.bookHash == first.bookHash && $0.applied == $0.entries && $0.missing == 0
    }
  }
}
