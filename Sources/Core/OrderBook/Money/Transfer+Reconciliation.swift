import Primitives

/// A reconciliation as a deposit of zero. The book rejects it, and keeps its id.
///
/// Logs have this form before protocol version 5, and once the book has no room for another `IncidentRecord`.
extension Transfer {
  private static let reconciliationPrefix = "reconciled-"
  private static let reconciliationAsset = "NONE"

  /// For the restore that has founded this cluster.
  package init(reconciling cluster: Hash256) { self.init(reconciliationNamed: cluster.prefix(16)) }

  package init(reconcilingLossAt evidence: Stamp) {
    self.init(reconciliationNamed: "at-" + String(evidence.value, radix: 16))
  }

  private init(reconciliationNamed name: String) {
    guard let id = TransferID(Self.reconciliationPrefix + name), let asset = Asset(Self.reconciliationAsset) else {
      preconditionFailure("both names are valid")
    }
    self.init(.deposit, .zero, asset, account: AccountID(0), id: id)
  }

  package var isReconciliation: Bool {
    kind == .deposit && amount == .zero && asset.description == Self.reconciliationAsset
      && id.description.hasPrefix(Self.reconciliationPrefix)
  }
}
