/// The terms of accounts.
extension RialtoClient {
  /// Changes an account's terms, and waits until the change is final. Requires the scope `admin`.
  ///
  /// A reconnecting client never retries a change whose outcome is unknown, because the duplicate could undo a later
  /// change. Check `usage` before you send the change again.
  /// - Throws: the same errors as `execute`.
  public func changeTerms(
    _ change: AccountChange, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> FinalOutcome {
    try await execute(.account(change), timeoutMilliseconds: timeoutMilliseconds)
  }

  /// Returns an account's final terms and its quota usage. Reading another account requires the scope `admin`.
  public func usage(of account: AccountID) async throws(ClientError) -> AccountUsage {
    try await ask(.usage(account)) { if case .usage(let usage) = $0 { usage } else { nil } }
  }
}

extension PriceBands {
  /// The width from which `setBands` makes exactly these bounds; nil if there is none.
  package var width: Multiplier? {
    guard let upper = self[.limitBidUp], upper >= .one else { return nil }
    let width = Multiplier(millionths: upper.millionths - Multiplier.one.millionths)
    var change = TradingTermsChange()
    change.setBands(width: width)
    return change.applied(to: TradingTerms()).bands == self ? width : nil
  }
}
