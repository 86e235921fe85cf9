/// An account's order lists that have an open order, derived from final events.
///
/// No event reports that a list has closed, so this type derives that from the list's orders. The number of the
/// account's open orders bounds its size.
struct OpenLists: Sendable {
  private struct Record {
    var list: ListDetail
    /// A bit for each order that is open, and for each whose client order id is not known.
    var open: UInt8 = 0
    var unnamed: UInt8
  }

  private var records: [Dot: Record] = [:]
  private var dots: [ClientOrderID: Dot] = [:]
  /// Lists with an order that had ended before the account was followed. Only the node knows that order's name.
  private var incomplete: Set<Dot> = []

  /// - Parameter orders: they were open before the first event.
  mutating func add(_ orders: ArraySlice<AccountOrder>) {
    for order in orders { if let role = order.detail.protection.role { add(order, role) } }
  }

  var isComplete: Bool { incomplete.isEmpty }

  subscript(_ reference: OrderReference) -> ListDetail? {
    switch reference {
    case .dot(let dot): records[dot]?.list
    case .client(let id): dots[id].flatMap { records[$0]?.list }
    }
  }

  /// - Returns: the order's list, if the event has started or ended it.
  mutating func apply(_ event: AccountEvent) -> ListDetail? {
    guard let role = event.order.detail.protection.role else { return nil }
    let (order, dot) = (event.order, role.list(of: event.order.dot))
    if event.kind == .placed {
      add(order, role)
      return role.distance == 1 ? records[dot]?.list : nil
    }
    guard var record = records.removeValue(forKey: dot) else { return nil }
    record.list.changedStamp = order.changed
    if order.detail.status.isTerminal { record.open &= ~role.bit }
    guard record.open == 0 else {
      records[dot] = record
      return nil
    }
    if dots[record.list.clientID] == dot { dots[record.list.clientID] = nil }
    incomplete.remove(dot)
    record.list.isDone = true
    return record.list
  }

  /// Takes the names of ended orders from the node's open lists.
  mutating func complete(with lists: [ListDetail]) {
    for list in lists where incomplete.remove(list.dot) != nil { records[list.dot]?.list.orders = list.orders }
  }

  private mutating func add(_ order: AccountOrder, _ role: ListRole) {
    let dot = role.list(of: order.dot)
    let allBits = role.kind.roles.reduce(0) { $0 | $1.bit }
    var record = records.removeValue(forKey: dot) ?? Record(list: ListDetail(of: order, role), unnamed: allBits)
    record.list.record(order)
    (record.open, record.unnamed) = (record.open | role.bit, record.unnamed & ~role.bit)
    if record.unnamed == 0 { incomplete.remove(dot) } else { incomplete.insert(dot) }
    if !record.list.clientID.isNone { dots[record.list.clientID] = dot }
    records[dot] = record
  }
}

extension ListRole {
  fileprivate var bit: UInt8 { 1 << distance }
}

extension ListDetail {
  /// The list of an order. Its orders have no client order ids until `record` has seen them.
  fileprivate init(of order: AccountOrder, _ role: ListRole) {
    let (detail, dot) = (order.detail, role.list(of: order.dot))
    self.init(
      dot: dot, instrument: detail.instrument, symbol: detail.symbol, kind: role.kind, clientID: detail.listClientID,
      stamp: detail.stamp, changedStamp: order.changed, isDone: false,
      orders: role.kind.roles.map { Member(dot: $0.order(of: dot)) })
  }

  /// - Parameter orders: all orders of a list.
  /// - Returns: nil if they are in no list.
  init?(orders: [AccountOrder], clientID: ClientOrderID) {
    guard let first = orders.first, let role = first.detail.protection.role else { return nil }
    self.init(of: first, role)
    for order in orders { record(order) }
    (self.clientID, isDone) = (clientID, orders.allSatisfy(\.detail.status.isTerminal))
  }

  fileprivate mutating func record(_ order: AccountOrder) {
    changedStamp = max(changedStamp, order.changed)
    for index in orders.indices where orders[index].dot == order.dot {
      orders[index].clientOrderID = order.detail.clientOrderID
    }
  }
}
