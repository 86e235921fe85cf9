import ClusterCommands
import CommandSupport
import EventLog
import Experiments
import Foundation
import Histories
import Inspect
import OperatorCommands
import OrderBook
import Primitives

/// Compares two running nodes with long histories, over loopback.
///
/// The nodes are not connected to each other, so they do not repair their differences.
struct RunningDiff {
  let scratch: String
  let seed: UInt64
  /// Comparisons of each pair.
  let runs: Int

  func run(_ sizes: [Int]) async throws -> DiffBenchReport {
    var report = DiffBenchReport(isRunning: true)
    for (index, size) in sizes.enumerated() {
      let directory = scratch + "/\(index)"
      defer { try? FileManager.default.removeItem(atPath: directory) }
      Output.progress("builds \(size.grouped) entries")
      let start = ContinuousClock.now
      let cluster = ClusterDirectory(path: directory + "/left")
      var shape = DiffMeasurement.shape(size, seed: seed)
      shape.isPublished = false
      try FileManager.default.createDirectory(atPath: cluster.path, withIntermediateDirectories: true)
      let history = try BuiltHistory(shape, in: cluster.node("left").path)
      try adopt(history, history.keys[0], cluster, "left")
      if index == 0 {
        (report.entries, report.fills) = (history.entries, history.fills)
        report.buildSeconds = (ContinuousClock.now - start) / .seconds(1)
      }
      for twist in BuiltHistory.Twist.allCases {
        Output.progress("\(size.grouped) entries: \(twist.rawValue)")
        let other = ClusterDirectory(path: directory + "/right")
        try? FileManager.default.removeItem(atPath: other.path)
        try FileManager.default.createDirectory(atPath: other.path, withIntermediateDirectories: true)
        let twin = try history.twin(twist, seed: seed, in: other.node("right").path)
        try adopt(history, twin.key, other, "right")
        var row = DiffBenchReport.Row(kind: "\(twist.rawValue), \(history.entries.grouped) entries")
        for found in try await compare(cluster, other) {
          row.add(found.divergence, milliseconds: Int(found.milliseconds))
          guard let wrong = twin.disagreement(with: found.divergence) else { continue }
          row.wrong.append(.init(kind: twist.rawValue, seed: seed, done: twin.text, found: wrong))
        }
        report.rows.append(row)
      }
    }
    Output.progress("")
    return report
  }

  private func adopt(_ history: BuiltHistory, _ key: Ed25519, _ cluster: ClusterDirectory, _ name: String) throws {
    guard let seed = BuiltHistory.seed(of: key) else { throw CommandError("the history has no such member") }
    try cluster.adopt(name, key: seed, genesis: history.genesis)
  }

  private func compare(_ left: ClusterDirectory, _ right: ClusterDirectory) async throws -> [DiffReport] {
    let (left, right) = (BenchCluster(LocalCluster(directory: left)), BenchCluster(LocalCluster(directory: right)))
    return try await Experiment.cleaningUp {
      // Each reads its newest snapshot and the log after it.
      try await left.nodes.start("left")
      try await right.nodes.start("right")
      return try await left.compare("left", with: "right", of: right, times: runs)
    } finally: {
      for cluster in [left, right] {
        await cluster.nodes.end(removing: false)
        NodeLogs.collect(of: cluster.nodes)
      }
    }
  }
}

extension BenchCluster {
  /// Compares one of its nodes with a node of this or another cluster, as `rialto diff` does.
  func compare(
    _ name: String, with other: String, of cluster: BenchCluster, times: Int = 1
  ) async throws -> [DiffReport] {
    try await ask(name) { client in
      let left = NodeSource(client: client, address: try address(name))
      return try await cluster.ask(other) { client in
        let right = NodeSource(client: client, address: try cluster.address(other))
        var reports: [DiffReport] = []
        for _ in 0..<times { reports.append(try await Comparison(left, right).report()) }
        return reports
      }
    }
  }
}

extension BuiltHistory.Twin {
  var text: String {
    let place = entry.map { "entry \($0)" } ?? fill.map { "the fill of \($0.maker) with \($0.taker)" }
    return place.map { "\(twist.rawValue): \($0)" } ?? twist.rawValue
  }

  /// Describes a wrong result of a comparison that has the twin on the right; nil if the result is correct.
  func disagreement(with found: Divergence) -> String? {
    let said = "\(found.verdict.rawValue), \(found.cause?.rawValue ?? "no cause"), \(found.remarks)"
    switch twist {
    case .nothing: return found.verdict == .equal ? nil : said
    case .alteredEntry:
      return found.cause == .altered && found.culprit == .right && found.entry?.dot == entry
        ? nil : "\(said), entry \(found.entry.map { "\($0.dot)" } ?? "none")"
    case .missingFill:
      let missing = found.fill?.fills.left.map {
        FillAttestation(maker: $0.maker, taker: $0.taker, priceTicks: $0.priceTicks, quantityLots: $0.quantityLots)
      }
      return found.cause == .missing && found.culprit == .right && missing == fill
        ? nil : "\(said), fill \(found.fill.map { "\($0.number)" } ?? "none")"
    }
  }
}
