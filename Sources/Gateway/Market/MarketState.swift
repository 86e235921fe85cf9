import NIOCore
import RialtoClient

/// The gateway's copy of the market, and the connection that supplies it.
struct MarketState {
  /// Nil while the gateway looks for a node that answers.
  var client: RialtoClient?
  /// Takes the reason when that connection ends.
  var end: AsyncStream<ClientError>.Continuation?
  /// Where that node is.
  var node: Address
  /// Why there is none.
  var refusal = "No node has answered yet."
  /// The last connection ended because the gateway chose another node.
  var isMoving = false
  var clock = NodeClock.machine
  var connectionTask: Task<Void, Never>?
  var timer: RepeatedTask?

  private(set) var markets = Markets()
  /// Nil until the node has told them; a node of version 0.1.0 never does.
  var finalListings: [Listing]?
  private(set) var assets = Assets()
  /// Each instrument's entry in `exchangeInfo`, in the order of `markets`.
  private(set) var descriptions: [JSON] = []

  var demand = MarketDemand()
  /// The subscriptions to books and trades, once they have told everything. They may be those of a lost connection.
  var subscriptions: (client: RialtoClient, ids: [UInt64])?
  var books: [Symbol: LiveBook] = [:]
  /// The highest number of an update in any book.
  var newestUpdate: UInt64 = 0
  var tape = TradeSequence()
  var trades: [Dot: RecentTrades] = [:]
  var followers = MarketFollowers()
  /// Only of instruments whose candles or tickers somebody has asked for.
  var candles: [Dot: CandleBook] = [:]
  /// Instruments whose candles lack older trades, in turn.
  var candlesToFill: [Dot] = []
  var candleReaders: [CheckedContinuation<Void, Never>] = []

  /// Calls that wait until the gateway knows everything that has happened at the node.
  var waiting: [CheckedContinuation<Bool, Never>] = []
  var wantsInstruments = false
  var isSynchronizing = false

  init(node: Address) { self.node = node }

  /// By the node's clock, since 1970.
  var milliseconds: UInt64 { clock.nowMilliseconds }

  /// Whether `markets` is behind the final listings, or rests on entries that may become void.
  var differsFromFinal: Bool { finalListings.map { !knows($0) } ?? false }

  private func knows(_ listings: [Listing]) -> Bool {
    listings.elementsEqual(markets.includingDelisted) {
      $0.dot == $1.dot && $0.instrument == $1.instrument && $0.status == $1.status
    }
  }

  mutating func take(_ listings: [Listing]) {
    if knows(listings) { return }
    markets = Markets(listings)
    descriptions = markets.all.map { $0.description(showsPermissionSets: true) }
    assets.take(markets)
  }

  mutating func take(ledgerAssets: [Asset]) { assets.take(ledgerAssets) }

  /// The book is empty if the node has not told one.
  mutating func book(of market: Market) -> LiveBook {
    if let book = books[market.instrument.symbol] { return book }
    let book = LiveBook(milliseconds: milliseconds)
    books[market.instrument.symbol] = book
    return book
  }
}
