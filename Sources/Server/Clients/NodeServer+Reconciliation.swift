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

  /// Whether one of the commands is a withdrawal that must wait. A repeated one moves nothing, so it need not.
  func holdsBack(_ commands: [Command], of session: ClientSession) -> Bool {
    guard !configuration.genesis.restores.isEmpty, !session.booksPaidOut else { return false }
    return commands.contains { command in
      guard case .transfer(let transfer) = command, transfer.kind == .withdrawal, awaitsReconciliation else {
        return false
      }
      return !replica.healthState.serves || replica.withBook { $0.transfer(transfer.id, owner: nil) == nil }
    }
  }
}
