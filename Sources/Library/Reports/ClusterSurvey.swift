import NIOCore
import NIOPosix
import RialtoClient

/// Queries all nodes of a cluster for their status, on demand. It discovers the nodes through the addresses that it is
/// given.
///
/// Each node is queried independently, so a node that hangs delays neither the report nor the queries to the other
/// nodes.
package actor ClusterSurvey {
  package struct Options: Sendable {
    /// Whether the members that the seeds know are asked too.
    package var isWhole = true
    /// Whether the statuses need `tradesHash`, which can take seconds.
    package var hashesTrades = false
    /// A node that takes longer to connect, or then to answer, is unreachable.
    package var connectMilliseconds = ClusterSurvey.timeoutMilliseconds
    package var requestMilliseconds = ClusterSurvey.timeoutMilliseconds
    package var isDemo = false

    package init() {}
  }

  /// No report shows an older answer.
  static let timeoutMilliseconds: Int64 = 1_500
  /// How long a survey waits for a new answer when it has a recent one.
  private static let graceMilliseconds = 100
  /// Looks that follow each other more closely share their answers.
  package static let reuseMilliseconds = 100
  /// The system accepts a connection for a paused process within this time.
  private static let probeMilliseconds: Int64 = 300
  /// Addresses beyond these are not asked.
  private static let targetsMax = 2 * Limits.membersMax

  private struct Target {
    let address: Address
    var name: String?
    var id: String?
    var client: RialtoClient?
    /// Nil if the last query got no answer.
    var reading: NodeReading?
    var failure: (absence: ClusterVerdict.Reason, error: ClientError)?
    /// When the last query ended, with or without an answer.
    var asked: ContinuousClock.Instant?
    var isAsking = false
    /// Whether the address is a name of several hosts, such as a Kubernetes service.
    var isShared = false

    var node: ClusterReport.Node {
      ClusterReport.Node(
        name: name ?? address.description, address: address, state: reading == nil ? .unreachable : .up,
        reading: reading, id: id, absence: failure?.absence, error: failure?.error)
    }
  }

  private let seeds: [Address]
  private let local: @Sendable () -> [DemoNode]
  private let credential: Credential?
  private let options: Options
  private var targets: [Target]
  /// Nodes of other clusters may listen where members once did.
  private var cluster: Hash256?
  private var isClosed = false

  /// - Parameter local: the processes of a local cluster, which show whether a node is paused or down.
  package init(
    seeds: [Address], local: @escaping @Sendable () -> [DemoNode], credential: Credential?, options: Options
  ) {
    (self.seeds, self.local, self.credential, self.options) = (seeds, local, credential, options)
    targets = seeds.reduce(into: []) { targets, seed in
      if !targets.contains(where: { $0.address == seed }) { targets.append(Target(address: seed)) }
    }
  }

  package init(seeds: [Address], demo: (any DemoCluster)? = nil, credential: Credential? = nil) {
    var options = Options()
    options.isDemo = demo != nil
    self.init(seeds: seeds, local: { demo?.nodes() ?? [] }, credential: credential, options: options)
  }

  /// - Parameter home: name of the node whose events are wanted.
  package func look(home: String? = nil) async -> ClusterReport {
    let start = ContinuousClock.now
    let processes = local()
    for node in processes { if let address = node.address { learn(node.name, id: nil, at: address) } }
    let silent = processes.filter { $0.isPaused || $0.address == nil }.map(\.name)
    while !isClosed, !Task.isCancelled {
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
    forget()
    return ClusterReport(
      nodes(local()), home: home ?? targets.first { $0.reading != nil }?.name, isDemo: options.isDemo,
      isWhole: options.isWhole)
  }

  /// Asks every node that is up, all at once. The result leaves out the nodes that give no answer.
  package func askAll<Value: Sendable>(_ query: @escaping @Sendable (RialtoClient) async -> Value?) async -> [Value] {
    let addresses = await look().nodes.filter { $0.state == .up }.map(\.address)
    let clients = addresses.compactMap { address in targets.first { $0.address == address }?.client }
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

  /// The seeds at which a node of another cluster has answered.
  package var foreignSeeds: [Address] {
    targets.filter { seeds.contains($0.address) && $0.failure?.error.isOfAnotherCluster == true }.map(\.address)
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
    var (client, reading): (RialtoClient?, NodeReading?)
    var failure: (absence: ClusterVerdict.Reason, error: ClientError)?
    do throws(ClientError) {
      let connected = try await connection(to: address)
      let newest = try await NodeReading(asking: connected, hashesTrades: options.hashesTrades)
      let whole = await newest.reachingBack(to: targets.compactMap(\.reading)) {
        try? await connected.checkpoints(through: $0)
      }
      cluster = cluster ?? connected.clusterID
      // A node of another cluster may have answered first meanwhile.
      guard connected.clusterID == cluster else { throw .refused(Refusal(.cluster, "it belongs to another cluster")) }
      (client, reading) = (connected, whole)
    } catch {
      failure = (await Self.absence(at: address, after: error), error)
    }
    guard !isClosed, let index = targets.firstIndex(where: { $0.address == address }) else { return }
    (targets[index].isAsking, targets[index].asked) = (false, .now)
    (targets[index].client, targets[index].reading, targets[index].failure) = (client, reading, failure)
    guard let status = reading?.status else { return }
    (targets[index].name, targets[index].id) = (status.name, status.nodeID)
    for node in status.knownNodes {
      if let address = Address(node.address) { learn(node.name, id: node.id, at: address) }
    }
  }

  private func connection(to address: Address) async throws(ClientError) -> RialtoClient {
    if let client = targets.first(where: { $0.address == address })?.client, client.isConnected { return client }
    let client = try await RialtoClient.connect(
      to: address, account: AccountID(0), name: "survey", clusterID: cluster,
      timeoutMilliseconds: options.connectMilliseconds, requestTimeoutMilliseconds: options.requestMilliseconds,
      credential: credential)
    let hosts = await NodeSearch.addresses(of: address).count { HostReach(host: $0.host) == .network }
    if let index = targets.firstIndex(where: { $0.address == address }) { targets[index].isShared = hosts > 1 }
    return client
  }

  private static func absence(at address: Address, after error: ClientError) async -> ClusterVerdict.Reason {
    switch error {
    case .connectFailed(_, let reason): return reason.contains("refused") ? .down : .silent
    case .refused, .requestRefused, .protocolViolation: return error.isOfAnotherCluster ? .down : .refused
    case .connectTimedOut, .timedOut:
      let probe = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .connectTimeout(.milliseconds(probeMilliseconds)).connect(host: address.host, port: Int(address.port))
      return (try? await probe.map { $0.close(promise: nil) }.get()) == nil ? .silent : .paused
    case .connectionLost, .goodbye, .closed, .void, .tooManyWaiting, .cancelled: return .silent
    }
  }

  // MARK: Where nodes are

  private func learn(_ name: String, id: String?, at address: Address) {
    if let index = targets.firstIndex(where: { $0.address == address }) {
      targets[index].name = targets[index].name ?? name
      if targets[index].name == name { targets[index].id = targets[index].id ?? id }
    } else if options.isWhole, targets.count < Self.targetsMax,
      !targets.contains(where: { $0.reading != nil && !$0.isShared && $0.node.isSame(name: name, id: id) })
    {
      targets.append(Target(address: address, name: name, id: id))
    }
  }

  /// Whether a node is neither a member nor missed, according to the nodes that answer: it has left.
  private func hasLeft(_ name: String?, id: String?) -> Bool {
    guard let name else { return false }
    let node = ClusterReport.Node(name: name, state: .unreachable, id: id)
    let statuses = targets.compactMap(\.reading?.status)
    let isKnown = statuses.contains { status in
      node.isSame(name: status.name, id: status.nodeID)
        || status.knownNodes.contains { node.isSame(name: $0.name, id: $0.id) }
    }
    return !isKnown && !statuses.isEmpty
  }

  /// Drops the old addresses of nodes that have moved, and nodes that have left.
  private func forget() {
    let answering = targets.filter { $0.reading != nil }.map(\.node)
    targets = targets.filter { target in
      target.reading != nil || target.isAsking || seeds.contains(target.address)
        || !answering.contains(where: target.node.isSame(as:)) && !hasLeft(target.name, id: target.id)
    }
  }

  /// One for each key.
  private func nodes(_ processes: [DemoNode]) -> [ClusterReport.Node] {
    var nodes: [ClusterReport.Node] = []
    // Prefer an address that answers and leads to one host only, then the newest one.
    let answering = targets.filter { $0.reading != nil }
    for target in answering.filter({ !$0.isShared }) + answering + targets.reversed() {
      guard !nodes.contains(where: target.node.isSame(as:)), !hasLeft(target.name, id: target.id) else { continue }
      nodes.append(target.node)
    }
    for process in processes where process.address != nil || !hasLeft(process.name, id: nil) {
      var shown = nodes.first { $0.name == process.name } ?? .init(name: process.name, state: .unreachable)
      (shown.http, shown.address, shown.isLocal) = (process.http, process.address, true)
      if process.address == nil || process.isPaused {
        (shown.state, shown.absence) = process.isPaused ? (.paused, .paused) : (.down, .down)
        (shown.reading, shown.error) = (nil, nil)
      }
      nodes.removeAll { $0.name == process.name }
      nodes.append(shown)
    }
    return nodes
  }
}

extension ClientError {
  fileprivate var isOfAnotherCluster: Bool {
    if case .refused(let refusal) = self { refusal.code == .cluster } else { false }
  }
}

extension NodeStatus {
  /// The other members, and the former ones that are missed.
  fileprivate var knownNodes: [(name: String, id: String?, address: String)] {
    self.peers.map { ($0.name, $0.nodeID, $0.address) } + self.dropped.map { ($0.name, nil, $0.address) }
  }
}
