import EventLog
import OrderBook
import Primitives
import Replica

/// A final entry with its events.
package struct FinalEntry {
  var dot: Dot
  var entry: Entry
  var events: [EngineEvent]
  /// For the entry of a list: its orders.
  var listed: [(dot: Dot, order: Order)] = []
  /// For the new order of a replacement: the first of the two entries.
  var replacing: (dot: Dot, replacement: Replacement)?
  var key: OrderKey { OrderKey(stamp: entry.stamp, origin: dot.origin) }

  var fillCount: UInt64 { UInt64(events.count { if case .filled = $0 { true } else { false } }) }

  /// Why the entry had no effect; nil if it had one.
  var rejection: RejectCause? { rejection(of: dot) }

  func rejection(of entry: Dot) -> RejectCause? {
    for case .rejected(entry, let reason, _) in events { return reason }
    return nil
  }

  /// The events without the outcome of a replacement's first entry, so that a rejected replacement counts once.
  var countedEvents: [EngineEvent] {
    guard let first = replacing?.dot else { return events }
    return events.filter { $0.subjects.first != first }
  }

  /// Whether it is the entry of a list, or one of the orders before that.
  var isPartOfList: Bool {
    switch entry.command {
    case .order(let order)?: order.protection.listKind != nil
    case .list?: true
    default: false
    }
  }

  /// The orders that this entry asks the book to place. The entry of a list does so for all its orders.
  var placed: [(dot: Dot, order: Order)] {
    if case .order(let order)? = entry.command, order.protection.listKind == nil { [(dot, order)] } else { listed }
  }

  /// Nil unless this entry has given an order a new client order id.
  var renaming: (order: Dot, amend: Amend)? {
    guard case .amend(let amend)? = entry.command, amend.renames else { return nil }
    for case .amended(let order, dot, _, _, _) in events { return (order, amend) }
    return nil
  }

  /// Nil unless this entry places the order.
  func order(_ dot: Dot) -> Order? { placed.first { $0.dot == dot }?.order }
}

/// The cluster's sequence of final entries. Each entry is recorded as the first node that finalised it reported it.
///
/// Every node reports the entries that become final, and reports them again after a restart or a rebuild. Each report
/// must match this sequence: the same entries, in the order of their sort keys, with the same events.
struct FinalHistory {
  private(set) var entries: [FinalEntry] = []
  /// How many entries each node has reported.
  private(set) var reported: [Int]
  /// Orders that wait for the entry of their list.
  private var unlisted: [(dot: Dot, order: Order)] = []
  /// Replacements that wait for their new order.
  private var undecided: [(dot: Dot, replacement: Replacement)] = []

  init(nodes: Int) { reported = Array(repeating: 0, count: nodes) }

  var fillCount: UInt64 { entries.reduce(0) { $0 + $1.fillCount } }

  /// A restore has lost the later entries, or makes them final again, perhaps with other events.
  mutating func forget(after stamp: Stamp) { entries.removeAll { $0.entry.stamp > stamp } }

  /// A node does not report the entries that its snapshot covers.
  mutating func started(_ node: SimulatedNode) {
    reported[node.index] = Int(node.process?.replica.restoredEntries ?? 0)
  }

  /// Appends the new entries of a run and compares the others. Ignores a node while its book is damaged.
  /// - Returns: the first disagreement.
  mutating func record(_ run: AppliedRun, from node: SimulatedNode) -> String? {
    let start = run.rewind.map { Int($0.entries) } ?? reported[node.index]
    reported[node.index] = start + run.items.count
    guard !node.tellsLies, start <= entries.count else { return nil }
    for (index, item) in run.items.enumerated() {
      let events = run.events(at: index)
      guard start + index < entries.count else {
        if let last = entries.last, item.key <= last.key {
          return "\(node.name) made \(item.dot) final after \(last.dot), which is later"
        }
        append(FinalEntry(dot: item.dot, entry: item.entry, events: Array(events)))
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

  private mutating func append(_ item: FinalEntry) {
    var item = item
    if case .list? = item.entry.command {
      item.listed = unlisted.filter { $0.dot.origin == item.dot.origin }
      unlisted.removeAll { $0.dot.origin == item.dot.origin }
    } else if case .order(let order)? = item.entry.command, item.isPartOfList {
      unlisted.append((item.dot, order))
    }
    if let index = undecided.firstIndex(where: { $0.dot.origin == item.dot.origin }) {
      let first = undecided.remove(at: index)
      if case .order? = item.entry.command { item.replacing = first }
    }
    if case .replace(let replacement)? = item.entry.command { undecided.append((item.dot, replacement)) }
    entries.append(item)
  }
}

extension Simulation {
  /// Reads a node's final book; nil unless that is sound and has the newest final entry.
  func readNewestFinalBook<Value>(of node: SimulatedNode, _ read: (inout MatchingEngine) -> Value) -> Value? {
    guard let process = node.process, let newest = history.entries.last?.key, node.damage == nil, !node.isLiar,
      process.replica.healthState.serves, process.replica.newestFinalStamp == newest.stamp
    else { return nil }
    return process.replica.withFinalBook { $0.newestKey == newest ? read(&$0) : nil }
  }
}
