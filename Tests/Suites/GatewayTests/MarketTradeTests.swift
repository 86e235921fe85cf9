import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns) struct MarketTradeTests {
  @Test func aStopThatContinuesInALaterEntryBeginsAnotherRow() {
    let trades = zip(1..., [5, 5, 6] as [UInt64]).map { (number: UInt64, stamp) in
      StoredFill(
        number: number, instrument: .none, maker: .none, taker: .none, priceTicks: 1, quantityLots: 1, takerSide: .buy,
        stamp: Stamp(stamp))
    }
    #expect([AggregateTrade](trades).map(\.quantityLots) == [2, 1])
  }

  @Test(arguments: 1...6 as ClosedRange<UInt64>)
  func memoryAnswersAsTheNodeDoesOrNotAtAll(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    let all = MarketHistory(&random, count: 4_000)
    var node = MarketHistory()
    var recent = RecentTrades()
    node.trades = Array(all.trades.prefix(random.pick(0...2_000)))
    var answers = 0
    while node.trades.count < all.trades.count {
      let more = all.trades[node.trades.count...].prefix(random.pick(1...300))
      node.trades += more
      recent.add(more)
      if random.chance(1, of: 4) { recent.fill(from: node.answer(HistoryWindow(count: RecentTrades.countMin))) }
      let few = random.pick(1...RecentTrades.countMin)
      if random.chance(1, of: 4) { recent.fill(from: node.answer(HistoryWindow(count: few)), asked: few) }
      #expect(recent.trades.count <= 2 * RecentTrades.countMin)
      for _ in 0..<10 {
        let (one, other) = (all.trades.randomElement(using: &random)!, all.trades.randomElement(using: &random)!)
        let window = HistoryWindow(
          first: random.chance(1, of: 3) ? one.number : 0, since: random.chance(1, of: 3) ? one.stamp.milliseconds : 0,
          until: random.chance(1, of: 3) ? other.stamp.milliseconds : .max, count: random.pick(1...1_000))
        guard let answer = recent.answer(window) else { continue }
        answers += 1
        #expect(answer.map(\.number) == node.answer(window).map(\.number))
      }
    }
    #expect(answers > 20)
    #expect(recent.answer(HistoryWindow(count: 1_000))?.map(\.number) == node.trades.suffix(1_000).map(\.number))
  }

  @Test(arguments: 1...6 as ClosedRange<UInt64>)
  func olderTradesAreReadOnceEach(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    // Many in a millisecond, and few among those of other instruments.
    let history = MarketHistory(&random, count: 8_000, gap: random.pick(0...1) * 20_000, pause: random.pick(0...20))
    let before = history.trades[random.pick(0...7_999)].number
    var older = OlderTrades(before: before)
    var read: [UInt64] = []
    var pages = 0
    while !older.isDone, pages < 100 {
      read = older.advance(past: history.answer(older.window)).map(\.number) + read
      pages += 1
    }
    #expect(older.isDone)
    #expect(read == history.trades.map(\.number).filter { $0 < before })
  }

  @Test func tradesOfOneTakerAtOnePriceAreOneRow() {
    var random = SeededGenerator(seed: 5)
    let trades = MarketHistory(&random, count: 2_000).trades
    let rows = [AggregateTrade](trades)
    #expect(rows.count < trades.count)
    #expect(rows.reduce(0) { $0 + $1.quantityLots } == trades.reduce(0) { $0 + $1.quantityLots })
    for (row, next) in zip(rows, rows.dropFirst()) { #expect(row.last < next.first) }
    // In parts it comes to the same.
    for cut in [1, 2, 3, 500, 1_999] {
      var joined = [AggregateTrade](trades[..<cut])
      for row in [AggregateTrade](trades[cut...]) { joined.add(row) }
      #expect(joined == rows)
    }
  }

  @Test(arguments: 1...6 as ClosedRange<UInt64>)
  func everyTradeIsHandedOnOnce(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    let trades = MarketHistory(&random, count: 3_000, gap: 0).trades
    var sequence = TradeSequence()
    var handed: [StoredFill] = []
    var sent = random.pick(0...100)
    let start = sent
    func update(_ range: Range<Int>) -> TapeUpdate {
      TapeUpdate(through: UInt64(range.upperBound), trades: Array(trades[range]))
    }
    handed += sequence.merge(update(sent..<sent))
    while sent < trades.count {
      if random.chance(1, of: 10) {
        // Another connection, to a node that is ahead or behind.
        sequence.disconnect()
        sent = min(max(start, sent + random.pick(-50...50)), trades.count)
        handed += sequence.merge(update(sent..<sent))
        #expect(sequence.isAheadOfNode == (sent < sequence.last ?? 0))
      }
      let next = min(sent + random.pick(0...40), trades.count)
      handed += sequence.merge(update(sent..<next))
      sent = next
      if let missing = sequence.missing, random.chance(1, of: 2) {
        handed += sequence.fill(trades.filter { missing.contains($0.number) })
      }
    }
    if let missing = sequence.missing { handed += sequence.fill(trades.filter { missing.contains($0.number) }) }
    #expect(handed.map(\.number) == trades[start...].map(\.number))
  }
}
