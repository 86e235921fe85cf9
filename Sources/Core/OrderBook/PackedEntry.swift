import CMemory
import Primitives

/// An entry of a log as the engine reads it fastest: one cache line.
///
/// Most entries fit in it: a limit order that rests or is immediate, a cancel or a replace of an order by its
/// dot. Any other data is kept beside it (`EntryBatch`).
public struct PackedEntry: Sendable {
  @usableFromInline enum Kind: UInt8, Sendable {
    /// A limit order, good till cancelled.
    case limit = 0
    /// A limit order, immediate or cancel.
    case immediate = 1
    case cancel = 2
    /// An amend of price and quantity.
    case replace = 3
    case other = 4
    /// A fill that a node has published: nothing to the book.
    case fill = 5
  }

  @usableFromInline var stamp: UInt64
  @usableFromInline var sequence: UInt64
  /// Sequence of the instrument's definition, or of the order that is to be cancelled or replaced.
  @usableFromInline var named: UInt64
  @usableFromInline var account: UInt64
  /// Price of an order or a replace. For other kinds, any price that the next entries may be near.
  @usableFromInline var priceTicks: Int64
  /// Quantity; of a cancel the target's stamp.
  @usableFromInline var lots: Int64
  @usableFromInline var origin: UInt32
  @usableFromInline var namedOrigin: UInt32
  /// Kind, side and `Trait`s in one word, a byte each: written apart they would take four times as long.
  @usableFromInline var traits: UInt32
  /// For `other`: where it is kept. For a fill: the taker's origin; its sequence is in `account`.
  @usableFromInline var other: UInt32 = 0

  /// For a replace: the quantity is the open one; it goes to the tail whatever it changes.
  @usableFromInline enum Trait {
    @inlinable @inline(__always) static var isOpen: UInt32 { 1 << 16 }
    @inlinable @inline(__always) static var forfeits: UInt32 { 1 << 24 }
  }

  // The cast is safe: the value was written as this type.
  @inlinable @inline(__always) var kind: Kind {
    unsafeBitCast(UInt8(truncatingIfNeeded: traits), to: Kind.self)
  }
  @inlinable @inline(__always) var side: Side { traits & 1 << 8 == 0 ? .buy : .sell }
  @inlinable @inline(__always) var isOpen: Bool { traits & Trait.isOpen != 0 }
  @inlinable @inline(__always) var forfeits: Bool { traits & Trait.forfeits != 0 }

  @inlinable @inline(__always) var dot: Dot { Dot(origin: OriginIndex(origin), sequence: sequence) }
  @inlinable @inline(__always) var namedDot: Dot { Dot(origin: OriginIndex(namedOrigin), sequence: named) }

  /// The order that it cancels or replaces; of anything else its own dot, where there is no order yet.
  @inline(__always) var target: Dot {
    let hasTarget = kind == .cancel || kind == .replace
    return Dot(origin: OriginIndex(hasTarget ? namedOrigin : origin), sequence: hasTarget ? named : sequence)
  }

  @inlinable @inline(__always) init(
    _ kind: Kind, _ dot: Dot, _ stamp: Stamp, _ named: Dot, _ account: AccountID, _ priceTicks: Int64, _ lots: Int64,
    traits: UInt32 = 0
  ) {
    self.traits = UInt32(kind.rawValue) | traits
    self.stamp = stamp.value
    sequence = dot.sequence
    origin = dot.origin.value
    self.named = named.sequence
    namedOrigin = named.origin.value
    self.account = account.value
    self.priceTicks = priceTicks
    self.lots = lots
  }

  /// A limit order with no other property.
  /// - Parameter isImmediate: what does not trade at once is cancelled, instead of resting.
  @inlinable @inline(__always) public init(
    orderIn instrument: Dot, account: AccountID, side: Side, isImmediate: Bool, priceTicks: Int64,
    quantityLots: Int64, at dot: Dot, stamp: Stamp
  ) {
    self.init(
      isImmediate ? .immediate : .limit, dot, stamp, instrument, account, priceTicks, quantityLots,
      traits: UInt32(side.rawValue) &<< 8)
  }

  /// A cancel of an order by its dot.
  /// - Parameters:
  ///   - targetStamp: as `Cancel.targetStamp`.
  ///   - nearTicks: any price near which the next entries may be.
  @inlinable @inline(__always) public init(
    cancelOf target: Dot, account: AccountID, targetStamp: Stamp, nearTicks: Int64 = 0, at dot: Dot, stamp: Stamp
  ) {
    self.init(.cancel, dot, stamp, target, account, nearTicks, Int64(bitPattern: targetStamp.value))
  }

  /// An amend of an order by its dot, which takes it to the tail of the level of a price.
  /// - Parameter openLots: its open quantity from here on.
  @inlinable @inline(__always) public init(
    replaceOf target: Dot, account: AccountID, priceTicks: Int64, openLots: Int64, at dot: Dot, stamp: Stamp
  ) {
    self.init(
      .replace, dot, stamp, target, account, priceTicks, openLots, traits: Trait.isOpen | Trait.forfeits)
  }

  /// Any entry.
  /// - Parameters:
  ///   - other: where the command is kept if it does not fit.
  ///   - nearTicks: any price near which the next entries may be.
  @inline(__always) init(_ command: Command?, at dot: Dot, stamp: Stamp, other: UInt32, nearTicks: Int64) {
    switch command {
    case .some(.order(let order)) where order.isUsual:
      self.init(usual: order, dot, stamp)
      return
    case .some(.cancel(let cancel)):
      if case .dot(let target) = cancel.target {
        self.init(
          cancelOf: target, account: cancel.account, targetStamp: cancel.targetStamp, nearTicks: nearTicks, at: dot,
          stamp: stamp)
        return
      }
    case .some(.amend(let amend)):
      if case .dot(let target) = amend.target, let ticks = amend.priceTicks, let lots = amend.quantityLots {
        let isOpen = amend.quantityMeaning == .open ? Trait.isOpen : 0
        let forfeits = amend.forfeitsPriority ? Trait.forfeits : 0
        self.init(.replace, dot, stamp, target, amend.account, ticks, lots, traits: isOpen | forfeits)
        return
      }
    default: break
    }
    self.init(.other, dot, stamp, .none, AccountID(0), nearTicks, 0)
    self.other = other
  }

  /// Packs a command as a log keeps it; nil if that would lose part of the command.
  public init?(whole command: Command, at dot: Dot, stamp: Stamp) {
    if case .amend(let amend) = command, amend.targetStamp != .zero { return nil }
    self.init(command, at: dot, stamp: stamp, other: 0, nearTicks: 0)
    if kind == .other { return nil }
  }

  @inlinable @inline(__always) public init(
    fillOf maker: Dot, taker: Dot, priceTicks: Int64, quantityLots: Int64, at dot: Dot, stamp: Stamp
  ) {
    self.init(.fill, dot, stamp, maker, AccountID(taker.sequence), priceTicks, quantityLots)
    other = taker.origin.value
  }

  /// An order with no other property than most have; nil for any other command.
  public init?(usual command: Command, at dot: Dot, stamp: Stamp) {
    guard case .order(let order) = command, order.isUsual else { return nil }
    self.init(usual: order, dot, stamp)
  }

  @inline(__always) private init(usual order: Order, _ dot: Dot, _ stamp: Stamp) {
    self.init(
      orderIn: order.instrument, account: order.account, side: order.side,
      isImmediate: order.timeInForce == .immediateOrCancel, priceTicks: order.priceTicks,
      quantityLots: order.quantityLots, at: dot, stamp: stamp)
  }

  /// An entry that is kept elsewhere.
  /// - Parameter place: where.
  public init(otherAt dot: Dot, stamp: Stamp, place: Int) {
    self.init(.other, dot, stamp, .none, AccountID(0), 0, 0)
    other = UInt32(place)
  }

  @inlinable @inline(__always) public var entryStamp: Stamp { Stamp(stamp) }
  @inlinable @inline(__always) public var entryDot: Dot { dot }
  @inlinable @inline(__always) public var key: OrderKey {
    OrderKey(stamp: Stamp(stamp), origin: OriginIndex(origin))
  }
  /// Where it is kept; nil if all that it says is here.
  @inlinable @inline(__always) public var otherPlace: Int? { kind == .other ? Int(other) : nil }
  @inlinable @inline(__always) public var isOrder: Bool { kind == .limit || kind == .immediate }
  @inlinable @inline(__always) public var isFill: Bool { kind == .fill }

  /// - Precondition: it is a fill.
  @inlinable @inline(__always) public var fill: (maker: Dot, taker: Dot, priceTicks: Int64, quantityLots: Int64) {
    (namedDot, Dot(origin: OriginIndex(other), sequence: account), priceTicks, lots)
  }

  /// Nil for a fill, and for what is kept elsewhere.
  public var command: Command? {
    switch kind {
    case .limit, .immediate: .order(order)
    case .cancel: .cancel(cancel)
    case .replace: .amend(amend)
    case .other, .fill: nil
    }
  }

  var order: Order {
    Order(
      instrument: namedDot, account: AccountID(account), side: side,
      timeInForce: kind == .limit ? .goodTillCancel : .immediateOrCancel, priceTicks: priceTicks, quantityLots: lots)
  }

  var cancel: Cancel {
    Cancel(
      account: AccountID(account), target: .dot(namedDot), targetStamp: Stamp(UInt64(bitPattern: lots)))
  }

  var amend: Amend {
    Amend(
      account: AccountID(account), target: .dot(namedDot), priceTicks: priceTicks, quantityLots: lots,
      quantityMeaning: isOpen ? .open : .total, forfeitsPriority: forfeits)
  }
}

/// Entries that lie ready to be applied one after another.
public struct EntryBatch: ~Copyable {
  @usableFromInline let entries: UnsafeMutablePointer<PackedEntry>
  public let capacity: Int
  @usableFromInline var used = 0
  private var others: ContiguousArray<Command?> = []
  private var nearTicks: Int64 = 0

  @inlinable public var count: Int { used }

  /// - Parameter capacity: entries that it can hold.
  public init(capacity: Int) {
    self.capacity = capacity
    entries = rialto_memory_allocate(max(capacity, 1) * MemoryLayout<PackedEntry>.stride)
      .bindMemory(to: PackedEntry.self, capacity: capacity)
  }

  deinit { rialto_memory_release(entries, max(capacity, 1) * MemoryLayout<PackedEntry>.stride) }

  /// Adds an entry made with one of the public initialisers.
  /// - Precondition: there is room for it, here and below.
  @inlinable @inline(__always) public mutating func append(_ entry: PackedEntry) {
    precondition(used < capacity, "the batch is full")
    entries[used] = entry
    used &+= 1
  }

  /// Adds an entry; nil is one that the book ignores.
  public mutating func append(_ command: Command?, at dot: Dot, stamp: Stamp) {
    let entry = PackedEntry(command, at: dot, stamp: stamp, other: UInt32(others.count), nearTicks: nearTicks)
    if entry.kind == .other { others.append(command) }
    nearTicks = entry.priceTicks
    append(entry)
  }

  public mutating func removeAll() {
    used = 0
    if !others.isEmpty { others.removeAll(keepingCapacity: true) }
  }

  @inline(__always) func address(_ index: Int) -> UnsafePointer<PackedEntry> {
    precondition(UInt(bitPattern: index) < UInt(bitPattern: used), "index outside its batch")
    return UnsafePointer(entries + index)
  }
  func other(_ entry: UnsafePointer<PackedEntry>) -> Command? { others[Int(entry.pointee.other)] }
}
