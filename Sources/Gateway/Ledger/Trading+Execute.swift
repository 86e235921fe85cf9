import Formats
import RialtoClient

/// Commands that concern no single order, and are answered only when they are final.
extension Trading {
  /// `POST /rialto/v1/cancelAfter`.
  func cancelAfter(_ call: Call) async throws(APIError) -> JSON {
    guard let timeout = try call.parameters.integer("timeout") else { throw .missing("timeout") }
    guard timeout <= Limits.cancelAfterMillisecondsMax else {
      throw .invalid("timeout", above: Limits.cancelAfterMillisecondsMax, "ms")
    }
    let account = try call.signer()
    try access.refuseReplay(call.parameters, of: account)
    let command = EngineCommand.cancelAfter(CancelAfter(account: account, milliseconds: timeout))
    let start = try await apply(command, as: account).milliseconds
    return JSON.object { json in
      json[time: "time"] = start
      json.write(cancelTime: timeout == 0 ? nil : start + timeout)
    }
  }

  /// Executes an account's own command, and returns its stamp.
  /// - Throws: also if the book rejects it.
  @discardableResult
  func apply(_ command: EngineCommand, as account: AccountID) async throws(APIError) -> Stamp {
    let outcome = try await execute(as: account) { (client) throws(ClientError) in try await client.execute(command) }
    if let rejection = outcome.rejectCause { throw rejection.apiError }
    return outcome.acceptance.stamp
  }

  /// Sends a command on an account's lane.
  /// - Throws: -1007 if its outcome is unknown.
  package func execute<Value: Sendable>(
    as account: AccountID, _ send: (RialtoClient) async throws(ClientError) -> Value
  ) async throws(APIError) -> Value {
    let client = try await client(of: account)
    do { return try await send(client) } catch { throw APIError(executing: error) }
  }
}

extension APIError {
  package init(executing error: ClientError) {
    switch error {
    // Unlike a limit of orders, a share of transfer ids does not come back with time.
    case .requestRefused(let refusal) where refusal.code == .tooMany && refusal.isOfAccountLimit:
      self = APIError(400, -2010, "Refused: \(refusal.text).")
    case .requestRefused(let refusal): self = .refused(refusal)
    case .void: self = .unavailable("The node was cut off before it had replicated the request.")
    case .tooManyWaiting, .connectFailed, .connectTimedOut, .refused: self = .unavailable("\(error)")
    case .connectionLost, .goodbye, .closed, .timedOut, .protocolViolation, .cancelled: self = .timeout
    }
  }
}

extension JSON {
  /// When the account's orders are cancelled unless it renews its cancel-after; null if it has none.
  package mutating func write(cancelTime milliseconds: UInt64?) {
    if let milliseconds { self[time: "cancelTime"] = milliseconds } else { self["cancelTime"] = nil }
  }
}
