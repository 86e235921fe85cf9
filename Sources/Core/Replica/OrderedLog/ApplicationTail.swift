import Primitives

/// One applied entry that is not final.
struct Application: Sendable {
  var key: OrderKey
  var sequence: UInt64
  /// The mark of the undo log before it.
  var mark: UInt64
  /// Tape position before it.
  var tapeStart: UInt64
  /// The sum of the `Effort` of the entries before it.
  var effortStart: Int
  /// The part of its own effort that was for its account.
  var ownEffort: Int
  var dot: Dot { Dot(origin: key.origin, sequence: sequence) }
}

/// The applied entries that are not final, in the order of their keys: a ring in raw memory that doubles when full.
///
/// Every entry passes through it. A `Deque` asks at each step whether it is shared; nobody shares this.
struct ApplicationTail: ~Copyable {
  private var ring: UnsafeMutablePointer<Application>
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
  var first: Application? { isEmpty ? nil : self[0] }

  @inline(__always) subscript(index: Int) -> Application {
    unsafeAddress {
      precondition(UInt(bitPattern: index) < UInt(bitPattern: count), "no such entry is tentative")
      return UnsafePointer(ring + (start &+ index) & mask)
    }
  }

  /// - Complexity: O(1); O(count) when the ring doubles.
  @inline(__always) mutating func append(_ application: Application) {
    if count > mask { widen() }
    (ring + (start &+ count) & mask).initialize(to: application)
    count &+= 1
  }

  /// - Precondition: there are so many, here and below.
  mutating func removeFirst(_ number: Int) {
    precondition(number >= 0 && number <= count, "so many entries are not tentative")
    start = (start + number) & mask
    count -= number
  }

  mutating func removeLast(_ number: Int) {
    precondition(number >= 0 && number <= count, "so many entries are not tentative")
    count -= number
  }

  mutating func removeAll() { count = 0 }

  @inline(never) private mutating func widen() {
    let wider = UnsafeMutablePointer<Application>.allocate(capacity: 2 * (mask + 1))
    for index in 0..<count { (wider + index).initialize(to: self[index]) }
    ring.deallocate()
    ring = wider
    mask = 2 * mask + 1
    start = 0
  }
}
