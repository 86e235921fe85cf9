import Primitives

/// The link and slot that name nothing.
let noSlot: UInt32 = 0
/// `Dot.none`, which costs a call from another module.
@inline(__always) var noDot: Dot { Dot(origin: OriginIndex(0), sequence: 0) }

/// An open order: 64 bytes, one cache line.
///
/// A parity covers all fields but `previous`, `next` and `block`. So the others change only through the methods here.
struct OrderSlot {
  var openLots: Int64 = 0
  var filledLots: Int64 = 0
  var sequence: UInt64 = 0
  var account: UInt64 = 0
  /// Origin in the low 16 bits, then four bits of parity, then `OrderFlags`.
  var packed: UInt32 = 0
  /// Level in the pages of the price ladder; of the stop ladder while it waits.
  var level: UInt32 = noSlot
  /// Neighbours in the level's queue; kept until the order's removal is settled. They are two words, read and written
  /// separately, so that relinking a neighbour does not have to wait for the rest of its data.
  var previous: UInt32 = noSlot
  var next: UInt32 = noSlot
  var clientRecord: UInt32 = noSlot
  /// The slot of the order's optional terms (display, expiry, trigger, list, new id), or none.
  var terms: UInt32 = noSlot
  /// Block of its level whose hash is kept, or none.
  var block: UInt32 = noSlot
  /// The balance in which it locks money, or none.
  var balance: UInt32 = noSlot

  @inline(__always) var dot: Dot { Dot(origin: OriginIndex(packed & 0xFFFF), sequence: sequence) }
  @inline(__always) var flags: OrderFlags { OrderFlags(bits: packed &>> 20) }
  @inline(__always) var side: Side { packed & 1 << 20 == 0 ? .buy : .sell }
  @inline(__always) var isWaiting: Bool { packed & OrderFlags.waits &<< 20 != 0 }

  @inline(__always) var isSound: Bool { parityNibble(content) == 0 }

  @inline(__always) private var content: UInt64 {
    UInt64(bitPattern: openLots ^ filledLots) ^ sequence ^ account
      ^ UInt64(packed ^ level ^ clientRecord ^ terms ^ balance)
  }

  /// The parity follows each change by its difference, so damage stays visible however busy the order is.
  @inline(__always) private mutating func noteChange(of bits: UInt64) { packed ^= parityNibble(bits) &<< 16 }

  /// Lowers the open quantity by `lots`, of which `filled` have traded. Negative values undo that.
  @inline(__always) mutating func lower(by lots: Int64, filled: Int64) {
    let before = openLots ^ filledLots
    openLots &-= lots
    filledLots &+= filled
    noteChange(of: UInt64(bitPattern: before ^ openLots ^ filledLots))
  }

  mutating func link(terms index: UInt32) {
    noteChange(of: UInt64(terms ^ index))
    terms = index
  }
}

extension OrderSlot {
  @inline(__always) init(
    _ dot: Dot, account: UInt64, openLots: Int64, filledLots: Int64, flags: OrderFlags, level: UInt32,
    clientRecord: UInt32, balance: UInt32
  ) {
    precondition(dot.origin.value < 1 << 16, "origin index out of range")
    self.init(
      openLots: openLots, filledLots: filledLots, sequence: dot.sequence, account: account,
      packed: dot.origin.value | flags.bits &<< 20, level: level, clientRecord: clientRecord, balance: balance)
    noteChange(of: content)
  }
}

/// An order's side, type, time in force and flags, packed into the twelve bits that the book hash covers.
struct OrderFlags {
  static var postOnly: UInt32 { 2 }
  static var immediateOrCancel: UInt32 { 4 }
  /// One of these is set unless it is a limit order that is good till cancelled, or immediate or cancel.
  static var uncommon: UInt32 { 8 | 48 }
  /// Side, post-only, time in force, type and self-trade prevention.
  static var ofEveryOrder: UInt32 { 511 }
  static var iceberg: UInt32 { 512 }
  static var waits: UInt32 { 1024 }
  var bits: UInt32

  @inline(__always) init(bits: UInt32) { self.bits = bits }

  @inline(__always) init(_ order: Order) {
    let low = UInt32(order.side.rawValue) | (order.postOnly ? Self.postOnly : 0)
    let middle = UInt32(order.timeInForce.rawValue) &<< 2 | UInt32(order.type.rawValue) &<< 4
    bits = low | middle | UInt32(order.selfTradePrevention.rawValue) &<< 6
    if order.displayLots != 0 { bits |= Self.iceberg }
  }

  @inline(__always) var side: Side { bits & 1 == 0 ? .buy : .sell }
  @inline(__always) var isPostOnly: Bool { bits & Self.postOnly != 0 }
  @inline(__always) var isIceberg: Bool { bits & Self.iceberg != 0 }
  var isStop: Bool { type == .stop || type == .stopLimit }
  @inline(__always) var preventsSelfTrade: Bool { bits & 0x1C0 != 0 }

  @inline(__always) private static func known<T>(_ value: T?) -> T {
    guard let value else { preconditionFailure("the flags of an order are damaged") }
    return value
  }
  @inline(__always) var timeInForce: TimeInForce { Self.known(TimeInForce(rawValue: UInt8(bits &>> 2 & 3))) }
  @inline(__always) var type: OrderType { Self.known(OrderType(rawValue: UInt8(bits &>> 4 & 3))) }
  /// Only damage gives these three bits an unknown value, and `diff` must still be able to copy such an order.
  @inline(__always) var selfTradePrevention: SelfTradePrevention {
    SelfTradePrevention(rawValue: UInt8(bits &>> 6 & 7)) ?? .none
  }
}

/// The extra fields that only icebergs, stops, good-till-date orders, orders in lists, and orders with a changed client
/// order id need.
///
/// A parity covers all bytes but those of `expiryIndex`. So the struct MUST have no padding, and stored terms change
/// only through `OrderStore.changeTerms`.
struct OrderTerms {
  /// Largest visible quantity; 0 for an order that shows everything.
  var displayLots: Int64 = 0
  var visibleLots: Int64 = 0
  /// Stamp at which the order leaves, or 0.
  var expiry: UInt64 = 0
  /// In protocol version 5, for a working or held order: the lots that amends and self-trade prevention have removed.
  var reducedLots: Int64 = 0
  /// While it waits: the fields of its `Trigger`.
  var stopPriceTicks: Int64 = 0
  var limitTicks: Int64 = 0
  var sinceStamp: UInt64 = 0
  var sinceOrigin: UInt32 = 0
  /// Place in the queue of expiries, from 1; 0 if it is not there.
  var expiryIndex: UInt32 = 0
  /// While it tracks: its group in `Extremes`.
  var group: UInt32 = noSlot
  /// The record of its list's client id; outside a list, that of the id that an amend gave it last; or none.
  var secondRecord: UInt32 = noSlot
  var protection = Protection()
  /// It is a leg that locks nothing, because the lock of its other leg covers it.
  var sharesLock = false
  /// It waits in `Queue.triggered`.
  var isQueued = false
  /// It has entered the book before, and now waits in `Queue.triggered` or `Queue.stalled`.
  var hasEntered = false
  var parity: UInt16 = 0

  var waitsAfterTrigger: Bool { isQueued || hasEntered }
  var isRenamed: Bool { secondRecord != noSlot && protection.role == nil }
  var since: OrderKey { OrderKey(stamp: Stamp(sinceStamp), origin: OriginIndex(sinceOrigin)) }

  var trigger: Trigger {
    get { Trigger(stopTicks: stopPriceTicks, limitTicks: limitTicks, since: since) }
    set {
      (stopPriceTicks, limitTicks) = (newValue.stopTicks, newValue.limitTicks)
      (sinceStamp, sinceOrigin) = (newValue.since.stamp.value, newValue.since.origin.value)
    }
  }
}

extension OrderTerms {
  init(_ incoming: borrowing Incoming) {
    self.init(
      displayLots: incoming.displayLots, expiry: incoming.expiry, secondRecord: incoming.secondRecord,
      protection: incoming.protection)
  }
}

/// Stores the slots and `OrderTerms` of open orders, and of removed orders whose removal may still be rolled back.
struct OrderStore: ~Copyable {
  private var slots: Slab<OrderSlot>
  /// Slots for the next orders, the newest first, over a `noSlot` at the bottom. Not a chain through the slots: those
  /// that are let go need not be looked at. New ones come in runs, so that one who takes a slot has one place to look.
  private var free: SlabList<UInt32>
  private var used: UInt32 = 1
  private static let freshRun = 64
  var terms = Pool<OrderTerms>(capacity: 4)

  init(capacity: Int) {
    slots = Slab(capacity: capacity + 1)
    free = SlabList(capacity: capacity + 3)
    free.append(noSlot)
  }

  @inline(__always) subscript(slot: UInt32) -> OrderSlot {
    unsafeAddress { UnsafePointer(slots.address(slot)) }
    unsafeMutableAddress { slots.address(slot) }
  }

  /// Good until the next `allocate`.
  @inline(__always) func address(_ slot: UInt32) -> UnsafeMutablePointer<OrderSlot> { slots.address(slot) }

  @inline(__always) func prefetch(_ slot: UInt32) { slots.prefetch(Int(slot)) }

  @inline(__always) mutating func allocate() -> UInt32 {
    if free.count == 1 { refill() }
    return free.removeLast()
  }

  /// The slot that `allocate` would give, or none if it would have to make new ones.
  @inline(__always) var nextInPlace: UInt32 { free.newest(covered: 1) }

  /// As `allocate`.
  /// - Precondition: `slot` is `nextInPlace`, and not none.
  /// - Returns: its address.
  @inline(__always) mutating func allocate(inPlace slot: UInt32) -> UnsafeMutablePointer<OrderSlot> {
    // For the next one.
    slots.prefetch(Int(free.newest(covered: 2)))
    free.dropLast(covered: 1)
    return slots.address(covered: slot)
  }

  @inline(never) private mutating func refill() {
    if Int(used) >= slots.capacity { widen() }
    let end = min(Int(used) + Self.freshRun, slots.capacity)
    for slot in (Int(used)..<end).reversed() { free.append(UInt32(slot)) }
    used = UInt32(end)
  }

  private mutating func widen() {
    precondition(used < UInt32.max - 1, "too many orders for 32-bit slots")
    slots.reserve(Int(used) + 1)
    // There is always room for all, for `noSlot`, and for one that is not counted.
    free.reserve(slots.capacity + 2)
  }

  /// - Precondition: the slot's terms are released.
  @inline(__always) mutating func release(_ slot: UInt32) { free.put(slot, counting: 1) }

  /// Where the next free slots are written, in place of many calls of `release`; `release(to:)` ends that.
  @inline(__always) var freeEnd: UnsafeMutablePointer<UInt32> { free.end }
  @inline(__always) mutating func release(to end: UnsafeMutablePointer<UInt32>) { free.extend(to: end) }

  var count: Int { Int(used) - free.count }

  // MARK: Terms

  /// Gives terms to an order that has none.
  mutating func addTerms(_ value: OrderTerms, to slot: UInt32) {
    let index = terms.insert(value)
    terms[index].parity ^= parityError(ofTerms: index)
    slots[slot].link(terms: index)
  }

  @inline(__always) mutating func changeTerms(of slot: UInt32, _ body: (inout OrderTerms) -> Void) {
    let index = slots[slot].terms
    let before = parityError(ofTerms: index)
    body(&terms[index])
    terms[index].parity ^= before ^ parityError(ofTerms: index)
  }

  /// Zero for sound terms. It reads raw words, since a `Bool` would hide seven of its bits.
  @inline(__always) private func parityError(ofTerms index: UInt32) -> UInt16 {
    let address = terms.address(index)
    var word = UInt64(address.pointee.expiryIndex)
    for offset in stride(from: 0, to: MemoryLayout<OrderTerms>.stride, by: 8) {
      word ^= UnsafeRawPointer(address).load(fromByteOffset: offset, as: UInt64.self)
    }
    return parityShort(word)
  }

  /// The part of an order that fails its parity; nil if none does.
  @inline(__always) func damage(of slot: UInt32) -> BookDamage.Kind? {
    guard slots[slot].isSound else { return .orders }
    return slots[slot].terms == noSlot || parityError(ofTerms: slots[slot].terms) == 0 ? nil : .terms
  }

  /// Lets the terms of a slot's order go, if it has any.
  mutating func releaseTerms(of slot: UInt32) {
    let index = slots[slot].terms
    if index == noSlot { return }
    precondition(terms[index].expiryIndex == 0, "an order leaves that still expires")
    terms.remove(index)
  }

  /// Slots from here on have never been used: what names them is damaged.
  var slotsEnd: UInt32 { used }

  // MARK: Visible quantity

  /// The open quantity that the book shows and that trades before others at its price do.
  @inline(__always) func visibleLots(_ slot: UInt32) -> Int64 {
    let order = slots.address(slot)
    let place = order.pointee.terms
    return place == noSlot ? order.pointee.openLots : visibleLots(of: order.pointee)
  }

  @inline(never) private func visibleLots(of order: OrderSlot) -> Int64 {
    order.flags.isIceberg ? terms[order.terms].visibleLots : order.openLots
  }
}
