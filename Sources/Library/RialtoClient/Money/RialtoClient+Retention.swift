/// How long the final book remembers transfer ids, and what it remembers now.
package struct RetentionReport: Equatable, Sendable, ByteRecord {
  /// 0 means for ever.
  package var seconds: UInt64
  package var remembered: UInt64
  package var forgotten: UInt64
  /// The oldest remembered transfer.
  package var oldest: TransferRecord?
  /// The book forgets nothing, because payouts are locked.
  package var isPaused: Bool

  package init(_ book: borrowing MatchingEngine) {
    let numbers = book.rememberedTransfers
    (seconds, remembered, forgotten) = (
      book.retentionSeconds, UInt64(numbers.count), UInt64(clamping: numbers.lowerBound)
    )
    (oldest, isPaused) = (book.transfer(number: numbers.lowerBound), seconds != 0 && book.arePayoutsLocked)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (seconds, remembered, forgotten) = try (field(\.seconds), field(\.remembered), field(\.forgotten))
    (oldest, isPaused) = try (field(\.oldest), field(\.isPaused))
  }
}

/// The retention of transfer ids. Both methods require the scope `admin`.
extension RialtoClient {
  package func transferRetention() async throws(ClientError) -> RetentionReport {
    try await ask(.retention) { if case .retention(let report) = $0 { report } else { nil } }
  }

  /// Sets the retention, and waits until the change is final.
  /// - Parameter seconds: 0 for ever.
  package func rememberTransfers(
    seconds: UInt64, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> FinalOutcome {
    try await execute(.rememberTransfers(seconds: seconds), timeoutMilliseconds: timeoutMilliseconds)
  }
}
