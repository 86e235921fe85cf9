import RialtoClient

extension APIError {
  static let closing = unavailable("The gateway is closing.")

  /// - Parameter lack: what history the node lacks.
  static func unknownOrder(because lack: String) -> APIError {
    APIError(400, -2013, "Order does not exist, as far as this node knows: \(lack).")
  }

  static func unknownList(because lack: String) -> APIError {
    APIError(400, unknownList.code, "Order list does not exist, as far as this node knows: \(lack).")
  }

  /// An order repeats one that has left the nodes' history.
  static func duplicate(of first: Dot, because lack: String) -> APIError {
    APIError(400, -2010, "Duplicate order sent. It repeats order \(first), whose result is no longer kept: \(lack).")
  }

  /// A node does not take a command. Nothing has happened.
  package static func refused(_ refusal: RequestRefusal) -> APIError {
    if refusal.isOfAccountLimit { return APIError(429, -1015, "Refused: \(refusal.text).", retryAfter: 1) }
    if [Reconciliation.refusalText, Reconciliation.setBackText].contains(refusal.text) {
      return APIError(400, -2010, "Refused: \(refusal.text).")
    }
    return switch refusal.code {
    case .unknownSymbol: .symbol
    case .timedOut: .timeout
    case .notReady, .tailFull, .stampAhead, .malformed, .busy, .shuttingDown, .notFound, .tooMany, .unsupported,
      .wrongAccount, .storage, .notADemo, .rebuilding:
      .unavailable(refusal.text)
    }
  }
}
