import Primitives

/// Finds and counts the open orders of an account.
extension MatchingEngine {
  /// Starts maintaining the account index. The first search triggers this, or else the adoption of protocol version 5.
  /// - Complexity: O(slots) the first time, then O(1).
  mutating func keepAccountIndex() {
    guard !accounts.isKept else { return }
    accounts.isKept = true
    // A free slot still holds its last order.
    for slot in 1..<orders.slotsEnd where check(order: slot) && index.slot(of: orders[slot].dot) == slot {
      indexByAccount(slot)
    }
  }

  mutating func indexByAccount(_ slot: UInt32) {
    guard accounts.isKept else { return }
    accounts.add(slot, orders[slot].account, book: book(of: slot))
    if let ticket = ticket(of: slot), ticket != Turns.interrupted { accounts.setTicket(ticket, ofGroupOf: slot) }
  }

  /// The account's open orders, sorted by order id, in one book or in all.
  /// - Complexity: O(k log k) for k orders found.
  mutating func slots(of account: UInt64, in book: UInt32?) -> [(dot: Dot, slot: UInt32)] {
    keepAccountIndex()
    var found: [(dot: Dot, slot: UInt32)] = []
    accounts.forEachSlot(of: account, in: book) { if check(order: $0) { found.append((orders[$0].dot, $0)) } }
    found.sort { $0.dot < $1.dot }
    return found
  }

  /// Resting orders and waiting stops, in all instruments.
  package mutating func openOrderCount(of account: AccountID) -> Int {
    if restingOrders + waitingStops == 0 { return 0 }
    keepAccountIndex()
    return accounts.count(of: account.value)
  }
}
