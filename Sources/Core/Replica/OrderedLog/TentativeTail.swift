import Primitives

/// The record of one entry that is applied to the book but not final, with the positions needed to roll it back.
struct TentativeEntry: Sendable {
  var key: OrderKey
  var sequence: UInt64
  /// The position of the engine's undo log before this entry was applied.
  var mark: UInt64
  /// The position at which this entry's events, such as fills, begin in the event buffer (`OrderedLog.tape`).
  var tapeStart: UInt64
  /// The total estimated CPU cost (`Effort`) of all entries that were applied before this entry.
  var effortStart: Int
  /// The part of this entry's estimated CPU cost (`Effort`) that is charged to the account that sent it. It excludes
  /// work for other accounts, such as triggering their stop orders and expiring their orders.
  var senderEffort: Int
  var dot: Dot { Dot(origin: key.origin, sequence: sequence) }
}

/// A ring buffer of the entries that are applied but not final, in sort-key order. It doubles its capacity when full.
///
/// Every entry passes through this buffer, so it uses raw memory. A `Deque` would make a copy-on-write check on each
/// operation, although the buffer is never shared.
struct TentativeTail: ~Copyable {
  private var ring: UnsafeMutablePointer<TentativeEntry>
  private var mask: Int
  private var start = 0
  private(set) var count = 0

  init(capacity: Int = 1 << 12) {
    precondition(capacity > 0 && capacity & (capacity - 1) == 0, "a ring's capacity is a power of two")
    ring = .allocate(capacity: capacity)
    mask = capacity - 1
  }

  deinit { ring.deallocate() }

  var isEmpty: Bool { count == 0 }
  var first: TentativeEntry? { isEmpty ? nil : self[0] }

  @inline(__always) subscript(index: Int) -> TentativeEntry {
    unsafeAddress {
      precondition(UInt(bitPattern: index) < UInt(bitPattern: count), "no such entry is tentative")
      return UnsafePointer(ring + (start &+ index) & mask)
    }
  }

  /// - Complexity: O(1); O(count) when the ring doubles.
  @inline(__always) mutating func append(_ entry: TentativeEntry) {
    if count > mask { grow() }
    (ring + (start &+ count) & mask).initialize(to: entry)
    count &+= 1
  }

  /// - Precondition: the buffer holds at least `number` entries. The same applies to `removeLast`.
  mutating func removeFirst(_ number: Int) {
    precondition(number >= 0 && number <= count, "fewer entries are tentative")
    start = (start + number) & mask
    count -= number
  }

  mutating func removeLast(_ number: Int) {
    precondition(number >= 0 && number <= count, "fewer entries are tentative")
    count -= number
  }

  mutating func removeAll() { count = 0 }

  @inline(never) private mutating func grow() {
    let wider = UnsafeMutablePointer<TentativeEntry>.allocate(capacity: 2 * (mask + 1))
    for index in 0..<count { (wider + index).initialize(to: self[index]) }
    ring.deallocate()
    ring = wider
    mask = 2 * mask + 1
    start = 0
  }
}
