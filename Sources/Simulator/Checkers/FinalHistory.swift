import EventLog
import OrderBook
import Primitives

/// A final entry with its events.
package struct FinalEntry {
  var dot: Dot
  var entry: Entry
  var events: [EngineEvent]
  var key: OrderKey { OrderKey(stamp: entry.stamp, origin: dot.origin) }

  /// Why the entry had no effect; nil if it had one.
  var rejection: RejectCause? {
    for case .rejected(dot, let reason, _) in events { return reason }
    return nil
  }
}

/// All final entries in order, each as the first node to get that far reported it.
///
/// Every node reports what becomes final, and reports it again after a restart or a rebuild. All reports must agree.
struct FinalHistory {
  private(set) var entries: [FinalEntry] = []
  /// How many entries each node has reported.
  private var reported: [Int]

  init(nodes: Int) { reported = Array(repeating: 0, count: nodes) }

  /// A node does not report the entries that its snapshot covers.
  mutating func started(_ node: SimulatedNode) {
    reported[node.index] = Int(node.process?.replica.restoredEntries ?? 0)
  }

  /// Appends the new entries of a run and compares the others. Ignores a node while its book is damaged.
  /// - Returns: the first disagreement.
  mutating func take(_ run: AppliedRun, from node: SimulatedNode) -> String? {
    let start = run.rewind.map { Int($0.entries) } ?? reported[node.index]
    reported[node.index] = start + run.items.count
    guard !node.tellsLies, start <= entries.count else { return nil }
    for (index, item) in run.items.enumerated() {
      let events = run.events(at: index)
      guard start + index < entries.count else {
        if let last = entries.last, item.key <= last.key {
          return "\(node.name) made \(item.dot) final after \(last.dot), which is later"
        }
        entries.append(FinalEntry(dot: item.dot, entry: item.entry, events: Array(events)))
        continue
      }
      let known = entries[start + index]
      if known.key != item.key || known.dot != item.dot {
        return "\(node.name) has \(item.dot) (\(item.key)) as final entry \(start + index + 1), another node had "
          + "\(known.dot) (\(known.key))"
      }
      if !known.events.elementsEqual(events) {
        return "\(node.name) derives other events from \(item.dot) than another node did: \(Array(events))"
      }
    }
    return nil
  }
}
