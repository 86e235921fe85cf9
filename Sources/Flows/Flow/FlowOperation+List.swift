import OrderBook
import Primitives

/// A list is one operation, so nothing can part its orders. In a log it takes an entry for each row: first its orders,
/// then its own.
extension FlowOperation {
  /// The orders get the list's account.
  /// - Precondition: `kind` is a list, and there is an order for each of its places.
  public init(list kind: Kind, id: UInt64, account: AccountID? = nil, _ orders: [FlowOperation], line: Int = 0) {
    precondition(kind.isList && orders.count == kind.orderCount && orders.allSatisfy(\.kind.isOrder))
    let orders = orders.map { $0.account == account ? $0 : $0.copy($0.kind, $0.id, $0.quantityLots, account) }
    self.init(kind, id: id, account: account, orders: orders, line: line)
  }

  /// The number of its rows in a file, and of its entries in a log.
  public var rowCount: Int { 1 + kind.orderCount }

  /// The list for the book; nil for other kinds.
  /// - Parameters:
  ///   - account: for a list that names none.
  ///   - hasIDs: whether the ids of the list and of its orders become client ids.
  package func list(
    instrument: Dot, account: AccountID, clientTimeMilliseconds: UInt64, hasIDs: Bool = true
  ) -> OrderList? {
    guard let kind = kind.listKind else { return nil }
    func name(_ id: UInt64) -> ClientOrderID { hasIDs ? ClientOrderID(id) : .none }
    let account = self.account ?? account
    var list = OrderList(kind, orders.map { $0.order(instrument, account, name($0.id), clientTimeMilliseconds, nil) })
    (list.clientID, list.clientTimeMilliseconds) = (name(id), clientTimeMilliseconds)
    return list
  }

  /// The orders that it places, with their entries: itself, those of its list, or none.
  /// - Parameter entry: the operation's last entry.
  package func placedOrders(at entry: Dot) -> [(id: UInt64, dot: Dot)] {
    guard let kind = kind.listKind else { return self.kind.isOrder ? [(id, entry)] : [] }
    return zip(orders, kind.roles).map { ($0.id, $1.order(of: entry)) }
  }
}
