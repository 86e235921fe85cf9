import CommandSupport
import Inspect
import Reports
import RialtoClient

/// Finds the wrong side of each difference: by a signature or a directory's replay, by the majority, by a node's own
/// finding, or else by replaying the logs of both nodes.
extension ClusterDiff {
  mutating func inspect() async -> ClusterVerdict.Inspection {
    let differing = pairs.indices.filter { pairs[$0].report?.searchVerdict == .divergent }
    let majority = majority
    for index in differing where pairs[index].report?.isCulpritProven == false {
      let sides = (majority.contains(pairs[index].left), majority.contains(pairs[index].right))
      pairs[index].report?.blame(sides.0 == sides.1 ? nil : sides.0 ? .right : .left)
    }
    var doubt: String?
    for index in differing where isUnexplained(pairs[index]) {
      do {
        let side = try await culprit(in: pairs[index])
        pairs[index].report?.blame(side)
      } catch {
        doubt = "\(error)"
      }
    }
    let undecided = differing.map { pairs[$0] }.filter(isUnexplained)
    let blamed = differing.compactMap { pairs[$0].report }.first { $0.culprit != nil }
    var inspection = (blamed ?? undecided.first?.report)?.inspection(doubt: doubt) ?? ClusterVerdict.Inspection()
    inspection.wrong = wrong
    inspection.undecided = names { index in undecided.contains { $0.left == index || $0.right == index } }
    let reporting = pairs.flatMap { $0.report?.reporting ?? [] }
    let faulty = inspection.wrong + inspection.undecided + reporting
    inspection.agreeing = names(where: isCompared).filter { !faulty.contains($0) }
    let available = participants.count { $0.source != nil }
    inspection.notCompared = names { participants[$0].source == nil || available > 1 && !isCompared($0) }
    if pairs.contains(where: { $0.report?.divergence.left.cluster != $0.report?.divergence.right.cluster }) {
      inspection.next = "name replicas of one cluster"
    }
    return inspection
  }

  private func names(where isIncluded: (Int) -> Bool) -> [String] {
    participants.indices.filter(isIncluded).map { participants[$0].name }
  }

  private func isCompared(_ index: Int) -> Bool {
    pairs.contains {
      ($0.left == index || $0.right == index) && $0.report?.searchVerdict ?? .undetermined != .undetermined
    }
  }

  private var wrong: [String] {
    let culprits = pairs.compactMap(\.report).filter { $0.searchVerdict == .divergent }.compactMap(\.culprit)
    return Array(Set(culprits)).sorted(byName: \.self)
  }

  private func isUnexplained(_ pair: Pair) -> Bool {
    let wrong = wrong
    return pair.report?.culprit == nil && ![pair.left, pair.right].contains { wrong.contains(participants[$0].name) }
  }

  /// Equal replicas that are more than half of those compared; empty if there are none.
  private var majority: [Int] {
    let compared = participants.indices.count(where: isCompared)
    let groups = participants.indices.map { head in
      [head] + pairs.filter { $0.left == head && $0.report?.searchVerdict == .equal }.map(\.right)
    }
    return groups.first { $0.count > 1 && 2 * $0.count > compared } ?? []
  }

  /// - Throws: why neither side can be blamed.
  private func culprit(in pair: Pair) async throws -> Divergence.Culprit? {
    guard let report = pair.report else { return nil }
    let reporting = Set(report.reporting)
    if reporting.count == 1 { return reporting.contains(report.left) ? .left : .right }
    guard report.tables.isEmpty, report.divergence.entry == nil,
      let left = participants[pair.left].source as? NodeSource,
      let right = participants[pair.right].source as? NodeSource
    else { return nil }
    let checks = [left, right].map { node in
      LogReplayCheck(node, report.divergence) { try await node.log(after: $0) }
    }
    let passed: [Bool]
    do { passed = try await checks.mapAtOnce { try await $0.passes() } } catch {
      throw SearchError("their logs cannot be replayed: \(error)")
    }
    guard passed[0] != passed[1] else {
      throw SearchError("\(passed[0] ? "each" : "neither") matches a replay of its log")
    }
    return passed[0] ? .right : .left
  }
}
