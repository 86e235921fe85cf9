import OrderBook
import Primitives
import Replica

/// Final commands respect real-time order: if any client was sent the final result of command A before command B first
/// reached a node, then B does not take effect before A. The two may use different nodes, with any clocks.
///
/// It compares what clients send and receive with the final log, as a linearizability checker does. No search is
/// needed, because the sort keys name the order. A void entry has no effect, so its sort key does not count.
struct RealTimeChecker: Checker {
  let name = "real time"

  /// A command whose final result a client was sent.
  private struct Completed {
    let entry: Dot
    let key: OrderKey
    let atMicroseconds: UInt64
  }

  /// The completed command with the highest sort key.
  private var last: Completed?
  /// The value of `last` when each submission first reached a node. Only looked up, never iterated.
  private var lastAtInvocation: [Int: Completed?] = [:]
  /// The sort keys of accepted entries that have no final report yet. Looked up only.
  private var keyByEntry: [Dot: OrderKey] = [:]
  /// Accepted entries that sort before a command that had completed earlier. They must become void. Looked up only.
  private var mustBecomeVoid: [Dot: (key: OrderKey, violation: String)] = [:]

  mutating func received(submission: Int) {
    if lastAtInvocation[submission] == nil { lastAtInvocation.updateValue(last, forKey: submission) }
  }

  mutating func accepted(submission: Int, _ entries: [Acknowledged], _ world: Simulation) -> String? {
    for entry in entries {
      let key = OrderKey(stamp: entry.stamp, origin: entry.dot.origin)
      keyByEntry[entry.dot] = key
      guard case let earlier?? = lastAtInvocation[submission], key < earlier.key else { continue }
      let violation =
        "\(entry.dot) (\(key)) takes effect before \(earlier.entry) (\(earlier.key)), but was sent after a client "
        + "had the final result of \(earlier.entry) at \(VirtualTime(earlier.atMicroseconds))"
      // A view change can finalise an entry before its author has answered.
      let index = world.history.entries.leadingCount { $0.key < key }
      if index < world.history.entries.count, world.history.entries[index].key == key { return violation }
      mustBecomeVoid[entry.dot] = (key, violation)
    }
    return nil
  }

  mutating func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String? {
    for report in reports where report.isFinal {
      guard let key = keyByEntry.removeValue(forKey: report.entry), !world.views.isVoid(report.entry) else { continue }
      if last.map({ $0.key < key }) ?? true {
        last = Completed(entry: report.entry, key: key, atMicroseconds: world.now)
      }
    }
    return nil
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    mustBecomeVoid[item.dot].flatMap { $0.key == item.key ? $0.violation : nil }
  }
}
