import RialtoClient

/// Queries all nodes of a cluster for their status, on demand. It discovers the nodes through the addresses that it is
/// given.
///
/// Each node is queried independently, so a node that hangs delays neither the report nor the queries to the other
/// nodes.
package actor ClusterSurvey {
  /// A node that takes longer to connect or to answer is unreachable. No report shows an older answer.
  static let timeoutMilliseconds: Int64 = 1_500
  /// How long a survey waits for a new answer when it has a recent one.
  private static let graceMilliseconds = 100
  /// Looks that follow each other more closely share their answers.
  private static let reuseMilliseconds = 100
  /// Addresses beyond these are not asked.
  private static let targetsMax = 2 * Limits.membersMax

  private struct Target {
    let address: Address
    var name: String?
    var client: RialtoClient?
    /// Nil if the last query got no answer.
    var reading: NodeReading?
    /// When the last query ended, with or without an answer.
    var asked: ContinuousClock.Instant?
    var isAsking = false
  }

  private let seeds: [Address]
  private let demo: (any DemoCluster)?
  private let credential: Credential?
  private var targets: [Target]
  /// Nodes of other clusters may listen where members once did.
  private var cluster: Hash256?
  private var isClosed = false

  package init(seeds: [Address], demo: (any DemoCluster)? = nil, credential: Credential? = nil) {
    self.credential = credential
    self.seeds = seeds
    self.demo = demo
    targets = seeds.map { Target(address: $0) }
  }

  /// - Parameter home: name of the node whose events are wanted.
  package func look(home: String? = nil) async -> ClusterReport {
    let start = ContinuousClock.now
    var local = demo?.nodes() ?? []
    for node in local { if let address = node.address { learn(node.name, at: address) } }
    while !isClosed, !Task.isCancelled {
      let silent = local.filter { $0.isPaused || $0.address == nil }.map(\.name)
      let awaited = targets.indices.filter { !silent.contains(targets[$0].name ?? "") }
      for index in awaited
      where !targets[index].isAsking && !isRecent(targets[index], Self.reuseMilliseconds, at: start) {
        targets[index].isAsking = true
        Task { [address = targets[index].address] in await ask(address) }
      }
      let open = awaited.map { targets[$0] }.filter(\.isAsking)
      if open.isEmpty { break }
      // A node that was unreachable stays so until it answers.
      let areKnown = open.allSatisfy {
        $0.asked != nil && $0.reading == nil || isRecent($0, Int(Self.timeoutMilliseconds), at: start)
      }
      if areKnown, start.duration(to: .now) > .milliseconds(Self.graceMilliseconds) { break }
      try? await Task.sleep(for: .milliseconds(5))
    }
    local = demo?.nodes() ?? []
    forget()
    return ClusterReport(nodes(local), home: home ?? targets.first { $0.reading != nil }?.name, isDemo: demo != nil)
  }

  /// Asks every node that is up, all at once. The result leaves out the nodes that give no answer.
  package func askAll<Value: Sendable>(_ query: @escaping @Sendable (RialtoClient) async -> Value?) async -> [Value] {
    let names = await look().nodes.filter { $0.state == .up }.map(\.name)
    let clients = names.compactMap { name in targets.first { $0.name == name && $0.client != nil }?.client }
    let tasks = clients.map { client in Task { await query(client) } }
    var values: [Value] = []
    for task in tasks { if let value = await task.value { values.append(value) } }
    return values
  }

  /// Shows this cluster from now on, whichever node answered first.
  package func keep(to cluster: Hash256) {
    if self.cluster != nil, self.cluster != cluster { targets = seeds.map { Target(address: $0) } }
    self.cluster = cluster
  }

  package func close() async {
    isClosed = true
    for client in targets.compactMap(\.client) { await client.close() }
  }

  private func isRecent(_ target: Target, _ milliseconds: Int, at now: ContinuousClock.Instant) -> Bool {
    target.asked.map { now - $0 < .milliseconds(milliseconds) } ?? false
  }

  // MARK: Asking

  private func ask(_ address: Address) async {
    var client = targets.first { $0.address == address }?.client
    if client?.isConnected != true {
      client = try? await RialtoClient.connect(
        to: address, account: AccountID(0), name: "survey", clusterID: cluster,
        timeoutMilliseconds: Self.timeoutMilliseconds, requestTimeoutMilliseconds: Self.timeoutMilliseconds,
        credential: credential)
    }
    var reading: NodeReading?
    if let client, let newest = await NodeReading(of: client) {
      reading = await newest.reachingBack(to: targets.compactMap(\.reading)) {
        try? await client.checkpoints(through: $0)
      }
    }
    cluster = cluster ?? client?.clusterID
    // A node of another cluster may have answered first meanwhile.
    if client?.clusterID != cluster { reading = nil }
    guard !isClosed, let index = targets.firstIndex(where: { $0.address == address }) else { return }
    targets[index].isAsking = false
    targets[index].asked = .now
    targets[index].reading = reading
    targets[index].client = reading == nil ? nil : client
    guard let status = reading?.status else { return }
    targets[index].name = status.name
    for node in status.knownNodes { if let address = Address(node.address) { learn(node.name, at: address) } }
  }

  // MARK: Where nodes are

  private func learn(_ name: String, at address: Address) {
    if let index = targets.firstIndex(where: { $0.address == address }) {
      targets[index].name = targets[index].name ?? name
    } else if targets.count < Self.targetsMax, !targets.contains(where: { $0.name == name && $0.reading != nil }) {
      targets.append(Target(address: address, name: name))
    }
  }

  /// Whether a node is neither a member nor missed, according to the nodes that answer: it has left.
  private func hasLeft(_ name: String?) -> Bool {
    let statuses = targets.compactMap(\.reading?.status)
    let isKnown = statuses.contains { $0.name == name || $0.knownNodes.contains { $0.name == name } }
    // Only a node that tracks former members can tell one that has left from one that has crashed.
    return name != nil && !isKnown && statuses.contains { $0.dropped != nil }
  }

  /// Drops the old addresses of nodes that have moved, and nodes that have left.
  private func forget() {
    let answering = targets.filter { $0.reading != nil }.map(\.name)
    targets = targets.filter { target in
      target.reading != nil || target.isAsking || seeds.contains(target.address)
        || !answering.contains(target.name) && !hasLeft(target.name)
    }
  }

  /// One for each name.
  private func nodes(_ local: [DemoNode]) -> [ClusterReport.Node] {
    var nodes: [ClusterReport.Node] = []
    // Prefer an address that answers, then the newest one.
    for target in targets.filter({ $0.reading != nil }) + targets.reversed() {
      let name = target.name ?? target.address.description
      guard !nodes.contains(where: { $0.name == name }), !hasLeft(target.name) else { continue }
      nodes.append(
        .init(
          name: name, address: target.address, state: target.reading == nil ? .unreachable : .up,
          reading: target.reading))
    }
    for node in local where node.address != nil || !hasLeft(node.name) {
      var shown = nodes.first { $0.name == node.name } ?? .init(name: node.name, state: .unreachable)
      shown.http = node.http
      shown.address = node.address
      if node.address == nil || node.isPaused { (shown.state, shown.reading) = (node.isPaused ? .paused : .down, nil) }
      nodes.removeAll { $0.name == node.name }
      nodes.append(shown)
    }
    return nodes
  }
}

extension NodeStatus {
  /// The other members, and the former ones that are missed.
  fileprivate var knownNodes: [(name: String, address: String)] {
    self.peers.map { ($0.name, $0.address) } + (self.dropped ?? []).map { ($0.name, $0.address) }
  }
}
