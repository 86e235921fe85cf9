/// The terms of accounts.
extension RialtoClient {
  /// Changes an account's terms, and waits until that is final. It needs the scope `admin`, and rules 4.
  /// - Throws: as `execute`.
  public func changeTerms(
    _ change: AccountChange, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> FinalOutcome {
    guard features.contains(.shares) else { throw .requestRefused(.hasNoTerms) }
    return try await execute(.account(change), timeoutMilliseconds: timeoutMilliseconds)
  }

  /// An account's final terms, and how much of them it has used. Another account's need the scope `admin`.
  public func usage(of account: AccountID) async throws(ClientError) -> AccountUsage {
    guard features.contains(.shares) else { throw .requestRefused(.hasNoTerms) }
    return try await ask(.usage(account)) { if case .usage(let usage) = $0 { usage } else { nil } }
  }
}

extension RequestRefusal {
  package static var hasNoTerms: RequestRefusal {
    RequestRefusal(.unsupported, "accounts have terms only once every node runs version 0.4.0; see `rialto status`")
  }
}
