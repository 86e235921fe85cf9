extension ClientError {
  /// For the error of a closure or task that only calls the client. Its type would need spelling out at each call.
  init(_ error: any Error) { self = error as? ClientError ?? .cancelled }
}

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

  /// Its client may never have got the first answer, so the code must not say that nothing has happened.
  static let earlierCopy = APIError(
    timeout.status, timeout.code,
    "An earlier copy of this signed request has taken effect, and this one has changed nothing. Look up the result.")

  /// The book has rejected a command that may have a request id.
  static func rejectedRequest(_ cause: RejectCause) -> APIError { cause == .repeated ? .earlierCopy : cause.apiError }

  /// A node does not take a command. Nothing has happened.
  static func refused(_ refusal: RequestRefusal) -> APIError {
    if refusal.isOfAccountLimit { return APIError(429, -1015, "Refused: \(refusal.text).", retryAfter: 1) }
    if refusal.cause == .cancelAfterFired || Reconciliation.isRefusal(refusal) {
      return APIError(400, -2010, "Refused: \(refusal.text).")
    }
    return switch refusal.cause {
    case .unknownSymbol: .symbol
    case .timedOut: .timeout
    default: .unavailable(refusal.text)
    }
  }

  init(executing error: ClientError) {
    switch error {
    // Unlike a limit on orders, a quota of transfer ids does not recover over time.
    case .requestRefused(let refusal) where refusal.cause == .tooMany && refusal.isOfAccountLimit:
      self = APIError(400, -2010, "Refused: \(refusal.text).")
    case .requestRefused(let refusal) where refusal.cause == .notFound:
      self = APIError(400, -2010, "Refused: \(refusal.text).")
    case .requestRefused(let refusal): self = .refused(refusal)
    case .void: self = .unavailable("The node was cut off before it had replicated the request.")
    case .tooManyWaiting, .connectFailed, .connectTimedOut, .refused: self = .unavailable("\(error)")
    case .connectionLost, .goodbye, .closed, .timedOut, .protocolViolation, .cancelled: self = .timeout
    }
  }

  /// Reading changes nothing, so any failure allows another try.
  init(reading error: ClientError) {
    switch error {
    case .requestRefused(let refusal) where refusal.cause == .timedOut: self = .timeout
    // A preview fails as its order would.
    case .requestRefused(let refusal) where Reconciliation.isRefusal(refusal): self = .refused(refusal)
    // The text says what history the node lacks.
    case .requestRefused(let refusal):
      self = APIError(503, -1001, "The node cannot answer: \(refusal.text).")
      isBeforeHistory = refusal.cause == .notFound
    case .timedOut: self = .timeout
    default: self = .unavailable("\(error)")
    }
  }

  static let keysInTheClear = APIError(
    403, withoutTLS.code,
    "Keys need HTTPS. Start the gateway with --tls-cert, or let its proxy send X-Forwarded-Proto: https.")

  static let noSharedKeys = APIError(
    400, unknownPath.code,
    "Keys can be managed only at a gateway that follows the members of a secure cluster. Make the cluster "
      + "secure, or keep the keys in a file: rialto account add --keys FILE.")

  /// - Parameter before: the newest checkpoint before the one that was asked for.
  static func noCheckpoint(before: UInt64?) -> APIError {
    let hint = before.map { "the nearest earlier one is \($0)" } ?? "it has no earlier one either"
    return APIError(404, -1130, "This node has no such checkpoint; \(hint).")
  }

  /// A demo cluster cannot do it as it is now.
  static func notDone(_ reason: String) -> APIError { APIError(400, -1130, reason) }

  static func notAmended(_ reason: String) -> APIError { APIError(400, -2038, reason) }

  static let noUpgrade = APIError(
    400, unknownPath.code, "This path is a WebSocket. A proxy must forward the Upgrade and Connection headers.")
}
