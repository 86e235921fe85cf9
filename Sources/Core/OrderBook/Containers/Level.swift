/// A price level: the queue of orders at one price. It takes 32 bytes, which are all zero if it has no orders.
struct Level {
  private var sumLow: UInt64 = 0
  /// The first order in the low half, the last one in the high half: one word.
  private var ends: UInt64 = 0
  /// Both parts of the sum, the count and the level's hidden lots, added up. It follows each change by its difference.
  private var checksum: UInt64 = 0
  private var sumHigh: UInt32 = 0
  var count: UInt32 = 0

  /// Sum of the open quantities, hidden parts included, in 96 bits: 2^32 orders of 2^62 lots fit. Only injected faults
  /// set it.
  var total: UInt128 {
    @inline(__always) get { UInt128(sumHigh) &<< 64 | UInt128(sumLow) }
    set {
      sumLow = UInt64(truncatingIfNeeded: newValue)
      sumHigh = UInt32(truncatingIfNeeded: newValue &>> 64)
    }
  }

  func isSound(hiddenLots: UInt128) -> Bool {
    checksum == sumLow &+ UInt64(sumHigh) &+ UInt64(count) &+ Self.checksum(of: hiddenLots)
  }

  mutating func noteHiddenLots(from before: UInt128, to after: UInt128) {
    checksum &+= Self.checksum(of: after) &- Self.checksum(of: before)
  }

  private static func checksum(of lots: UInt128) -> UInt64 {
    UInt64(truncatingIfNeeded: lots) &+ UInt64(truncatingIfNeeded: lots &>> 64)
  }

  var head: UInt32 {
    @inline(__always) get { UInt32(truncatingIfNeeded: ends) }
    set { ends = ends & ~0xFFFF_FFFF | UInt64(newValue) }
  }
  var tail: UInt32 {
    @inline(__always) get { UInt32(truncatingIfNeeded: ends &>> 32) }
    set { ends = ends & 0xFFFF_FFFF | UInt64(newValue) &<< 32 }
  }

  @inline(__always) mutating func add(_ lots: Int64, orders: UInt32 = 0) {
    let (low, carries) = sumLow.addingReportingOverflow(UInt64(bitPattern: lots))
    sumLow = low
    sumHigh &+= carries ? 1 : 0
    count &+= orders
    checksum &+= UInt64(bitPattern: lots) &+ UInt64(orders) &+ (carries ? 1 : 0)
  }

  @inline(__always) mutating func subtract(_ lots: Int64, orders: UInt32 = 0) {
    let (low, borrows) = sumLow.subtractingReportingOverflow(UInt64(bitPattern: lots))
    sumLow = low
    sumHigh &-= borrows ? 1 : 0
    count &-= orders
    checksum &-= UInt64(bitPattern: lots) &+ UInt64(orders) &+ (borrows ? 1 : 0)
  }

  /// An order of `lots` joins the others at the tail.
  /// - Returns: the order that was the tail before.
  @inline(__always) mutating func append(_ slot: UInt32, _ lots: Int64) -> UInt32 {
    let before = tail
    tail = slot
    add(lots, orders: 1)
    return before
  }

  /// The order leaves that had these neighbours, of which there is one at least.
  @inline(__always) mutating func remove(_ slot: UInt32, _ lots: Int64, previous: UInt32, next: UInt32) {
    // Computed, not branched on: nobody can predict where in its queue the next order is that leaves.
    let headChange = UInt64(slot ^ next) & Self.ones(ifNone: previous)
    let tailChange = UInt64(slot ^ previous) & Self.ones(ifNone: next)
    ends ^= headChange | tailChange &<< 32
    subtract(lots, orders: 1)
  }

  /// All bits if a link names nobody, else none. Compilers make a branch of anything that looks like a condition.
  @inline(__always) private static func ones(ifNone link: UInt32) -> UInt64 {
    UInt64(bitPattern: (Int64(link) &- 1) &>> 63)
  }

  // A level that gets its first order, or loses its last, is written and not read: no cache may hold it.

  @inline(__always) mutating func start(_ slot: UInt32, _ lots: Int64) {
    sumLow = UInt64(bitPattern: lots)
    ends = UInt64(slot) &<< 32 | UInt64(slot)
    checksum = UInt64(bitPattern: lots) &+ 1
    sumHigh = 0
    count = 1
  }

  @inline(__always) mutating func clear() { self = Level() }
}

/// A price level's flags for each side. These are the bits for bids; each bit for asks is one position higher.
enum LevelMark {
  /// Its hash is out of date.
  static let dirty: UInt32 = 1
  /// It changed since the last `takeChangedLevels`.
  static let changed: UInt32 = 4
  /// Orders of this side rest in it.
  static let occupied: UInt32 = 16

  @inline(__always) static func of(_ mark: UInt32, _ side: Side) -> UInt32 { mark &<< UInt32(side.rawValue) }
  @inline(__always) static func ofBoth(_ mark: UInt32) -> UInt32 { mark | mark &<< 1 }
}
