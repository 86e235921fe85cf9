import CommandSupport
import Reports
import RialtoClient

/// How a command gets the report that holds the cluster's verdict.
extension ClusterReport {
  /// A node that does not accept a connection within this time is unreachable, if another node does.
  private static let connectMilliseconds: Int64 = 1_800
  private static let lastConnectMilliseconds: Int64 = 5_000
  /// A node that has accepted the connection runs, and may need long to hash a large book.
  private static let requestMilliseconds: Int64 = 10_000
  /// For how long a state that usually passes by itself is looked at again.
  package static let settleTime = Duration.milliseconds(400)

  /// Asks nodes for their statuses, checkpoints and findings, all at the same time.
  /// - Parameters:
  ///   - addresses: nil finds the cluster as every command without `--to` does. A local cluster is then asked whole.
  ///   - isWhole: also asks every member that those nodes know.
  ///   - directory: the local cluster to ask instead, if `addresses` is nil.
  /// - Throws: if no node answers, or if the given nodes belong to two clusters.
  package static func gather(
    _ addresses: [Address]?, isWhole: Bool, in directory: ClusterDirectory? = nil, hashesTrades: Bool = false,
    settleTime: Duration = settleTime
  ) async throws -> ClusterReport {
    var (seeds, local) = (addresses ?? [], addresses == nil ? directory : nil)
    if addresses == nil, directory == nil {
      seeds = try ClusterDirectory.localAddresses()
      if try ClusterDirectory.hostNodeInstead() == nil { (seeds, local) = ([], try ClusterDirectory.local) }
    } else if addresses != nil, isWhole, let found = try? directory ?? ClusterDirectory.local {
      let running = found.demoNodes.compactMap(\.address)
      if seeds.allSatisfy(running.contains) { local = found }
    }
    var options = ClusterSurvey.Options()
    (options.isWhole, options.hashesTrades) = (isWhole || local != nil, hashesTrades)
    (options.connectMilliseconds, options.requestMilliseconds) = (connectMilliseconds, requestMilliseconds)
    options.isDemo = addresses == nil && local != nil
    var report = try await look(seeds, local?.path, options, settleTime)
    // A busy machine must not look like a dead cluster.
    if report.home == nil, report.nodes.contains(where: { $0.absence == .paused && $0.state != .paused }) {
      options.connectMilliseconds = lastConnectMilliseconds
      report = try await look(seeds, local?.path, options, settleTime)
    }
    guard report.home == nil else { return report }
    if let local, try local.running().isEmpty { throw local.nothingRuns }
    if let error = report.nodes.compactMap(\.error).first { throw error }
    throw CommandError("no node answers: \(report.verdict.cause ?? "none runs")", advice: report.verdict.next)
  }

  private static func look(
    _ seeds: [Address], _ path: String?, _ options: ClusterSurvey.Options, _ settleTime: Duration
  ) async throws -> ClusterReport {
    let survey = ClusterSurvey(
      seeds: seeds, local: { path.map { ClusterDirectory(path: $0).demoNodes } ?? [] },
      credential: try ClientKey.given()?.credential, options: options)
    let start = ContinuousClock.now
    var report = await survey.look()
    // Only a second look can compare a node that is far behind: the first one finds out where it ends.
    var looksAgain = report.mayChangeSoon || report.nodes.contains { $0.verdict == .behind }
    while looksAgain {
      try await Task.sleep(for: .milliseconds(ClusterSurvey.reuseMilliseconds + 10))
      report = await survey.look()
      looksAgain = report.mayChangeSoon && start.duration(to: .now) < settleTime
    }
    let foreign = await survey.foreignSeeds
    await survey.close()
    guard let other = foreign.first, let own = report.nodes.first(where: { $0.state == .up }) else { return report }
    throw CommandError(
      "\(own.name) (\(own.address?.description ?? "")) and the node at \(other) belong to different clusters",
      advice: "give --to the nodes of one cluster only")
  }

  /// Whether the verdict often passes within a second: nodes start, connect or join, or were read at different times.
  private var mayChangeSoon: Bool {
    guard home != nil, !verdict.isGood else { return false }
    let statuses = nodes.compactMap(\.reading?.status)
    return [.starting, .notWriting, .notReady, .notCompared, .noAddress, .network].contains(verdict.state?.reason)
      || nodes.contains { $0.verdict == .differs && $0.checkpoint == nil }
      || nodes.contains(where: \.isBusy) || statuses.contains { $0.uptimeSeconds < 2 }
  }

  /// Asks nodes over connections that are open already.
  package init(asking clients: [RialtoClient]) async throws {
    let newest = try await clients.mapAtOnce { client in await NodeReading(of: client) }
    let nodes = try await Array(zip(clients, newest)).mapAtOnce { client, reading in
      let whole = await reading?.reachingBack(to: newest.compactMap(\.self)) {
        try? await client.checkpoints(through: $0)
      }
      return Node(client.welcome.nodeName, at: client.address, whole)
    }
    self.init(nodes, home: nil, isDemo: false)
  }

  /// The addresses that were tried in vain.
  var unreachableAddresses: [String] {
    nodes.filter { $0.error != nil || $0.state == .paused }.compactMap { $0.address?.description }
  }

  /// The nodes that have answered.
  var answers: [(node: Node, address: Address, reading: NodeReading)] {
    nodes.compactMap { node in node.reading.flatMap { reading in node.address.map { (node, $0, reading) } } }
  }
}

extension NodeOptions {
  /// The report on the nodes in `--to`, or else on the cluster that is found without it.
  package func gather(
    isWhole: Bool, hashesTrades: Bool = false, settleTime: Duration = ClusterReport.settleTime
  ) async throws -> ClusterReport {
    let given = namesNodes ? try await addresses() : nil
    return try await ClusterReport.gather(given, isWhole: isWhole, hashesTrades: hashesTrades, settleTime: settleTime)
  }
}
