/// How a request identifies an order or a list: by its numeric id, by its client order id, or by both.
struct OrderNaming: Sendable {
  private let dot: Dot?
  private let name: String?

  init(_ dot: Dot?, name: String?) { (self.dot, self.name) = (dot, name) }

  /// - Parameters:
  ///   - number: name of the parameter for the order's number.
  ///   - name: name of the parameter for its client order id.
  init(_ parameters: Parameters, number: String = "orderId", name: String = "origClientOrderId") throws(APIError) {
    let order = try parameters.integer(number)
    self.name = parameters[name]
    guard order != nil || self.name != nil else { throw .neither(name, number) }
    // Dot.none is no order's.
    dot = order.map { Dot(orderNumber: $0) ?? .none }
  }

  /// The orders that it may refer to. A text such as `rialto-2-2140` is read first as a client order id, and only then
  /// as the generated id of an order without one.
  var references: [OrderReference] {
    if let dot { return dot.isNone ? [] : [.dot(dot)] }
    guard let name else { return [] }
    return [ClientOrderID(name).map { .client($0) }, APINames.entry(named: name).map { .dot($0) }].compactMap(\.self)
  }

  /// Whether the order that was found is in the instrument, and has the name that was given besides its number.
  func fits(_ order: AccountOrder, _ market: Market) -> Bool { order.isIn(market) && names(order) }

  func names(_ order: AccountOrder) -> Bool {
    // The book also finds an order by an id that an amend has replaced.
    name == nil || name == order.name || dot == nil && !references.contains(.dot(order.dot))
  }

  func fits(_ list: ListDetail) -> Bool { name == nil || name == list.name }
}

extension [OrderReference] {
  var hasClientID: Bool { contains { if case .client = $0 { true } else { false } } }
}

/// A client's request to cancel.
struct CancelRequest: Sendable {
  /// What the request cancels. Each target uses different parameter names.
  enum Target { case order, replacedOrder, list }

  let order: OrderNaming
  /// The cancel's own name; nil if its client gives it none.
  let name: String?
  /// The status that the order must have; nil for any.
  private let requiredStatus: String?
  var finalWithinMilliseconds: UInt64

  init(_ parameters: Parameters, of target: Target = .order) throws(APIError) {
    order =
      switch target {
      case .order: try OrderNaming(parameters)
      case .replacedOrder: try OrderNaming(parameters, number: "cancelOrderId", name: "cancelOrigClientOrderId")
      case .list: try OrderNaming(parameters, number: "orderListId", name: "listClientOrderId")
      }
    let nameKey = target == .replacedOrder ? "cancelNewClientOrderId" : "newClientOrderId"
    name = try parameters.clientOrderID(nameKey).isNone ? nil : parameters[nameKey]
    requiredStatus = try parameters.word(
      "cancelRestrictions", ["ONLY_NEW": "NEW", "ONLY_PARTIALLY_FILLED": "PARTIALLY_FILLED"])
    finalWithinMilliseconds = try parameters.finalWithin()
  }

  /// Whether an order may be cancelled, judging by its last known state: it may trade before the cancel comes.
  func allows(_ order: AccountOrder) -> Bool { requiredStatus == nil || requiredStatus == order.status }
}
