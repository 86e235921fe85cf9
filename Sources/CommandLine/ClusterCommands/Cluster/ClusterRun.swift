import CommandSupport
import EventLog
import Flow
import Foundation
import OperatorCommands
import Reports
import RialtoClient
import Storage
import TraderCommands
import Workloads

/// `cluster run`: starts local nodes, sends an order flow, injects a fault if asked, and compares the nodes.
struct ClusterRun {
  /// The default account of operations and status requests. Every node knows an account, so any node may
  /// cancel any of its orders.
  static let account = AccountID(1)
  static let secondsDefault = 30
  static let agreementSecondsMax = 60
  static let appliedMillisecondsMax: UInt64 = 15_000
  /// The checkpoint of the second in which the last order came is closed by then; and how long it may take.
  static let closedMilliseconds = 1_500
  static let checkpointSecondsMax = 5
  /// How long the hash of all trades is waited for where nothing depends on it.
  static let tradesHashSecondsMax = 3
  static let lookedUpMax = 20_000

  let options: ClusterCommand.Run

  func run() async throws -> ClusterSummary {
    let content =
      options.flow == "random" ? nil : try options.flowFile.readToSend(options.flow, account: Self.account)
    let instrument = try (content?.units ?? (options.funded ? .funded(nil) : FlowUnits())).instrument()
    let directory = ClusterDirectory(path: options.dir ?? ScratchLocation.path("rialto"))
    ScratchLocation.warnIfInMemory(directory.path)
    let seed = options.seed ?? UInt64.random(in: 0..<1 << 32)
    if options.seed == nil { Output.note("seed \(seed)") }
    let cluster = LocalCluster(directory: directory)
    try directory.claim(making: true)
    return try await StopSignals.cancelling {
      try directory.create(.init(nodes: options.nodes, fanout: options.fanout, seed: seed, logLevel: options.logLevel))
      try directory.set(http: !options.isWithoutHTTP)
      try directory.set(options.writers)
      try await cluster.startAll(options.nodes)
      for name in cluster.names { Output.note("\(name) listens on \(cluster.process(name)?.places ?? "")") }
      if let http = cluster.process(cluster.names[0])?.http { Output.note("watch it live: http://\(http)/") }
      // Others may kill, pause and cut off nodes while orders come.
      directory.release()
      let random = RandomFlow(seed: seed, configuration: RandomFlow.Configuration(mix: options.mix))
      var source = content.map { FlowSource($0.operations) } ?? FlowSource(random)
      source.fund(instrument, besides: Self.account)
      var summary = try await trade(source, instrument, cluster, seed: seed)
      if options.chaos == .corrupt, summary.isGood { summary.corruption = try await CorruptionDrill.run(cluster) }
      return summary
    } cleanUp: { isInterrupted in
      await cluster.end(removing: options.dir == nil)
      if isInterrupted { Output.note("interrupted; all nodes have been stopped") }
    }
  }

  private func trade(
    _ source: FlowSource, _ instrument: Instrument, _ cluster: LocalCluster, seed: UInt64
  ) async throws -> ClusterSummary {
    var nodes: [FlowNode] = []
    for account in try NodeConnector.checked(source.accounts(besides: Self.account)) {
      let clients = try await cluster.connectAll(account: account)
      nodes += zip(clients, cluster.names).map { client, name in
        FlowNode(name: name, account: account, client: client) { try await cluster.connect(name, account: account) }
      }
    }
    let record = try await Instruments.findOrDefine(instrument, at: nodes.prefix(cluster.names.count).map(\.client))
    let acknowledged = Acknowledged()
    var settings = FlowDriver.Settings(instrument: record.dot, account: Self.account)
    let defaults = options.chaos?.flowDefaults
    settings.ratePerSecond = options.rate ?? (options.pace == .tables || options.causal ? nil : defaults?.rate)
    settings.isPacedByHistory = options.pace == .tables
    settings.isCausal = options.causal
    settings.onNotice = { Output.note($0) }
    settings.lookUpRejections = RejectionLookup.reasons
    if options.chaos != nil { settings.onAccepted = { acknowledged.add($0, $1) } }
    let driver = FlowDriver(nodes: nodes, settings: settings)
    let table = ClusterTable(cluster: cluster)
    // Connected now: the time until all agree must not include that of connecting.
    let watchers = try await cluster.connectAll(account: Self.account)
    let droppedBefore = try await Self.statuses(watchers).compactMap(\.writersDropped).max() ?? 0
    let watcher = Task { await table.watch() }
    let chaos = options.chaos == .kill ? Task { try await disturb(cluster) } : nil
    let limit = options.seconds ?? (options.flow == "random" ? defaults?.seconds ?? Self.secondsDefault : nil)
    let timer = limit.map { limit in Task { try await end(driver, after: .seconds(limit), cluster, watchers) } }
    // The driver runs in a task of its own: after Ctrl-C it stops cleanly instead of being cancelled.
    let flow = Task { await driver.run(source) }
    let report = await withTaskCancellationHandler(operation: { await flow.value }, onCancel: driver.stop)
    timer?.cancel()
    chaos?.cancel()
    let kills = try await chaos?.value ?? 0
    watcher.cancel()
    try Task.checkCancellation()
    let partition = options.chaos == .partition ? try await timer?.value : nil
    // A kill, or a long pause of this process, has ended connections.
    let areThere = kills == 0 && watchers.allSatisfy(\.isConnected)
    let settled = areThere ? await Self.whenApplied(driver.newestStamp, at: watchers) : nil
    var summary = try await agree(cluster, connected: areThere ? watchers : nil, settled: settled, report, table)
    (summary.partition, summary.droppedBefore) = (partition, droppedBefore)
    summary.report = await driver.verdicts(on: summary.report)
    summary.report.gateways = cluster.names.count { cluster.process($0)?.http != nil }
    (summary.seed, summary.rateLimit) = (seed, settings.ratePerSecond)
    summary.report.noteMoney(file: options.flow)
    summary.kills = kills
    let stores = try cluster.names.map { try Store.openReadOnly(directory: cluster.directory.node($0).path) }
    defer { for store in stores { store.close() } }
    // Logs have no holes: a node with an origin's newest acknowledged entry has all earlier ones.
    for dot in report.total.acknowledged {
      let lacking = summary.statuses.count {
        $0.vector.count <= dot.origin.int || $0.vector[dot.origin.int] < dot.sequence
      }
      if lacking > 0, try !stores.contains(where: { try $0.voidEntry(dot) != nil }) { summary.missing += lacking }
    }
    if options.chaos != nil { try lookUp(acknowledged, stores, &summary) }
    return summary
  }

  /// Stops the flow when its time is up, and a partition has healed.
  private func end(
    _ driver: FlowDriver, after length: Duration, _ cluster: LocalCluster, _ clients: [RialtoClient]
  ) async throws -> PartitionDrill? {
    defer { driver.stop() }
    let end = AwakeClock().now + length
    var partition: PartitionDrill?
    if options.chaos == .partition {
      try await Task.sleep(for: length / 3, clock: AwakeClock())
      partition = try await PartitionDrill.run(cluster, clients, under: driver, for: length / 3)
    }
    try? await Task.sleep(until: end, clock: AwakeClock())
    return partition
  }

  // MARK: Chaos

  /// Kills and restarts each node in turn until it is cancelled; never leaves one down.
  private func disturb(_ cluster: LocalCluster) async throws -> Int {
    var kills = 0
    while !Task.isCancelled {
      for name in cluster.names {
        do { try await Task.sleep(for: .milliseconds(1_500)) } catch { return kills }
        Output.note("chaos: kill -9 \(name)")
        cluster.kill(name)
        kills += 1
        // A task of its own, which the end of the flow does not cut short: a node that is down must come back.
        let comeBack = Task {
          try await Task.sleep(for: .milliseconds(700))
          try await cluster.restart(name)
          try await cluster.connectWhenReady(name, account: Self.account).close()
        }
        try await comeBack.value
        Output.note("chaos: \(name) is back")
      }
    }
    return kills
  }

  /// Looks up acknowledged orders in every node's file. Each must be there under its order id, or under another id if a
  /// sealed node resubmitted it. Otherwise its author must have kept it as void.
  private func lookUp(_ acknowledged: Acknowledged, _ stores: [StoreReader], _ summary: inout ClusterSummary) throws {
    let all = acknowledged.all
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

  /// Waits until all entries up to a timestamp are final and applied at every node. Polling would slow the nodes down,
  /// since each status hashes the book.
  /// - Returns: when the last node confirmed that; nil if any node did not.
  private static func whenApplied(_ stamp: Stamp, at clients: [RialtoClient]) async -> AwakeClock.Instant? {
    let level = ReadLevel.atLeast(stamp, waitMilliseconds: appliedMillisecondsMax)
    let stamps = try? await clients.mapAtOnce { try await $0.finalStamp(level: level) }
    return stamps == nil ? nil : .now
  }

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
    options.tables || options.chaos != nil || options.flow != "random" || options.dir != nil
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
