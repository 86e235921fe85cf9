import ArgumentParser
import CommandSupport
import Formats
import Inspect
import RialtoClient

package struct DiffCommand: AsyncParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "diff",
    abstract: "Find the first difference between replicas: checkpoint, entry, fill, level or order.",
    discussion: """
      A and B are addresses of running nodes, or data directories. With --cluster, A is one node, and every other node \
      of its cluster is compared with it.

      Only history that is final on both sides is compared. A replica that lags, or has tentative entries, has not \
      diverged.

      The report names one cause: a missing, extra or altered entry, equivocation (a node signed two versions of its \
      log), or "same log, different book". For a running node the report also lists the node's findings (corruption \
      that it has detected by itself) and their state. After an equivocation it shows both versions of the log.

      Examples:
        rialto diff 127.0.0.1:7001 127.0.0.1:7002
        rialto diff 127.0.0.1:7001 --cluster
        rialto diff data/n1 backup/n1 --json

      Exit codes: 0 equal; 1 divergent; 2 undetermined, which includes --cluster if a member was unreachable and no \
      other member differs.
      """)

  @Argument(help: ArgumentHelp("Addresses of nodes, or data directories.", valueName: "A B")) var replicas: [String]
  @OptionGroup var secret: ClusterSecretOption
  @Flag(help: "Compare every node of the cluster with the first.") var cluster = false
  @Flag(
    help: """
      Recompute everything from stored data, and compare all exported rows. Finds corruption that a running node \
      has not noticed yet; the time grows with the history.
      """)
  var deep = false
  @Option(help: "Member list of the cluster, if a directory has none and its membership never changed.")
  var genesis: String?
  @Flag(help: "Print the result as one JSON object on one line for each pair.") var json = false

  package init() {}

  package func validate() throws {
    guard replicas.count == (cluster ? 1 : 2) else {
      throw ValidationError(cluster ? "with --cluster, name one node" : "name two replicas, or one and --cluster")
    }
  }

  package func review(_ options: inout OptionReview) {
    options.ignores("genesis", if: !replicas.contains(where: DataDirectory.isDirectory), "with running nodes")
    options.ignores("cluster-secret", if: replicas.allSatisfy(DataDirectory.isDirectory), "with directories")
  }

  package func run() async throws {
    var verdicts: [Divergence.Verdict] = []
    let first = try await openReplica(replicas[0], genesis: genesis)
    let (others, missing) = try await others(than: first)
    for other in others { verdicts.append(try await compare(first, other)) }
    for one in missing {
      verdicts.append(.undetermined)
      show(missing: one, first)
    }
    if verdicts.contains(.divergent) { throw ExitCode.notGood }
    if verdicts.contains(.undetermined) { throw ExitCode.couldNot }
  }

  private typealias Missing = (name: String, reason: String)

  private func show(missing one: Missing, _ first: any ReplicaSource) {
    guard json else {
      return Output.errorLine(
        CommandError(
          "\(one.name) was not compared: \(one.reason)",
          advice: "start it, or compare its directory: rialto diff \(first.label) DIR"))
    }
    let line = JSONLine([
      "left": first.label, "right": one.name, "verdict": Divergence.Verdict.undetermined.rawValue,
      "remarks": ["\(one.name) was not compared: \(one.reason)"],
    ])
    Output.result(line.text)
  }

  private func others(than first: any ReplicaSource) async throws -> (found: [any ReplicaSource], missing: [Missing]) {
    guard cluster else { return ([try await openReplica(replicas[1], genesis: genesis)], []) }
    guard let node = first as? NodeSource else {
      throw CommandError("--cluster needs a running node to find the others", advice: "name one by its address")
    }
    var others: [any ReplicaSource] = []
    var missing: [Missing] = []
    for peer in try await node.client.peers() {
      guard let address = Address(peer.address), address.port > 0 else {
        missing.append((peer.name, "\(node.label) does not know where it listens"))
        continue
      }
      do {
        others.append(try await NodeSource(connectingTo: address))
      } catch {
        missing.append((peer.name, "\(error)"))
      }
    }
    for dropped in try await node.client.briefStatus().dropped ?? [] where dropped.name != node.client.welcome.nodeName
    {
      missing.append((dropped.name, "it is down or cut off, and the others have dropped it"))
    }
    guard !others.isEmpty || !missing.isEmpty else { throw CommandError("\(node.label) knows of no other node") }
    return (others, missing)
  }

  private func compare(_ left: any ReplicaSource, _ right: any ReplicaSource) async throws -> Divergence.Verdict {
    let report = try await Comparison(left, right, isDeep: deep).report()
    let sharesLog = report.divergence.left.cluster == report.divergence.right.cluster
    guard !sharesLog || clusterID(left) == clusterID(right) else {
      throw CommandError(
        "\(left.label) and \(right.label) belong to two clusters, because of a restore; neither needs a repair",
        advice: "To see what the restore has lost, compare the last rows of `rialto export` from both.")
    }
    Output.result(asJSON: json, report.json, report.lines)
    return report.divergence.verdict
  }

  private func clusterID(_ source: any ReplicaSource) -> Hash256? {
    (source as? NodeSource)?.client.clusterID ?? (source as? DirectorySource)?.clusterID
  }
}

/// Compares two replicas, and adds the findings that running nodes have detected by themselves.
package struct Comparison {
  private let left: any ReplicaSource
  private let right: any ReplicaSource
  private let isDeep: Bool

  package init(_ left: any ReplicaSource, _ right: any ReplicaSource, isDeep: Bool = false) {
    self.left = left
    self.right = right
    self.isDeep = isDeep
  }

  /// - Throws: `CommandError` if a node ends the connection, as it does when it rebuilds from its log.
  package func report() async throws -> DiffReport {
    var options = DivergenceSearch.Options()
    options.isDeep = isDeep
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
    let tables = isDeep && divergence.verdict == .equal ? try await HistoryComparison(left, right) : nil
    let milliseconds = Int((ContinuousClock.now - start) / .milliseconds(1))
    let found = try await findings(left) + findings(right)
    let damaged = try await damaged(found, divergence)
    var instruments: [NamedInstrument] = []
    if case .instruments(let named) = try await left.ask(.instruments) { instruments = named }
    var report = DiffReport(
      divergence: divergence, left: left.label, right: right.label, text: EntryText(instruments),
      milliseconds: milliseconds)
    report.note(found, damaged, before: before)
    if let tables { report.note(tables) }
    return report
  }

  private func findings(_ source: any ReplicaSource) async throws -> [(node: String, finding: NodeFinding)] {
    guard let node = source as? NodeSource else { return [] }
    return try await node.findings().map { (node.label, $0) }
  }

  /// The damaged batches of the reported findings, before and after their repair.
  private func damaged(
    _ found: [(node: String, finding: NodeFinding)], _ divergence: Divergence
  ) async throws -> [DiffReport.Damaged] {
    var damaged: [DiffReport.Damaged] = []
    for source in [left, right] {
      let own = found.filter { $0.node == source.label }.suffix(DiffReport.findingsMax)
      for (node, finding) in own where finding.isOfLog && !finding.isOpen {
        guard let dot = Dot(finding.entry) else { continue }
        let first = try await source.ask(.damaged(dot.origin, sequence: dot.sequence))
        let second = try await source.ask(.batch(dot.origin, sequence: dot.sequence))
        guard case .damaged(let was) = first, case .batch(let now) = second else { continue }
        func checked(_ batch: StoredBatch?) -> Divergence.CheckedBatch? {
          batch.map {
            Divergence.CheckedBatch(
              checking: $0, of: dot.origin, cluster: divergence.left.cluster, NodeFile.signatures)
          }
        }
        damaged.append(
          DiffReport.Damaged(node: node, finding: finding.number, dot: dot, was: checked(was), now: checked(now)))
      }
    }
    return damaged
  }
}
