import TestSupport
import Testing

@testable import Flow

/// Each vendor's layout, filled with made-up candles, and what the reader says about doubtful files.
@Suite(.takesTurns) struct RecordingVendorTests {
  /// Monday, 4 March 2024.
  private static let start: Int64 = 1_709_510_400
  private static let count = 20

  /// Open, high, low, close and volume. Each candle opens at the last close, and every other one falls.
  private static func candle(_ index: Int) -> [Int] {
    (index % 2 == 0 ? [50, 54, 48, 53] : [52, 55, 49, 51]).map { $0 + index } + [4_000 + 400 * index]
  }

  /// Fills a template for each minute's candle, or for four trades of each minute, which have a price `P`.
  /// - Parameter template: the rows stand between `«` and `»`. `#` begins a placeholder.
  private static func file(_ template: String, newestFirst: Bool = false) -> String {
    let parts = template.split(omittingEmptySubsequences: false) { $0 == "«" || $0 == "»" }.map(String.init)
    let isOfTrades = parts[1].contains("#P")
    let rows = (0..<count).flatMap { index in
      (0..<(isOfTrades ? 4 : 1)).map { trade in
        let candle = candle(index)
        let values =
          zip("OHLCV", candle).map { ($0, "\($1)") } + [
            ("T", "\(start + 60 * Int64(index))"), ("M", "\(index / 10)\(index % 10)"), ("N", "\(4 * index + trade)"),
            ("W", "\(candle[4] * candle[3])"), ("P", "\(candle[trade])"), ("Q", "\(candle[4] / 4)"),
            ("K", "\(candle[4] / 1_000).\(candle[4] / 100 % 10)K"),
          ]
        return values.reduce(parts[1]) { $0.replacing("#\($1.0)", with: $1.1) }
      }
    }
    let isList = "[{".contains(parts[0].first ?? " ")
    return parts[0] + (newestFirst ? rows.reversed() : rows).joined(separator: isList ? "," : "\n") + parts[2]
  }

  private func read(
    _ text: String, columns: String? = nil, timeFormat: String? = nil
  ) throws(FlowFileError) -> (recording: Recording, said: String) {
    var reader = RecordingReader(pair: "ABC-USD", reading: try FileReading(columns: columns, timeFormat: timeFormat))
    try reader.append(Array(text.utf8)[...])
    return (try reader.finish(), ([reader.columnSummary] + reader.warnings).joined(separator: "\n"))
  }

  private func expectCandles(_ recording: Recording, hasVolume: Bool = true) {
    let candles = (0..<Self.count).map { index in
      let time = (Self.start + 60 * Int64(index)) * 1_000
      let piece = recording.piece(time..<time + 60_000, lot: 1)
      return piece.map { [$0.open, $0.high, $0.low, $0.close, Int64($0.volume)].map { Int($0 / 100_000_000) } } ?? []
    }
    let width = hasVolume ? 5 : 4
    #expect(candles.map { $0.prefix(width) } == (0..<Self.count).map { Self.candle($0).prefix(width) })
  }

  @Test(arguments: [
    // Coinbase.
    "[«[#T,#L,#H,#O,#C,#V]»]",
    ##"{"candles":[«{"start":"#T","low":"#L","high":"#H","open":"#O","close":"#C","volume":"#V"}»]}"##,
    ##"[«{"trade_id":#N,"side":"buy","size":"#Q","price":"#P","time":"2024-03-04T00:#M:00.5Z"}»]"##,
    // Kraken.
    "«#T,#O,#H,#L,#C,#V,7»", "«#T,#P,#Q»",
    ##"{"error":[],"result":{"ABCUSD":[«[#T,"#O","#H","#L","#C","#O.5","#V",7]»],"last":1}}"##,
    ##"{"error":[],"result":{"ABCUSD":[«["#P","#Q",#T.25,"b","m","",#N]»],"last":"1"}}"##,
    // Bybit and BitMEX.
    ##"{"retCode":0,"result":{"symbol":"ABCUSD","list":[«["#T000",#O,#H,#L,#C,#V,9]»]},"retExtInfo":{}}"##,
    "timestamp,symbol,side,size,price,tickDirection,trdMatchID,grossValue\n«#T.1947,ABCUSD,Buy,#Q,#P,PlusTick,a-#N,9»",
    "timestamp,symbol,side,size,price\n«2024-03-04D00:#M:01.000000000,ABCUSD,Sell,#Q,#P»",
    "«2024.03.04 00:#M,#O,#H,#L,#C,#V»",
    // OKX.
    "instrument_name,open,high,low,close,vol,vol_ccy,vol_quote,open_time,confirm\n«ABC-USD,#O,#H,#L,#C,#V,2,3,#T000,1»",
    "instrument_name,trade_id,side,price,size,created_time\n«ABC-USD,#N,buy,#P,#Q,#T000»",
    "instrument_name,open,high,low,close,vol,vol_ccy,vol_quote,open_time\n«A-SWAP,#O,#H,#L,#C,#V00,#V,#W,#T000»",
    // Either of these names may be the value in money.
    "time,open,high,low,close,vol,amount\n«#T,#O,#H,#L,#C,#V,#W»",
    "time,open,high,low,close,vol,amount\n«#T,#O,#H,#L,#C,#W,#V»",
    ##"{"code":"0","data":[«[#T000,#O,#H,#L,#C,#V,2,3,1]»]}"##,
    // Bitfinex, KuCoin and Gate.
    "[«[#T000,#O,#C,#H,#L,#V]»]", "[«[11280606#N,#T000,-#Q,#P]»]", ##"{"data":[«[#T,#O,#C,#H,#L,#V,9]»]}"##,
    ##"[«[#T,9,#C,#H,#L,#O,#V,"true"]»]"##, "«#T,#V,#C,#H,#L,#O»",
    // MetaTrader, HistData, Stooq and Dukascopy.
    "«2024.03.04,00:#M,#O,#H,#L,#C,#V»", "«20240304 00#M00;#O;#H;#L;#C;#V»",
    "<DATE>\t<TIME>\t<OPEN>\t<HIGH>\t<LOW>\t<CLOSE>\t<TICKVOL>\t<VOL>\n«2024.03.04\t00:#M:00\t#O\t#H\t#L\t#C\t#V\t0»",
    "<DATE>\t<TIME>\t<BID>\t<ASK>\t<LAST>\t<VOLUME>\n«2024.03.04\t00:#M:00.351\t1\t2\t#P\t#Q»",
    "<TICKER>,<PER>,<DATE>,<TIME>,<OPEN>,<HIGH>,<LOW>,<CLOSE>,<VOL>,<OPENINT>\n«A,1,20240304,00#M00,#O,#H,#L,#C,#V,0»",
    "Local time,Open,High,Low,Close,Volume\n«04.03.2024 01:#M:00.000 GMT+0100,#O,#H,#L,#C,#V»",
    // Investing.com, Nasdaq and CryptoDataDownload.
    "Date,Price,Open,High,Low,Vol.,Change %\n«\"Mar 04, 2024 00:#M\",#C,#O,#H,#L,#K,-0.5%»",
    "Date,Close/Last,Volume,Open,High,Low\n«#T,$#C,#V,$#O,$#H,$#L»",
    "https://example.org\nunix,date,symbol,open,high,low,close,Volume USD,Volume ABC\n«#T,x,ABC/USD,#O,#H,#L,#C,9,#V»",
    "«#T000,2024-03-04 00:#M:00,ABC/USD,#O,#H,#L,#C,#V,9»",
    "Data,Último,Abertura,Máxima,Mínima,Vol.,Var%\n«04.03.2024 00:#M,#C,#O,#H,#L,#K,x»",
    "Дата,Цена,Откр.,Макс.,Мин.,Объём,Изм. %\n«04.03.2024 00:#M,#C,#O,#H,#L,#K,x»",
    // Hyperliquid, Alpaca, Polygon and NinjaTrader.
    ##"[«{"T":#T999,"L":7,"V":1,"c":#C,"h":#H,"l":#L,"o":#O,"s":"ABC","t":#T000,"v":#V}»]"##,
    ##"{"trades":[«{"t":#T,"x":"V","p":#P,"s":#Q}»]}"##,
    "ticker,volume,open,close,high,low,window_start\n«X:ABC,#V,#O,#C,#H,#L,#T000000000»",
    "«20240304 00#M00;#O.000;#H.000;#L.000;#C.000;#V»",
    // pandas, yfinance and freqtrade.
    "Date,X_Open,X_High,X_Low,X_Close,X_Volume,ABC_Open,ABC_High,ABC_Low,ABC_Close,ABC_Volume\n"
      + "«#T,1,1,1,1,1,#O,#H,#L,#C,#V»",
    "Date,Close_X,Close_ABC-USD,High_ABC-USD,Low_ABC-USD,Open_ABC-USD,Volume_X,Volume_ABC-USD\n«#T,1,#C,#H,#L,#O,1,#V»",
    ",open,high,low,close,volume\n«2024-03-03 19:#M:00-05:00,#O,#H,#L,#C,#V»",
    ",0,1,2,3,4,5\n«#N,#T000,#O,#H,#L,#C,#V»",
    ",close_time,date,timestamp,open,high,low,close,volume\n«#N,#T999,2024-03-04,#T,#O,#H,#L,#C,#V»",
    "Price,Close,Close,High,High,Low,Low,Open,Open,Volume,Volume\nTicker,X,ABC,X,ABC,X,ABC,X,ABC,X,ABC\n"
      + "Datetime,,,,,,,,,,\n«#T,1,#C,1,#H,1,#L,1,#O,1,#V»",
    "Date,Open,High,Low,Close,Volume\n,A,A,A,A,A\n«#T,#O,#H,#L,#C,#V»",
    "Ticker,A,A,A,A,A\nPrice,Open,High,Low,Close,Volume\nDate,,,,,\n«#T,#O,#H,#L,#C,#V»",
    ##"{«"#T000":{"open":#O,"high":#H,"low":#L,"close":#C,"volume":#V}»}"##,
    ##"{"schema":{"fields":[{"name":"t"}]},"data":[«{"t":#T,"o":#O,"h":#H,"l":#L,"c":#C,"v":#V}»]}"##,
    ##"[«[#T000,"#N",null,"buy",#P,#Q,9]»]"##,
  ])
  func aVendorsFileIsReadWithoutAWarning(template: String) throws {
    for newestFirst in [false, true] {
      let (recording, said) = try read(Self.file(template, newestFirst: newestFirst))
      expectCandles(recording)
      #expect(!said.contains("\n"), "\(said)")
    }
  }

  @Test(arguments: [
    (
      "Date,Time,Open,High,Low,Close\n«2024-03-04,00:#M,#O,#H,#L,#C»",
      "time: 'Date' and 'Time', open: 'Open', high: 'High', low: 'Low', close: 'Close', volume: none (1 for each row)"
    ),
    ("«#T,#L,#H,#O,#C,#V»", "no header, read as Coinbase's candles; time: column 1, open: column 4, high: column 3"),
    ("«#T,#O,#H,#L,#C,0.#C,#V»", "volume: column 7"),
    ("«20240304 00#M00660,#P,#P.1,1.5,2.25»", "the rows are quotes"),
    ("time,price,coin\n«#T,7,XYZ\n#T,#P,ABC»", "left out 80 rows of another symbol: XYZ"),
    ("date,close\n«#T,#P»", "the file has only closing prices"),
    (
      "time,open,high,low,close\n1709510340,0.0,50,0.0,50\n«#T,#O,#H,#L,#C»",
      "left out 1 row with a price of 0 (line 2)"
    ),
    ("time,price\n«#T,#P»\n,Highest:74", "left out 1 row without prices (line 82)"),
    ("Dag;Först;Högst;Lägst;Sist\n«#T;#O;#H;#L;#C»", "line 1: the header is not understood"),
    ("«20240304 00#M00660,#P,#P.1,0»", "the rows are quotes, not trades; the market follows the bid"),
    ("Time,Ask,Bid,AskVolume,BidVolume\n«#T,#P.1,#P,1,1»", "price: 'Bid', volume: none"),
    ("time,symbol,price\n«#T,XYZUSD,7\n#T,abc/usd,#P»", "left out 80 rows of another symbol: XYZUSD"),
    ("time,type,price\n«#T,quote,7\n#T,trade,#P»", "left out 80 rows of another kind: quote"),
    ("time,side,price\n«#T,bid,7\n#T,buy,#P»", "left out 80 rows of another kind: bid"),
    ("time,trade_id,side,price\n«#T,#N,bid,#P»", "price: 'price'"),
    ("time,price\n«#T,#P»\n,\n1,null\n2,-", "left out 2 rows without prices (the first in line 83)"),
    ("time,price\n«#T,#P»\ntime,price", "left out 1 row with the header again (line 82)"),
    ("time,price,qty\n«#T,#P,»", "assumed a volume of 1 for 80 rows without one"),
    ("time,price\n«03/04/2024 00:#M,#P»\n03/05/2024 00:00,1", "'03/04/2024 00:00' is read with the month first"),
    ("time,price\n«04/03/2024 00:#M,#P»\n05/03/2024 00:00,1", "'04/03/2024 00:00' is read with the day first"),
    ("time,open,high,low,close,vol,amount\n«#T,#O,#H,#L,#C,#V,7»", "give --columns volume=6"),
    ("«#T,#O,#H,#L,#C,0»", "every volume is 0"),
    ("«#T,#O,#H,#L,#C»\n1709514000,99,70,60,65", "widened the high or low of 1 row whose open or close lies outside"),
    ("close_time,open,high,low,close\n«#T,#O,#H,#L,#C»", "'close_time' seems to hold the end of each candle"),
    ("time,open,high,low,close,open\n«#T,#O,#H,#L,#C,1»", "could be the same price"),
  ])
  func whatWasAssumedOrLeftOutIsSaid(template: String, words: String) throws {
    let (recording, said) = try read(Self.file(template))
    expectCandles(recording, hasVolume: false)
    #expect(said.contains(words), "\(said)")
  }

  @Test(arguments: [
    ("«#T,#H,#L,#O,#C,#V»", "1: the order of the columns is not a known one"),
    ("time,open,high,low,close\n«#T,#L,#H,#O,#C»", "2: the columns seem to be in another order"),
    ("«#T,#C,#H,#L,#O,#V»", "1: the open and close seem to be in another order"),
    ("«#T,#O,#V,#L,#C,#H»", "1: the order of the columns is not a known one"),
    ("«#P,#Q,#T»", "1: the order of the columns is not a known one; add a header"),
    ("time,symbol,price\n«#T,X,#P\n#T,Y,#P»", "3: column 'symbol': the file has several symbols (X, Y), and none is"),
    ("Price,Open,High,Low,Close,Close\nTicker,X,X,X,X,Y\n«#T,#O,#H,#L,#C,1»", "2: the file has several symbols (X, Y)"),
    ("time,side,price\n«#T,bid,#P\n#T,ask,#P»", "2: column 'side': the rows are an order book's levels or quotes"),
    ("t,interval,o,h,l,c\n«#T,1m,#O,#H,#L,#C\n#T,5m,1,1,1,1»", "3: column 'interval': the file has candles of several"),
    (
      "date,slot,o,h,l,c\n«2024-03-04,#M,#O,#H,#L,#C»\n2024-03-05,0,1,1,1,1",
      "2: column 'date': most rows have the same"
    ),
    ("date,time,price\n«2024-03-04,00:#M,#P»\n2024-03-04,25:00,1", "82: column 'time': '25:00' is not a time of day"),
    ("date,hour,minute,o,h,l,c\n«2024-03-04,0,#M,#O,#H,#L,#C»", "2: column 'date': most rows have the same time"),
    (##"[«{"time":#T "price":#P}»]"##, "1: the JSON is not valid"),
    ("time,open,high,close\n«#T,#O,#H,#C»", "1: a column is missing (low)"),
    ("Dag;Sist;Först;Högst;Lägst\n«#T;#C;#O;#H;#L»", "1: the header is not understood"),
    ("time,side,update_type,price\n«#T,b,snap,#P»", "2: column 'update_type': the rows are an order book's levels"),
    ("date,price\n«04/28/2021 00:#M,#P»\n04.05.2021,1", "82: column 'date': '04.05.2021' has day and month in another"),
    ("time,price\n«#T,#P.5K»", "2: column 'price': '50.5K' is not a price"),
    (##"{"bids":[«[#T,#P]»],"asks":[[1,1]]}"##, "81: the JSON has rows under both \"bids\" and \"asks\""),
  ])
  func anUnclearFileIsRefusedWithTheCause(template: String, message: String) {
    let error = #expect(throws: FlowFileError.self) { try read(Self.file(template)) }
    #expect(error?.description.hasPrefix(message) == true, "\(String(describing: error))")
  }

  @Test(arguments: [
    ("date,price\n240304,1\n240305,2", "all times lie in 1970"),
    ("date,price\n2024-03-04,1.23e-08", "prices are rounded to eight decimals"),
    (file("time,price,what\n«#T,7,XYZ\n#T,#P,ABC»"), "the price jumps back and forth"),
  ])
  func aDoubtfulResultGetsAWarning(text: String, words: String) throws {
    #expect(try read(text).said.contains(words))
  }

  @Test(arguments: [
    "«#T,#H,#L,#O,#C,#V»", "«#T,#C,#H,#L,#O,#V»", "«#P,#Q,#T»", "Dag;Sist;Först;Högst;Lägst;Antal\n«#T;#C;#O;#H;#L;#V»",
    "time,open,high,bottom,close,volume\n«#T,#O,#H,#L,#C,#V»", "«#T.1,2157#N00,#P,#Q,1»", "«#T.1,2157#N00,#P,-#Q»",
  ])
  func aRefusalShowsTheColumnsThatReadTheFile(template: String) throws {
    let error = #expect(throws: FlowFileError.self) { try read(Self.file(template)) }
    guard case .columns(let columns)? = error?.remedy else { throw try #require(error) }
    expectCandles(try read(Self.file(template), columns: columns).recording)
  }

  @Test(
    arguments: [
      ("when,a,b,c,d,n\n«#T,#O,#H,#L,#C,#V»", "time=when,open=a,high=b,low=c,close=d,volume=6", nil),
      ("time,open,high,low,close,volume,n\n«#T,#O,#H,#L,#C,7,#V»", "volume=n", nil),
      ("«#T,#O,#H,#L,#C,7,#V,8,9»", "volume=7", nil),
      ("time,open,high,low,close,fill,size\n«#T,1,1,1,1,#P,#Q»", "price=fill", nil),
      ("«04/03/2024,00:#M,#O,#H,#L,#C,#V»", "date,time,open,high,low,close,volume", "%d/%m/%Y"),
      ("time,price,qty\n«04/03/2024 00:#M,#P,#Q»", nil, "%d/%m/%Y"),
      ("time,price,qty\n«20240304-00:#M:00.250,#P,#Q»", nil, "%Y%m%d-%T"),
      ("time,price,qty\n«Mar 3 24 11.#M PM -0100,#P,#Q»", nil, "%b %d %y %I.%M %p %z"),
    ] as [(String, String?, String?)])
  func optionsOverruleNamesAndGuesses(template: String, columns: String?, timeFormat: String?) throws {
    expectCandles(try read(Self.file(template), columns: columns, timeFormat: timeFormat).recording)
  }

  @Test(arguments: [("", 60_000, "ms"), ("time,open,high,low,close,volume\n", 60, "s")])
  func aCountSinceMidnightNeedsItsUnit(header: String, minute: Int, unit: String) throws {
    let text = header + (570..<960).map { "\(minute * $0),70,76,68,71,1\n" }.joined()
    let error = #expect(throws: FlowFileError.self) { try read(text) }
    #expect(error?.reason.contains("--time-format ms") == true)
    let (recording, said) = try read(text, timeFormat: unit)
    #expect(recording.candleMilliseconds == 60_000 && !said.contains("\n"))
  }

  @Test(arguments: [
    ("1/2/2025 2:00 PM", "%d/%m/%Y or --time-format %m/%d/%Y"), ("2025-01-13 14:00 CET", "'%Y-%m-%d %H:%M CET'"),
    ("14:00:05.25", "%H:%M:%S.%f"), ("20250113-14:00:05", "%Y%m%d-%H:%M:%S"),
  ])
  func aRefusalShowsTheFormOfTheTimes(time: String, form: String) {
    let error = #expect(throws: FlowFileError.self) { try read("time,price\n\(time),5\n") }
    #expect(error?.reason.hasSuffix("give --time-format " + form) == true, "\(error as Any)")
  }

  @Test func aDayMayBeRepeatedOrUpdatedManyTimes() throws {
    let rows = (1...9).flatMap { ["2024-03-04,5,9,1,\($0)", "2024-03-05,9,9,9,9"] }
    let recording = try read("date,open,high,low,close\n" + rows.joined(separator: "\n")).recording
    #expect(recording.candleCount == 2 && recording.price(at: (Self.start + 86_399) * 1_000) == 900_000_000)
  }

  @Test func aLaterColumnShowsTheDecimalMark() throws {
    let text = "Date,Price,Open,High,Low,Vol.\n04.07.2025,141.264,140.928,141.564,140.597,\"3,31B\""
    #expect(try read(text).recording.price(at: 0) == 140_928 * 100_000_000)
  }

  /// No single date shows its order. Each file begins on 1 May 2013.
  @Test(arguments: [
    ("Y/M/D", 2, 28), ("Y-M-D", 1, 28), ("Y.M.D", 2, 28), ("D-M-Y", 2, 28), ("D/M/Y", 2, 28), ("M/D/Y", 1, 28),
    ("M/D/20Y", 30, 1), ("D/M/20Y", 30, 1), ("D/M/Y", 30, 1),
  ])
  func theRowsTogetherShowTheOrderOfADate(form: String, months: Int, days: Int) throws {
    func two(_ number: Int) -> String { "\(number / 10)\(number % 10)" }
    let rows = (4..<4 + months).flatMap { month in
      (1...days).map { day in
        form.replacing("Y", with: two(13 + month / 12)).replacing("M", with: two(1 + month % 12))
          .replacing("D", with: two(day)) + ",1,1,1,1"
      }
    }
    let recording = try read("date,open,high,low,close\n" + rows.joined(separator: "\n")).recording
    #expect(recording.span.lowerBound == 1_367_366_400_000 && recording.candleCount == rows.count)
    #expect(recording.candleMilliseconds == (days == 1 ? 28 : 1) * 86_400_000)
  }

  @Test func thePairsRowsMayBeginLongAfterTheFirstRows() throws {
    let others = String(repeating: "1709510400,XYZUSD,7,1\n", count: 5_000)
    let (recording, said) = try read(Self.file("time,symbol,price,qty\n" + others + "«#T,ABCUSD,#P,#Q»"))
    expectCandles(recording)
    #expect(said.hasSuffix("symbol: 'symbol' (ABCUSD)\nleft out 5,000 rows of another symbol: XYZUSD"))
  }

  @Test func anOrderThatOnlyLaterRowsContradictIsRefused() {
    let flat = (1...400).map { "\(Self.start - 60 * Int64($0)),50,50,50,50,0\n" }.joined()
    let error = #expect(throws: FlowFileError.self) { try read(Self.file(flat + "«#T,#L,#H,#O,#C,#V»")) }
    #expect(error?.description.hasPrefix("401: the order of the columns is not a known one") == true)
  }
}
