import DequeModule
import OrderBook
import Primitives
import Resources

/// A buffer of the newest final entries of all accounts. A subscription that fails over from another node resumes from
/// this buffer.
struct RecentEntries<Entry> {
  static var millisecondsMax: UInt64 { 30_000 }
  /// Above this rate nothing is kept: it would cost throughput, and be overwritten before a client has moved.
  static var entriesPerSecondMax: UInt64 { 32_768 }

  private struct Kept {
    let account: AccountID
    let number: UInt64
    let stamp: Stamp
    let events: Int
    /// The place of the account's entry before it.
    let previous: Int?
  }

  private let eventsMax: Int
  private var kept: Deque<Kept> = []
  /// One for each element of `kept`. They are stored separately, so checking the oldest touches none of their memory.
  private var entries: Deque<Entry> = []
  private var events = 0
  /// Places count from the first entry that was ever kept.
  private var firstPlace = 0
  private var newest: [AccountID: Int] = [:]
  /// Nothing is lacking after the final entry with this number; nil while nothing is kept.
  private var start: UInt64?
  /// The current second by entry timestamps, and the number of final entries in it and in the second before.
  private var load = (second: UInt64(0), entries: UInt64(0), before: UInt64(0))

  init(eventsMax: Int = ControlGroup.own.fit(65_536, unitBytes: 512, parts: 32)) { self.eventsMax = eventsMax }

  /// The `room` for the read model's next run of entries.
  var room: Int { max(load.entries, load.before) > Self.entriesPerSecondMax ? 0 : eventsMax }

  /// Begins a run of final entries.
  /// - Parameters:
  ///   - numbers: from that of the entry before it to that of its last one.
  ///   - isWhole: `add` will get all of its entries.
  mutating func beginRun(_ numbers: ClosedRange<UInt64>, at stamp: Stamp, isWhole: Bool) {
    let second = stamp.milliseconds / 1_000
    if second != load.second { load = (second, 0, second == load.second + 1 ? load.entries : 0) }
    load.entries += numbers.upperBound - numbers.lowerBound
    if isWhole { start = start ?? numbers.lowerBound } else { forget() }
    // At this rate the queues will fill. Growing by steps would touch twice as much fresh memory.
    if isWhole, load.before * Self.millisecondsMax / 1_000 >= eventsMax {
      kept.reserveCapacity(eventsMax + 1)
      entries.reserveCapacity(eventsMax + 1)
    }
  }

  mutating func add(_ entry: Entry, of account: AccountID, number: UInt64, stamp: Stamp, events count: Int) {
    guard start != nil else { return }
    let previous = newest.updateValue(firstPlace + kept.count, forKey: account)
    kept.append(Kept(account: account, number: number, stamp: stamp, events: count, previous: previous))
    entries.append(entry)
    events += count
    while let oldest = kept.first,
      events > eventsMax || oldest.stamp.milliseconds + Self.millisecondsMax < stamp.milliseconds
    {
      if newest[oldest.account] == firstPlace { newest[oldest.account] = nil }
      kept.removeFirst()
      entries.removeFirst()
      (start, events, firstPlace) = (oldest.number, events - oldest.events, firstPlace + 1)
    }
  }

  mutating func forget() {
    if start != nil { (kept, entries, events, newest, start) = ([], [], 0, [:], nil) }
  }

  /// Whether `entries` has an answer.
  func hasAll(after number: UInt64, end: UInt64) -> Bool { start ?? end <= number && number <= end }

  /// An account's entries after the final entry with this number, oldest first.
  /// - Parameter end: the number of this node's last final entry.
  /// - Returns: nil if some may be lacking, or if this node has not come so far.
  func entries(of account: AccountID, after number: UInt64, end: UInt64) -> [Entry]? {
    guard hasAll(after: number, end: end) else { return nil }
    var (found, next): ([Entry], Int?) = ([], newest[account])
    while let index = next, index >= firstPlace, kept[index - firstPlace].number > number {
      found.append(entries[index - firstPlace])
      next = kept[index - firstPlace].previous
    }
    return found.reversed()
  }
}
