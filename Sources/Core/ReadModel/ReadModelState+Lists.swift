import OrderBook
import Primitives

/// The order lists in the read model: all open lists, and the most recently closed ones.
extension ReadModelState {
  package func list(_ dot: Dot) -> ListState? { listSlot(dot).map(list(at:)) }

  /// The client id of an order's list; none if memory has no such order or list.
  package func listClientID(of order: Dot) -> ClientOrderID { orders.slot(of: order).map(listClientID(at:)) ?? .none }

  /// The `slotKey` of each open list of the account, in any order.
  /// - Complexity: O(n) for the n orders of the account that are in memory.
  package func openListKeys(of account: AccountID) -> [UInt64] {
    let open = listSlots(of: account, changedAfter: nil) { !orders.records[$0].state.status.isTerminal }
    return open.reversed().map { orders.lists[$0].dot.slotKey }
  }

  /// The account's lists in memory that changed after the first `entries` final entries, the last change first.
  package func lists(of account: AccountID, changedAfter entries: UInt64) -> [ListState] {
    listSlots(of: account, changedAfter: entries) { _ in true }.map(list(at:))
  }

  @inline(__always) func listClientID(at slot: Int) -> ClientOrderID {
    orders.links[slot].list == noSlot ? .none : orders.lists[orders.links[slot].list].clientID
  }

  /// Gives a list to those of its orders that memory has.
  func add(_ list: ListState) {
    let members = list.orders.compactMap { orders.slot(of: $0) }.filter { orders.links[$0].list == noSlot }
    guard !members.isEmpty else { return }
    let slot = orders.lists.add(list)
    for member in members { orders.join(member, list: slot) }
  }

  private func listSlot(_ dot: Dot) -> UInt32? {
    for distance in 1...UInt64(ListState.ordersMax) where distance < dot.sequence {
      guard let order = orders.slot(of: Dot(origin: dot.origin, sequence: dot.sequence - distance)) else { continue }
      let slot = orders.links[order].list
      if slot != noSlot, orders.lists[slot].dot == dot { return slot }
    }
    return nil
  }

  /// - Parameter isMeant: takes the slot of an order.
  private func listSlots(of account: AccountID, changedAfter entry: UInt64?, where isMeant: (Int) -> Bool) -> [UInt32] {
    guard let owner = orders.owner(account) else { return [] }
    var seen: Set<UInt32> = []
    return orders.slots(of: owner, changedAfter: entry).compactMap { order in
      let slot = orders.links[order].list
      return slot != noSlot && isMeant(order) && seen.insert(slot).inserted ? slot : nil
    }
  }

  private func list(at slot: UInt32) -> ListState {
    var list = orders.lists[slot]
    // Memory forgets only orders that have ended.
    list.isDone = true
    for order in list.orders.compactMap({ orders.slot(of: $0) }) {
      list.changedStamp = max(list.changedStamp, orders.records[order].state.changedStamp)
      if !orders.records[order].state.status.isTerminal { list.isDone = false }
    }
    return list
  }
}
