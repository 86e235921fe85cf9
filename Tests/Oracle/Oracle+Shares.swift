import OrderBook
import Primitives

/// The adoption of rules 4, and the terms of accounts.
extension Oracle {
  package var hasShares: Bool { adoption != nil }

  mutating func adoptRules(_ dot: Dot, _ stamp: Stamp) {
    if !hasShares { beginOwnLists() }
    adoption = adoption ?? (stamp, transfers.count)
    events.append(.done(entry: dot))
  }

  mutating func apply(_ change: AccountChange, _ dot: Dot, _ stamp: Stamp) {
    let others = ownTerms.filter { $0.account != change.account }
    if others.count == 1_000_000 { return reject(dot, .tooManyAccounts) }
    var terms = terms(of: change.account)
    if let cap = change.unbackedOrdersMax { terms.unbackedOrdersMax = cap }
    if let cap = change.paymentsMax { terms.paymentsMax = cap }
    if let cap = change.refusedPaymentsMax { terms.refusedPaymentsMax = cap }
    ownTerms = others + [(change.account, terms)]
    adoptRules(dot, stamp)
  }

  private func terms(of account: AccountID) -> AccountTerms {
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
