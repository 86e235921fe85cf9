import Replica
import RialtoClient

/// Reads of the book, in the types of the client protocol.
extension Replica {
  /// Delisted ones too.
  var listings: [Listing] { withBook { $0.listings } }
  /// The instruments that are not delisted. No two of them have the same symbol.
  var instruments: [(dot: Dot, instrument: Instrument)] { withBook { $0.instruments } }

  func instrument(_ symbol: Symbol) -> Dot? { instruments.first { $0.instrument.symbol == symbol }?.dot }

  func sides(of instrument: Dot, depth: Int) -> MarketSides {
    let stamp = viewStamp
    return withBook { Self.sides(of: instrument, in: $0, depth: depth, asOf: stamp) }
  }

  private static func sides(
    of instrument: Dot, in book: borrowing MatchingEngine, depth: Int, asOf stamp: Stamp
  ) -> MarketSides {
    func level(_ summary: LevelSummary) -> MarketLevel {
      MarketLevel(
        priceTicks: summary.priceTicks, quantityLots: summary.quantityLots, orders: UInt32(clamping: summary.orders))
    }
    return MarketSides(
      bids: book.levels(of: instrument, .buy, limit: depth, asOf: stamp).map(level),
      asks: book.levels(of: instrument, .sell, limit: depth, asOf: stamp).map(level))
  }

  mutating func book(_ symbol: Symbol, depth: Int, isFinal: Bool) throws(RequestRefusal) -> BookAnswer {
    let stamp = viewStamp
    var answer: BookAnswer?
    if isFinal {
      answer = withFinalBook { book in
        guard let dot = book.instruments.first(where: { $0.instrument.symbol == symbol })?.dot else { return nil }
        return BookAnswer(
          symbol: symbol, isFinal: true, applied: stamp, bookHash: book.bookHash(),
          sides: Self.sides(of: dot, in: book, depth: depth, asOf: stamp))
      }
    } else if let dot = instrument(symbol) {
      answer = BookAnswer(
        symbol: symbol, applied: clockStamp, bookHash: bookHash(), sides: sides(of: dot, depth: depth))
    }
    if let answer { return answer }
    let scope = isFinal ? " that is final" : ""
    throw RequestRefusal(.unknownSymbol, "no instrument \(symbol)\(scope); `rialto status` lists them")
  }
}
