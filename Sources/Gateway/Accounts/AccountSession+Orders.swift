/// The account's open orders and lists, with those that are not final yet.
extension AccountSession {
  /// Orders that are not final yet, without repeats of other orders.
  var tentativeOrders: [AccountOrder] {
    submissions.originals.filter { $0.clientOrderID.map(book.has) == false }.flatMap(\.orders)
  }

  /// Orders and lists from the moment that they are sent until they are final, each once; and amends that hold funds.
  var ordersInFlight: [InFlightCommand] {
    var seen: Set<ClientOrderID> = []
    // If several orders share an id, any one of them may take effect.
    let all = Array(submissions.tentative.values) + submissions.unanswered.all
    return all.sorted { $0.hold > $1.hold }.filter { submission in
      submission.clientOrderID.map { !book.has($0) && seen.insert($0).inserted } ?? (submission.hold != (0, 0))
    }
  }

  /// An open order, or one that is not final yet.
  subscript(_ reference: OrderReference) -> AccountOrder? {
    if let order = book[reference] { return order }
    switch reference {
    case .dot(let dot):
      // The entry of a list follows its orders.
      let entries = (0...ListRole.otocoWorking.distance).lazy.map {
        Dot(origin: dot.origin, sequence: dot.sequence &+ $0)
      }
      return entries.compactMap { self.submissions.tentative[$0] }.first?.orders.first { $0.dot == dot }
    case .client(let id): return submissions[reference]?.orders.first { $0.detail.clientOrderID == id }
    }
  }

  /// An open list, or one that is not final yet.
  func list(_ reference: OrderReference) -> ListDetail? {
    if let list = book.lists[reference] { return list }
    guard let submission = submissions[reference], let list = submission.list else { return nil }
    // The id may be that of one of its orders.
    if case .client(let id) = reference, id != list.clientID { return nil }
    return ListDetail(orders: submission.orders, clientID: list.clientID)
  }

  /// Includes orders that are not final yet; oldest first.
  /// - Parameter only: nil for all instruments.
  func openOrders(in only: Market?) -> [OpenOrders.Row] {
    let pending = tentativeOrders.filter { only.map($0.isIn) ?? true }.map(OpenOrders.Row.init)
    return (book.orders.rows { only == nil || only?.dot == $0 } + pending).oldestFirst(by: \.order.age)
  }
}

extension Array {
  /// Reads each age once, and moves no order while it sorts.
  func oldestFirst(by age: (Element) -> (milliseconds: UInt64, number: UInt64)) -> [Element] {
    var ages = indices.map { (age: age(self[$0]), place: $0) }
    ages.sort { $0.age < $1.age }
    return ages.map { self[$0.place] }
  }
}
