import RialtoClient

/// The trades of an instrument in a span of time, in JSON.
struct Ticker {
  private let market: Market
  private let span: TickerSpan
  private let total: Candle
  private let beforeTicks: Int64
  private let book: LiveBook
  private let now: UInt64

  init(_ market: Market, _ span: TickerSpan, _ summary: TickerSpan.Summary, _ book: LiveBook, _ now: UInt64) {
    self.market = market
    self.span = span
    total = summary.total
    beforeTicks = summary.beforeTicks ?? summary.total.openTicks
    self.book = book
    self.now = now
  }

  private var changeTicks: Int64 { total.closeTicks - total.openTicks }

  /// Three decimals, rounded.
  private var changePercent: String {
    guard total.openTicks > 0 else { return "0.000" }
    let open = UInt128(total.openTicks)
    let thousandths = (UInt128(changeTicks.magnitude) * 200_000 + open) / (2 * open)
    return (changeTicks < 0 && thousandths > 0 ? "-" : "") + Increment.decimal(thousandths, times: 1, decimals: 3)
  }

  private var averagePrice: String { market.averagePrice(value: total.value, lots: total.lots) }

  /// The answer to a request.
  func json(isMini: Bool) -> JSON {
    let hasBook = span == .day && !isMini
    return JSON.object { json in
      json["symbol"] = market.name
      if !isMini {
        json["priceChange"] = market.price(changeTicks)
        json["priceChangePercent"] = changePercent
        json["weightedAvgPrice"] = averagePrice
      }
      if hasBook { json["prevClosePrice"] = market.price(beforeTicks) }
      json["lastPrice"] = market.price(total.closeTicks)
      if hasBook {
        json["lastQty"] = market.quantity(total.lastLots)
        market.writeBest(of: book, to: &json)
      }
      json["openPrice"] = market.price(total.openTicks)
      json["highPrice"] = market.price(total.highTicks)
      json["lowPrice"] = market.price(total.lowTicks)
      json["volume"] = market.quantity(total.lots)
      json["quoteVolume"] = market.money(total.value)
      json[time: "openTime"] = span.opening(now: now)
      let end = span.end(now: now)
      json[time: "closeTime", isClosing: end != nil] = end ?? now
      json["firstId"] = total.firstID
      json["lastId"] = total.lastID
      json["count"] = total.count
    }
  }

  /// The event of a stream.
  func event(_ kind: Stream.TickerKind) -> JSON {
    JSON.object { json in
      json["e"] = kind.eventName
      json[time: "E"] = now
      json["s"] = market.name
      if kind != .mini {
        json["p"] = market.price(changeTicks)
        json["P"] = changePercent
        json["w"] = averagePrice
      }
      if kind == .full { json["x"] = market.price(beforeTicks) }
      json["c"] = market.price(total.closeTicks)
      if kind == .full {
        json["Q"] = market.quantity(total.lastLots)
        json["b"] = market.price(book.bids.best?.priceTicks ?? 0)
        json["B"] = market.quantity(book.bids.best?.quantityLots ?? 0)
        json["a"] = market.price(book.asks.best?.priceTicks ?? 0)
        json["A"] = market.quantity(book.asks.best?.quantityLots ?? 0)
      }
      json["o"] = market.price(total.openTicks)
      json["h"] = market.price(total.highTicks)
      json["l"] = market.price(total.lowTicks)
      json["v"] = market.quantity(total.lots)
      json["q"] = market.money(total.value)
      if kind == .mini { return }
      json[time: "O"] = span.opening(now: now)
      json[time: "C"] = now
      json["F"] = total.firstID
      json["L"] = total.lastID
      json["n"] = total.count
    }
  }
}

/// The average price of an instrument's last minutes, weighted by volume, in JSON.
struct AveragePrice {
  private static let minutes: UInt64 = 5

  private let market: Market
  private let price: String
  private let lastMilliseconds: UInt64

  /// - Parameter last: the instrument's last trade. Its price stands in if these minutes had none.
  init(_ market: Market, _ total: Candle, last: StoredFill?) {
    self.market = market
    price =
      total.count > 0
      ? market.averagePrice(value: total.value, lots: total.lots)
      : market.averagePrice(value: UInt128(last?.priceTicks.magnitude ?? 0), lots: 1)
    lastMilliseconds = last?.stamp.milliseconds ?? 0
  }

  /// - Returns: nil as `CandleBook.rows`.
  static func total(in candles: inout CandleBook, now: UInt64) -> Candle? {
    let second = now / 1_000
    return candles.rows(.second, (second - minutes * 60)...(second + 1)).map(Candle.init(sum:))
  }

  var json: JSON {
    JSON.object { json in
      json["mins"] = Self.minutes
      json["price"] = price
      json[time: "closeTime"] = lastMilliseconds
    }
  }

  func event(_ now: UInt64) -> JSON {
    JSON.object { json in
      json["e"] = "avgPrice"
      json[time: "E"] = now
      json["s"] = market.name
      json["i"] = "\(Self.minutes)m"
      json["w"] = price
      json[time: "T"] = lastMilliseconds
    }
  }
}

extension Market {
  func writeBest(of book: LiveBook, to json: inout JSON) {
    let (bid, ask) = (book.bids.best, book.asks.best)
    json["bidPrice"] = price(bid?.priceTicks ?? 0)
    json["bidQty"] = quantity(bid?.quantityLots ?? 0)
    json["askPrice"] = price(ask?.priceTicks ?? 0)
    json["askQty"] = quantity(ask?.quantityLots ?? 0)
  }

  /// Money by quantity, with eight decimals, rounded.
  func averagePrice(value: UInt128, lots: UInt128) -> String {
    guard lots > 0 else { return Increment.decimal(0, times: 1, decimals: 8) }
    let tick = instrument.tick
    let shift = (0..<abs(8 - Int(tick.scale))).reduce(UInt128(1)) { power, _ in power * 10 }
    let isShort = tick.scale <= 8
    let full = value.multipliedFullWidth(by: UInt128(tick.mantissa) * (isShort ? shift : 1))
    let (divisor, isTooLarge) = lots.multipliedReportingOverflow(by: isShort ? 1 : shift)
    // Beyond 10^30 there is no need for decimals.
    guard !isTooLarge, full.high < divisor else { return price(Int64(clamping: value / lots)) }
    let (average, rest) = divisor.dividingFullWidth(full)
    return Increment.decimal(average + (rest >= divisor - rest ? 1 : 0), times: 1, decimals: 8)
  }
}
