import CommandSupport
import Experiments
import Foundation
import Measuring
import RialtoClient
import Workloads

/// Follows the statuses and the logs of a cluster's nodes.
struct CrowdWatch {
  struct Node: Sendable {
    let name: String
    /// The turn with the most processor time, and the one that lasted longest.
    var longest: NodeTurn?
    var slowest: NodeTurn?
    /// The turns that it has logged as long.
    var longTurns = 0
    var peakBytes: UInt64 = 0
  }

  private static let longTurn = "] long turn"
  private static let shownLevels = [" notice ", " warning ", " error ", " critical "]
  private static let samplesPerNote = 10

  private let cluster: BenchCluster
  /// Each node's log, and its last line while that is incomplete.
  private var logs: [(file: FileHandle, rest: String)]
  private(set) var nodes: [Node]

  init(_ cluster: BenchCluster) throws {
    self.cluster = cluster
    nodes = cluster.names.map { Node(name: $0) }
    logs = try cluster.names.map {
      (try FileHandle(forReadingFrom: URL(fileURLWithPath: cluster.nodes.directory.node($0).logPath)), "")
    }
    for log in logs { try log.file.seekToEnd() }
  }

  /// Samples the nodes for that long.
  /// - Returns: also the processor time of all nodes.
  mutating func follow(seconds: Int) async throws -> (ReplicateSamples, cpuMicroseconds: UInt64) {
    func cpu() throws -> UInt64 { try figures().map(\.cpuMicroseconds).reduce(0, +) }
    let (start, cpuBefore) = (ContinuousClock.now, try cpu())
    let end = start + .seconds(seconds)
    var samples = ReplicateSamples()
    while true {
      let progress = try await look().map {
        NodeProgress(
          finalEntries: $0.entries - min($0.entries, $0.tentative), behindEntries: $0.auditLag,
          restingOrders: $0.restingOrders, isLocked: $0.tablesLock != nil)
      }
      let sample = try ReplicateSamples.Sample(progress, figures(), since: start)
      samples.all.append(sample)
      if samples.all.count % Self.samplesPerNote == 0 { Output.note(sample.progress(of: seconds)) }
      guard ContinuousClock.now < end else { return (samples, try cpu() - cpuBefore) }
      try await Task.sleep(until: min(end, .now + .milliseconds(ReplicateRun.sampleMilliseconds)))
    }
  }

  /// Takes note of the nodes' turns, and shows the news in their logs.
  @discardableResult mutating func look() async throws -> [NodeStatus] {
    let statuses = try await cluster.statuses(isBrief: true)
    for index in nodes.indices { try showLog(of: index) }
    for (index, process) in try figures().enumerated() {
      nodes[index].peakBytes = process.peakResidentBytes
      guard let status = statuses.first(where: { $0.name == nodes[index].name }) else { continue }
      nodes[index].longest = status.longestTurn
      if let turn = status.recentSlowestTurn, turn.wallMicroseconds > nodes[index].slowest?.wallMicroseconds ?? 0 {
        nodes[index].slowest = turn
      }
    }
    return statuses
  }

  private func figures() throws -> [ProcessFigures] {
    try cluster.names.map { name in
      guard let process = cluster.nodes.process(name), process.isRunning else {
        throw BenchFailure("\(name) has ended")
      }
      return try ProcessFigures(process.pid)
    }
  }

  private mutating func showLog(of index: Int) throws {
    let news = String(decoding: try logs[index].file.readToEnd() ?? Data(), as: UTF8.self)
    var lines = (logs[index].rest + news).components(separatedBy: "\n")
    logs[index].rest = lines.removeLast()
    let turns = lines.filter { $0.contains(Self.longTurn) }
    nodes[index].longTurns += turns.count
    func cpu(_ line: String) -> Int { line.firstMatch(of: #/cpu_ms=(\d+)/#).flatMap { Int($0.1) } ?? 0 }
    let longest = turns.max { cpu($0) < cpu($1) }
    for line in lines where line == longest || Self.shownLevels.contains(where: { line.contains($0) }) {
      Output.note("\(nodes[index].name): \(line)")
    }
  }
}
