/// The statistics of an instrument's trades in a time window, as JSON.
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

  /// The answer to a request.
  func json(isMini: Bool) -> JSON {
    JSON.object { json in
      json["symbol"] = market.name
      write(isMini: isMini, isEvent: false, to: &json)
    }
  }

  func event(_ kind: Stream.TickerKind) -> JSON {
    JSON.event(kind.eventName, at: now, market) { write(isMini: kind == .mini, isEvent: true, to: &$0) }
  }

  /// An event has the same members as an answer, under one-letter names.
  private func write(isMini: Bool, isEvent: Bool, to json: inout JSON) {
    let hasBook = span == .day && !isMini
    if !isMini {
      json[isEvent ? "p" : "priceChange"] = market.price(changeTicks)
      json[isEvent ? "P" : "priceChangePercent"] = changePercent
      json[isEvent ? "w" : "weightedAvgPrice"] = market.averagePrice(value: total.value, lots: total.lots)
    }
    if hasBook { json[isEvent ? "x" : "prevClosePrice"] = market.price(beforeTicks) }
    json[isEvent ? "c" : "lastPrice"] = market.price(total.closeTicks)
    if hasBook {
      json[isEvent ? "Q" : "lastQty"] = market.quantity(total.lastLots)
      market.writeBest(of: book, isEvent: isEvent, to: &json)
    }
    json[isEvent ? "o" : "openPrice"] = market.price(total.openTicks)
    json[isEvent ? "h" : "highPrice"] = market.price(total.highTicks)
    json[isEvent ? "l" : "lowPrice"] = market.price(total.lowTicks)
    json[isEvent ? "v" : "volume"] = market.quantity(total.lots)
    json[isEvent ? "q" : "quoteVolume"] = market.money(total.value)
    if isMini, isEvent { return }
    json[time: isEvent ? "O" : "openTime"] = span.opening(now: now)
    let end = span.end(now: now)
    json[time: isEvent ? "C" : "closeTime", isClosing: end != nil] = end ?? now
    json[isEvent ? "F" : "firstId"] = total.firstID
    json[isEvent ? "L" : "lastId"] = total.lastID
    json[isEvent ? "n" : "count"] = total.count
  }
}

/// The volume-weighted average price of an instrument over the last few minutes, as JSON.
struct AveragePrice {
  static let minutes: UInt64 = 5

  private let market: Market
  private let price: String
  private let lastMilliseconds: UInt64

  /// - Parameter last: the instrument's last trade. Its price stands in if these minutes had none.
  init(_ market: Market, _ total: Candle, last: StoredFill?) {
    self.market = market
    price =
      total.lots > 0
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
    JSON.event("avgPrice", at: now, market) { json in
      json["i"] = "\(Self.minutes)m"
      json["w"] = price
      json[time: "T"] = lastMilliseconds
    }
  }
}
