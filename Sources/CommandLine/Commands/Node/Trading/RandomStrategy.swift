import Primitives
import RialtoClient

/// Chooses the random orders of a node that trades by itself.
///
/// A `RandomFlow` sees only its own model of the book, so at a rate that a person can follow it may not trade for
/// minutes. This strategy reads the real book: it quotes near the mid price, and every third order trades against
/// another account's best price. It never cancels an order that a person has placed for its account.
struct RandomStrategy {
  static let openOrdersMax = 10
  /// Its orders are recognised by this mode, also after a restart.
  static let prevention = SelfTradePrevention.cancelOldest
  private static let quotesPerTake = 2
  /// The price in an empty book, and the step and maximum of quantities.
  private static let firstPrice = 60_000.0
  private static let quantityStep = 0.001
  private static let quantityStepsMax = 50
  private static let distanceTicksMax = 20

  private let market: InstrumentRecord
  private let account: AccountID
  private var generator: SeededGenerator
  /// A take is due at 0, and stays due until there is something to take.
  private var quotesLeft = 0

  init(_ market: InstrumentRecord, account: AccountID, seed: UInt64) {
    (self.market, self.account, generator) = (market, account, SeededGenerator(seed: seed))
  }

  /// One new order, after a cancel of the oldest one if there are too many.
  /// - Parameter open: the account's open orders in this market.
  mutating func commands(book: MarketSides, open: [OrderDetail]) -> [Command] {
    let (side, price) = crossSpread(in: book, open) ?? quote(in: book)
    let step = min(max(1, market.instrument.lot.count(near: Self.quantityStep)), Limits.quantityLotsMax / 100)
    let order = Order(
      instrument: market.dot, account: account, side: side, priceTicks: min(max(price, 1), Limits.priceTicksMax),
      quantityLots: step * Int64(generator.pick(1...Self.quantityStepsMax)), selfTradePrevention: Self.prevention)
    let random = open.filter(\.isRandom)
    guard random.count >= Self.openOrdersMax, let oldest = random.min(by: { $0.stamp < $1.stamp }) else {
      return [.order(order)]
    }
    return [.cancel(Cancel(account: account, target: .dot(oldest.dot))), .order(order)]
  }

  private mutating func crossSpread(in book: MarketSides, _ open: [OrderDetail]) -> (Side, Int64)? {
    guard quotesLeft == 0 else { return nil }
    let first = drawSide()
    let choices = [first, first.opposite].compactMap { side -> (side: Side, price: Int64, ownAhead: Int)? in
      let own = open.filter { $0.side != side && !$0.isWaiting }
      let levels = side == .buy ? book.asks : book.bids
      let level = levels.first { level in level.orders > own.count { $0.priceTicks == level.priceTicks } }
      guard let price = level?.priceTicks else { return nil }
      let ahead = own.filter { side == .buy ? $0.priceTicks <= price : $0.priceTicks >= price }
      return ahead.allSatisfy(\.isRandom) ? (side, price, ahead.count) : nil
    }
    // Self-trade prevention cancels the own orders that are in the way.
    guard let choice = choices.min(by: { $0.ownAhead < $1.ownAhead }) else { return nil }
    quotesLeft = Self.quotesPerTake
    return (choice.side, choice.price)
  }

  private mutating func quote(in book: MarketSides) -> (Side, Int64) {
    quotesLeft = max(0, quotesLeft - 1)
    let (bid, ask) = (book.bids.first?.priceTicks, book.asks.first?.priceTicks)
    let low = bid ?? ask ?? market.instrument.tick.count(near: Self.firstPrice)
    let middle = low + ((ask ?? low) - low) / 2
    let (side, distance) = (drawSide(), Int64(generator.pick(1...Self.distanceTicksMax)))
    return (side, side == .buy ? middle - distance : middle + distance)
  }

  private mutating func drawSide() -> Side { generator.chance(1, of: 2) ? .buy : .sell }
}

extension OrderDetail {
  var isRandom: Bool { selfTradePrevention == RandomStrategy.prevention }
}
