import DequeModule
import OrderBook
import Primitives

/// Refuses a payment before it is logged if its account has used up its quota of the cluster's transfer ids.
///
/// The book cannot enforce this quota. It must record every refusal whose cause is temporary, or a delayed duplicate of
/// the payment would succeed. Nodes check concurrently, so an account can exceed its quota by the payments that are
/// still in flight between nodes.
struct PaymentQuotas {
  /// An account's transfers that this node has logged but not yet applied to its book.
  private struct Pending: Equatable {
    var ids: Set<TransferID> = []
    /// How many of those payments the book would have refused.
    var uncovered = 0
    /// Units that the covered transfers bring the account, less those that they take.
    var gains: [Asset: Int128] = [:]
  }

  private var logged: Deque<(stamp: Stamp, transfer: Transfer, isCovered: Bool)> = []
  /// Looked up, never iterated.
  private var pendingByAccount: [AccountID: Pending] = [:]

  /// Counts a transfer that is about to be logged. One whose id is taken always passes: it needs no further id.
  /// - Returns: why it must not be logged.
  @inline(never) mutating func admit(
    _ transfer: Transfer, at stamp: Stamp, _ book: borrowing MatchingEngine
  ) -> RefusalReason? {
    while let oldest = logged.first, oldest.stamp <= book.newestKey.stamp {
      count(logged.removeFirst().transfer, isCovered: oldest.isCovered, -1)
    }
    guard book.hasQuotas, book.transfer(transfer.id, owner: transfer.idOwner) == nil else { return nil }
    let isCovered = covers(transfer, book)
    if let payer = transfer.idOwner {
      let (own, used) = (pendingByAccount[payer] ?? Pending(), book.usage(of: payer))
      if own.ids.contains(transfer.id) { return nil }
      guard used.payments + own.ids.count < used.terms.paymentsMax else { return .tooManyPayments(payer) }
      guard isCovered || used.refusedPayments + own.uncovered < used.terms.refusedPaymentsMax else {
        return .tooManyRefusedPayments(payer)
      }
    }
    logged.append((stamp, transfer, isCovered))
    count(transfer, isCovered: isCovered, 1)
    return nil
  }

  /// Whether the book would move the money after the transfers that are pending.
  private func covers(_ transfer: Transfer, _ book: borrowing MatchingEngine) -> Bool {
    guard book.refusal(of: transfer) ?? .insufficientFunds == .insufficientFunds else { return false }
    guard let payer = transfer.from else { return true }
    let free = Int128(truncatingIfNeeded: book.free(transfer.asset, of: payer).units)
    return free &+ (pendingByAccount[payer]?.gains[transfer.asset] ?? 0) >= transfer.amount.units
  }

  private mutating func count(_ transfer: Transfer, isCovered: Bool, _ step: Int) {
    change(transfer.idOwner) {
      if step > 0 { $0.ids.insert(transfer.id) } else { $0.ids.remove(transfer.id) }
      if !isCovered { $0.uncovered += step }
    }
    guard isCovered else { return }
    for (account, sign) in [(transfer.to, step), (transfer.from, -step)] {
      change(account) {
        let gain = $0.gains[transfer.asset, default: 0] &+ Int128(sign) * Int128(transfer.amount.units)
        $0.gains[transfer.asset] = gain == 0 ? nil : gain
      }
    }
  }

  private mutating func change(_ account: AccountID?, _ body: (inout Pending) -> Void) {
    guard let account else { return }
    var own = pendingByAccount.removeValue(forKey: account) ?? Pending()
    body(&own)
    if own != Pending() { pendingByAccount[account] = own }
  }
}
