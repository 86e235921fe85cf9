import NIOCore
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns) struct MarketStreamTests {
  private static let markets = Markets(
    [("BTC-USD", 1), ("BTC/USD", 2), ("GOLD", 3)].map { symbol, sequence in
      Listing(
        dot: Dot(origin: OriginIndex(0), sequence: sequence),
        instrument: Instrument(
          symbol: Symbol(symbol)!, tick: Increment(mantissa: 1, scale: 2)!, lot: Increment(mantissa: 1, scale: 8)!))
    })
  private let bitcoin = Self.markets["BTCUSD"]!

  @Test(arguments: [
    ("btcusd@depth", Stream.Content.bookChanges, false), ("btcusd@depth@100ms", .bookChanges, true),
    ("btcusd@depth@1000ms", .bookChanges, false), ("btcusd@depth20@100ms", .bestLevels(20), true),
    ("btc-usd@trade", .trades, true), ("btcusd@aggTrade", .aggregateTrades, true),
    ("btcusd@kline_1m", .candles(CandleGrid(.minute)), false), ("btcusd@kline_1M", .candles(CandleGrid(.month)), false),
    ("btcusd@kline_1d@+08:00", .candles(CandleGrid(.day, zoneMinutes: 480)), false),
    ("btcusd@ticker", .ticker(.full), true), ("btcusd@miniTicker", .ticker(.mini), true),
    ("btcusd@ticker_4h", .ticker(.hours4), true), ("btcusd@avgPrice", .averagePrice, true),
    ("btcusd@bookTicker", .bookTicker, true),
  ])
  func streamsHaveNames(name: String, content: Stream.Content, isFast: Bool) throws {
    let stream = try #require(Stream(name, Self.markets))
    #expect(stream.name == name && stream.instrument == bitcoin.dot)
    #expect(stream.content == content && stream.isFast == isFast)
  }

  @Test(arguments: [
    "0", "", "@", "btcusd", "btcusd@", "BTCUSD@trade", "nothing@trade", "btcusd@trade@100ms", "btcusd@depth7",
    "btcusd@depth@50ms", "btcusd@kline_7m", "btcusd@depth@100ms@100ms", "btcusd@kline_1m@+07:00", "!ticker_2h@arr",
  ])
  func otherNamesAreNoStreams(name: String) {
    #expect(Stream(name, Self.markets) == nil)
    // The others may be listen keys, or wait for their instrument.
    #expect(Stream.isImpossible(name) == !["0", "", "btcusd", "nothing@trade"].contains(name))
  }

  @Test(arguments: [("!ticker@arr", Stream.TickerKind.full), ("!miniTicker@arr", .mini), ("!ticker_1d@arr", .day)])
  func streamsOfAllInstrumentsNeedNone(name: String, kind: Stream.TickerKind) {
    #expect(Stream(name, Markets())?.content == .allTickers(kind))
  }

  @Test func instrumentsThatWouldShareANameDoNot() {
    #expect(Self.markets.all.map(\.name) == ["BTCUSD", "BTC/USD", "GOLD"])
    #expect(Self.markets["BTC-USD"]?.dot.sequence == 1 && Self.markets["BTC/USD"]?.dot.sequence == 2)
    #expect(Self.markets["GOLD"]?.quote == "XXX")
  }

  /// A fake socket that records the events sent to it. Only one task uses it.
  private final class Socket: EventSink, @unchecked Sendable {
    var isWritable = true
    var texts: [String] = []
    func send(_ event: SocketEvent) { texts.append(event.json.text) }
  }

  @Test func whoReadsSlowlyHearsEverythingAtOnce() throws {
    let feed = Feed(try #require(Stream("btcusd@depth@100ms", Self.markets)))
    let (quick, slow) = (Socket(), Socket())
    #expect(feed.add(quick, sent: 5) && feed.add(slow, sent: 5) && !feed.add(slow, sent: 0))
    var made = 0
    func publish(_ now: UInt64, isForced: Bool = false) {
      feed.publish(now, isForced: isForced) { sent in
        made += 1
        return [JSON.array { $0.element("\(sent + 1)-\(now)") }]
      }
    }
    publish(5)
    publish(7)
    slow.isWritable = false
    publish(8)
    publish(9)
    publish(9)
    #expect(feed.sentMin == 7)
    slow.isWritable = true
    publish(9)
    slow.isWritable = false
    publish(10, isForced: true)
    #expect(quick.texts == [#"["6-7"]"#, #"["8-8"]"#, #"["9-9"]"#, #"["10-10"]"#])
    #expect(slow.texts == [#"["6-7"]"#, #"["8-9"]"#, #"["10-10"]"#])
    #expect(made == 5)
    feed.remove(quick)
    feed.remove(slow)
    #expect(feed.isEmpty)
  }

  @Test func aClosingSocketLeavesAllItsStreams() async throws {
    func subscribeAndClose(_ gateway: isolated Gateway) {
      gateway.marketData.catalog.update(from: Self.markets.all.map { Listing(dot: $0.dot, instrument: $0.instrument) })
      let session = StreamSession(
        ClientAddress(nil), [], isCombined: false, gateway.access, gateway.marketData, gateway.subscriptions)
      let request = #"{"method":"SUBSCRIBE","params":["btcusd@trade","btcusd@depth","gold@trade"],"id":1}"#
      session.receive(Array(request.utf8))
      let followed = gateway.marketData.assumeIsolated { $0.followers.feeds.values.joined().count }
      session.close()
      let left = gateway.marketData.assumeIsolated { $0.followers.feeds.count }
      #expect(followed == 3 && left == 0)
    }
    try await withLonelyGateway { gateway, _ in
      await subscribeAndClose(gateway)
    }
  }

  @Test func aFeedGoesWithItsLastFollower() throws {
    var followers = MarketFollowers()
    let streams = try ["btcusd@trade", "btcusd@depth", "gold@trade"].map { try #require(Stream($0, Self.markets)) }
    let (one, other) = (Socket(), Socket())
    for stream in streams { followers.add(one, stream, sent: 0) }
    followers.add(other, streams[0], sent: 0)
    followers.remove(one, streams[2])
    #expect(Set(followers.feeds.keys) == [bitcoin.dot])
    for stream in streams { followers.remove(one, stream) }
    #expect(followers.feeds[bitcoin.dot]?.map(\.stream) == [streams[0]])
    followers.remove(other, streams[0])
    #expect(followers.feeds.isEmpty)
  }

  @Test func booksAreWrittenAsClientsReadThem() {
    var book = LiveBook(milliseconds: 1_790_000_000_123)
    func change(_ side: Side, _ price: Int64, _ lots: UInt128) -> MarketLevelChange {
      MarketLevelChange(side: side, level: MarketLevel(priceTicks: price, quantityLots: lots, orders: 1))
    }
    book.change(
      [change(.buy, 6_425_025, 50_000_000), change(.sell, 6_425_100, 1), change(.sell, 6_425_050, 100_000_000)],
      milliseconds: 0)
    func text(_ json: JSON) -> String { String(decoding: json.utf8, as: UTF8.self) }
    #expect(
      text(bitcoin.depth(of: book, limit: 1))
        == #"{"lastUpdateId":1790000000124,"bids":[["64250.25","0.50000000"]],"asks":[["64250.50","1.00000000"]]}"#)
    book.change([change(.buy, 6_425_025, 0)], milliseconds: 1_790_000_000_187)
    #expect(
      text(bitcoin.changes(of: book, after: 1_790_000_000_124, 1_790_000_000_200))
        == #"{"e":"depthUpdate","E":1790000000200,"s":"BTCUSD","U":1790000000125,"u":1790000000187,"#
        + #""b":[["64250.25","0.00000000"]],"a":[]}"#)
    #expect(
      text(bitcoin.bookTicker(of: book))
        == #"{"u":1790000000187,"s":"BTCUSD","b":"0.00","B":"0.00000000","a":"64250.50","A":"1.00000000"}"#)
  }

  @Test func tickersAreExact() {
    let fills: [(UInt64, Int64, Int64)] = [(1, 6_425_025, 50_000_000), (2, 6_425_050, 25_000_000)]
    let trades = fills.map { number, price, lots in
      StoredFill(
        number: number, instrument: bitcoin.dot, maker: .none, taker: .none, priceTicks: price, quantityLots: lots,
        takerSide: .buy, stamp: Stamp(milliseconds: 1_790_000_000_456))
    }
    let total = [Candle](trades, length: 1_000)[0]
    let ticker = Ticker(bitcoin, .day, (total, nil), LiveBook(milliseconds: 1), 1_790_000_000_456)
    let text = String(decoding: ticker.json(isMini: false).utf8, as: UTF8.self)
    #expect(
      text.hasPrefix(
        #"{"symbol":"BTCUSD","priceChange":"0.25","priceChangePercent":"0.000","weightedAvgPrice":"64250.33333333","#
          + #""prevClosePrice":"64250.25","lastPrice":"64250.50","lastQty":"0.25000000","bidPrice":"0.00""#))
    #expect(text.hasSuffix(#""openTime":1789913600456,"closeTime":1790000000456,"firstId":1,"lastId":2,"count":2}"#))
    #expect(bitcoin.averagePrice(value: 2, lots: 3) == "0.00666667")
    #expect(bitcoin.averagePrice(value: 0, lots: 0) == "0.00000000")
  }
}
