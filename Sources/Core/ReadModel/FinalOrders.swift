import DequeModule
import OrderBook
import Primitives

/// An order's state after all final entries, with the totals of its fills.
package struct FinalOrder: Equatable, Sendable {
  package var state: OrderState
  /// Price × quantity, in ticks × lots; meaningless if it `lacksFills`.
  package var filledValue: UInt128 = 0
  package var fillCount: UInt64 = 0

  /// A bit of `filledValue` that no sum reaches.
  private static var incompleteBit: UInt128 { 1 << 127 }

  package init(_ state: OrderState) { self.state = state }

  /// Whether both sums lack its first fills. An order from a snapshot has neither those nor a timestamp.
  package var lacksFills: Bool { filledValue >= Self.incompleteBit || state.stamp == .zero && state.filledLots > 0 }

  package mutating func noteMissingFills() { if !lacksFills { filledValue |= Self.incompleteBit } }

  @inline(__always) fileprivate mutating func place(_ entry: borrowing PackedEntry) {
    state.place(entry)
    (filledValue, fillCount) = (0, 0)
  }

  package mutating func count(_ fill: StoredFill) {
    filledValue += fill.value
    fillCount += 1
  }
}

/// All open orders and the most recently closed orders, indexed by order id and by account.
struct FinalOrders: ~Copyable {
  /// The fields needed to look up and evict an order. They take half a cache line, whereas the whole order takes five.
  struct Link {
    /// The `slotKey` of the order id. Keys sort as order ids do.
    let key: UInt64
    /// Number of the final entry that changed the order last.
    var changedEntry: UInt64
    let owner: UInt32
    /// The owner's orders form a list, in the order of their last change.
    fileprivate var older = noSlot
    fileprivate var newer = noSlot
    /// The slot of its order list, once the book has taken that.
    fileprivate(set) var list = noSlot
  }

  struct Owner {
    let account: AccountID
    /// When its first order was placed.
    var firstStamp: Stamp?
    /// Memory has all of its orders that changed after the final entry of this number.
    var forgottenEntry: UInt64 = 0
    /// Its newest trade.
    var lastFill = TradeMark()
    var isFollowed = false
    fileprivate var newest = noSlot
  }

  /// Adding or forgetting an order asks for the memory of the one that comes this much later.
  private static var lookahead: Int { 8 }

  /// By slot, as is `links`.
  var records = SelfRepairingRows<FinalOrder>()
  private(set) var links = Rows<Link>()
  var owners = SelfRepairingRows<Owner>()
  var lists = FinalLists()
  /// By slot, the original client order ids of renamed orders, which the history tables may not have yet.
  var placedIDs: [Int: ClientOrderID] = [:]
  private var byDot = SlotIndex()
  private var byAccount = SlotIndex()
  private var free = FreeSlots()
  /// Oldest first.
  private var ended: Deque<UInt32> = []
  /// By followed owner: closed orders that were evicted from `ended` before the history tables had them, oldest first.
  private var spared: [UInt32: Deque<UInt32>] = [:]

  // MARK: Accounts

  @inline(__always) func owner(_ account: AccountID) -> Int? { byAccount.slot(of: account.value) }

  @inline(__always) mutating func makeOwner(_ account: AccountID) -> Int {
    if let known = owner(account) { return known }
    byAccount.set(account.value, to: owners.count)
    return owners.append(Owner(account: account))
  }

  mutating func unfollow(_ owner: Int) {
    owners[owner].isFollowed = false
    let slots = spared.removeValue(forKey: UInt32(owner)) ?? []
    for slot in slots { forget(Int(slot)) }
  }

  /// The slots of an account's orders that changed after a final entry, the last change first.
  func slots(of owner: Int, changedAfter entry: UInt64? = nil, atMost count: Int = .max) -> [Int] {
    var found: [Int] = []
    var slot = owners[owner].newest
    while slot != noSlot, found.count < count, entry.map({ links[Int(slot)].changedEntry > $0 }) ?? true {
      found.append(Int(slot))
      slot = links[Int(slot)].older
    }
    return found
  }

  // MARK: Orders

  @inline(__always) func slot(of dot: Dot) -> Int? { byDot.slot(of: dot) }

  /// Asks for the place of one order in the index, and for another order, whose place was asked for before.
  @inline(__always) func prefetch(cellOf later: Dot, orderOf sooner: Dot) {
    byDot.prefetch(later.slotKey)
    let slot = byDot.likelySlot(sooner.slotKey)
    records.prefetch(slot)
    links.prefetch(slot)
  }

  /// - Returns: its slot.
  mutating func add(_ order: FinalOrder, owner: Int, changedEntry: UInt64) -> Int {
    let slot = makeSlot(for: order.state.dot, owner: owner, changedEntry: changedEntry)
    records[slot] = order
    return slot
  }

  /// As above, of the order that an entry places.
  @inline(__always) mutating func add(_ entry: borrowing PackedEntry, owner: Int, changedEntry: UInt64) -> Int {
    let slot = makeSlot(for: entry.entryDot, owner: owner, changedEntry: changedEntry)
    records[slot].place(entry)
    return slot
  }

  @inline(__always) private mutating func makeSlot(for dot: Dot, owner: Int, changedEntry: UInt64) -> Int {
    let slot = free.takeLowest() ?? grow()
    records.reuse(slot)
    records.prefetch(slot &+ Self.lookahead / 2)
    byDot.set(dot.slotKey, to: slot)
    links[slot] = Link(key: dot.slotKey, changedEntry: changedEntry, owner: UInt32(truncatingIfNeeded: owner))
    link(slot)
    return slot
  }

  @inline(never) private mutating func grow() -> Int {
    links.append(Link(key: 0, changedEntry: 0, owner: 0))
    return records.append(FinalOrder(OrderState(blank: .none, openLots: 0, filledLots: 0)))
  }

  /// The final entry of this number has changed the order.
  @inline(__always) mutating func touch(_ slot: Int, entry: UInt64) {
    guard links[slot].changedEntry != entry else { return }
    links[slot].changedEntry = entry
    if links[slot].newer == noSlot { return }
    unlink(slot)
    link(slot)
  }

  mutating func join(_ slot: Int, list: UInt32) {
    links[slot].list = list
    lists.join(list)
  }

  /// The order has just ended.
  @inline(__always) mutating func retire(_ slot: Int) { ended.append(UInt32(slot)) }

  /// Evicts the closed orders that the history tables have, or that exceed the limit. Slots stay valid until this call.
  @inline(never) mutating func trim(to bounds: ReadModelState.Bounds) {
    let (least, most, share) = (bounds.endedOrdersMin, bounds.endedOrdersNow, bounds.ofFollowedNow)
    var (gone, count) = (0, ended.count)
    while count > least {
      let slot = Int(ended[gone])
      let isStored = links[slot].changedEntry <= bounds.stored.entries
      guard isStored || count > most else { break }
      if count > Self.lookahead {
        let sooner = links[Int(ended[gone + Self.lookahead / 2])]
        links.prefetch(Int(ended[gone + Self.lookahead]))
        links.prefetch(Int(sooner.newer))
        byDot.prefetch(sooner.key)
      }
      if !isStored, owners[Int(links[slot].owner)].isFollowed { spare(slot, atMost: share) } else { forget(slot) }
      (gone, count) = (gone + 1, count - 1)
    }
    if gone > 0 { ended.removeFirst(gone) }
  }

  private mutating func spare(_ slot: Int, atMost count: Int) {
    func add(to slots: inout Deque<UInt32>) -> UInt32? {
      slots.append(UInt32(slot))
      return slots.count > count ? slots.removeFirst() : nil
    }
    if let oldest = add(to: &spared[links[slot].owner, default: []]) { forget(Int(oldest)) }
  }

  @inline(__always) private mutating func forget(_ slot: Int) {
    let owner = Int(links[slot].owner)
    owners[owner].forgottenEntry = max(owners[owner].forgottenEntry, links[slot].changedEntry)
    if links[slot].list != noSlot { lists.leave(links[slot].list, ended: records[slot].state.changedStamp) }
    if !placedIDs.isEmpty { placedIDs[slot] = nil }
    unlink(slot)
    byDot.remove(links[slot].key)
    free.insert(slot)
  }

  // MARK: The owners' lists

  @inline(__always) private mutating func link(_ slot: Int) {
    let newest = exchange(&owners[Int(links[slot].owner)].newest, with: UInt32(truncatingIfNeeded: slot))
    links[slot].older = newest
    links[slot].newer = noSlot
    if newest != noSlot { links[Int(newest)].newer = UInt32(truncatingIfNeeded: slot) }
  }

  @inline(__always) private mutating func unlink(_ slot: Int) {
    let (older, newer) = (links[slot].older, links[slot].newer)
    if older != noSlot { links[Int(older)].newer = newer }
    if newer != noSlot { links[Int(newer)].older = older } else { owners[Int(links[slot].owner)].newest = older }
  }

  // MARK: Copying

  /// As in `Rows`.
  mutating func continueCopy(bytes: inout Int) -> Bool {
    owners.continueCopy(bytes: &bytes) && links.continueCopy(bytes: &bytes) && records.continueCopy(bytes: &bytes)
      && lists.continueCopy(bytes: &bytes)
  }

  /// The copy has only the owners, their orders and their order lists.
  mutating func takeCopy() -> FinalOrders {
    var copy = FinalOrders()
    copy.owners = owners.takeCopy()
    copy.links = links.takeCopy()
    copy.records = records.takeCopy()
    copy.lists = lists.takeCopy()
    return copy
  }
}
