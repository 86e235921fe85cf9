import CommandSupport
import Formats
import Inspect
import Reports
import RialtoClient

/// Compares any number of replicas, and gives the evidence to the cluster's verdict.
package struct ClusterDiff: Sendable {
  package enum Place: Sendable {
    case node(Address)
    case directory(String)
  }

  package struct Request: Sendable {
    var places: [Place]
    /// Whether the other nodes of the cluster are compared too.
    var isWhole: Bool
    /// Nodes that lead to the cluster, if no place is a node. Nil finds it as `status` does.
    var contacts: [Address]?
    var isDeep = false
    var genesis: String?

    package init(places: [Place], isWhole: Bool) {
      self.places = places
      self.isWhole = isWhole
    }

    var addresses: [Address] { places.compactMap { if case .node(let address) = $0 { address } else { nil } } }
  }

  struct Pair {
    /// Indexes of participants.
    var left: Int
    var right: Int
    /// Nil if they were not compared.
    var report: DiffReport?
    /// Why they were not compared, or why no replay shows which is wrong.
    var obstacle = ""
    var wasInterrupted = false
  }

  /// A node that repairs itself during a comparison ends its connections, and changes its findings.
  private static let attemptsMax = 4
  private static let retryPause = Duration.milliseconds(200)
  /// A node whose tentative entries are older is unlikely to reach a future timestamp soon.
  private static let lagMillisecondsMax: Int64 = 1_000
  /// A node holds eight copies of its book for comparisons, and copies a large book slowly.
  private static let concurrentPairsMax = 4
  private static let concurrentOrdersMax = 20_000

  let request: Request
  /// Nil if all replicas are directories.
  let cluster: ClusterReport?
  let stopped: ClusterDirectory?
  var participants: [Participant] = []
  /// The pairs of the first replica with each other one come first.
  var pairs: [Pair] = []
  /// Whether a running node matches a replay of its log, by its index.
  var replays: [Int: Bool] = [:]
  var notes: [String] = []
  var wasInterrupted = false
  package private(set) var verdict: ClusterVerdict

  package static func run(_ request: Request) async throws -> ClusterDiff {
    var attempts = 1
    while true {
      var diff = try await ClusterDiff(gathering: request)
      try await diff.connect()
      try await diff.comparePairs()
      let isLast = attempts == attemptsMax || !diff.wasInterrupted && !diff.hasNewerFindings
      if isLast {
        let inspection = try await diff.inspect()
        diff.verdict = diff.cluster?.verdict(after: inspection) ?? ClusterVerdict([], inspection: inspection)
      }
      for case let node as NodeSource in diff.participants.compactMap(\.source) { await node.client.close() }
      if isLast { return diff }
      try await Task.sleep(for: retryPause * attempts)
      attempts += 1
    }
  }

  private init(gathering request: Request) async throws {
    let addresses = request.addresses.isEmpty ? request.contacts : request.addresses
    self.request = request
    stopped = try Self.stoppedCluster(request)
    let hasNodes = stopped == nil && (request.isWhole || addresses != nil)
    cluster = hasNodes ? try await ClusterReport.gather(addresses, isWhole: request.isWhole) : nil
    verdict = cluster?.verdict ?? ClusterVerdict([])
  }

  // MARK: Comparing

  /// Compares the first replica with all others, and then likewise those that have not turned out equal to it.
  private mutating func comparePairs() async throws {
    var open = Array(participants.indices)
    while let head = open.first {
      let found = try await compare(head, withEach: Array(open.dropFirst()))
      pairs += found
      open = []
      for pair in found {
        let other = pair.right
        if pair.wasInterrupted { wasInterrupted = true }
        // A directory says nothing about the entries after its end.
        let isAhead = pair.report.map { !$0.divergence.left.isRunning && $0.divergence.cause == .onlyLag } ?? false
        if pair.report?.searchVerdict != .equal || isAhead, participants[other].source != nil { open.append(other) }
      }
    }
  }

  private func compare(_ head: Int, withEach others: [Int]) async throws -> [Pair] {
    let isLight =
      !request.isDeep && !participants.contains { $0.source?.isStored == true }
      && cluster?.nodes.allSatisfy { $0.reading?.status.restingOrders ?? 0 <= Self.concurrentOrdersMax } == true
    let width = isLight ? Self.concurrentPairsMax : 1
    var found: [Pair] = []
    for start in stride(from: 0, to: others.count, by: width) {
      for pair in try await Array(others[start...].prefix(width)).mapAtOnce({ try await compare(head, $0) }) {
        // The copies for the other pairs may have displaced this one's.
        let wasDisplaced = pair.report?.divergence.remarks.contains { $0.contains("no longer held") } == true
        found.append(wasDisplaced ? try await compare(head, pair.right) : pair)
      }
    }
    return found
  }

  func compare(_ one: Int, _ other: Int, skipsLogs: Bool = false) async throws -> Pair {
    guard let left = participants[one].source, let right = participants[other].source else {
      let absent = participants[participants[other].source == nil ? other : one]
      return Pair(left: one, right: other, obstacle: "\(absent.name) was not compared: \(absent.obstacle)")
    }
    let report: DiffReport
    do {
      let awaitsBooks = await isAdvancing(left) ? await isAdvancing(right) : false
      report = try await Comparison(left, right, isDeep: request.isDeep, awaitsBooks: awaitsBooks, skipsLogs: skipsLogs)
        .report()
    } catch let error where !left.isStored && !right.isStored || request.places.isEmpty && cluster != nil {
      let obstacle = "\(left.label) and \(right.label) were not compared: \(error)"
      return Pair(left: one, right: other, obstacle: obstacle, wasInterrupted: !left.isStored || !right.isStored)
    }
    guard report.divergence.left.cluster == report.divergence.right.cluster else {
      return Pair(left: one, right: other, report: report)
    }
    guard clusterID(left) == clusterID(right) else {
      throw CommandError(
        "\(left.label) and \(right.label) belong to two clusters, because of a restore; neither needs a repair",
        advice: "To see what the restore has lost, compare the last rows of `rialto export` from both.")
    }
    return Pair(left: one, right: other, report: report)
  }

  private func clusterID(_ source: any ReplicaSource) -> Hash256? {
    (source as? NodeSource)?.client.clusterID ?? (source as? DirectorySource)?.clusterID
  }

  /// Whether a node still makes entries final.
  private func isAdvancing(_ source: any ReplicaSource) async -> Bool {
    guard !verdict.isGood, let node = source as? NodeSource else { return true }
    if let state = verdict.state, state.kind == .partitioned, state.nodes.contains(node.label) { return false }
    guard let status = try? await node.client.briefStatus() else { return false }
    return status.serves && !status.isFinalityStopped && status.lagMilliseconds < Self.lagMillisecondsMax
  }

  /// Whether a node has found or repaired something since the cluster's state was gathered.
  private var hasNewerFindings: Bool {
    pairs.flatMap { $0.report?.findings ?? [] }.contains { name, finding in
      guard let known = cluster?.nodes.first(where: { $0.name == name })?.reading?.findings else { return false }
      return finding.changedAt > known.map(\.changedAt).max() ?? 0
    }
  }

  // MARK: Results

  var hasDifference: Bool { pairs.contains { $0.report?.divergence.verdict == .divergent } }

  /// Whether at least two replicas were compared, and none was left out.
  var isComplete: Bool {
    replicaCount > 1 && !pairs.contains { $0.report?.divergence.verdict ?? .undetermined == .undetermined }
  }

  private var comparedLine: String {
    let names = participants.indices.filter(isCompared).map { index in
      let one = participants[index]
      return one.name + (one.isRunning || one.home == nil ? "" : " (stopped)")
    }
    return "compared " + (names.isEmpty ? "nothing" : names.listed)
  }

  /// The replicas, the evidence, and then the verdict.
  package var lines: [String] {
    let all = pairs.compactMap(\.report)
    var shown: [DiffReport] = []
    for report in blamed.compactMap(\.report)
    where report.wrongCheckpoint == nil || !shown.contains(where: { $0.wrongCheckpoint == report.wrongCheckpoint }) {
      shown.append(report)
    }
    if shown.isEmpty { shown += all.filter { $0.searchVerdict == .divergent }.prefix(1) }
    var blocks = shown.map(\.lines)
    let signed = verdict.incidents.filter { $0.reason == .log || $0.reason == .equivocation }.map(\.node)
    if shown.isEmpty { blocks += all.lazy.map { $0.repairLines(of: signed) }.filter { !$0.isEmpty }.prefix(1) }
    // The verdict names the nodes that did not answer.
    let failed = pairs.filter { pair in
      pair.report == nil && [pair.left, pair.right].allSatisfy { participants[$0].source != nil }
    }
    let remarks = all.filter { $0.divergence.verdict != .divergent }.flatMap(\.divergence.remarks)
    var seen: Set<String> = []
    let heading = ([comparedLine] + notes + remarks + failed.map(\.obstacle)).filter { seen.insert($0).inserted }
    return ([heading] + blocks).filter { !$0.isEmpty }.flatMap { $0 + [""] } + verdict.lines
  }

  /// A line for each pair of the first replica and another one. Each has the verdict.
  package var json: [JSONLine] {
    func undetermined(_ right: String?, _ remark: String) -> JSONLine {
      JSONLine([
        "left": participants.first?.name, "right": right, "verdict": Divergence.Verdict.undetermined.rawValue,
        "remarks": [remark],
      ])
    }
    // A node's equality with its own directory says nothing.
    let isOneReplica = replicaCount < 2 && !hasDifference && participants.allSatisfy { $0.source != nil }
    let lines = pairs.prefix(isOneReplica ? 0 : participants.count - 1).map {
      $0.report?.json ?? undetermined(participants[$0.right].name, $0.obstacle)
    }
    return (lines.isEmpty ? [undetermined(nil, "there is no other replica")] : lines).map { line in
      var line = line
      line.add("compared", names(where: isCompared))
      line.add("cluster_verdict", verdict.json)
      return line
    }
  }
}
