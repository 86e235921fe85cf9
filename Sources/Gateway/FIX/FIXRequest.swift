import FIX

/// A request of a FIX client that is not answered yet. Belongs to the gateway's event loop.
final class FIXRequest: @unchecked Sendable {
  enum Kind { case newOrder, cancel, replace, massCancel, orderStatus, massStatus, trades, marketData }

  let message: FIXMessage
  let kind: Kind
  let client: FIXClient
  /// The ClOrdID of an order, cancel or replace; else none.
  let id: ClientOrderID
  /// Its place among the gateway's unanswered calls.
  var holder: CommandHolder?
  /// The order that it names, as it was last seen.
  var order: AccountOrder?
  /// The command of a replace.
  var amend: Amend?
  /// A report has shown its outcome.
  var isReported = false
  /// The node could not tell whether it repeats a request that has taken effect.
  var isInDoubt = false

  /// - Precondition: the session has passed it on as a request.
  init(_ message: FIXMessage, of client: FIXClient) {
    (self.message, self.client) = (message, client)
    kind =
      switch message.type {
      case .newOrder: .newOrder
      case .cancel: .cancel
      case .replace: .replace
      case .massCancel: .massCancel
      case .orderStatus: .orderStatus
      case .massStatus: .massStatus
      case .tradeRequest: .trades
      case .marketDataRequest: .marketData
      default: preconditionFailure("a message type with a layout is not served")
      }
    id = kind == .newOrder || kind == .cancel || kind == .replace ? message.clientOrderID(.clOrdID) ?? .none : .none
  }

  /// The ClOrdID that it gives to an order in the book; else none.
  var newID: ClientOrderID { kind == .cancel ? .none : id }

  /// The operation of HTTP whose permission and limits it has.
  var operation: Operation {
    switch kind {
    case .newOrder: .placeOrder
    case .cancel: .cancelOrder
    case .replace: .amendOrder
    case .massCancel: .cancelOpenOrders
    case .orderStatus: .order
    case .massStatus: .openOrders
    case .trades: .accountTrades
    case .marketData: .depth
    }
  }

  /// When the client first sent it, by this machine's clock and since 1970. A copy keeps its TransactTime.
  var sentMilliseconds: UInt64 {
    let (made, sent) = (message.time(.transactTime)?.milliseconds ?? 0, message.time(.sendingTime)?.milliseconds ?? 0)
    // The client's clock may be ahead.
    return made - min(made, sent - min(sent, NodeClock.machineMilliseconds))
  }

  var changesOrder: Bool { kind == .cancel || kind == .replace }

  /// The tag with the ClOrdID of the order that it names.
  var namingTag: FIXTag { kind == .orderStatus ? .clOrdID : .origClOrdID }

  /// The orders that it may name. Some initiators fill OrderID with a placeholder until they know it.
  var references: [OrderReference] {
    let dot = message.text(.orderID).flatMap { UInt64($0) }.flatMap { Dot(orderNumber: $0) }
    return OrderNaming(dot, name: message.text(namingTag)).references
  }

  /// Whether it is a copy of the request that has ended the order. A cancel must say so, or it comes too late.
  func repeatsEnding(of order: AccountOrder) -> Bool {
    guard let ending = client.names.ending(of: order), ending.id == id else { return false }
    return ending.isReplace ? kind == .replace : kind == .cancel && message.isSet(.possResend)
  }

  /// Set if it names its order only by a ClOrdID, and a report of this gateway has used that.
  var earlierUse: FIXOrderNames.Use? {
    references.hasClientID ? client.names.use(of: message.clientOrderID(namingTag), by: client.account) : nil
  }

  /// The order that it names, also by a ClOrdID that only this gateway knows.
  func findOrder(
    _ look: ([OrderReference]) async throws(APIError) -> AccountOrder?, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> AccountOrder? {
    guard let use = earlierUse else { return try await look(references) }
    do throws(APIError) {
      // An order that has the id itself comes first, unless it had ended long before.
      if let own = try await look(references), own.refersTo.isNone {
        let heldUntil = own.changed.milliseconds + Limits.clientOrderIDWindowMilliseconds
        if !own.detail.status.isTerminal || heldUntil > use.milliseconds { return own }
      }
    } catch {
      guard error.code == APIError.unknownOrder.code else { throw error }
    }
    return try await look([.dot(use.order)])
  }

  /// Nil if it names none.
  func market(
    in marketData: MarketData, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> Market? {
    if let name = message.symbol { try await marketData.market(name) } else { nil }
  }
}
