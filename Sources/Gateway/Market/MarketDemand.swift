/// Tracks whether any client currently needs books and trades.
///
/// A subscription to them costs the node and the gateway CPU time for every order, and most nodes have no client that
/// reads market data.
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
