import DequeModule
import OrderBook
import Primitives

/// An order as final entries have made it, with the sums of its fills.
package struct FinalOrder: Hashable, Sendable {
  package var state: OrderState
  /// Price × quantity, in ticks × lots. If the order has no stamp, both sums lack the fills before the snapshot.
  package var filledValue: UInt128 = 0
  package var fillCount: UInt64 = 0

  package init(_ state: OrderState) { self.state = state }

  package mutating func count(_ fill: StoredFill) {
    filledValue += fill.value
    fillCount += 1
  }
}

/// Every open order, and those that ended last, by dot and by account.
struct FinalOrders: Sendable {
  struct Record {
    var order: FinalOrder
    /// Number of the final entry that changed it last.
    var changedEntry: UInt64
    let owner: UInt32
    /// The owner's orders form a list, in the order of their last change.
    fileprivate var older = noSlot
    fileprivate var newer = noSlot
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

  var records: ContiguousArray<Record> = []
  var owners: ContiguousArray<Owner> = []
  private var byDot = SlotIndex()
  private var byAccount = SlotIndex()
  private var free: ContiguousArray<UInt32> = []
  /// Oldest first.
  private var ended: Deque<UInt32> = []
  /// By followed owner: ended orders that have left `ended`, oldest first.
  private var spared: [UInt32: Deque<UInt32>] = [:]

  // MARK: Accounts

  @inline(__always) func owner(_ account: AccountID) -> Int? { byAccount[account.value] }

  @inline(__always) mutating func makeOwner(_ account: AccountID) -> Int {
    if let known = owner(account) { return known }
    byAccount.set(account.value, to: owners.count)
    owners.append(Owner(account: account))
    return owners.count - 1
  }

  mutating func unfollow(_ owner: Int) {
    owners[owner].isFollowed = false
    let slots = spared.removeValue(forKey: UInt32(owner)) ?? []
    for slot in slots { forget(Int(slot)) }
  }

  /// The slots of an account's orders that changed after a final entry, the last change first.
  func slots(of owner: Int, changedAfter entry: UInt64? = nil) -> [Int] {
    var found: [Int] = []
    var slot = owners[owner].newest
    while slot != noSlot, entry.map({ records[Int(slot)].changedEntry > $0 }) ?? true {
      found.append(Int(slot))
      slot = records[Int(slot)].older
    }
    return found
  }

  // MARK: Orders

  /// Clients may name any dot; no entry has one that does not fit.
  @inline(__always) func slot(of dot: Dot) -> Int? {
    dot.sequence >> 48 == 0 && dot.origin.value >> 16 == 0 ? byDot[dot.key] : nil
  }

  /// - Returns: its slot.
  @inline(__always) mutating func add(_ order: FinalOrder, owner: Int, changedEntry: UInt64) -> Int {
    let record = Record(order: order, changedEntry: changedEntry, owner: UInt32(owner))
    var slot = records.count
    if let reused = free.popLast() {
      slot = Int(reused)
      records[slot] = record
    } else {
      records.append(record)
    }
    byDot.set(order.state.dot.key, to: slot)
    link(slot)
    return slot
  }

  /// The final entry of this number has changed the order.
  @inline(__always) mutating func touch(_ slot: Int, entry: UInt64) {
    guard records[slot].changedEntry != entry else { return }
    records[slot].changedEntry = entry
    unlink(slot)
    link(slot)
  }

  /// The order has just ended.
  @inline(__always) mutating func retire(_ slot: Int) { ended.append(UInt32(slot)) }

  /// Forgets the ended orders that are too many. Slots stay valid until this is called.
  @inline(__always) mutating func trim(to bounds: PresentState.Bounds) {
    while ended.count > bounds.endedOrdersNow {
      let slot = ended.removeFirst()
      let owner = records[Int(slot)].owner
      if owners[Int(owner)].isFollowed { spare(slot, of: owner, atMost: bounds.ofFollowed) } else { forget(Int(slot)) }
    }
  }

  private mutating func spare(_ slot: UInt32, of owner: UInt32, atMost count: Int) {
    spared[owner, default: []].append(slot)
    guard spared[owner]?.count ?? 0 > count, let oldest = spared[owner]?.popFirst() else { return }
    forget(Int(oldest))
  }

  private mutating func forget(_ slot: Int) {
    let owner = Int(records[slot].owner)
    owners[owner].forgottenEntry = max(owners[owner].forgottenEntry, records[slot].changedEntry)
    unlink(slot)
    byDot.remove(records[slot].order.state.dot.key)
    free.append(UInt32(slot))
  }

  @inline(__always) private mutating func link(_ slot: Int) {
    let owner = Int(records[slot].owner)
    let newest = owners[owner].newest
    (records[slot].older, records[slot].newer) = (newest, noSlot)
    if newest != noSlot { records[Int(newest)].newer = UInt32(slot) }
    owners[owner].newest = UInt32(slot)
  }

  @inline(__always) private mutating func unlink(_ slot: Int) {
    let (older, newer) = (records[slot].older, records[slot].newer)
    if older != noSlot { records[Int(older)].newer = newer }
    if newer != noSlot { records[Int(newer)].older = older } else { owners[Int(records[slot].owner)].newest = older }
  }
}

extension Dot {
  @inline(__always) var key: UInt64 { UInt64(origin.value) &<< 48 | sequence }
}
