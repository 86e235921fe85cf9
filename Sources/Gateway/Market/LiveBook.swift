/// The gateway's copy of one instrument's book, which can produce the changes since any earlier update.
///
/// Each change of the levels is a numbered update. A level keeps the number of the update that last changed it, even
/// after the level is removed. So one scan finds the changes for a client that has seen a given update. That scan is
/// all that slow clients, late subscribers and coalesced events need.
struct LiveBook: Sendable {
  /// The most removed levels that are kept for clients that have not been notified yet. Beyond this, the gateway
  /// notifies those clients whether they are reading or not.
  static let goneMax = 65_536

  private(set) var bids = BookSide(isBid: true)
  private(set) var asks = BookSide(isBid: false)
  /// Number of the last update: the larger of the one before plus 1, and the time.
  private(set) var update: UInt64
  /// Number of the last update that changed the best bid or ask.
  private(set) var bestUpdate: UInt64

  /// An empty book.
  init(milliseconds: UInt64) { (update, bestUpdate) = (milliseconds, milliseconds) }

  var isEmpty: Bool { bids.best == nil && asks.best == nil }
  var goneCount: Int { bids.goneCount + asks.goneCount }
  var needsMore: Bool { bids.needsMore || asks.needsMore }

  mutating func change(_ levels: [MarketLevelChange], milliseconds: UInt64) {
    change(milliseconds) { book, update in
      let hasBids = book.bids.change(levels.lazy.filter { $0.side == .buy }.map(\.level), update: update)
      let hasAsks = book.asks.change(levels.lazy.filter { $0.side == .sell }.map(\.level), update: update)
      return hasBids || hasAsks
    }
  }

  /// Starts from another state of the book. To clients it is one more change.
  mutating func replace(with sides: MarketSides, milliseconds: UInt64) {
    change(milliseconds) { book, update in
      let hasBids = book.bids.replace(with: sides.bids, update: update)
      let hasAsks = book.asks.replace(with: sides.asks, update: update)
      return hasBids || hasAsks
    }
  }

  private mutating func change(_ milliseconds: UInt64, _ body: (inout LiveBook, _ update: UInt64) -> Bool) {
    let next = max(update + 1, milliseconds)
    let best = (bids.best, asks.best)
    guard body(&self, next) else { return }
    update = next
    // A level that has changed has another number.
    if best != (bids.best, asks.best) { bestUpdate = next }
  }

  /// All clients have heard of the updates up to this one.
  mutating func forgetGone(through update: UInt64) {
    bids.forgetGone(through: update)
    asks.forgetGone(through: update)
  }
}
