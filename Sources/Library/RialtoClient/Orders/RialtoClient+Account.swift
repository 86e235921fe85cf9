import Synchronization

/// Final data: events and history of this account, and the tape of all trades.
///
/// An answer is whole. Otherwise the node refuses, and its text says what it lacks: `busy` while its tables are behind,
/// `notFound` if the answer reaches back before the snapshot that it joined from.
///
/// Only nodes whose `NodeStatus.tellsAccounts` says so answer these.
extension RialtoClient {
  /// Follows everything that becomes of this account's orders, through whatever node they came.
  ///
  /// Only final results are reported, so nothing is ever rolled back. The stream is for one reader; it ends, by
  /// throwing, with the connection, or if the reader is more than `ClientLimits.marketEventsBufferedMax` updates
  /// behind. Releasing it unsubscribes.
  ///
  /// After a reconnect it yields `open` again, never older than what it has told. Replace the known open orders with
  /// these: events in between are not told, and `finalTrades` has the trades among them.
  public func accountUpdates() async throws(ClientError) -> AsyncThrowingStream<AccountUpdate, any Error> {
    try await resuming(AccountResumer()) { () throws(ClientError) in try await self.stream(.accountOrders) }
  }

  /// Follows all trades of the cluster as they become final, with their numbers and without their fees. As
  /// `accountUpdates` otherwise.
  ///
  /// After a reconnect it yields the trades that it has missed, and none twice. It throws if it cannot get them all.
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

  /// An order of this account as it is final, and the trades that it made as it came, at most
  /// `HistoryWindow.countMax`; nil if none is final.
  /// - Throws: `requestRefused` with `notReady` instead of nil, unless a majority confirms that the node lacks nothing.
  public func finalOrder(
    _ reference: OrderReference
  ) async throws(ClientError) -> (order: AccountOrder, trades: [AccountTrade])? {
    let (order, trades) = try await ask(.order(reference)) {
      if case .order(let order, let trades) = $0 { (order, trades) } else { nil }
    }
    return order.map { ($0, trades) }
  }

  /// Orders that this account has placed in an instrument, whatever became of them: ascending by number if the window
  /// begins with one, else by time. By number the node reads all of them for each page.
  public func finalOrders(
    of instrument: Dot, _ window: HistoryWindow = HistoryWindow()
  ) async throws(ClientError) -> [AccountOrder] {
    try await ask(.orders(instrument: instrument, window)) { if case .orders(let orders) = $0 { orders } else { nil } }
  }

  /// Trades of this account, ascending. One with itself is there twice, the maker's side first.
  /// - Parameter order: only of this one; none for all orders.
  public func finalTrades(
    of instrument: Dot, order: Dot = .none, _ window: HistoryWindow = HistoryWindow()
  ) async throws(ClientError) -> [AccountTrade] {
    try await ask(.accountTrades(instrument: instrument, order: order, window)) {
      if case .accountTrades(let trades) = $0 { trades } else { nil }
    }
  }

  /// Trades of everybody in an instrument, ascending by number, without their fees.
  public func tradeHistory(
    of instrument: Dot, _ window: HistoryWindow = HistoryWindow()
  ) async throws(ClientError) -> [StoredFill] {
    try await ask(.trades(instrument: instrument, window)) { if case .trades(let trades) = $0 { trades } else { nil } }
  }

  /// This account's totals bought and sold in instruments that are not funded, and the number of the last trade that
  /// they include.
  public func holdings() async throws(ClientError) -> (holdings: [AccountHolding], through: UInt64) {
    try await ask(.holdings) { if case .holdings(let holdings, let through) = $0 { (holdings, through) } else { nil } }
  }

  /// The newest checkpoints that the node keeps, ascending, at most `CheckpointHashes.countMax`.
  /// - Parameter last: leaves out those with a higher number.
  public func checkpoints(through last: UInt64 = .max) async throws(ClientError) -> [CheckpointHashes] {
    try await ask(.checkpoints(through: last)) { if case .checkpoints(let found) = $0 { found } else { nil } }
  }

  private func ask<Value>(
    _ question: HistoryQuestion, _ pick: (HistoryAnswer) -> Value?
  ) async throws(ClientError) -> Value {
    guard let value = pick(try await answer(to: question)) else { throw .mismatchedAnswer }
    return value
  }

  @inline(never) private func answer(to question: HistoryQuestion) async throws(ClientError) -> HistoryAnswer {
    try await HistoryAnswer(received: record(.history(question)))
  }
}
