import EventLog
import OrderBook

/// A ring with the events of the newest final entries, from which every final answer about them was derived.
///
/// Each entry has its words, as the `EventTape` packs them, and then their count. So it is read from its end.
struct RecentOutcomes: ~Copyable {
  private let words: UnsafeMutablePointer<UInt64>
  private let capacity: Int
  private var written = 0
  /// Final entries since the beginning of the log.
  private var entries: UInt64 = 0

  /// - Parameter capacity: in words; a power of two.
  init(capacity: Int) {
    precondition(capacity.nonzeroBitCount == 1, "positions are masked")
    self.capacity = capacity
    words = .allocate(capacity: capacity)
  }

  deinit { words.deallocate() }

  /// Forgets all outcomes, because another book or another process has answered for this many entries.
  mutating func restart(afterEntries entries: UInt64) {
    written = 0
    self.entries = entries
  }

  mutating func record(last count: Int, of run: AppliedRun) {
    let items = run.items
    let ring = words
    let mask = capacity - 1
    let first = items.count - count
    var position = written
    run.withEvents(of: items.indices) { events in
      let source = events.words
      var next = first == 0 ? 0 : items[first - 1].eventsEnd
      for index in first..<items.count {
        let start = next
        let end = items[index].eventsEnd
        while next < end {
          ring[position & mask] = source[next]
          position &+= 1
          next &+= 1
        }
        ring[position & mask] = UInt64(truncatingIfNeeded: end &- start)
        position &+= 1
      }
    }
    written = position
    entries += UInt64(count)
  }

  /// The entries that are still whole.
  /// - Complexity: O(capacity).
  func copy() -> FinalOutcomes {
    let kept = (max(0, written - capacity)..<written).map { words[$0 & (capacity - 1)] }
    var ranges: [Range<Int>] = []
    var end = kept.count - 1
    while end >= 0, kept[end] <= end, ranges.count < entries {
      let start = end - Int(kept[end])
      ranges.append(start..<end)
      end = start - 1
    }
    return FinalOutcomes(positions: entries - UInt64(ranges.count)..<entries, words: kept, ranges: ranges.reversed())
  }
}

/// A copy of the `RecentOutcomes`.
struct FinalOutcomes {
  /// The entries' positions among all final entries, from 0.
  let positions: Range<UInt64>
  fileprivate let words: [UInt64]
  fileprivate let ranges: [Range<Int>]

  /// The events of one entry; nil if they equal `others`.
  func events(at position: UInt64, unless others: EngineEvents) -> [EngineEvent]? {
    words.withUnsafeBufferPointer { all in
      let own = UnsafeBufferPointer(rebasing: all[ranges[Int(position - positions.lowerBound)]])
      return own.elementsEqual(others.words) ? nil : Array(EngineEvents(own))
    }
  }
}
