import RialtoClient

// Serves clusters before protocol version 5, and `funds reconcile` before 0.5.0. For both, a reconciliation is a
// transfer.

extension Incident {
  fileprivate func reconcilingTransfer(in cluster: Hash256) -> Transfer {
    isRestore ? Transfer(reconciling: cluster) : Transfer(reconcilingLossAt: evidence)
  }
}

extension MatchingEngine {
  func hasTransfer(reconciling incident: Incident, of cluster: Hash256, through final: Stamp) -> Bool {
    let id = incident.reconcilingTransfer(in: cluster).id
    return hasForgotten(reconciliation: id) || transfer(id, owner: nil).map { $0.stamp <= final } ?? false
  }
}

extension PayoutLock {
  private func isOlderReconciliation(_ sent: Transfer) -> Bool {
    sent.isReconciliation && sent == Transfer(reconciling: driver.cluster)
  }

  /// An older command would end one lock, and say that withdrawals are allowed again.
  func olderReconciliationRefusal(_ submit: SubmitRequest) -> RequestRefusal? {
    guard submit.engineCommands.count == 1, case .transfer(let sent) = submit.engineCommands[0],
      isOlderReconciliation(sent), openIncidents.count > 1
    else { return nil }
    return RequestRefusal(.unsupported, "several incidents lock withdrawals; reconcile them with version 0.5.0")
  }

  /// Gives a reconciliation the form that the cluster's rules ask for. An older command means the only open incident.
  func withLoggableReconciliation(_ submit: SubmitRequest) -> SubmitRequest {
    guard submit.engineCommands.count == 1 else { return submit }
    let incident: Incident? =
      switch submit.engineCommands[0] {
      case .reconcile(let named) where mayReconcile(named): named
      case .transfer(let sent) where isOlderReconciliation(sent) && openIncidents.count == 1: openIncidents.first
      default: nil
      }
    guard let incident else { return submit }
    var loggable = submit
    loggable.engineCommands = [
      logsIncidents ? .reconcile(incident) : .transfer(incident.reconcilingTransfer(in: driver.cluster))
    ]
    return loggable
  }
}
