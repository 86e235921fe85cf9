import OrderBook
import Primitives

/// The adoption of newer rules, and the shares of accounts.
extension Oracle {
  var hasQuotas: Bool { adoption != nil }
  var hasVersion6: Bool { version6 != nil }
  var hasVersion7: Bool { version7 != nil }

  mutating func adoptRules(_ stamp: Stamp) {
    if !hasQuotas { beginOwnLists() }
    adoption = adoption ?? (stamp, transfers.count)
  }

  mutating func adoptVersion6(_ stamp: Stamp) {
    version6 = stamp
    count(.adoptedWithQueued, if: waiting.contains { $0.place.queue == .triggered })
    count(.adoptedWithStalled, if: waiting.contains { $0.place.queue == .stalled })
  }

  func terms(of account: AccountID) -> AccountTerms {
    var usual = AccountTerms()
    (usual.unbackedOrdersMax, usual.paymentsMax, usual.refusedPaymentsMax) = (200, 600_000, 1_000)
    return ownTerms.first { $0.account == account }?.terms ?? usual
  }

  private func unbackedOrders(of account: AccountID) -> Int {
    books.filter { $0.instrument.funding != nil }.flatMap { $0.stops.joined().map(\.order) }
      .count { $0.account == account && ($0.isHeld || $0.priceTicks == 0 && $0.side == .buy) }
  }

  /// Would more of an account's orders wait without locking anything than it may have, with these new ones?
  func exceedsUnbackedShare(_ orders: [RestingOrder], held: Int, _ book: Int) -> Bool {
    let mayWait = !mayEnter(book) || hasBudgets && !books[book].terms.bands.isEmpty
    let new = held + orders.count { $0.type == .stop && $0.side == .buy && (mayWait || !triggersAtOnce($0, book)) }
    guard hasQuotas, books[book].instrument.funding != nil, new > 0 else { return false }
    return unbackedOrders(of: orders[0].account) + new > terms(of: orders[0].account).unbackedOrdersMax
  }

  /// What `MatchingEngine.usage` must give.
  func usage(of account: AccountID) -> AccountUsage {
    let payments = transfers.dropFirst(max(forgottenTransfers, adoption?.transfers ?? transfers.count)).filter {
      if case .payment = $0.transfer.kind { $0.transfer.account == account } else { false }
    }
    var usage = AccountUsage()
    (usage.terms, usage.unbackedOrders) = (terms(of: account), unbackedOrders(of: account))
    (usage.payments, usage.refusedPayments) = (payments.count, payments.count { $0.rejectCause != nil })
    return usage
  }
}
