import RialtoClient

/// A customer's query to a faulty server, independent of the protocol. It names only items that were reported as final.
enum SoakQuery: Sendable {
  case order(Order, OrderReference)
  /// The lookup that takes a level.
  case finalState(Order, OrderReference)
  /// Is this one among them?
  case openOrders(Order)
  case list(OrderList, OrderReference)
  case transfer(Transfer)
  case fills(Listing, sinceMilliseconds: UInt64)
  case balances
  case cancel(Order, OrderReference)
  case cancelList(OrderList, OrderReference)
  case resend(SoakRequest)

  var topic: FaultAnswer.Topic {
    func names(_ orders: [Order]) -> [String] { orders.map { "\($0.clientOrderID)" } }
    return switch self {
    case .order(let order, _), .finalState(let order, _): .order("\(order.clientOrderID)")
    case .openOrders(let order): .openOrders("\(order.clientOrderID)")
    case .list(let list, _): .list(names(list.orders))
    case .transfer(let transfer), .resend(.pay(let transfer)): .transfer("\(transfer.id)")
    case .fills(let listing, let since):
      .fills(base: SoakMarket.base(of: "\(listing.instrument.symbol)"), sinceMilliseconds: since)
    case .balances: .balances
    case .cancel(let order, _): .cancel(names([order]))
    case .cancelList(let list, _): .cancel(names(list.orders))
    case .resend(let request): .resend(names(request.newOrders))
    }
  }

  /// How it names its item, for people.
  var naming: String {
    switch self {
    case .order(_, let name), .list(_, let name), .cancel(_, let name), .cancelList(_, let name): " by \(name)"
    case .finalState(_, let name): " at the final level by \(name)"
    case .openOrders, .transfer, .fills, .balances, .resend: ""
    }
  }
}
