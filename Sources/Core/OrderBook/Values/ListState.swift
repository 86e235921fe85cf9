import Primitives

/// The state of an order list that the book has accepted, as the read model and the history tables store it.
///
/// Only `changedStamp` and `isDone` ever change, and both are derived from the list's orders.
package struct ListState: Hashable, Sendable {
  package static let ordersMax = 3

  package var dot: Dot
  /// The timestamp of the list's entry. Zero if the list came from a snapshot; its closed orders then lack client ids.
  package var stamp: Stamp
  package var account: AccountID
  package var instrument: Dot
  package var kind: ListKind
  package var clientID: ClientOrderID
  /// The timestamp of the entry that last changed one of its orders.
  package var changedStamp: Stamp
  package var isDone = false
  /// The client ids of its orders. They are no array, so that a list is a plain value.
  private var (firstID, secondID, thirdID) = (ClientOrderID.none, ClientOrderID.none, ClientOrderID.none)

  package init(
    dot: Dot, stamp: Stamp, account: AccountID, instrument: Dot, kind: ListKind, clientID: ClientOrderID
  ) {
    (self.dot, self.stamp, self.account, self.instrument) = (dot, stamp, account, instrument)
    (self.kind, self.clientID, changedStamp) = (kind, clientID, stamp)
  }

  /// The list that an entry has placed.
  /// - Parameter order: finds one of its orders.
  /// - Returns: nil if it finds none.
  package init?<Failure>(
    _ entry: ListEntry, _ dot: Dot, _ stamp: Stamp, order: (Dot) throws(Failure) -> Order?
  ) throws(Failure) {
    self.init(
      dot: dot, stamp: stamp, account: entry.account, instrument: .none, kind: entry.kind, clientID: entry.clientID)
    for (index, role) in kind.roles.enumerated() {
      guard let found = try order(role.order(of: dot)) else { continue }
      (instrument, self[clientOrderID: index]) = (found.instrument, found.clientOrderID)
    }
    if instrument.isNone { return nil }
  }

  /// The lists of a book's open orders.
  package static func all(of open: [RestingOrder]) -> [ListState] {
    var (lists, places): ([ListState], [Dot: Int]) = ([], [:])
    for order in open {
      guard let role = order.protection.role else { continue }
      let dot = role.list(of: order.dot)
      let index = places[dot] ?? lists.count
      if index == lists.count {
        places[dot] = index
        lists.append(
          ListState(
            dot: dot, stamp: .zero, account: order.account, instrument: order.instrument, kind: role.kind,
            clientID: order.listClientID))
      }
      lists[index][clientOrderID: role.kind.roles.count - Int(role.distance)] = order.clientOrderID
    }
    return lists
  }

  /// The ids of its orders, ascending.
  package var orders: [Dot] { kind.orders(of: dot) }

  /// - Parameter place: in `orders`.
  package subscript(clientOrderID index: Int) -> ClientOrderID {
    get { index == 0 ? firstID : index == 1 ? secondID : thirdID }
    set {
      switch index {
      case 0: firstID = newValue
      case 1: secondID = newValue
      default: thirdID = newValue
      }
    }
  }
}
