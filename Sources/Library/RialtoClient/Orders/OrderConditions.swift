/// The conditions against which the book would validate a new order, other than funds and the other orders.
///
/// A node reads them in O(1).
package struct OrderConditions: Equatable, Sendable, ByteRecord {
  /// Its `openOrders` is 0 unless the account has terms of its own.
  package var usage = AccountUsage()
  /// Nil if the book lacks the instrument.
  package var listing: Listing?
  /// The reference of the price bands; 0 before the first trade.
  package var lastTradeTicks: Int64 = 0

  init() {}

  package init(of account: AccountID?, in instrument: Dot, _ book: borrowing MatchingEngine) {
    listing = book.listing(instrument)
    lastTradeTicks = book.lastTradePrice(of: instrument) ?? 0
    guard let account else { return }
    usage = book.usage(of: account)
    usage.openOrders = book.ordersUnderCap(of: account)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (usage, listing, lastTradeTicks) = try (field(\.usage), field(\.listing), field(\.lastTradeTicks))
  }
}

extension RialtoClient {
  package func conditions(
    of account: AccountID?, in instrument: Dot, level: ReadLevel
  ) async throws(ClientError) -> OrderConditions {
    try await ask(.conditions(account, instrument: instrument, level)) {
      if case .conditions(let conditions) = $0 { conditions } else { nil }
    }
  }
}
