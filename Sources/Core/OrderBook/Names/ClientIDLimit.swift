import Primitives

/// The number of client order ids that the deduplication window can hold.
///
/// The same limit applies to cancels that arrived before their orders and wait for them.
struct ClientIDLimit: Checksummed {
  var recordsMax: UInt64
  /// Records with a lower ordinal are forgotten for good: a higher limit does not bring them back.
  var floor: UInt64 = 0
  /// When an operator set it last; nil if none has. Only then is it part of the book hash.
  var setSecond: UInt64?

  /// The ordinal of the oldest record that there is room for, when `total` have been made.
  @inline(__always) func oldest(of total: UInt64) -> UInt64 { max(floor, total &- min(total, recordsMax)) }
}

/// The count, capacity and retention time of the client order ids that a book remembers.
///
/// Older ids that are remembered only because their orders are still open do not count.
package struct RememberedIDs: Hashable, Sendable {
  /// The limits that the book accepts. At the highest one, ids take up to 700 MB of a snapshot.
  package static let limits: ClosedRange<UInt64> = 1...10_000_000

  package let count: UInt64
  package let countMax: UInt64
  /// Every id that is younger than this is remembered: the whole window, unless there was no room.
  package let seconds: UInt64
}

/// Setting the limit.
extension MatchingEngine {
  /// A lower limit drops the oldest ids and tombstones at once.
  /// - Complexity: O(records that it drops).
  mutating func applyLimit(_ count: UInt64, _ dot: Dot, _ tape: inout EventTape) {
    guard RememberedIDs.limits.contains(count) else { return tape.refuse(dot, .invalidQuantity) }
    formerLimits.append(ids.limit)
    undoLog.push(UndoRecord(.limited, slot: 0))
    ids.limit = ClientIDLimit(recordsMax: count, floor: ids.limit.oldest(of: ids.total), setSecond: second)
    keepDroppedNames()
    dropTombstones(leaving: tombstonesMax)
    tape.append(.done(entry: dot))
  }

  /// Whether an operator has set the limit.
  package var hasSetIDLimit: Bool { ids.limit.setSecond != nil }

  /// - Parameter stamp: the current time, since an idle book's own clock does not advance.
  /// - Complexity: O(log ids).
  package func rememberedIDs(asOf stamp: Stamp) -> RememberedIDs {
    let now = max(second, stamp.second)
    let (start, limit) = (ids.windowStart(at: now), ids.limit)
    let isFull = ids.total - start == limit.recordsMax
    let wasFull = start == limit.floor && limit.setSecond.map { $0 + ClientIDIndex.windowSeconds >= now } ?? false
    var seconds = ClientIDIndex.windowSeconds
    if isFull || wasFull, start > 0, start < ids.total { seconds = now - ids[ids.record(at: start)].second }
    return RememberedIDs(count: ids.total - start, countMax: limit.recordsMax, seconds: seconds)
  }
}
