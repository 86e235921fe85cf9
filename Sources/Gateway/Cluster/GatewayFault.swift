/// Why the nodes refuse a standalone gateway. Each cause lasts until an operator intervenes.
enum GatewayFault: Sendable {
  /// Its cluster was replaced by a restore. Books, order ids and keys in its memory are those of the old one.
  case restored
  case credential

  init?(_ refusal: Refusal) {
    switch refusal.code {
    case .cluster where refusal.text.contains(" was replaced by a restore"): self = .restored
    case .badProof: self = .credential
    default: return nil
    }
  }

  /// For clients and probes.
  var text: String {
    switch self {
    case .restored: "The cluster was restored, so this gateway needs a restart."
    case .credential: "The nodes refuse this gateway's own key or cluster secret; its operator must correct that."
    }
  }

  func logLine(of refusal: Refusal, at node: Address) -> String {
    switch self {
    case .restored:
      "the cluster was restored, and \(node) belongs to the new one: stop the old nodes; restart this gateway"
    case .credential:
      "this gateway cannot log in at \(node): \(refusal.text); check --cluster-secret or RIALTO_KEY_FILE"
    }
  }
}
