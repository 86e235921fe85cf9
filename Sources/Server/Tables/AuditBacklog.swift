import EventLog
import Primitives

/// Final entries that the tables of orders and fills may lack.
///
/// They are kept in memory up to a limit. Beyond it nothing is kept, and the tables are made from the log.
struct AuditBacklog: Sendable {
  /// Oldest first; none is empty.
  private(set) var runs: [AppliedRun] = []
  private var items = 0
  /// Missing entries through this key are only in the log.
  private(set) var gap: OrderKey?
  /// Whether new final entries are kept.
  private(set) var isKeeping = true

  /// Whether tables that end there need the log.
  func isBehind(_ position: OrderKey) -> Bool { !isKeeping || position < gap ?? .zero }

  mutating func append(_ run: AppliedRun) {
    guard isKeeping, !run.isEmpty else { return }
    runs.append(run)
    items += run.items.count
  }

  mutating func fallBehind() {
    (runs, items, gap) = ([], 0, nil)
    isKeeping = false
  }

  /// Everything through this key is final, and was not kept.
  /// - Parameter keeps: whether later entries are.
  mutating func skip(through final: OrderKey, keeps: Bool) {
    precondition(!isKeeping)
    gap = final
    isKeeping = keeps
  }

  /// Drops the entries that every reader now finds in the tables.
  /// - Returns: whether they need the log no longer.
  mutating func forget(through position: OrderKey) -> Bool {
    let written = runs.prefix { $0.lastKey ?? .zero <= position }
    items -= written.reduce(0) { $0 + $1.items.count }
    runs.removeFirst(written.count)
    guard gap != nil, !isBehind(position) else { return false }
    gap = nil
    return true
  }

  /// The part that ends at or before a key.
  func prefix(through key: OrderKey) -> AuditBacklog {
    var part = self
    while let last = part.runs.last, last.lastKey ?? .zero > key { part.items -= part.runs.removeLast().items.count }
    if let gap, gap > key { (part.gap, part.isKeeping) = (key, false) }
    return part
  }

  /// Entries that are kept.
  func count(after position: OrderKey) -> Int {
    var count = items
    for run in runs {
      let first = run.first(after: position)
      count -= first
      if first < run.items.count { break }
    }
    return count
  }
}

extension AppliedRun {
  /// Place of the first item with a later key.
  fileprivate func first(after position: OrderKey) -> Int {
    items.indices.firstInOrder { items[$0].key > position }
  }
}
