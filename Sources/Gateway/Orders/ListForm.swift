/// The four kinds of request that place an order list, with the parameter names that each uses for its orders.
enum ListForm: Sendable {
  case oco, oto, otoco
  /// `order/oco`, which names no types: one leg is a `LIMIT_MAKER`, the other a stop-loss.
  case deprecatedOCO

  typealias Names = OrderFields.Names

  static let above = Names(prefix: "above", side: "side", quantity: "quantity")
  static let below = Names(prefix: "below", side: "side", quantity: "quantity")
  static let working = Names(prefix: "working", side: "workingSide", quantity: "workingQuantity", mayBeStop: false)
  static let pending = Names(prefix: "pending", side: "pendingSide", quantity: "pendingQuantity")
  static let pendingAbove = Names(prefix: "pendingAbove", side: "pendingSide", quantity: "pendingQuantity")
  static let pendingBelow = Names(prefix: "pendingBelow", side: "pendingSide", quantity: "pendingQuantity")
  static let deprecatedLimit = Names(
    type: "", stopPrice: "", trailingDelta: "", timeInForce: "", iceberg: "limitIcebergQty",
    clientOrderID: "limitClientOrderId")
  static let deprecatedStop = Names(
    type: "", price: "stopLimitPrice", timeInForce: "stopLimitTimeInForce", iceberg: "stopIcebergQty",
    clientOrderID: "stopClientOrderId")

  /// All that the request takes.
  var parameters: [String] {
    let orders =
      switch self {
      case .oco: [Self.above, Self.below]
      case .oto: [Self.working, Self.pending]
      case .otoco: [Self.working, Self.pendingAbove, Self.pendingBelow]
      case .deprecatedOCO: [Self.deprecatedLimit, Self.deprecatedStop]
      }
    return orders.flatMap(\.all) + CommonOrderFields.names + ["listClientOrderId"]
  }
}

extension OrderFields.Names {
  fileprivate init(prefix: String, side: String, quantity: String, mayBeStop: Bool = true) {
    self.init(
      side: side, type: prefix + "Type", quantity: quantity, price: prefix + "Price", stopPrice: prefix + "StopPrice",
      trailingDelta: prefix + "TrailingDelta", timeInForce: prefix + "TimeInForce", iceberg: prefix + "IcebergQty",
      clientOrderID: prefix + "ClientOrderId")
    if !mayBeStop { (stopPrice, trailingDelta) = ("", "") }
  }
}
