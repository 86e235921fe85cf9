import OrderBook
import Primitives

/// The messages with which nodes refuse to move money when the history may lack withdrawals that were already paid out.
///
/// The refusals last until an admin has recorded the missing withdrawals.
package enum Reconciliation {
  package static let refusalText =
    "the cluster was restored and may lack withdrawals that were paid out; new ones wait for `rialto funds reconcile`"
  package static let setBackText =
    "the cluster was set back and may lack withdrawals that were paid out; new ones wait for `rialto funds reconcile`"
  package static let spendingText =
    "the cluster was restored or set back, so its balances may be out of date; payments, and orders and amends in "
    + "funded markets, wait until an admin has run `rialto funds reconcile`"

  package static func isRefusal(_ refusal: RequestRefusal) -> Bool {
    [refusalText, setBackText, spendingText].contains(refusal.text)
  }
}

extension RialtoClient {
  /// Says that this connection's withdrawals were paid out already, so they need no reconciliation.
  package func bookPaidOutWithdrawals() async throws(ClientError) { _ = try await record(.paidOut) }

  /// Records a withdrawal that was paid out already, unless the cluster has it. The book would take a forgotten one
  /// for a new one, so the history is asked first.
  package func record(
    paidOut withdrawal: Transfer, timeoutMilliseconds: UInt64
  ) async throws(ClientError) -> TransferOutcome {
    try await bookPaidOutWithdrawals()
    guard let first = try await earlierUse(ofIDOf: withdrawal) else {
      return try await transfer(withdrawal, timeoutMilliseconds: timeoutMilliseconds)
    }
    let isSame = first.transfer == withdrawal
    return TransferOutcome(record: first, isRepeat: isSame, rejection: isSame ? first.rejectCause : .duplicateID)
  }

  /// A forgotten id may have been used several times. The account's successful withdrawal counts before all others.
  private func earlierUse(ofIDOf withdrawal: Transfer) async throws(ClientError) -> TransferRecord? {
    guard let newest = try await transfer(id: withdrawal.id, owner: nil) else { return nil }
    if newest.transfer == withdrawal, newest.rejectCause == nil { return newest }
    var search = ExternalTransferSearch(account: withdrawal.account, isDeposit: false)
    search.id = withdrawal.id
    guard case .externalTransfers(let paid, _) = try await askAboutMovements(.externalTransfers(search)) else {
      throw .mismatchedAnswer
    }
    return paid.first { $0.transfer == withdrawal } ?? newest
  }

  /// Reconciles each incident that the node names now, and waits until that is final. A later incident keeps its lock.
  /// - Returns: whether there was one.
  package func reconcile(timeoutMilliseconds: UInt64) async throws(ClientError) -> Bool {
    let status = try await briefStatus()
    guard status.serves else { throw .requestRefused(RequestRefusal(.rebuilding, status.notReadyReason ?? "")) }
    guard status.awaitsReconciliation else {
      // The survivor of a set-back knows of no lock, and neither does a node that is behind.
      if let cause = try await staleness(askingMajority: true) {
        throw .requestRefused(RequestRefusal(.notReady, "a lock may be unknown here; ask another node (\(cause))"))
      }
      guard try await briefStatus().awaitsReconciliation else { return false }
      return try await reconcile(timeoutMilliseconds: timeoutMilliseconds)
    }
    var commands: [EngineCommand] = []
    for bytes in status.incidents ?? [] {
      guard let incident = try? Incident(bytes: bytes) else { throw .protocolViolation("an unreadable incident") }
      commands.append(.reconcile(incident))
    }
    for command in commands {
      let outcome = try await execute(command, timeoutMilliseconds: timeoutMilliseconds)
      // The node may have logged it as a transfer, whose id the book keeps although it rejects the transfer.
      guard let cause = outcome.rejectCause, ![.invalidAmount, .repeated, .duplicateID].contains(cause) else {
        continue
      }
      let text = cause == .tooManyTransfers ? "all transfer ids are used" : "the book has rejected it: \(cause)"
      throw .requestRefused(RequestRefusal(.tooMany, text))
    }
    return true
  }
}
