import RialtoClient
import TestSupport
import Testing

@testable import FIX
@testable import Gateway

@Suite(.takesTurns) struct FIXMarketDataTests {
  @Test(arguments: 1...8 as ClosedRange<UInt64>, [0, 1, 5])
  func incrementsKeepAClientsBookAtItsDepth(seed: UInt64, depth: Int) {
    var random = SeededGenerator(seed: seed)
    var (book, model) = (LiveBook(milliseconds: 1), [Side: [Int64: UInt128]]())
    var view = FIXBookView("a", .bitcoin, sides: [.buy, .sell], depth: depth)
    // By entry type and price.
    var known: [String: [String: String]] = ["0": [:], "1": [:]]
    let levelsMax = depth == 0 ? Int.max : depth
    for step in 0..<200 {
      let (side, ticks) = (random.chance(1, of: 2) ? Side.buy : .sell, Int64(random.pick(1...15)))
      let lots = UInt128(random.below(3))
      model[side, default: [:]][ticks] = lots == 0 ? nil : lots
      let level = MarketLevel(priceTicks: ticks, quantityLots: lots, orders: 1)
      book.change([MarketLevelChange(side: side, level: level)], milliseconds: 1)
      if random.chance(1, of: 5) { book.forgetGone(through: .max) }
      guard step == 20 || step > 20 && random.chance(1, of: seed) else { continue }
      var entry = ["279": "0"]
      for field in (step == 20 ? view.snapshot(of: book) : view.increment(to: book))?.bytes.split(separator: 1) ?? [] {
        let parts = String(decoding: field, as: UTF8.self).split(separator: "=").map(String.init)
        entry[parts[0]] = parts[1]
        guard parts[0] == "271", let type = entry["269"], let price = entry["270"] else { continue }
        #expect((known[type]?[price] == nil) == (entry["279"] == "0") && known[type]?[price] != parts[1])
        known[type]?[price] = entry["279"] == "2" ? nil : parts[1]
        #expect(known[type]!.count <= levelsMax)
      }
      for (side, levels) in model {
        let best = levels.sorted { side == .buy ? $0.key > $1.key : $0.key < $1.key }.prefix(levelsMax)
        let pairs = best.map { (Market.bitcoin.price($0.key), Market.bitcoin.quantity($0.value)) }
        #expect(known[side == .buy ? "0" : "1"] == Dictionary(uniqueKeysWithValues: pairs))
      }
    }
  }

  @Test func aLongAnswerIsWrittenOnDemandAndKeepsItsPlace() {
    var (outbox, written) = (FIXOutbox(), 0)
    outbox.append([FIXMessageType.tradeReport, .executionReport]) { type, _ in
      written += 1
      return FIXBody(type)
    }
    outbox.append(FIXBody(.cancelReject) { $0.add(.text, "x") })
    #expect(outbox.popFirst()?.type == .tradeReport && written == 1 && outbox.bytes == 5)
    #expect((0..<3).map { _ in outbox.popFirst()?.type } == [.executionReport, .cancelReject, nil])
    #expect(outbox.isEmpty && outbox.bytes + outbox.seriesBytes == 0)
  }
}
