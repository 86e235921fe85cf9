import Primitives
import TestSupport
import Testing

@testable import OrderBook

@Suite(.takesTurns) struct SortedSlotsTests {
  /// Grows at random, is thinned out or eaten from one end, and grows again.
  @Test(arguments: 0..<3 as Range<UInt64>) func agreesWithAnArray(_ seed: UInt64) throws {
    var generator = SeededGenerator(seed: seed)
    var sorted = SortedSlots<Int>()
    var model: [Int] = []
    var runCounts: Set<Int> = []
    for step in 0..<6_000 {
      let adds = generator.chance(step / 1_500 % 3 == 0 ? 9 : 1, of: 10)
      var key = generator.pick(1...5_000)
      if !adds, !model.isEmpty, step % 8 != 0 { key = model[[0, model.count - 1, key % model.count][Int(seed)]] }
      let index = model.indices.firstInOrder { model[$0] >= key }
      let isThere = model[index...].first == key
      try #require(sorted.slot(of: key) == (isThere ? UInt32(key) : noSlot))
      try #require(sorted.first(from: key)?.key == model[index...].first)
      try #require(sorted.last(below: key)?.key == model[..<index].last)
      if adds { sorted.insert(UInt32(key), at: key) } else { sorted.remove(key) }
      if adds, !isThere { model.insert(key, at: index) }
      if !adds, isThere { model.remove(at: index) }
      runCounts.insert(sorted.runs.count)
      guard step % 100 == 0 else { continue }
      let (counts, runMax) = (sorted.runs.map(\.count), SortedSlots<Int>.runMax)
      #expect(sorted.items.map(\.key) == model && sorted.first?.key == model.first && sorted.last?.key == model.last)
      #expect(counts.allSatisfy((1..<runMax).contains))
      #expect(zip(counts, counts.dropFirst()).allSatisfy { $0 + $1 > runMax / 2 })
    }
    #expect(runCounts.isSuperset(of: 0...5))
  }
}
