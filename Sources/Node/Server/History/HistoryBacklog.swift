import EventLog
import Primitives

/// The queue of final entries that may not be in the history tables yet.
///
/// They are kept in memory up to a limit. Beyond the limit the queue is discarded, and the history tables are derived
/// from the log instead.
struct HistoryBacklog: Sendable {
  /// Shorter runs are merged up to this length, so the number of runs does not grow with the number of turns.
  static let mergedItems = 2_048
  /// The same for their events. A merge may copy the whole run, and one entry can have megabytes of them.
  static let mergedWords = 65_536

  /// The limits on entries allow this many words of events per entry, which is what one fill needs.
  static let wordsPerItem = 10

  /// Oldest first; none is empty.
  private(set) var runs: [AppliedRun] = []
  /// The entries of `runs` that count. In a `prefix`, more may follow them.
  private var items = 0
  /// The words of all events in memory.
  private(set) var words = 0
  /// Missing entries through this key are only in the log.
  private(set) var gap: OrderKey?
  /// Whether new final entries are kept.
  private(set) var isKeeping = true

  /// Whether tables that end there need the log.
  func isBehind(_ position: OrderKey) -> Bool { !isKeeping || position < gap ?? .zero }

  /// - Returns: whether the backlog shares the run's memory.
  @discardableResult
  mutating func append(_ run: AppliedRun) -> Bool {
    guard isKeeping, !run.isEmpty else { return false }
    items += run.items.count
    words += run.wordCount
    guard run.items.count < Self.mergedItems, run.wordCount < Self.mergedWords else {
      runs.append(run)
      return true
    }
    if runs.isEmpty || runs[runs.count - 1].items.count + run.items.count > Self.mergedItems
      || runs[runs.count - 1].wordCount >= Self.mergedWords
    {
      runs.append(AppliedRun())
      // At low rates the first run stays short.
      if runs.count > 1 { runs[runs.count - 1].reserve(items: Self.mergedItems) }
    }
    runs[runs.count - 1].append(contentsOf: run)
    return false
  }

  mutating func fallBehind() {
    (runs, items, words, gap) = ([], 0, 0, nil)
    isKeeping = false
  }

  /// Everything through this key is final, and was not kept.
  /// - Parameter keeps: whether later entries are.
  mutating func skip(through final: OrderKey, keeps: Bool) {
    precondition(!isKeeping)
    gap = final
    isKeeping = keeps
  }

  /// Drops the entries that every reader now finds in the history tables.
  /// - Returns: whether the history tables have just passed the gap, and no longer need entries from the log.
  mutating func forget(through position: OrderKey) -> Bool {
    let written = runs.prefix { $0.lastKey ?? .zero <= position }.count
    items -= runs[..<written].reduce(0) { $0 + $1.items.count }
    words -= runs[..<written].reduce(0) { $0 + $1.wordCount }
    runs.removeFirst(written)
    guard gap != nil, !isBehind(position) else { return false }
    gap = nil
    return true
  }

  /// The part that ends at or before a key. It is only for reading.
  func prefix(through key: OrderKey) -> HistoryBacklog {
    var part = self
    part.items -= count(after: key)
    if let gap, gap > key { (part.gap, part.isKeeping) = (key, false) }
    return part
  }

  /// Counts the entries after a position, through the run in which their events reach `wordsMax` words.
  func count(after position: OrderKey, wordsMax: Int) -> Int {
    var (entries, words) = (0, 0)
    for run in runs where words < wordsMax && run.lastKey ?? .zero > position {
      entries += run.items.count - run.first(after: position)
      words += run.wordCount
    }
    return min(entries, count(after: position))
  }

  /// Entries that are kept.
  func count(after position: OrderKey) -> Int {
    var count = items
    for run in runs {
      let first = run.first(after: position)
      count -= first
      if first < run.items.count { break }
    }
    return max(count, 0)
  }
}

extension AppliedRun {
  fileprivate var wordCount: Int { items.last?.eventsEnd ?? 0 }

  /// Place of the first item with a later key.
  fileprivate func first(after position: OrderKey) -> Int {
    items.indices.firstInOrder { items[$0].key > position }
  }
}
