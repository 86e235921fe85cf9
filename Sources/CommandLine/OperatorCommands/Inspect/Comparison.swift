import CommandSupport
import EventLog
import Inspect
import RialtoClient

/// Compares two replicas, and adds the findings that running nodes have detected by themselves.
package struct Comparison {
  /// A node reads and hashes a log of this length in a fraction of a second.
  private static let rehashedEntriesMax: UInt64 = 50_000

  private let left: any ReplicaSource
  private let right: any ReplicaSource
  private var options = DivergenceSearch.Options()

  /// `DivergenceSearch.Options` explains the parameters.
  package init(
    _ left: any ReplicaSource, _ right: any ReplicaSource, isDeep: Bool = false, awaitsBooks: Bool = true,
    skipsLogs: Bool = false
  ) {
    self.left = left
    self.right = right
    options.isDeep = isDeep
    options.awaitsBooks = awaitsBooks
    options.skipsLogs = skipsLogs
    options.rehashedEntriesMax = Self.rehashedEntriesMax
  }

  /// - Throws: `CommandError` if a node ends the connection, as it does when it rebuilds from its log.
  package func report() async throws -> DiffReport {
    var options = options
    // A search from the newest checkpoint would miss damage in an older part of a log.
    let before = try await findings(left) + findings(right)
    options.suspects = before.filter { $0.finding.isOpen && $0.finding.isOfLog }.compactMap { Dot($0.finding.entry) }
    // A directory is behind a node that runs: what came since is applied to its book for the comparison.
    for (directory, node) in [(left, right), (right, left)] {
      guard let directory = directory as? DirectorySource, let node = node as? NodeSource else { continue }
      await directory.follow { held in try await node.log(after: held) }
    }
    let start = ContinuousClock.now
    let divergence = try await DivergenceSearch.run(left, right, signatures: NodeFile.signatures, options: options)
    let tables = options.isDeep && divergence.verdict == .equal ? try await HistoryComparison(left, right) : nil
    let milliseconds = Int((ContinuousClock.now - start) / .milliseconds(1))
    let found = try await findings(left) + findings(right)
    let damaged = try await damaged(found, divergence)
    var instruments: [NamedInstrument] = []
    if case .instruments(let named) = try await left.ask(.instruments) { instruments = named }
    var report = DiffReport(
      divergence: divergence, left: left.label, right: right.label, text: EntryText(instruments),
      milliseconds: milliseconds)
    if let tables { report.note(tables) }
    report.note(found, damaged)
    return report
  }

  private func findings(_ source: any ReplicaSource) async throws -> [(node: String, finding: NodeFinding)] {
    guard let node = source as? NodeSource else { return [] }
    return try await node.findings().map { (node.label, $0) }
  }

  /// The batch that each node has repaired last, before and after its repair.
  private func damaged(
    _ found: [(node: String, finding: NodeFinding)], _ divergence: Divergence
  ) async throws -> [DiffReport.Damaged] {
    var damaged: [DiffReport.Damaged] = []
    for source in [left, right] {
      guard let finding = found.last(where: { $0.node == source.label })?.finding, finding.isOfLog, !finding.isOpen,
        let dot = Dot(finding.entry),
        case .damaged(let was) = try await source.ask(.damaged(dot.origin, sequence: dot.sequence)),
        case .batch(let now) = try await source.ask(.batch(dot.origin, sequence: dot.sequence))
      else { continue }
      func checked(_ batch: StoredBatch?) -> Divergence.CheckedBatch? {
        batch.map {
          Divergence.CheckedBatch(checking: $0, of: dot.origin, cluster: divergence.left.cluster, NodeFile.signatures)
        }
      }
      damaged.append(DiffReport.Damaged(node: source.label, dot: dot, was: checked(was), now: checked(now)))
    }
    return damaged
  }
}
