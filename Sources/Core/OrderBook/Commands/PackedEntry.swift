import CMemory
import Primitives

/// A log entry in the form that the engine, the codec and the hashes read fastest: plain words, which are read in
/// place.
///
/// Most entries fit: every cancel, every amend without a new id, and every limit or market order that has no expiry,
/// display, list or `firstDot`. Any other data is stored separately (`EntryBatch`).
@usableFromInline package struct PackedEntry: Sendable {
  @usableFromInline enum Kind: UInt8, Sendable {
    case order = 0
    case cancel = 1
    case amend = 2
    case other = 3
    /// A fill that a node has published: nothing to the book.
    case fill = 4
  }

  @usableFromInline var stamp: UInt64
  @usableFromInline var sequence: UInt64
  /// Sequence of the instrument's definition, or of the order that is to be cancelled or replaced.
  @usableFromInline var named: UInt64
  @usableFromInline var account: UInt64
  @usableFromInline var priceTicks: Int64
  @usableFromInline var lots: Int64
  @usableFromInline var origin: UInt32
  @usableFromInline var namedOrigin: UInt32
  /// The kind in the low byte, then an order's `OrderFlags` or an amend's `Trait`s: written apart they would take four
  /// times as long.
  @usableFromInline var traits: UInt32
  /// For `other`: where it is kept. For a fill: the taker's origin; its sequence is in `account`.
  @usableFromInline var other: UInt32 = 0
  /// An order's client time; the target timestamp of a cancel or amend.
  @usableFromInline var time: UInt64 = 0
  /// An order's client order id. A cancel or amend that has one names its order by that, and not by `named`.
  @usableFromInline var name = ClientOrderID.none

  /// An amend's flags, in the order in which the log encodes them.
  @usableFromInline enum Trait {
    @inlinable @inline(__always) static var shift: UInt32 { 24 }
    @inlinable @inline(__always) static var givesPrice: UInt32 { 1 << shift }
    @inlinable @inline(__always) static var givesQuantity: UInt32 { 2 << shift }
    /// The quantity is the open one.
    @inlinable @inline(__always) static var isOpen: UInt32 { 4 << shift }
    /// It goes to the tail whatever it changes.
    @inlinable @inline(__always) static var forfeits: UInt32 { 8 << shift }
  }

  // The cast is safe: the value was written as this type.
  @inlinable @inline(__always) var kind: Kind {
    unsafeBitCast(UInt8(truncatingIfNeeded: traits), to: Kind.self)
  }
  @inlinable @inline(__always) var side: Side { traits & 1 << 8 == 0 ? .buy : .sell }
  @inline(__always) var flags: OrderFlags { OrderFlags(bits: traits &>> 8 & OrderFlags.ofEveryOrder) }
  @inline(__always) var givesPrice: Bool { traits & Trait.givesPrice != 0 }
  @inlinable @inline(__always) var givesQuantity: Bool { traits & Trait.givesQuantity != 0 }
  @inline(__always) var givesBoth: Bool { givesPrice && givesQuantity }
  @inlinable @inline(__always) var isOpen: Bool { traits & Trait.isOpen != 0 }
  @inlinable @inline(__always) var forfeits: Bool { traits & Trait.forfeits != 0 }

  @inlinable @inline(__always) var dot: Dot { Dot(origin: OriginIndex(origin), sequence: sequence) }
  @inlinable @inline(__always) var namedDot: Dot { Dot(origin: OriginIndex(namedOrigin), sequence: named) }

  /// The order id that a cancel or amend targets. For any other entry, its own id, under which no order exists yet.
  @inline(__always) var target: Dot {
    let hasTarget = kind == .cancel || kind == .amend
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

  /// All zero.
  @inlinable @inline(__always) package static var blank: PackedEntry {
    PackedEntry(.order, .none, .zero, .none, AccountID(0), 0, 0)
  }

  /// A limit order with no other property.
  /// - Parameter isImmediate: what does not trade at once is cancelled, instead of resting.
  @inlinable @inline(__always) public init(
    orderIn instrument: Dot, account: AccountID, side: Side, isImmediate: Bool, priceTicks: Int64,
    quantityLots: Int64, at dot: Dot, stamp: Stamp
  ) {
    self.init(
      .order, dot, stamp, instrument, account, priceTicks, quantityLots,
      traits: (UInt32(side.rawValue) | (isImmediate ? 4 : 0)) &<< 8)
  }

  /// A cancel by order id.
  /// - Parameters:
  ///   - targetStamp: as `Cancel.targetStamp`.
  ///   - nearTicks: has no effect.
  @inlinable @inline(__always) public init(
    cancelOf target: Dot, account: AccountID, targetStamp: Stamp, nearTicks: Int64 = 0, at dot: Dot, stamp: Stamp
  ) {
    self.init(.cancel, dot, stamp, target, account, 0, 0)
    time = targetStamp.value
  }

  /// An amend by order id, which moves the order to the tail of a price level.
  /// - Parameter openLots: its new open quantity.
  @inlinable @inline(__always) public init(
    replaceOf target: Dot, account: AccountID, priceTicks: Int64, openLots: Int64, at dot: Dot, stamp: Stamp
  ) {
    self.init(
      .amend, dot, stamp, target, account, priceTicks, openLots,
      traits: Trait.givesPrice | Trait.givesQuantity | Trait.isOpen | Trait.forfeits)
  }

  /// Any entry.
  /// - Parameter other: where the command is kept if it does not fit.
  @inline(__always) init(_ command: EngineCommand?, at dot: Dot, stamp: Stamp, other: UInt32) {
    switch command {
    case .some(.order(let order)) where order.fitsPacked: self.init(startOf: order, dot, stamp)
    case .some(.cancel(let cancel)) where cancel.target.fitsPacked: self.init(cancel, dot, stamp)
    case .some(.amend(let amend)) where amend.target.fitsPacked && !amend.renames: self.init(amend, dot, stamp)
    default: self.init(otherAt: dot, stamp: stamp, place: Int(other))
    }
  }

  /// Packs a command in its canonical form; nil if it does not fit.
  @usableFromInline package init?(whole command: EngineCommand, at dot: Dot, stamp: Stamp) {
    self.init(command, at: dot, stamp: stamp, other: 0)
    if kind == .other { return nil }
  }

  @inlinable @inline(__always) public init(
    fillOf maker: Dot, taker: Dot, priceTicks: Int64, quantityLots: Int64, at dot: Dot, stamp: Stamp
  ) {
    self.init(.fill, dot, stamp, maker, AccountID(taker.sequence), priceTicks, quantityLots)
    other = taker.origin.value
  }

  /// Takes what fits of an order.
  @inline(__always) init(startOf order: Order, _ dot: Dot, _ stamp: Stamp) {
    self.init(
      .order, dot, stamp, order.instrument, order.account, order.priceTicks, order.quantityLots,
      traits: (OrderFlags(order).bits & OrderFlags.ofEveryOrder) &<< 8)
    name = order.clientOrderID
    time = name.isNone ? 0 : order.clientTimeMilliseconds
  }

  @inline(__always) init(_ cancel: Cancel, _ dot: Dot, _ stamp: Stamp) {
    self.init(.cancel, dot, stamp, .none, cancel.account, 0, 0)
    aim(at: cancel.target, cancel.targetStamp)
  }

  @inline(__always) init(_ amend: Amend, _ dot: Dot, _ stamp: Stamp) {
    self.init(.amend, dot, stamp, .none, amend.account, amend.priceTicks ?? 0, amend.quantityLots ?? 0)
    aim(at: amend.target, amend.targetStamp)
    if amend.priceTicks != nil { traits |= Trait.givesPrice }
    if amend.quantityLots != nil { traits |= Trait.givesQuantity | (amend.quantityMeaning == .open ? Trait.isOpen : 0) }
    if amend.forfeitsPriority { traits |= Trait.forfeits }
  }

  @inline(__always) private mutating func aim(at target: OrderReference, _ stamp: Stamp) {
    time = stamp.value
    switch target {
    case .dot(let dot): (named, namedOrigin) = (dot.sequence, dot.origin.value)
    case .client(let id): name = id
    }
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
  @inlinable @inline(__always) public var isOrder: Bool { kind == .order }
  @inlinable @inline(__always) package var accountID: AccountID { AccountID(account) }
  @inlinable @inline(__always) package var amendsQuantity: Bool { kind == .amend && givesQuantity }
  @inlinable @inline(__always) public var isFill: Bool { kind == .fill }

  /// - Precondition: it is a fill.
  @inlinable @inline(__always) public var fill: (maker: Dot, taker: Dot, priceTicks: Int64, quantityLots: Int64) {
    (namedDot, Dot(origin: OriginIndex(other), sequence: account), priceTicks, lots)
  }

  /// Nil for a fill, and for what is kept elsewhere.
  @usableFromInline package var unpacked: EngineCommand? {
    switch kind {
    case .order: .order(order)
    case .cancel: .cancel(cancel)
    case .amend: .amend(amend)
    case .other, .fill: nil
    }
  }

  @inline(__always) var order: Order {
    Order(
      instrument: namedDot, account: AccountID(account), side: side, type: flags.type, timeInForce: flags.timeInForce,
      priceTicks: priceTicks, quantityLots: lots, selfTradePrevention: flags.selfTradePrevention,
      postOnly: flags.isPostOnly, clientOrderID: name, clientTimeMilliseconds: time)
  }

  @inline(__always) private var reference: OrderReference { name.isNone ? .dot(namedDot) : .client(name) }

  @inline(__always) var cancel: Cancel {
    Cancel(account: AccountID(account), target: reference, targetStamp: Stamp(time))
  }

  @inline(__always) var amend: Amend {
    Amend(
      account: AccountID(account), target: reference, targetStamp: Stamp(time),
      priceTicks: givesPrice ? priceTicks : nil, quantityLots: givesQuantity ? lots : nil,
      quantityMeaning: isOpen ? .open : .total, forfeitsPriority: forfeits)
  }
}

extension Order {
  @inline(__always) fileprivate var fitsPacked: Bool {
    (type == .limit || type == .market) && timeInForce != .goodTillDate && protection.isNone
      && UInt64(bitPattern: stopPriceTicks | lotsOrValue) | expiry.value | firstWord == 0
  }
}

extension OrderReference {
  /// An empty client order id would be read back as a reference by order id.
  @inline(__always) fileprivate var fitsPacked: Bool { if case .client(let id) = self { !id.isNone } else { true } }
}

/// Entries that lie ready to be applied one after another.
@usableFromInline package struct EntryBatch: ~Copyable {
  @usableFromInline let entries: UnsafeMutablePointer<PackedEntry>
  public let capacity: Int
  @usableFromInline var used = 0
  private var others: ContiguousArray<EngineCommand?> = []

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
  package mutating func append(_ command: EngineCommand?, at dot: Dot, stamp: Stamp) {
    let entry = PackedEntry(command, at: dot, stamp: stamp, other: UInt32(others.count))
    if entry.kind == .other { others.append(command) }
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
  func other(_ entry: UnsafePointer<PackedEntry>) -> EngineCommand? { others[Int(entry.pointee.other)] }
}
