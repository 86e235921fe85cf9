import Synchronization

/// Final data: events and history of this account, and the tape of all trades.
///
/// An answer is whole. Otherwise the node refuses, and its text says what it lacks: `busy` while its history tables are
/// behind, `notFound` if the answer reaches back before the snapshot that it joined from.
extension RialtoClient {
  /// Subscribes to all final events of this account's orders, whichever node received the orders.
  ///
  /// Only final results are reported, so nothing is ever rolled back. The stream supports one reader. It throws when
  /// the connection ends, or when the reader falls more than `ClientLimits.marketEventsBufferedMax` updates behind.
  /// Releasing the stream unsubscribes.
  ///
  /// After a reconnect it yields a new `open` snapshot, which is never older than the updates already delivered.
  /// Replace your open orders with that snapshot. Events in the gap are not reported; use `finalTrades` to fetch the
  /// trades among them.
  public func accountUpdates() async throws(ClientError) -> AsyncThrowingStream<AccountUpdate, any Error> {
    try await resuming(AccountResumer()) { () throws(ClientError) in try await self.stream(.accountOrders) }
  }

  /// Subscribes to all trades of the cluster as they become final, with their numbers but without their fees. The
  /// stream otherwise behaves like `accountUpdates`.
  ///
  /// After a reconnect it yields the trades that it has missed, without duplicates. It throws if it cannot fetch them
  /// all, or if the cluster has lost the last trade that it yielded.
  public func tape() async throws(ClientError) -> AsyncThrowingStream<TapeUpdate, any Error> {
    try await resuming(TapeResumer()) { () throws(ClientError) in try await self.stream(.tape) }
  }

  func stream<Update: ByteMessage & Sendable>(
    _ content: SubscribeRequest.Content
  ) async throws(ClientError) -> AsyncThrowingStream<Update, any Error> {
    let (stream, reader) = AsyncThrowingStream.makeStream(
      of: Update.self, bufferingPolicy: .bufferingOldest(ClientLimits.marketEventsBufferedMax))
    let id = try await follow(content) { result in
      do {
        if case .dropped = reader.yield(try Update(received: result.get())) {
          reader.finish(throwing: ClientError.requestRefused(RequestRefusal(.busy, "this reader is too far behind")))
        }
      } catch {
        reader.finish(throwing: error)
      }
    }
    // The stream keeps the client.
    reader.onTermination = { _ in self.unfollow(id) }
    return stream
  }

  // MARK: History

  /// Returns the final state of one of this account's orders, and up to `HistoryWindow.countMax` of the trades that it
  /// made on arrival. Returns nil if no such order is final.
  /// - Throws: `requestRefused` with `notReady` instead of returning nil, unless a majority confirms that the node is
  ///   up to date.
  public func finalOrder(
    _ reference: OrderReference
  ) async throws(ClientError) -> (order: AccountOrder, trades: [AccountTrade])? {
    let (order, trades) = try await ask(.order(reference)) {
      if case .order(let order, let trades) = $0 { (order, trades) } else { nil }
    }
    return order.map { ($0, trades) }
  }

  /// Returns the orders that this account has placed in an instrument, in any status.
  ///
  /// They are sorted by order number if the window starts at a number, and otherwise by time.
  public func finalOrders(
    of instrument: Dot, _ window: HistoryWindow = HistoryWindow()
  ) async throws(ClientError) -> [AccountOrder] {
    try await ask(.orders(instrument: instrument, window)) { if case .orders(let orders) = $0 { orders } else { nil } }
  }

  /// Returns this account's final trades in ascending order. A self-trade appears twice, with the maker's side first.
  /// - Parameter order: returns only the trades of this order; none for all orders.
  public func finalTrades(
    of instrument: Dot, order: Dot = .none, _ window: HistoryWindow = HistoryWindow()
  ) async throws(ClientError) -> [AccountTrade] {
    try await ask(.accountTrades(instrument: instrument, order: order, window)) {
      if case .accountTrades(let trades) = $0 { trades } else { nil }
    }
  }

  /// Returns the trades of all accounts in an instrument, sorted by number, without their fees.
  public func tradeHistory(
    of instrument: Dot, _ window: HistoryWindow = HistoryWindow()
  ) async throws(ClientError) -> [StoredFill] {
    try await ask(.trades(instrument: instrument, window)) { if case .trades(let trades) = $0 { trades } else { nil } }
  }

  /// Returns this account's totals bought and sold in unfunded instruments, and the number of the last trade that the
  /// totals include.
  public func holdings() async throws(ClientError) -> (holdings: [AccountHolding], through: UInt64) {
    try await ask(.holdings) { if case .holdings(let holdings, let through) = $0 { (holdings, through) } else { nil } }
  }

  /// Returns the newest checkpoints that the node retains, in ascending order, at most `CheckpointHashes.countMax`.
  /// - Parameter last: omits checkpoints with a higher number.
  public func checkpoints(through last: UInt64 = .max) async throws(ClientError) -> [CheckpointHashes] {
    try await ask(.checkpoints(through: last)) { if case .checkpoints(let found) = $0 { found } else { nil } }
  }

  private func ask<Value>(
    _ query: HistoryQuery, _ pick: (HistoryAnswer) -> Value?
  ) async throws(ClientError) -> Value {
    guard let value = pick(try await answer(to: query)) else { throw .mismatchedAnswer }
    return value
  }

  @inline(never) private func answer(to query: HistoryQuery) async throws(ClientError) -> HistoryAnswer {
    try await HistoryAnswer(received: record(.history(query)))
  }
}
