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

  @inline(__always) fileprivate mutating func place(_ entry: borrowing PackedEntry) {
    state.place(entry)
    (filledValue, fillCount) = (0, 0)
  }

  package mutating func count(_ fill: StoredFill) {
    filledValue += fill.value
    fillCount += 1
  }
}

/// Every open order, and those that ended last, by dot and by account.
struct FinalOrders: Sendable {
  /// The fields that find and forget an order. They take half a cache line; the whole order takes five.
  struct Link {
    fileprivate let key: UInt64
    /// Number of the final entry that changed the order last.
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

  /// Forgetting an order asks for the memory of the one that ended this much later.
  private static var lookahead: Int { 8 }

  /// By slot, as is `links`.
  var records: ContiguousArray<FinalOrder> = []
  private(set) var links: ContiguousArray<Link> = []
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
    while slot != noSlot, entry.map({ links[Int(slot)].changedEntry > $0 }) ?? true {
      found.append(Int(slot))
      slot = links[Int(slot)].older
    }
    return found
  }

  // MARK: Orders

  /// Clients may name any dot; no entry has one that does not fit.
  @inline(__always) func slot(of dot: Dot) -> Int? {
    dot.sequence >> 48 == 0 && dot.origin.value >> 16 == 0 ? byDot[dot.key] : nil
  }

  /// Asks for the place of one order in the index, and for another order, whose place was asked for before.
  @inline(__always) mutating func prefetch(cellOf later: Dot, orderOf sooner: Dot) {
    byDot.prefetch(later.key)
    let slot = byDot.likelySlot(sooner.key)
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
    let slot = Int(free.popLast() ?? grow())
    byDot.set(dot.key, to: slot)
    withLists { links, owners in
      links[slot] = Link(key: dot.key, changedEntry: changedEntry, owner: UInt32(truncatingIfNeeded: owner))
      Self.link(slot, links, owners)
    }
    return slot
  }

  @inline(never) private mutating func grow() -> UInt32 {
    records.append(FinalOrder(OrderState(blank: .none, openLots: 0, filledLots: 0)))
    links.append(Link(key: 0, changedEntry: 0, owner: 0))
    return UInt32(records.count - 1)
  }

  /// The final entry of this number has changed the order.
  @inline(__always) mutating func touch(_ slot: Int, entry: UInt64) {
    guard links[slot].changedEntry != entry else { return }
    withLists { links, owners in
      links[slot].changedEntry = entry
      if links[slot].newer == noSlot { return }
      Self.unlink(slot, links, owners)
      Self.link(slot, links, owners)
    }
  }

  /// The order has just ended.
  @inline(__always) mutating func retire(_ slot: Int) { ended.append(UInt32(slot)) }

  /// Forgets the ended orders that are too many. Slots stay valid until this is called.
  @inline(__always) mutating func trim(to bounds: PresentState.Bounds) {
    while ended.count > bounds.endedOrdersNow {
      let slot = ended.removeFirst()
      if ended.count > Self.lookahead { prefetch(Int(ended[Self.lookahead]), Int(ended[Self.lookahead / 2])) }
      let owner = links[Int(slot)].owner
      if owners[Int(owner)].isFollowed {
        spare(slot, of: owner, atMost: bounds.ofFollowedNow)
      } else {
        forget(Int(slot))
      }
    }
  }

  private mutating func spare(_ slot: UInt32, of owner: UInt32, atMost count: Int) {
    spared[owner, default: []].append(slot)
    guard spared[owner]?.count ?? 0 > count, let oldest = spared[owner]?.popFirst() else { return }
    forget(Int(oldest))
  }

  /// Asks for a slot that a new order will get, and for what forgetting an earlier one will change. Mutating, so
  /// that the arrays are not retained for the call.
  @inline(__always) private mutating func prefetch(_ later: Int, _ sooner: Int) {
    records.prefetch(later)
    links.prefetch(later)
    links.prefetch(Int(links[sooner].newer))
    byDot.prefetch(links[sooner].key)
  }

  @inline(__always) private mutating func forget(_ slot: Int) {
    withLists { links, owners in
      let owner = Int(links[slot].owner)
      owners[owner].forgottenEntry = max(owners[owner].forgottenEntry, links[slot].changedEntry)
      Self.unlink(slot, links, owners)
    }
    byDot.remove(links[slot].key)
    free.append(UInt32(truncatingIfNeeded: slot))
  }

  // MARK: The owners' lists

  private typealias Links = UnsafeMutableBufferPointer<Link>
  private typealias Owners = UnsafeMutableBufferPointer<Owner>

  /// For several writes: an array would ask before each whether it is shared.
  @inline(__always) private mutating func withLists(_ body: (Links, Owners) -> Void) {
    links.withUnsafeMutableBufferPointer { links in owners.withUnsafeMutableBufferPointer { body(links, $0) } }
  }

  @inline(__always) private static func link(_ slot: Int, _ links: Links, _ owners: Owners) {
    let owner = Int(links[slot].owner)
    let newest = owners[owner].newest
    (links[slot].older, links[slot].newer) = (newest, noSlot)
    if newest != noSlot { links[Int(newest)].newer = UInt32(truncatingIfNeeded: slot) }
    owners[owner].newest = UInt32(truncatingIfNeeded: slot)
  }

  @inline(__always) private static func unlink(_ slot: Int, _ links: Links, _ owners: Owners) {
    let (older, newer) = (links[slot].older, links[slot].newer)
    if older != noSlot { links[Int(older)].newer = newer }
    if newer != noSlot { links[Int(newer)].older = older } else { owners[Int(links[slot].owner)].newest = older }
  }
}

extension Dot {
  @inline(__always) var key: UInt64 { UInt64(origin.value) &<< 48 | sequence }
}
