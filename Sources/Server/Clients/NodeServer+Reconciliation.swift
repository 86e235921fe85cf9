import OrderBook
import Primitives
import Replica
import RialtoClient

/// A restored ledger lacks the withdrawals that came after its backup, so it could pay the same money out twice.
extension NodeServer {
  /// Whether the cluster was restored, and no admin has reconciled its withdrawals since.
  var awaitsReconciliation: Bool {
    guard !configuration.genesis.restores.isEmpty else { return false }
    guard replica.healthState.serves else { return true }
    let record = replica.withBook { $0.transfer(Reconciliation.record(of: cluster).id, owner: nil) }
    return record.map { OrderKey(stamp: $0.stamp, origin: $0.entry.origin) > replica.finalKey } ?? true
  }

  /// Why a withdrawal among the commands is not logged; nil if none is held back.
  func withdrawalRefusal(_ commands: [EngineCommand], of session: ClientSession) -> String? {
    guard !configuration.genesis.restores.isEmpty else { return nil }
    for case .transfer(let transfer) in commands where transfer.kind == .withdrawal {
      guard replica.healthState.serves else { return RequestRefusal.rebuilding.text }
      // A repeat moves nothing.
      if replica.withBook({ $0.transfer(transfer.id, owner: nil) != nil }) { continue }
      if session.booksPaidOut, let obstacle = obstacle(to: transfer) { return obstacle }
      if !session.booksPaidOut, awaitsReconciliation { return Reconciliation.refusalText }
    }
    return nil
  }

  /// A rejection would stand for ever, and the money that was paid out would stay in the account.
  private func obstacle(to withdrawal: Transfer) -> String? {
    if replica.withBook({ $0.refusal(of: withdrawal) }) == .frozen {
      return "the account is frozen; first remove its keys, so that it cannot trade or pay, then unfreeze it for "
        + "this booking with `rialto account set`. The id stays unused"
    }
    let balances = withdrawal.from.map { account in replica.withBook { $0.balances(of: account) } } ?? []
    let balance = balances.first { $0.asset == withdrawal.asset }
    guard balance?.free ?? .zero < withdrawal.amount else { return nil }
    return "only \(balance?.free ?? .zero) is free, and \(balance?.locked ?? .zero) locked; first repeat the account's "
      + "lost deposits and cancel its reopened orders. The id stays unused"
  }
}
