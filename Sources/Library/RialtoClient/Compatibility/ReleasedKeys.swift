// Serves nodes, gateways and commands of 0.3.0. They fail at a public key, at the scope `orders` and at a caller.

extension Features {
  /// Between members only the implied features are known, so the test is for one of those.
  package var readsAllKeys: Bool { contains(.namesFeatures) }
}

extension AccountKey {
  package var isKnownToReleased: Bool { publicKey == nil && !scopes.contains(.orders) }
}

extension KeyPage {
  /// Their records are shorter, so their pages have more of them.
  static let releasedRecordsMax = 512

  /// Without the keys that the reader cannot decode. It then refuses them as unknown.
  package func known(to features: Features) -> KeyPage {
    if features.readsAllKeys { return self }
    let known = records.filter { if case .key(let key, _, _) = $0 { key.isKnownToReleased } else { true } }
    return KeyPage(through: through, isLast: isLast, records: known)
  }
}

extension KeyRequest {
  /// - Returns: nil if the node cannot do it.
  func known(to features: Features) -> KeyRequest? {
    if features.readsAllKeys { return self }
    switch self {
    case .add(let label, let account, let scopes, let comment, let limits, let publicKey, _):
      guard publicKey == nil, !scopes.contains(.orders) else { return nil }
      return .add(label: label, account, scopes, comment: comment, limits)
    case .remove(let key, _): return .remove(key: key)
    case .limit, .changes, .inForce: return self
    }
  }
}

extension RequestRefusal {
  package static var hasOnlyReleasedKeys: RequestRefusal {
    RequestRefusal(
      .notReady, "a cluster takes public keys and the scope orders only once every node runs version 0.4.0")
  }
}
