import OrderBook
import Primitives

/// The record that an admin has compared a restored cluster's withdrawals with those that were paid out.
///
/// It is a transfer of nothing under an id of its own. So every node has it, in every snapshot, and no money moves.
package enum Reconciliation {
  package static let refusalText =
    "the cluster was restored and may lack withdrawals that were paid out; new ones wait for `rialto funds reconcile`"

  /// - Parameter cluster: the id of the restored cluster.
  package static func record(of cluster: Hash256) -> Transfer { Transfer(reconciling: cluster) }
}

extension RialtoClient {
  /// Says that this connection's withdrawals were paid out before a restore, so they need no reconciliation.
  package func bookPaidOutWithdrawals() async throws(ClientError) { _ = try await record(.paidOut) }
}
