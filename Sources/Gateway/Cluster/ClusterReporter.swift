/// Detects what has changed at a node between two polls.
struct NodeChanges {
  private var view: UInt64?
  private var checkpoint: UInt64?
  private var findings: [NodeFinding]?

  /// The first look gives the view and the newest checkpoint, and no findings: they are not new.
  mutating func detect(
    _ status: NodeStatus, _ checkpoints: [CheckpointHashes], _ findings: [NodeFinding]
  ) -> [(name: String, data: JSONLine)] {
    var changes: [(name: String, data: JSONLine)] = []
    if status.view != view {
      let data = JSONLine([
        "view": status.view, "members": status.members, "at_ms": status.viewEnteredAt / 1_000,
        "writers": status.writers,
      ])
      changes.append(("view", data))
    }
    let closed = checkpoint.map { last in checkpoints.filter { $0.number > last } } ?? Array(checkpoints.suffix(1))
    changes += closed.map { ("checkpoint", $0.json) }
    changes += findings.filter { self.findings?.contains($0) == false }.map { ("finding", $0.json) }
    view = status.view
    checkpoint = closed.last?.number ?? checkpoint
    self.findings = findings
    return changes
  }
}

/// Reports the status of the gateway's node and of its cluster, on request and as a stream of events.
///
/// The gateway logs in to nodes as an admin, so their answers have details that only admins may see. Routes get those
/// answers only through this type, which shows each of them as its `Audience` may see it.
actor ClusterReporter: LoopActor {
  /// A status grows with the cluster, so a larger one is asked less often.
  private static let clusterIntervalMilliseconds = (min: 250, perNode: 40, max: 1_000)
  /// A trace makes every node search its arrival history. So traces take turns, and each account may wait for one.
  private static let traceGapMilliseconds = 250
  private static let tracesWaitingMax = 16
  /// Demo actions that may run at a time; each is a process.
  private static let actionsMax = 4

  nonisolated let executor: LoopExecutor
  private let upstream: Upstream
  private let marketData: MarketData
  /// The node in whose process the gateway runs.
  private let home: Address?
  private let survey: ClusterSurvey
  nonisolated let demo: (any DemoCluster)?
  private var demoActions = 0
  private let traceEntry: @Sendable (RialtoClient, Dot, Stamp) async -> JSON?
  private var tracingAccounts: Set<AccountID> = []
  private var nextTrace = ContinuousClock.now

  private(set) var streams: [EventStream] = []
  /// Ask the node and the cluster, while there are streams that want it.
  private var nodeTask: Task<Void, Never>?
  private var clusterTask: Task<Void, Never>?
  /// A new stream begins with the status for its audience.
  private var lastStatus: [Audience: ServerEvent] = [:]

  init(
    _ configuration: GatewayConfiguration, _ upstream: Upstream, _ marketData: MarketData, on executor: LoopExecutor
  ) {
    (self.upstream, self.marketData, self.executor) = (upstream, marketData, executor)
    (traceEntry, demo) = (configuration.traceEntry, configuration.demo)
    home = configuration.isInNode ? configuration.nodes[0] : nil
    // A local cluster names its nodes. Their first addresses would stay as unreachable nodes after a restart.
    let seeds = configuration.demo == nil || configuration.isInNode ? configuration.nodes : []
    survey = ClusterSurvey(seeds: seeds, demo: configuration.demo, credential: configuration.credential)
  }

  /// A status with the address of the node that it describes: the gateway's own, or else the one that it uses.
  func json(of status: NodeStatus, for audience: Audience) -> JSONLine {
    let address: Address = home ?? marketData.assumeIsolated { $0.node }
    return status.json(at: audience.seesDetails(isSecure: status.isSecure) ? address : nil)
  }

  private func reportedNode() async -> RialtoClient? {
    if let client = await marketData.client(at: home) { client } else { await upstream.connection.home() }
  }

  /// Queries the reported node.
  private func askNode<Value: Sendable>(
    _ query: @Sendable (RialtoClient) async throws -> Value
  ) async throws(APIError) -> Value {
    guard let client = await reportedNode() else {
      let refusal = await marketData.refusal
      throw .notReady(upstream.fault?.text ?? refusal)
    }
    do { return try await query(client) } catch { throw .notReady("\(error)") }
  }

  /// The node's status and findings.
  /// - Parameter hashesTrades: whether the status needs `tradesHash`, which can take seconds.
  func reading(for audience: Audience, hashesTrades: Bool = false) async throws(APIError) -> NodeReading {
    try await askNode { client in
      var reading = NodeReading(status: try await hashesTrades ? client.status() : client.briefStatus())
      if reading.status.findingsTotal > 0 { reading.findings = try await client.findings() }
      return reading.shown(to: audience)
    }
  }

  /// The status for probes and metrics, which anybody may read.
  func briefStatus() async throws(APIError) -> NodeStatus {
    try await askNode { NodeReading(status: try await $0.briefStatus()).shown(to: .anybody).status }
  }

  func report(for audience: Audience) async -> ClusterReport { await detailedReport().shown(to: audience) }

  private func detailedReport() async -> ClusterReport {
    await survey.look(home: await reportedNode()?.welcome.nodeName)
  }

  /// Reports only on this cluster from now on.
  func keep(to cluster: Hash256) async { await survey.keep(to: cluster) }

  /// - Parameter number: nil for the newest checkpoint.
  func hash(_ number: UInt64?) async throws(APIError) -> JSON {
    let found = try await askNode { try await $0.checkpoints(through: number ?? .max) }
    guard let checkpoint = found.last, number ?? checkpoint.number == checkpoint.number else {
      throw .noCheckpoint(before: found.last?.number)
    }
    return JSON(checkpoint.json)
  }

  /// How an order reached each node that answers. The caller MUST have checked that the order is the account's.
  func trace(_ dot: Dot, _ stamp: Stamp, for account: AccountID) async throws(APIError) -> JSON {
    guard tracingAccounts.count < Self.tracesWaitingMax, tracingAccounts.insert(account).inserted else {
      throw .notReady("Earlier traces are still running. Retry in a second.")
    }
    defer { tracingAccounts.remove(account) }
    let turn = max(nextTrace, ContinuousClock.now)
    nextTrace = turn + .milliseconds(Self.traceGapMilliseconds)
    try? await Task.sleep(until: turn)
    let nodes: [JSON] = await survey.askAll { [traceEntry] client in await traceEntry(client, dot, stamp) }
    return JSON.object { json in
      json["order"] = dot.description
      json.member("nodes", JSON.array(nodes))
    }
  }

  func perform(_ action: DemoAction, in demo: any DemoCluster) async throws(APIError) -> JSON {
    guard demoActions < Self.actionsMax else { throw .notReady("Earlier actions are still running.") }
    demoActions += 1
    defer { demoActions -= 1 }
    do {
      let done = try await demo.perform(action)
      return JSON.object { $0["done"] = done }
    } catch {
      throw .notDone("\(error)".split(whereSeparator: \.isWhitespace).joined(separator: " "))
    }
  }

  // MARK: Events

  func add(_ stream: EventStream) {
    streams.append(stream)
    if let status = lastStatus[stream.audience] { stream.send(status) }
    if nodeTask == nil { nodeTask = Task { await reportNode() } }
    if stream.wantsCluster, clusterTask == nil { clusterTask = Task { await reportCluster() } }
    stream.whenClosed { [self] in
      assumeIsolated { $0.streams.removeAll { $0 === stream } }
    }
  }

  /// Returns once nothing of it runs any more, since the event loop ends next.
  func stop() async {
    for task in [nodeTask, clusterTask] { task?.cancel() }
    await survey.close()
    for task in [nodeTask, clusterTask] { await task?.value }
  }

  /// Silent while no node answers: that is how a client notices.
  private func reportNode() async {
    var changes: [Audience: NodeChanges] = [:]
    while !streams.isEmpty, !Task.isCancelled {
      let next = ContinuousClock.now + .seconds(1)
      lastStatus = [:]
      if let client = await reportedNode(), let reading = await NodeReading(of: client, hashesTrades: true) {
        for audience in Audience.allCases { send(reading, to: audience, &changes[audience, default: NodeChanges()]) }
      }
      try? await Task.sleep(until: next)
    }
    lastStatus = [:]
    nodeTask = nil
  }

  private func send(_ detailed: NodeReading, to audience: Audience, _ changes: inout NodeChanges) {
    let (reading, now) = (detailed.shown(to: audience), marketData.catalog.milliseconds)
    let readers = streams.filter { $0.audience == audience }
    let status = ServerEvent("status", at: now, JSON(json(of: reading.status, for: audience)))
    lastStatus[audience] = status
    for stream in readers where stream.isWritable { stream.send(status) }
    for (name, data) in changes.detect(reading.status, reading.checkpoints ?? [], reading.findings) {
      let event = ServerEvent(name, at: now, JSON(data))
      for stream in readers { stream.send(event) }
    }
  }

  private func reportCluster() async {
    var newestShown: [Audience: (json: JSON, number: Int)] = [:]
    while streams.contains(where: \.wantsCluster), !Task.isCancelled {
      let (start, interval) = (ContinuousClock.now, Self.clusterIntervalMilliseconds)
      let newest = await detailedReport()
      let milliseconds: Int = min(max(interval.perNode * newest.nodes.count, interval.min), interval.max)
      let next = start + .milliseconds(milliseconds)
      for audience in Audience.allCases { send(newest, to: audience, &newestShown[audience, default: (JSON(), 0)]) }
      try? await Task.sleep(until: next)
    }
    clusterTask = nil
  }

  /// - Parameter last: the newest report that differed from the one before it.
  private func send(_ detailed: ClusterReport, to audience: Audience, _ last: inout (json: JSON, number: Int)) {
    let readers = streams.filter { $0.audience == audience && $0.wantsCluster && $0.isWritable }
    guard !readers.isEmpty else { return }
    let json = JSON(detailed.shown(to: audience).json)
    if json != last.json { last = (json, last.number + 1) }
    let event = ServerEvent("cluster", at: marketData.catalog.milliseconds, json)
    for stream in readers where stream.lastReport != last.number {
      stream.lastReport = last.number
      stream.send(event)
    }
  }
}

extension CheckpointHashes {
  var json: JSONLine {
    JSONLine([
      "checkpoint": number, "checkpoint_hash": hash.description, "book_hash": bookHash.description,
      "log_hash": logHash.description, "fills_hash": fillsHash.description, "fills": fills,
    ])
  }
}
