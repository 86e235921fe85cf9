/// Instruments and books in JSON.
extension Market {
  /// The instrument as `exchangeInfo` describes it. Libraries fail without some of these members, so leave none out.
  func description(showsPermissionSets: Bool) -> JSON {
    JSON.object { json in
      json["symbol"] = name
      json["status"] = APINames.word(shownStatus)
      json["baseAsset"] = base
      json["baseAssetPrecision"] = quantityDecimals
      json["quoteAsset"] = quote
      json["quotePrecision"] = moneyDecimals
      json["quoteAssetPrecision"] = moneyDecimals
      json["baseCommissionPrecision"] = commissionDecimals(quantityDecimals)
      json["quoteCommissionPrecision"] = commissionDecimals(moneyDecimals)
      json.literal(
        "orderTypes",
        #"["LIMIT","LIMIT_MAKER","MARKET","STOP_LOSS","STOP_LOSS_LIMIT","TAKE_PROFIT","TAKE_PROFIT_LIMIT"]"#)
      json["icebergAllowed"] = true
      json["ocoAllowed"] = true
      json["otoAllowed"] = true
      json["opoAllowed"] = false
      json["quoteOrderQtyMarketAllowed"] = true
      json["allowTrailingStop"] = true
      json["cancelReplaceAllowed"] = true
      json["amendAllowed"] = true
      json["pegInstructionsAllowed"] = false
      json["isSpotTradingAllowed"] = true
      json["isMarginTradingAllowed"] = false
      json.array("filters", filters)
      json.literal("permissions", #"["SPOT"]"#)
      json.literal("permissionSets", showsPermissionSets ? #"[["SPOT"]]"# : "[]")
      json["defaultSelfTradePreventionMode"] = "NONE"
      json.member(
        "allowedSelfTradePreventionModes", .raw(#"["NONE","EXPIRE_TAKER","EXPIRE_MAKER","EXPIRE_BOTH","DECREMENT"]"#))
      json.object("rialto") { json in
        json["instrument"] = instrument.symbol.description
        json["id"] = dot.description
        json["funded"] = isFunded
        json["makerFee"] = makerFee.description
        json["takerFee"] = takerFee.description
        json["postOnly"] = status == .postOnly
        json["tick"] = price(1)
        json["lot"] = quantity(1 as Int64)
      }
    }
  }

  func filters(_ json: inout JSON) {
    let (ticks, lots) = (terms.priceStepTicks, terms.quantityStepLots)
    json.element {
      $0["filterType"] = "PRICE_FILTER"
      $0["minPrice"] = price(ticks)
      $0["maxPrice"] = price(Limits.priceTicksMax / ticks * ticks)
      $0["tickSize"] = price(ticks)
    }
    json.element {
      $0["filterType"] = "LOT_SIZE"
      $0["minQty"] = quantity(lots)
      $0["maxQty"] = Self.announced(quantity(Limits.quantityLotsMax / lots * lots))
      $0["stepSize"] = quantity(lots)
    }
    json.element {
      $0["filterType"] = "NOTIONAL"
      $0["minNotional"] = Decimal.padded(minNotional.description, to: moneyDecimals)
      $0["applyMinToMarket"] = isFunded
      $0["maxNotional"] = Self.announced(money(1 << 96 - 1))
      $0["applyMaxToMarket"] = false
      $0["avgPriceMins"] = 0
    }
    json.element {
      $0["filterType"] = "ICEBERG_PARTS"
      $0["limit"] = 1_000
    }
    terms.bands.writeFilter(to: &json)
    json.element {
      let range = Protection.trailingBasisPointsRange
      $0["filterType"] = "TRAILING_DELTA"
      $0["minTrailingAboveDelta"] = range.lowerBound
      $0["maxTrailingAboveDelta"] = range.upperBound
      $0["minTrailingBelowDelta"] = range.lowerBound
      $0["maxTrailingBelowDelta"] = range.upperBound
    }
  }

  /// Lowers a maximum to 10^13. Some bots drop an instrument whose maxima overflow their fixed-point numbers.
  private static func announced(_ maximum: String) -> String {
    let whole = maximum.prefix { $0 != "." }.count
    if whole <= 13 { return maximum }
    return "10000000000000" + maximum.dropFirst(whole).map { $0 == "." ? "." : "0" }.joined()
  }

  /// The best levels of both sides. With a member `T`, clients would take it for an update.
  func depth(of book: LiveBook, limit: Int) -> JSON {
    JSON.object { json in
      json["lastUpdateId"] = book.update
      json.array("bids") { write(book.bids.open.prefix(limit), to: &$0) }
      json.array("asks") { write(book.asks.open.prefix(limit), to: &$0) }
    }
  }

  func write(_ levels: some Sequence<BookSide.Level>, to json: inout JSON) {
    for level in levels {
      json.list {
        $0.element(price(level.priceTicks))
        $0.element(quantity(level.quantityLots))
      }
    }
  }

  func write(_ trade: StoredFill, to json: inout JSON) {
    json["id"] = trade.number
    json["price"] = price(trade.priceTicks)
    json["qty"] = quantity(trade.quantityLots)
    json["quoteQty"] = money(trade.value)
    json[time: "time"] = trade.stamp.milliseconds
    json["isBuyerMaker"] = trade.takerSide == .sell
    json["isBestMatch"] = true
  }

  /// One of `klines`.
  func write(_ candle: Candle, _ grid: CandleGrid, to json: inout JSON) {
    json.element(time: grid.opening(of: candle.period))
    json.element(price(candle.openTicks))
    json.element(price(candle.highTicks))
    json.element(price(candle.lowTicks))
    json.element(price(candle.closeTicks))
    json.element(quantity(candle.lots))
    json.element(time: grid.closing(of: candle.period), isClosing: true)
    json.element(money(candle.value))
    json.element(candle.count)
    json.element(quantity(candle.boughtLots))
    json.element(money(candle.boughtValue))
    json.element("0")
  }

  func event(_ candle: Candle, _ grid: CandleGrid, isOver: Bool, _ now: UInt64) -> JSON {
    JSON.event("kline", at: now, self) { json in
      json.object("k") { json in
        json[time: "t"] = grid.opening(of: candle.period)
        json[time: "T", isClosing: true] = grid.closing(of: candle.period)
        json["s"] = name
        json["i"] = grid.interval.rawValue
        json["f"] = candle.firstID
        json["L"] = candle.lastID
        json["o"] = price(candle.openTicks)
        json["c"] = price(candle.closeTicks)
        json["h"] = price(candle.highTicks)
        json["l"] = price(candle.lowTicks)
        json["v"] = quantity(candle.lots)
        json["n"] = candle.count
        json["x"] = isOver
        json["q"] = money(candle.value)
        json["V"] = quantity(candle.boughtLots)
        json["Q"] = money(candle.boughtValue)
        json["B"] = "0"
      }
    }
  }

  func writeBest(of book: LiveBook, isEvent: Bool, to json: inout JSON) {
    let (bid, ask) = (book.bids.best, book.asks.best)
    json[isEvent ? "b" : "bidPrice"] = price(bid?.priceTicks ?? 0)
    json[isEvent ? "B" : "bidQty"] = quantity(bid?.quantityLots ?? 0)
    json[isEvent ? "a" : "askPrice"] = price(ask?.priceTicks ?? 0)
    json[isEvent ? "A" : "askQty"] = quantity(ask?.quantityLots ?? 0)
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

// MARK: - Events of streams

extension Market {
  /// All levels that have changed since an update, as they are now.
  func changes(of book: LiveBook, after sent: UInt64, _ now: UInt64) -> JSON {
    JSON.event("depthUpdate", at: now, self) { json in
      json["U"] = sent + 1
      json["u"] = book.update
      json.array("b") { write(book.bids.levels.lazy.filter { $0.update > sent }, to: &$0) }
      json.array("a") { write(book.asks.levels.lazy.filter { $0.update > sent }, to: &$0) }
    }
  }

  func bookTicker(of book: LiveBook) -> JSON {
    JSON.object { json in
      json["u"] = book.update
      json["s"] = name
      writeBest(of: book, isEvent: true, to: &json)
    }
  }

  func event(_ trade: StoredFill, _ now: UInt64) -> JSON {
    JSON.event("trade", at: now, self) { json in
      json["t"] = trade.number
      json["p"] = price(trade.priceTicks)
      json["q"] = quantity(trade.quantityLots)
      json[time: "T"] = trade.stamp.milliseconds
      json["m"] = trade.takerSide == .sell
      json["M"] = true
    }
  }

  func event(_ row: AggregateTrade, _ now: UInt64) -> JSON {
    JSON.event("aggTrade", at: now, self) { write(row, to: &$0) }
  }

  func write(_ row: AggregateTrade, to json: inout JSON) {
    json["a"] = row.first
    json["p"] = price(row.priceTicks)
    json["q"] = quantity(row.quantityLots)
    json["f"] = row.first
    json["l"] = row.last
    json[time: "T"] = row.milliseconds
    json["m"] = row.takerSide == .sell
    json["M"] = true
  }
}
