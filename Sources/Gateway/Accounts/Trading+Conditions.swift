import RialtoClient

/// The terms that an account's next order will meet.
extension Trading {
  /// Tentative, as listings are: a change may be final at another node already, and the next order will meet it.
  package func conditions(of account: AccountID, in instrument: Dot = .none) async throws(APIError) -> OrderConditions {
    try await ask(account) { (client) throws(ClientError) in
      try await client.conditions(of: account, in: instrument, level: .tentative)
    }
  }

  /// The book has one reason for the cap and for the share of unbacked orders. The API has a filter for each.
  func error(for reason: RejectCause, of order: OrderDetail) async -> APIError {
    guard reason == .tooManyOrders, order.type == .stop, order.side == .buy else { return reason.apiError }
    return (try? await conditions(of: order.account))?.usage.isAtCap() == true ? .orderCap : .unbackedOrders
  }
}

extension AccountUsage {
  func isAtCap(without ended: Int = 0) -> Bool {
    terms.openOrdersMax.map { max(0, openOrders - ended) >= $0 } ?? false
  }
}
