/// The kind of change that an `UndoRecord` reverts. The cases are numbered consecutively.
enum UndoKind: UInt8 {
  /// An order left its level, or a stop those that wait. slot: the order, whose links still name its neighbours.
  case removed = 0
  /// One entry was applied, and all it did was to take an order out of its level. slot: the order, as for `removed`;
  /// payload and old: as for `applied`.
  case cancelled = 1
  /// One entry was applied, and all it did was to move an order to the tail of a level, in another slot. slot: the one
  /// that it had, as for `removed`; payload and old: as for `applied`.
  case replaced = 2
  /// The second of the book's clock changed. old: the second before.
  case clock = 3
  /// A name was taken by the newest record. slot: the record; old: the record that it hides, or none.
  case identified = 4
  /// A record left one of the `NameLists`. slot: the record, whose links still name its neighbours.
  case lifted = 5
  /// One entry was applied. payload: origin of the previous sort key; old: its timestamp.
  case applied = 6
  /// One entry was applied, and all it did was to put an order at the tail of a level. slot: the order; payload and
  /// old: as for `applied`.
  case placed = 7
  /// An order entered a level, or those that wait, at the tail. slot: the order.
  case inserted = 8
  /// A resting order traded in part. slot: the order; old: lots.
  case filled = 9
  /// An order's open quantity was lowered. slot: the order; old: lots.
  case reduced = 10
  /// slot: the book; old: last trade price before.
  case lastTrade = 11
  /// A record entered one of the `NameLists`. slot: the record.
  case laid = 12
  /// The newest book was defined. slot: the book.
  case defined = 13
  /// An iceberg's visible quantity changed. slot: the order; old: visible lots before.
  case shown = 14
  /// An order went from the head of its level's queue to the tail. slot: the order.
  case requeued = 15
  /// The low or high word of a free balance changed. slot: the balance; old: the word before.
  case freeLow = 16
  case freeHigh = 17
  /// The newest transfer was recorded.
  case transferred = 18
  /// The newest asset was named.
  case assetAdded = 19
  /// An instrument changed. slot: its listing before, among the former ones; old: the book.
  case relisted = 20
  /// A cancel-after was set, or taken out. slot: its deadline.
  case armed = 21
  case disarmed = 22
  /// The limit of client order ids was set. The one before is the newest of the former ones.
  case limited = 23
  /// Protocol version 4 was adopted.
  case adopted = 24
  /// An account's terms changed. slot: those before, among the former ones; old: the account.
  case termsChanged = 25
  /// `lostBeforeSecond` rose. old: its value before.
  case lost = 26
  /// A trade moved an extreme. slot: its group; old: its price before; payload: twice the book, plus the side.
  case extremeMoved = 27
  /// Two groups of trailing stops became one. slot: the one that is no root any more; payload: as above.
  case merged = 28
  /// A leg's `sharesLock` changed. slot: the order; old: 1 if it was set.
  case lockShared = 29
  /// A place of `pendingEntries` changed. old: the place; slot: the entry that left it, among the former ones, or
  /// none; payload: 1 if an entry came.
  case pending = 30
  /// An amend gave an order a new client order id. slot: its second record before, or none; old: the order; payload: 1
  /// if it had no terms.
  case renamed = 31
  /// Protocol version 5 was adopted.
  case budgeted = 32
  /// A book's `Turns` changed. slot: those before, among the former ones; old: the book.
  case turned = 33
  /// The newest `IncidentRecord` was added.
  case incident = 34
  /// Protocol version 6 was adopted.
  case version6 = 35
  /// The oldest remembered transfer was forgotten. old: how many are forgotten now.
  case forgot = 36
  /// The `TransferRetention` changed. The one before is the newest of the former ones.
  case retention = 37
  /// Protocol version 7 was adopted.
  case version7 = 38
  /// Protocol version 8 was adopted.
  case version8 = 39
}

/// A 16-byte record that reverts one change to the book.
struct UndoRecord {
  /// Kind in the low byte, then `extras`, `releases` and `other`, then 21 bits of payload.
  @inline(__always) var tag: UInt32 { UInt32(truncatingIfNeeded: head) }
  @inline(__always) var slot: UInt32 { UInt32(truncatingIfNeeded: head &>> 32) }
  /// Tag and slot, written as one word.
  private let head: UInt64
  let old: UInt64

  // Settling visits millions of records, so each property that it tests is one bit of the tag.

  /// On a record that releases an order: the order has a name or terms, which are released with it.
  static let extras: UInt32 = 1 << 8
  private static let releasesBit: UInt32 = 9
  /// There is more to it when it is settled.
  static let other: UInt32 = 1 << 10

  @inline(__always) init(_ kind: UndoKind, slot: UInt32, old: UInt64 = 0, payload: UInt32 = 0, hasExtras: Bool = false)
  {
    let tag = UInt32(kind.rawValue) | Self.marks(kind) | payload &<< 11 | (hasExtras ? Self.extras : 0)
    head = UInt64(slot) &<< 32 | UInt64(tag)
    self.old = old
  }

  @inline(__always) private static func marks(_ kind: UndoKind) -> UInt32 {
    switch kind {
    case .removed, .cancelled, .replaced: 1 << releasesBit
    case .clock, .identified, .lifted, .relisted, .disarmed, .limited, .termsChanged, .pending, .renamed, .adopted,
      .turned, .forgot, .retention:
      other
    case .applied, .placed, .inserted, .filled, .reduced, .lastTrade, .laid, .defined, .shown, .requeued,
      .freeLow, .freeHigh, .transferred, .assetAdded, .armed, .budgeted, .lost, .extremeMoved, .merged, .lockShared,
      .incident, .version6, .version7, .version8:
      0
    }
  }

  @inline(__always) var kind: UndoKind {
    // With this many kinds, `init(rawValue:)` is a function call. The cast is safe: the byte was a kind's raw value.
    unsafeBitCast(UInt8(truncatingIfNeeded: tag), to: UndoKind.self)
  }
  @inline(__always) var payload: UInt32 { tag &>> 11 }
  /// 1 if an order's slot is let go when it is settled, else 0.
  @inline(__always) var releasedOrders: UInt32 { tag &>> Self.releasesBit & 1 }
}

/// The undo records of all changes that may still be rolled back, addressed by absolute position.
///
/// It is a ring buffer in raw memory, which doubles when it is full.
struct UndoLog: ~Copyable {
  /// A larger ring shrinks to this, 16 MiB, once it is nearly empty.
  static var keptMax: UInt64 { 1 << 20 }

  // Unchecked: a masked position cannot lie outside.
  private var ring = Slab<UndoRecord>(capacity: 1 << 9)
  private var mask: UInt64 = 1 << 9 - 1
  /// Position at which the ring has to grow.
  private var full: UInt64 = 1 << 9
  private(set) var start: UInt64 = 0
  private(set) var end: UInt64 = 0

  /// - Complexity: O(1); O(kept records) when the ring doubles.
  @inline(__always) mutating func push(_ record: UndoRecord) {
    if !hasRoom { resize(to: 2 &* capacity) }
    put(record)
  }

  var capacity: UInt64 { mask &+ 1 }

  /// Is there room for two more records?
  @inline(__always) var hasRoom: Bool { end &+ 1 < full }

  /// - Precondition: `hasRoom`, before this record or the one ahead of it.
  @inline(__always) mutating func put(_ record: UndoRecord) {
    ring.address(covered: Int(truncatingIfNeeded: end & mask)).pointee = record
    end &+= 1
  }

  /// - Precondition: one is kept.
  @inline(__always) mutating func pop() -> UndoRecord {
    precondition(end > start, "nothing left to undo")
    end &-= 1
    return self[end]
  }

  @inline(__always) subscript(position: UInt64) -> UndoRecord {
    ring.address(covered: Int(truncatingIfNeeded: position & mask)).pointee
  }

  /// Lets the oldest records go, up to a position.
  @inline(__always) mutating func settle(through position: UInt64) {
    precondition(position <= end, "nothing left to settle")
    start = max(start, position)
    full = start &+ mask &+ 1
    if mask >= Self.keptMax, end &- start < Self.keptMax / 16 { resize(to: Self.keptMax) }
  }

  @inline(never) private mutating func resize(to capacity: UInt64) {
    var other = Slab<UndoRecord>(capacity: Int(capacity))
    for position in start..<end { other[Int(position & (capacity - 1))] = self[position] }
    ring = other
    mask = capacity - 1
    full = start &+ mask &+ 1
  }
}
