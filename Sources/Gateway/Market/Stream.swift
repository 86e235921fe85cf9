/// A market data stream to which clients subscribe, such as `btcusd@depth@100ms`.
struct Stream: Hashable, Sendable {
  enum Content: Hashable, Sendable {
    /// Levels that have changed.
    case bookChanges
    /// The best levels of both sides.
    case bestLevels(Int)
    case bookTicker
    case trades
    case aggregateTrades
    case ticker(TickerKind)
    /// The tickers that have changed, of all instruments.
    case allTickers(TickerKind)
    case averagePrice
    case referencePrice
    case candles(CandleGrid)

    var grid: CandleGrid? { if case .candles(let grid) = self { grid } else { nil } }
  }

  enum TickerKind: String, Sendable {
    case full = "ticker"
    case mini = "miniTicker"
    case hour = "ticker_1h"
    case hours4 = "ticker_4h"
    case day = "ticker_1d"

    var span: TickerSpan {
      switch self {
      case .full, .mini: .day
      case .hour: .window(minutes: 60)
      case .hours4: .window(minutes: 240)
      case .day: .window(minutes: 1_440)
      }
    }

    var eventName: String {
      switch self {
      case .full: "24hrTicker"
      case .mini: "24hrMiniTicker"
      case .hour: "1hTicker"
      case .hours4: "4hTicker"
      case .day: "1dTicker"
      }
    }
  }

  let name: String
  /// `.none` for a stream of all instruments.
  let instrument: Dot
  let content: Content
  /// Due every 100 ms instead of every second.
  let isFast: Bool

  /// - Returns: nil for a name that is no stream, or of no instrument.
  init?(_ name: String, _ markets: Markets) {
    guard let (symbol, content, isFast) = Self.parse(name) else { return nil }
    guard let instrument = symbol == nil ? Dot.none : symbol.flatMap({ markets.stream($0)?.dot }) else { return nil }
    self.name = name
    self.instrument = instrument
    self.content = content
    self.isFast = isFast
  }

  /// Whether a name is meant as a market's stream, and can never be one. A name of an unknown instrument may become
  /// one, and a name without `@` or `!` may be a listen key.
  static func isImpossible(_ name: String) -> Bool { name.contains { $0 == "@" || $0 == "!" } && parse(name) == nil }

  private static func parse(_ name: String) -> (symbol: Substring?, content: Content, isFast: Bool)? {
    let parts = name.split(separator: "@", omittingEmptySubsequences: false)
    guard (2...3).contains(parts.count) else { return nil }
    let (symbol, kind, option) = (parts[0], parts[1], parts.count == 3 ? parts[2] : nil)
    if symbol.hasPrefix("!") {
      guard kind == "arr", option == nil || option == "1000ms" else { return nil }
      return TickerKind(rawValue: String(symbol.dropFirst())).map { (nil, .allTickers($0), true) }
    }
    guard !symbol.isEmpty, symbol == symbol.lowercased() else { return nil }
    if let content = books[kind] {
      return speeds[option].map { (symbol, content, $0) }
    }
    if kind.hasPrefix("kline_") {
      guard let interval = CandleInterval(rawValue: String(kind.dropFirst(6))), let zone = zones[option] else {
        return nil
      }
      return (symbol, .candles(CandleGrid(interval, zoneMinutes: zone)), false)
    }
    guard option == nil, let content = others[kind] ?? TickerKind(rawValue: String(kind)).map(Content.ticker) else {
      return nil
    }
    return (symbol, content, content != .referencePrice)
  }

  private static let books: [Substring: Content] = [
    "depth": .bookChanges, "depth5": .bestLevels(5), "depth10": .bestLevels(10), "depth20": .bestLevels(20),
  ]
  private static let others: [Substring: Content] = [
    "bookTicker": .bookTicker, "trade": .trades, "aggTrade": .aggregateTrades, "avgPrice": .averagePrice,
    "referencePrice": .referencePrice,
  ]
  /// Whether a stream of the book is fast.
  private static let speeds: [Substring?: Bool] = [nil: false, "1000ms": false, "100ms": true]
  /// Minutes ahead of UTC.
  private static let zones: [Substring?: Int] = [nil: 0, "+08:00": 480]
}
