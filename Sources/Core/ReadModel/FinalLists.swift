import OrderBook
import Primitives

/// The order lists of the orders in the read model. A list is found through its orders, and is kept as long as any of
/// them.
struct FinalLists: ~Copyable {
  private(set) var rows = SelfRepairingRows<(list: ListState, orders: Int)>()
  private var free = FreeSlots()

  /// Its `changedStamp` and `isDone` lack the orders that are still in memory.
  subscript(slot: UInt32) -> ListState { rows[Int(slot)].list }

  /// - Returns: its slot. An order MUST `join` it.
  mutating func add(_ list: ListState) -> UInt32 {
    guard let slot = free.takeLowest() else { return UInt32(rows.append((list, 0))) }
    rows[slot] = (list, 0)
    return UInt32(slot)
  }

  mutating func join(_ slot: UInt32) { rows[Int(slot)].orders += 1 }

  /// Notes the eviction from memory of one of the list's orders, which closed at this timestamp.
  @inline(never) mutating func leave(_ slot: UInt32, ended stamp: Stamp) {
    let slot = Int(slot)
    let changed = max(rows[slot].list.changedStamp, stamp)
    rows[slot].list.changedStamp = changed
    rows[slot].orders -= 1
    if rows[slot].orders == 0 { free.insert(slot) }
  }

  mutating func seal() { rows.seal() }

  /// As in `Rows`.
  mutating func continueCopy(bytes: inout Int) -> Bool { rows.continueCopy(bytes: &bytes) }

  mutating func takeCopy() -> FinalLists {
    var copy = FinalLists()
    copy.rows = rows.takeCopy()
    return copy
  }
}
