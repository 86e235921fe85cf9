import OrderBook

// Serves nodes before 0.5.0 and clusters before protocol version 5, where a reconciliation is a rejected transfer.

extension RialtoClient {
  var releasedReconciliation: EngineCommand { .transfer(Transfer(reconciling: clusterID)) }
}

extension RejectCause {
  /// Whether the book has the id of that transfer.
  var recordsReconciliation: Bool { self == .invalidAmount || self == .repeated || self == .duplicateID }
}

extension RequestRefusal {
  static let knowsNoIncidents = RequestRefusal(.unsupported, "this node is too old to reconcile; use an upgraded one")
}
