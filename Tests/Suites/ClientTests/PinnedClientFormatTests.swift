import OrderBook
import Primitives
import Testing

@testable import RialtoClient
@testable import TestSupport

/// The encoding and the limits of every message of the client protocol never change.
@Suite(.takesTurns) struct PinnedClientFormatTests {
  private func digest(of frame: ClientFrame, seeds: UInt64) -> String {
    var digest = FormatDigest()
    for seed in 1...seeds {
      let body = Array(AnyMessage.random(frame, seed: seed).bytes.dropFirst(Frame.headerByteCount))
      digest.add(body) { try AnyMessage.decode(type: frame.rawValue, body: $0) }
    }
    return digest.text
  }

  private func digest(_ make: (inout RandomMessages) -> [UInt8], decode: ([UInt8]) throws -> Any) -> String {
    var digest = FormatDigest()
    var random = RandomMessages(seed: 1)
    for _ in 0..<50 { digest.add(make(&random), alteredBytesMax: 300, decode: decode) }
    return digest.text
  }

  @Test func frames() {
    #expect(digest(of: .query, seeds: 120) == "bytes d063ee1caa09, verdicts 8d5e7b3afcd5")
    #expect(digest(of: .subscribe, seeds: 20) == "bytes 847bf7bbdb2a, verdicts 2282f528aad6")
    #expect(digest(of: .refused, seeds: 10) == "bytes 33fa98d18527, verdicts 6329e978099b")
    #expect(digest(of: .updates, seeds: 30) == "bytes 692b27099dd5, verdicts 7165201b8273")
    #expect(digest(of: .answer, seeds: 120) == "bytes 2a6e311a42a4, verdicts 7128958300dc")
    #expect(digest(of: .marketSnapshot, seeds: 20) == "bytes 2147ad4d0e72, verdicts 9d7faad0553b")
    #expect(digest(of: .marketChange, seeds: 40) == "bytes 8985ed1959b4, verdicts 22570bc1f613")
  }

  @Test func accountsAndHistory() {
    let updates = digest({ $0.accountUpdate().bytes }, decode: AccountUpdate.init(bytes:))
    #expect(updates == "bytes d64f79172ee8, verdicts 508909cc9697")
    let tape = digest(
      { TapeUpdate(through: $0.number(), trades: $0.list(upTo: 2) { $0.storedFill() }).bytes },
      decode: TapeUpdate.init(bytes:))
    #expect(tape == "bytes c77b90d638f3, verdicts ce4dc5e1b92c")
    let queries = digest({ $0.historyQuery().bytes }, decode: HistoryQuery.init(bytes:))
    #expect(queries == "bytes d2e15bd0a4d4, verdicts 61eb53b0c624")
    let answers = digest({ $0.historyAnswer().bytes }, decode: HistoryAnswer.init(bytes:))
    #expect(answers == "bytes 6bb541bb4f69, verdicts 3c85546818c0")
  }

  @Test func readModelAndOrdersByTime() throws {
    func check<Message: Equatable>(
      _ message: Message, _ bytes: (Message) -> [UInt8], _ decode: ([UInt8]) throws -> Message, _ hex: String
    ) throws {
      #expect(bytes(message).hex == hex)
      #expect(try decode(bytes(message)) == message)
    }
    let dot = Dot("2-3")!
    try check(.candles(instrument: dot, .hour, before: 300), \.bytes, ReadModelQuery.init(bytes:), "01020303ac02")
    try check(.piece(offset: 300), \.bytes, ReadModelQuery.init(bytes:), "02ac02")
    var window = HistoryWindow(first: 1, since: 2, until: 3, count: 4)
    window.start = Stamp(5)
    try check(.orders(instrument: dot, window), \.bytes, HistoryQuery.init(bytes:), "ff0702030102030405")
    func trade(_ number: UInt64, _ side: Side, price: Int64, lots: Int64) -> Candle {
      let fill = StoredFill(
        number: number, instrument: dot, maker: dot, taker: dot, priceTicks: price, quantityLots: lots,
        takerSide: side, stamp: .zero)
      return Candle(fill, period: 9)
    }
    var candle = trade(11, .buy, price: 5, lots: 2)
    for (number, price) in [(12, 7), (13, 3), (14, 4)] as [(UInt64, Int64)] {
      candle.add(trade(number, .sell, price: price, lots: 1))
    }
    try check(
      CandlePage(through: 14, firstStamp: Stamp(6), older: .trades, candles: [candle]), \.bytes,
      CandlePage.init(bytes:), "0e060201" + "09" + "0a0e060802" + "0500180002000a00" + "0b0e04")
  }
}
