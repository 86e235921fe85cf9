import OrderBook
import Primitives

/// The adoption of rules 4, and the shares of accounts.
extension Oracle {
  package var hasShares: Bool { adoption != nil }

  mutating func adoptRules(_ stamp: Stamp) {
    if !hasShares { beginOwnLists() }
    adoption = adoption ?? (stamp, transfers.count)
  }

  package func terms(of account: AccountID) -> AccountTerms {
    var usual = AccountTerms()
    (usual.unbackedOrdersMax, usual.paymentsMax, usual.refusedPaymentsMax) = (200, 600_000, 1_000)
    return ownTerms.first { $0.account == account }?.terms ?? usual
  }

  private func unbackedOrders(of account: AccountID) -> Int {
    books.filter { $0.instrument.funding != nil }.flatMap { $0.stops[Side.buy.int] }
      .count { $0.order.account == account && $0.order.type == .stop }
  }

  /// Would it wait without locking anything, beside as many others as its account may have?
  func isOneTooMany(_ order: RestingOrder, _ book: Int) -> Bool {
    guard hasShares, books[book].instrument.funding != nil, order.type == .stop, order.side == .buy else {
      return false
    }
    if let last = books[book].lastTrade, Self.isReached(order, at: last) { return false }
    return unbackedOrders(of: order.account) >= terms(of: order.account).unbackedOrdersMax
  }

  /// What `MatchingEngine.usage` must give.
  package func usage(of account: AccountID) -> AccountUsage {
    let payments = transfers.dropFirst(adoption?.transfers ?? transfers.count).filter {
      if case .payment = $0.transfer.kind { $0.transfer.account == account } else { false }
    }
    var usage = AccountUsage()
    (usage.terms, usage.unbackedOrders) = (terms(of: account), unbackedOrders(of: account))
    (usage.payments, usage.refusedPayments) = (payments.count, payments.count { $0.rejectCause != nil })
    return usage
  }
}
