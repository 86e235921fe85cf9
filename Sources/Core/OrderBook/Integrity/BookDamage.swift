import Primitives

/// Corruption in a book's memory: data that differs from what was hashed, or that is inconsistent with related data.
package struct BookDamage: Hashable, Sendable {
  package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
    /// An order fails its parity, or orders are not those whose hash is kept.
    case orders = 1
    /// A level's count or sum is not that of its orders.
    case sum = 2
    /// A link leads nowhere, or its other end does not lead back.
    case links = 3
    /// An order cannot be found by its id.
    case index = 4
    /// The terms of an order or an account are damaged, or a cancel-after is.
    case terms = 5
    /// A level's kept hash is not that of its blocks.
    case level = 6
    /// An inner node of the kept tree is not that of its children.
    case node = 7
    /// An instrument's kept hash is not that of its fields and sides, or the rules are damaged.
    case book = 8
    /// Client order ids are not those whose hash is kept.
    case names = 9
    /// Tombstones, or an account's own names, are not those whose hash is kept.
    case tombstones = 10
    /// A balance is not the one whose hash is kept.
    case balances = 11
    /// Transfers are not those whose hash is kept.
    case transfers = 12
  }

  package var kind: Kind
  /// Dot of the instrument's definition; none if it is of all.
  package var instrument: Dot
  /// The side of the orders; nil if no side is meant.
  package var side: Side?
  /// For a stop, the trigger price; 0 if no level is meant.
  package var priceTicks: Int64
  /// The orders of the damaged block, or the single damaged order; at most 64. The ids themselves may be corrupted.
  package var orders: [Dot]
  /// Names the item if `kind` does not, since that enum cannot grow.
  package var item = ""
  /// The item fails the check that precedes each use, so the damage cannot have reached any answer.
  package var isGuarded = false

  init(_ kind: Kind, of item: String) {
    self.init(kind)
    self.item = item
  }

  package init(
    _ kind: Kind, instrument: Dot = .none, side: Side? = nil, priceTicks: Int64 = 0, orders: [Dot] = []
  ) {
    self.kind = kind
    self.instrument = instrument
    self.side = side
    self.priceTicks = priceTicks
    self.orders = orders
  }
}

/// The position and progress of a scrub, the incremental self-check of a book's memory.
package struct ScrubCursor: Hashable, Sendable {
  /// A place in `StateParts.all`, and a stage of that part's check.
  var part = 0
  var stage = 0
  /// The item that comes next.
  var place = 0
  /// Within a level, the block that comes next; elsewhere, the item at which the stage ends.
  var inner = 0
  /// `BookHasher.generation` when the level was begun.
  var generation: UInt64 = 0
  /// Blocks of the level so far: a chain that is longer than there are blocks goes in a circle.
  var steps: UInt32 = 0
  /// The check of a long level's links and sums, while it is in progress.
  var walk: LevelWalk?
  package internal(set) var units = 0
  package internal(set) var passes: UInt64 = 0

  package init() {}

  /// Begins a new pass, and discards the progress of the current one.
  package mutating func restart() {
    part = 0
    enter(stage: 0)
    units = 0
  }

  /// Counts a pass over nothing.
  package mutating func skip() {
    restart()
    passes += 1
  }

  mutating func enter(stage next: Int) {
    stage = next
    place = 0
    inner = 0
    walk = nil
  }
}

/// The progress of checking one price level's orders, with their running totals.
struct LevelWalk: Hashable, Sendable {
  /// A longer level is checked in slices.
  static var ordersAtOnce: Int { 16_384 }
  static var ordersPerUnit: Int { 8 }

  /// The orders that the level had at the start.
  var countMax: UInt32
  /// The level's kept hash at the start, if that was current.
  var hash: Hash256?
  /// False once the level may have changed: then the sums say nothing.
  var isExact = true
  var isDone = false
  /// The order that was checked last.
  var slot = noSlot
  var dot = Dot.none
  var count: UInt32 = 0
  var total: UInt128 = 0
  var hidden: UInt128 = 0
}
