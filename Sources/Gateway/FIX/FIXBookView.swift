import FIX

/// The price levels of one book as last sent to a FIX client. It produces the messages that bring the client up to
/// date.
struct FIXBookView {
  /// MDUpdateAction (279).
  private enum Action: Int {
    case new, change, delete
  }
  private typealias Entry = (action: Action, side: Side, level: BookSide.Level)

  let requestID: String
  let market: Market
  private let depth: Int
  /// Best first.
  private var reported: [(side: Side, levels: [BookSide.Level])]

  /// - Parameter depth: levels on each side; 0 for all.
  init(_ requestID: String, _ market: Market, sides: [Side], depth: Int) {
    (self.requestID, self.market, self.depth) = (requestID, market, depth == 0 ? .max : depth)
    reported = sides.map { ($0, []) }
  }

  /// - Precondition: nothing has been sent to the client yet.
  mutating func snapshot(of book: LiveBook) -> FIXBody {
    let entries = advance(to: book)
    return FIXBody(.marketDataSnapshot) { body in
      body.add(.mdReqID, requestID)
      body.add(.symbol, market.instrument.symbol.description)
      body.add(.noMDEntries, entries.count)
      for (_, side, level) in entries {
        body.add(.mdEntryType, side == .buy ? 0 : 1)
        body.add(.mdEntryPx, market.price(level.priceTicks))
        body.add(.mdEntrySize, market.quantity(level.quantityLots))
      }
    }
  }

  /// - Returns: nil if the client knows this book.
  mutating func increment(to book: LiveBook) -> FIXBody? {
    let (entries, symbol) = (advance(to: book), market.instrument.symbol.description)
    if entries.isEmpty { return nil }
    return FIXBody(.marketDataIncrement) { body in
      body.add(.mdReqID, requestID)
      body.add(.noMDEntries, entries.count)
      for (action, side, level) in entries {
        body.add(.mdUpdateAction, action.rawValue)
        body.add(.mdEntryType, side == .buy ? 0 : 1)
        body.add(.symbol, symbol)
        body.add(.mdEntryPx, market.price(level.priceTicks))
        body.add(.mdEntrySize, action == .delete ? "0" : market.quantity(level.quantityLots))
      }
    }
  }

  func increment(with trades: ArraySlice<StoredFill>) -> FIXBody {
    let symbol = market.instrument.symbol.description
    return FIXBody(.marketDataIncrement) { body in
      body.add(.mdReqID, requestID)
      body.add(.noMDEntries, trades.count)
      for trade in trades {
        body.add(.mdUpdateAction, Action.new.rawValue)
        body.add(.mdEntryType, 2)
        body.add(.mdEntryID, trade.number)
        body.add(.symbol, symbol)
        body.add(.mdEntryPx, market.price(trade.priceTicks))
        body.add(.mdEntrySize, market.quantity(trade.quantityLots))
        body.add(.mdEntryDate, dateOf: FIXTime(trade.stamp))
        body.add(.mdEntryTime, timeOfDayOf: FIXTime(trade.stamp))
      }
    }
  }

  /// Deletions come first, so that the client's book never crosses or exceeds its depth.
  private mutating func advance(to book: LiveBook) -> [Entry] {
    var (deletions, others): ([Entry], [Entry]) = ([], [])
    for (index, (side, before)) in reported.enumerated() {
      let levels = Array((side == .buy ? book.bids : book.asks).open.prefix(depth))
      var old = before[...]
      for level in levels {
        while let first = old.first, first.priceTicks != level.priceTicks,
          (first.priceTicks > level.priceTicks) == (side == .buy)
        {
          deletions.append((.delete, side, old.removeFirst()))
        }
        if old.first?.priceTicks != level.priceTicks {
          others.append((.new, side, level))
        } else if old.removeFirst().quantityLots != level.quantityLots {
          others.append((.change, side, level))
        }
      }
      deletions += old.map { (.delete, side, $0) }
      reported[index].levels = levels
    }
    return deletions + others
  }
}
