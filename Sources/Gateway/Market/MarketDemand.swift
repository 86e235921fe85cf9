import RialtoClient

/// Whether anybody needs books and trades.
///
/// Following them costs the node and the gateway time for every order, and most nodes have no client that looks.
struct MarketDemand {
  /// How long they are followed after their last use. Candles that were read from history last as long.
  static let lingerMilliseconds: Int64 = 600_000

  private var sockets = 0
  private var endMilliseconds = Int64.min

  mutating func noteUse(atMilliseconds now: Int64) { endMilliseconds = now + Self.lingerMilliseconds }

  /// A socket may subscribe to a stream at any time, and expects its events from the answer on.
  mutating func addSocket() { sockets += 1 }

  mutating func removeSocket(atMilliseconds now: Int64) {
    sockets -= 1
    noteUse(atMilliseconds: now)
  }

  func exists(atMilliseconds now: Int64) -> Bool { sockets > 0 || now < endMilliseconds }
}

/// Following books and trades, only while somebody needs them.
extension Gateway {
  var followsMarketData: Bool { market.client != nil && market.subscriptions?.client === market.client }

  /// A node of version 0.1.0 is always followed: only its books show new instruments, and it keeps no recent trades.
  func needsMarketData(of client: RialtoClient, atMilliseconds now: Int64 = AccountSessions.now()) -> Bool {
    !client.keepsMoney || market.demand.exists(atMilliseconds: now)
  }

  /// As `synchronizeMarket`, and with all books and trades. Call it before reading any of them.
  func synchronizeMarketData() async throws(APIError) {
    market.demand.noteUse(atMilliseconds: AccountSessions.now())
    try await synchronizeMarket()
    // The node has refused a subscription.
    if market.subscriptions == nil { throw unreachable(market.refusal) }
  }

  /// Called once a second. Ends the subscriptions that nobody needs, and repeats those that the node has refused.
  func tendMarketData(atMilliseconds now: Int64 = AccountSessions.now()) {
    guard let client = market.client, !market.isSynchronizing else { return }
    if !needsMarketData(of: client, atMilliseconds: now) {
      if market.candlesToFill.isEmpty { forgetMarketData() }
    } else if !followsMarketData {
      Task { try await synchronizeMarket() }
    }
  }

  func forgetMarketData() {
    if let (client, ids) = market.subscriptions.take() { ids.forEach(client.unfollow) }
    (market.books, market.tape, market.trades, market.candles) = ([:], TradeSequence(), [:], [:])
  }
}
