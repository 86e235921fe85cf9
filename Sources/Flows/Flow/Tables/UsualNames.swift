/// What a column of a market file holds.
enum ColumnRole: String {
  case time, open, high, low, close, price, bid, volume
  /// The time of day, if `time` holds only the date.
  case clock
  /// A row label, as pandas writes it. It may be the time, or only a row number.
  case index
  /// Columns that tell rows of different markets, candle intervals or kinds apart.
  case symbol, interval, kind
  /// Columns that are not read, but help to recognise a file.
  case id, ask, average, side, flag, number, any

  static let candlePrices: [ColumnRole] = [.open, .high, .low, .close]
  static let prices: [ColumnRole] = candlePrices + [.price, .bid]
  /// The roles that a known layout or `--columns` can give to a column.
  static let stated: [ColumnRole] = [.time, .clock] + prices + [.volume, .symbol, .interval, .kind]
}

/// The usual names of columns, the usual words in them, and the column orders of vendors. A file that is not covered
/// here needs `--columns`.
///
/// A role has groups of names, from best to worst. Names are compared as `key` spells them. A `*` at either end stands
/// for any text, and a `-` excludes names from the group.
enum UsualNames {
  // MARK: Order files

  /// A column gets the first role that fits it, unless an earlier role has taken that place.
  static let orderColumns: [(role: OrderRole, names: [String])] = [
    (.skip, ["skip"]),
    (.type, ["ordertype ordtype orderkind", "type kind"]),
    (.isMarket, ["ismarket ismarketorder marketorder"]),
    (
      .op,
      [
        "op", "operation action orderaction command cmd instruction request requesttype actiontype optype",
        "event eventtype msgtype messagetype updatetype", "type kind",
      ]
    ),
    (.textID, ["textid"]),
    (.id, ["id orderid", "oid ordid orderno ordernumber orderref", "clientorderid clordid"]),
    (.side, ["side", "orderside buysell buyorsell direction"]),
    (.isBuy, ["isbuy isbid isbuyorder isbuyside buy"]),
    (.isSell, ["issell isask"]),
    (.price, ["price", "limitprice orderprice priceticks px", "limit"]),
    (.quantity, ["qty quantity", "orderqty orderquantity ordersize", "size shares lots", "volume vol", "amount"]),
    (.account, ["account"]),
    (.timeInForce, ["tif timeinforce", "lifespan validity executionpolicy *timeinforce"]),
    (.expire, ["expire"]),
    (
      .display,
      [
        "display", "displayqty displayquantity displaysize visibleqty visiblequantity icebergqty peakqty peaksize",
        "peak",
      ]
    ),
    (.stop, ["stop stopprice", "triggerprice stoppx"]),
    (.selfTradePrevention, ["stp selftradeprevention"]),
    (.postOnly, ["postonly", "ispostonly"]),
    (.newPrice, ["newprice newpx pricenew updatedprice"]),
    (.newQuantity, ["newqty newquantity newsize newvolume newamount qtynew quantitynew updatedqty updatedquantity"]),
    (.newID, ["newid neworderid"]),
    (
      .targetID,
      ["targetid targetorderid cancelid cancelorderid origid origorderid originalorderid origclordid oldorderid"]
    ),
    (.time, ["timestamp* ts tsns tsevent datetime eventtime transacttime", "date tradedate orderdate", orderClocks]),
    (
      .symbol,
      [
        "*symbol* *ticker* *instrument* sym pair market marketid product productid security securityid secid contract "
          + "isin stock stockid coin assetid book bookid currencypair tradingpair marketname productname stockname "
          + "stockcode seccode assetname commodity scrip -*type -*price"
      ]
    ),
    (.trader, ["accountid trader* user* owner* client* customer* participant* -*order* -*ordid -*time*"]),
    (
      .unsupported,
      [
        "*stop* *trigger* trail* takeprofit* *iceberg* peak* *hidden* *display* *visible* minqty minquantity minfill* "
          + "aon allornone ioc isioc fok isfok ismarket peg* *expir* ttl lifetime *reduceonly flags execinst *cancel* "
          + "replace* newside ordertype -*reason -trailbps"
      ]
    ),
  ]
  /// Columns of times that may have their date in another column.
  static let orderClocks =
    "time timens timeus timems ordertime entrytime arrivaltime submittime createtime createdtime created createdat "
    + "submittedat placedat receivedat"
  /// Columns that say nothing about what an order does.
  static let remarkColumns =
    "*time* *date* seq* index unnamed* row line note* comment* remark* description "
    + "-*type -*action -*condition -*price -*qty -*size"

  /// The words for what a row does. The first of each is Rialto's name for it in `--columns`. A field may join several,
  /// as in `NEW_LIMIT_BUY`.
  static let orderWords: [(words: String, meaning: OrderWord)] = [
    ("add new insert place submit create created order", OrderWord()),
    ("limit lmt", OrderWord(kind: .limit)),
    ("market mkt", OrderWord(kind: .market)),
    ("stop_loss stop", OrderWord(marks: .stop)),
    ("iceberg", OrderWord(marks: .iceberg)),
    ("limit_maker postonly gtx", OrderWord(marks: .postOnly)),
    ("gtc goodtillcancel goodtillcancelled goodtillcanceled goodtilcancel", OrderWord(timeInForce: .goodTillCancel)),
    ("ioc immediateorcancel fak fillandkill", OrderWord(timeInForce: .immediateOrCancel)),
    ("fok fillorkill", OrderWord(timeInForce: .fillOrKill)),
    ("gtd goodtilldate", OrderWord(timeInForce: .goodTillDate)),
    ("cancel cancelled canceled cxl delete deleted remove", OrderWord(kind: .cancel)),
    ("cancel_whole", OrderWord(kind: .cancel)),
    ("amend modify update change", OrderWord(kind: .amend)),
    ("replace cancelreplace", OrderWord(kind: .replace)),
    ("reduce partialcancel", OrderWord(kind: .partialCancel)),
    ("cancel_all masscancel", OrderWord(kind: .cancelAll)),
    ("buy bid b", OrderWord(side: .buy)),
    ("sell ask offer s", OrderWord(side: .sell)),
    ("skip_row", OrderWord(marks: .skipped)),
  ]
  /// Parts of such a field that mean nothing, as in `OrderType.LIMIT`.
  static let fillerWords = ["type", "side", "action", "single", "request"]
  /// Words that files use in several meanings. A refusal proposes the likeliest.
  static let doubtfulWords: [(words: String, meaning: String)] = [
    ("a n i p o open", "add"), ("d x k", "cancel"), ("m u", "amend"), ("r", "replace"), ("day gfd g", "gtc"),
    ("long 1", "buy"), ("short 0 2 _1", "sell"),
    ("e f t trade execute executed execution fill filled match print snapshot query", "skip_row"),
  ]

  // MARK: Recordings

  /// The columns of a file without a header.
  struct Layout {
    let source: String
    let roles: [ColumnRole]
    /// How many fields a row may have.
    let widths: ClosedRange<Int>

    fileprivate init(_ source: String, _ widths: ClosedRange<Int>, _ roles: ColumnRole...) {
      (self.source, self.widths, self.roles) = (source, widths, roles)
    }
  }

  /// If several layouts fit the rows equally well, the first one wins.
  static let layouts: [Layout] = [
    Layout("Binance's trades", 6...9, .id, .price, .volume, .any, .time, .flag),
    Layout("Binance's aggTrades", 7...9, .id, .price, .volume, .any, .any, .time, .flag),
    Layout("freqtrade's trades", 6...7, .time, .any, .any, .side, .price, .volume),
    Layout("Kraken's trades", 4...7, .price, .volume, .time, .side),
    Layout("Kraken's trades", 4...7, .time, .price, .volume, .side),
    Layout("Kraken's candles", 8...8, .time, .open, .high, .low, .close, .average, .volume, .id),
    Layout("Yahoo's candles", 7...7, .time, .open, .high, .low, .close, .average, .volume),
    Layout("Gate's candles", 8...8, .time, .number, .close, .high, .low, .open, .volume, .flag),
    // Binance, Bybit, OKX, Gemini, Kraken's OHLCVT files, HistData, ccxt and freqtrade.
    Layout("candles", 5...Int.max, .time, .open, .high, .low, .close, .volume),
    Layout("Coinbase's candles", 5...7, .time, .low, .high, .open, .close, .volume),
    Layout("Bitfinex's or KuCoin's candles", 5...7, .time, .open, .close, .high, .low, .volume),
    Layout("Gate's candles", 6...6, .time, .volume, .close, .high, .low, .open),
    Layout("MetaTrader's candles", 6...9, .time, .clock, .open, .high, .low, .close, .volume),
    Layout("numbered candles", 6...Int.max, .id, .time, .open, .high, .low, .close, .volume),
    Layout("candles with a symbol", 6...Int.max, .symbol, .time, .open, .high, .low, .close, .volume),
    Layout("candles with a symbol", 6...Int.max, .time, .symbol, .open, .high, .low, .close, .volume),
    Layout("CryptoDataDownload's candles", 8...10, .time, .any, .symbol, .open, .high, .low, .close, .volume),
    Layout("HistData's ticks", 3...4, .time, .bid, .ask, .number),
    Layout("quotes with sizes", 5...5, .time, .bid, .ask, .number, .number),
    Layout("Bitfinex's trades", 4...4, .id, .time, .volume, .price),
    // Kraken's trade history files.
    Layout("trades", 2...3, .time, .price, .volume),
  ]

  static func names(of role: ColumnRole) -> [String] {
    switch role {
    case .time:
      [
        "opentime* timeopen starttime* timeperiodstart",
        "*time* *date* *unix* -*close* -*end* -*update* -timeframe -timezone",
        "t ts mts tsevent *start begin epoch day", "*time* *date* -timeframe -timezone -*id",
      ]
    case .clock: ["time clock hour", "time* *time -*high* -*low* -*close* -timeframe -timezone"]
    case .index: ["index unnamed* level0 price ticker"]
    case .open: priceNames("open", "o openingprice first")
    case .high: priceNames("high", "h max")
    case .low: priceNames("low", "l min")
    case .close: priceNames("close", "c closingprice closelast")
    case .price: ["price", "tradeprice lastprice last execprice px p", "priceusd* pricelast"]
    case .bid: ["bid bidprice bestbid bestbidprice"]
    case .volume:
      [
        "basevol* volumebase baseassetvolume",
        "volume* qty* quantity* amount* -*quote* -*usd* -volumeto -volumema -*weighted* -*24h*",
        "vol size sz v q realvolume lastsize lastqty tradesize",
        "*volume *qty *size -*quote* -*taker* -*buy* -*sell* -*bid* -*ask* -*24h* -tick*",
        "volume* qty* quantity* amount* -*weighted*", "tickvol* s", "volccy",
      ]
    case .symbol:
      [
        "symbol ticker pair instrument instrumentname instrumentid instid productid market sym",
        "symbolid currencypair product coin asset stock security tic tscode code name slug currency",
      ]
    case .interval: ["interval timeframe per granularity"]
    case .kind: ["type kind event eventtype updatetype action", "side"]
    case .id: ["tradeid trdmatchid"]
    case .ask, .average, .side, .flag, .number, .any: []
    }
  }

  private static func priceNames(_ name: String, _ others: String) -> [String] {
    [
      name, "\(name)price price\(name) \(name)px \(others)", "bid\(name) \(name)bid",
      "*\(name) \(name)* *\(name)price -*time* -*date* -*int* -*24h* -prev* -*flow",
    ]
  }

  /// Investing.com and Stooq write a header in the user's language.
  private static let translations = [
    "close": "Zuletzt Schluss Dernier Último Ultimo Cierre Şimdi Terakhir Zamkniecie Цена 收盘 終値 종가",
    "open": "Eröffn. Eröffnung Ouv. Apertura Abertura Açılış Pembukaan Otwarcie Откр. 开盘 始値 시가",
    "high": "Hoch PlusHaut Máximo Máxima Massimo Yüksek Tertinggi Najwyzszy Макс. 高 最高 高値 고가",
    "low": "Tief PlusBas Mínimo Mínima Minimo Düşük Terendah Najnizszy Мин. 低 最低 安値 저가",
    "volume": "Hac. Wolumen Объём 交易量 成交量 出来高 거래량",
  ]
  private static let englishKeys = Dictionary(
    translations.flatMap { english, names in names.split(separator: " ").map { (spelling(of: $0.utf8), english) } },
    uniquingKeysWith: min)

  /// A Latin name keeps only its ASCII letters, which are the same in every encoding.
  private static func spelling(of name: some Collection<UInt8>) -> String {
    let key = key(name)
    return key.isEmpty ? String(decoding: name, as: UTF8.self) : key
  }

  /// The key of a column's name, in English.
  static func columnKey(_ name: some Collection<UInt8>) -> String { englishKeys[spelling(of: name)] ?? key(name) }

  /// Columns that may hold the value of a volume, in money.
  static let turnoverNames = ["*vol* *amount* *turnover* *value* *qty"]
  /// The first field of a header row that names the symbol of each column, as yfinance writes it.
  static let symbolRowNames = ["ticker", "symbol", "symbols"]
  /// Values of a `kind` column.
  static let tradeWords = ["trade", "trades", "t", "match"]
  static let bookWords = ["bid", "ask", "bids", "asks", "offer", "quote", "book", "depth", "snapshot", "snap", "set"]
  /// Values of a `side` column and of a `flag` column.
  static let sideWords = ["buy", "sell", "b", "s"]
  static let flagWords = ["true", "false"]

  // MARK: Comparing

  /// A name in lower case, without spaces and punctuation: `<OPEN>`, `Vol.` and `open_time` become `open`, `vol` and
  /// `opentime`.
  static func key(_ name: some Sequence<UInt8>) -> String {
    String(decoding: name.compactMap(keyByte), as: UTF8.self)
  }

  @inline(__always) static func keyByte(_ byte: UInt8) -> UInt8? {
    if (byte | 0x20) &- UInt8(ascii: "a") < 26 { return byte | 0x20 }
    return byte.isDigit ? byte : nil
  }

  /// For each group of names, the columns that have one of them.
  static func columns(named groups: [String], among keys: [String]) -> [[Int]] {
    groups.map { group in
      let patterns = group.split(separator: " ")
      let (excluded, included) = (patterns.filter { $0.first == "-" }, patterns.filter { $0.first != "-" })
      return keys.indices.filter { index in
        included.contains { matches(keys[index], $0) } && !excluded.contains { matches(keys[index], $0.dropFirst()) }
      }
    }
  }

  static func matches(_ key: String, _ pattern: Substring) -> Bool {
    var (text, part) = (key.utf8[...], pattern.utf8)
    let (isOpenAtStart, isOpenAtEnd) = (part.first == UInt8(ascii: "*"), part.last == UInt8(ascii: "*"))
    part = part.dropFirst(isOpenAtStart ? 1 : 0).dropLast(isOpenAtEnd ? 1 : 0)
    while !(isOpenAtEnd ? text.starts(with: part) : text.elementsEqual(part)) {
      guard isOpenAtStart, text.popFirst() != nil else { return false }
    }
    return true
  }
}

extension UInt8 {
  @inline(__always) var isDigit: Bool { self &- UInt8(ascii: "0") < 10 }
}
