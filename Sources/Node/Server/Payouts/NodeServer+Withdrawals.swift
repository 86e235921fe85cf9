import EventLog
import OrderBook
import Primitives
import Replica
import RialtoClient

extension RequestRefusal {
  static let withheld = RequestRefusal(
    .unsupported,
    "the cluster was set back and lacks final entries, so it neither confirms nor denies a withdrawal; pay nothing "
      + "out, and ask again after `rialto funds reconcile`")
}

/// A ledger that lacks withdrawals could pay the same money out twice. So an open incident holds all payouts back.
extension NodeServer {
  /// The start of the lost history, while a set-back withholds the outcomes of withdrawals; otherwise nil.
  ///
  /// A restore withholds nothing, because its cluster has refused new withdrawals from its start.
  var withheldSince: Stamp? { openSetBacks.map(\.since).min() }

  /// Why a withdrawal or a reconciliation among the commands is not logged; nil if none is held back.
  func withdrawalRefusal(_ commands: [EngineCommand], of session: ClientSession?) -> String? {
    for command in commands {
      if case .reconcile(let incident) = command, !mayReconcile(incident) {
        return "this node does not know that incident"
      }
      guard case .transfer(let transfer) = command, transfer.kind == .withdrawal, replica.healthState.serves else {
        continue
      }
      // A repeat moves nothing.
      if replica.withBook({ $0.transfer(transfer.id, owner: nil) != nil }) { continue }
      if session?.booksPaidOut == true, !configuration.genesis.restores.isEmpty || wasEverSetBack {
        if let obstacle = obstacle(to: transfer) { return obstacle }
      } else if let incident = openIncidents.last {
        return incident.isRestore ? Reconciliation.refusalText : Reconciliation.setBackText
      }
    }
    return nil
  }

  /// A period that reaches into the future would cover losses that are yet to come.
  func mayReconcile(_ incident: Incident) -> Bool {
    incident.through <= replica.finalThrough || openIncidents.contains(incident)
  }

  /// Refuses a submission with a withdrawal, if a lock has come while it waited for its batch.
  func refuseIfLocked(_ submission: Submission) -> Bool {
    let session = sessions[submission.session]
    guard let text = withdrawalRefusal(submission.commands, of: session) else { return false }
    session?.refuse(submission.firstRequest, count: submission.commands.count, RequestRefusal(.unsupported, text))
    return true
  }

  /// Leaves out the success of withdrawals that were under way when the lock came.
  func withoutPayouts(_ reports: [OrderReport], for session: ClientSession) -> [OrderReport] {
    // Orders pass here, so the cheap tests come first. A lock in the book is announced within a second.
    let mayBeLocked =
      incidents.announced != nil || replica.withBook { $0.incidentRecords.last?.isReconciliation == false }
    guard mayBeLocked, !session.booksPaidOut, withheldSince != nil else { return reports }
    return reports.filter { report in
      guard report.isFinal, report.state != .rejected,
        case .command(.transfer(let transfer))? = replica.entry(report.entry)?.payload
      else { return true }
      return transfer.kind != .withdrawal
    }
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
