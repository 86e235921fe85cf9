import EventLog
import Oracle
import Primitives
import Replica

/// Checks the matching engine against `Oracle`, a naive reference implementation of the matching rules.
///
/// The oracle replays each final entry, and must derive the same events as the node. At the end of the run it also
/// replays one node's tentative entries, and must arrive at the same book as that node.
struct ShadowChecker: Checker {
  let name = "shadow"
  private var oracle = Oracle()

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    let expected = oracle.apply(item.entry.command, at: item.dot, stamp: item.entry.stamp)
    guard expected != item.events else { return nil }
    return "\(item.dot) (\(item.entry.payload)) gives \(item.events), the oracle says \(expected)"
  }

  /// The book of the final entries with those that are still tentative on top.
  mutating func end(_ world: Simulation) -> String? {
    guard let reference = world.nodes.first(where: { $0.process != nil }), let process = reference.process else {
      return nil
    }
    var tentative: [AppliedRun.Item] = []
    for (index, held) in process.replica.status.vector.sequences.enumerated() {
      var dot = Dot(origin: OriginIndex(UInt32(index)), sequence: held)
      while dot.sequence > 0, !process.replica.isFinal(dot), let entry = process.replica.entry(dot) {
        tentative.append(AppliedRun.Item(dot: dot, entry: entry, eventsEnd: 0))
        dot.sequence -= 1
      }
    }
    var rest = oracle
    for item in tentative.sorted(by: { $0.key < $1.key }) where item.key > world.history.entries.last?.key ?? .zero {
      _ = rest.apply(item.entry.command, at: item.dot, stamp: item.entry.stamp)
    }
    let expected = rest.bookHash()
    let found = process.replica.bookHash()
    return found == expected
      ? nil : "\(reference.name) ends with book \(found.prefix(12)), the oracle with \(expected.prefix(12))"
  }
}
