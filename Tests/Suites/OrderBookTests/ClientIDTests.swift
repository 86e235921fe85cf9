import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// Large numbers of client order ids: both ends of the window in which they are remembered, and the cached hashes of
/// the ids within it.
@Suite(.takesTurns) struct ClientIDTests {
  private static func order(_ number: UInt64, _ instrument: Dot, _ stamp: Stamp) -> Order {
    Order(
      instrument: instrument, account: AccountID(1), side: .buy, timeInForce: .immediateOrCancel, priceTicks: 1,
      quantityLots: 1, clientOrderID: ClientOrderID(number), clientTimeMilliseconds: stamp.milliseconds)
  }

  /// Many ids a second, few or many seconds, rolled back and settled at random: kept hashes are the recomputed ones.
  @Test(arguments: [UInt64(0), 1, 2, 3, 4, 5])
  func keptHashesHold(seed: UInt64) {
    var generator = SeededGenerator(seed: seed)
    let max = seed % 2 == 0 ? 150 : 100_000
    var engine = MatchingEngine(clientOrderIDsMax: max)
    var log = TestLog()
    var tape = EventTape()
    let instrument = log.define("BTC-USD", in: &engine)
    var points = [(mark: engine.undoMark, log: log)]
    for step in 0..<1500 {
      if generator.chance(1, of: 40) {
        let index = generator.pick(Swift.max(0, points.count - 60)...points.count - 1)
        engine.rollback(to: points[index].mark)
        log = points[index].log
        points.removeSubrange((index + 1)...)
      }
      if generator.chance(1, of: 50) {
        let seconds = UInt64(generator.pick(1...(seed < 3 ? 2 : 300)))
        log.stamp = Stamp(milliseconds: log.stamp.milliseconds + seconds * 1000)
      }
      let entry = log.next()
      let order = Self.order(UInt64(step), instrument, entry.stamp)
      engine.apply(.order(order), at: entry.dot, stamp: entry.stamp, into: &tape)
      points.append((engine.undoMark, log))
      if generator.chance(1, of: 30) {
        let index = generator.pick(0...points.count - 1)
        engine.settle(through: points[index].mark)
        points.removeSubrange(..<index)
      }
      if generator.chance(1, of: 15) { #expect(engine.bookHash() == engine.recomputedBookHash(), "step \(step)") }
    }
  }

  @Test func textsAreReadAsThePlainRuleSays() {
    var generator = SeededGenerator(seed: 1)
    var texts = [
      "0", "00", "01", "+1", "-1", "1 ", "18446744073709551615", "18446744073709551616", "/", ":", "\0", "é",
    ]
    for count in 1...37 {
      for letters in [Array("0123456789"), Array("09az-")] {
        texts.append(String((0..<count).map { _ in letters[generator.pick(0...letters.count - 1)] }))
      }
    }
    for text in texts {
      let id = ClientOrderID(text)
      #expect(id?.description == (text.utf8.count > 36 ? nil : text))
      #expect(id?.integer == UInt64(text).flatMap { "\($0)" == text ? $0 : nil }, "\(text)")
    }
  }

  /// Records leave memory when nothing can bring them back.
  @Test func forgottenRecordsAreDeleted() {
    var engine = MatchingEngine(clientOrderIDsMax: 10)
    var log = TestLog()
    var tape = EventTape()
    let instrument = log.define("BTC-USD", in: &engine)
    for number in 0..<UInt64(100) {
      let entry = log.next()
      engine.apply(
        .order(Self.order(number, instrument, entry.stamp)), at: entry.dot, stamp: entry.stamp, into: &tape)
      engine.settle(through: engine.undoMark)
      #expect(engine.ids.total - engine.ids.first <= 10)
    }
    #expect(engine.order(account: AccountID(1), clientOrderID: ClientOrderID(89)) == nil)
    #expect(engine.order(account: AccountID(1), clientOrderID: ClientOrderID(90)) != nil)
    engine.checkInvariants()
  }
}
