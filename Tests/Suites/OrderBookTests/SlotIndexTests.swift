import Primitives
import TestSupport
import Testing

@testable import OrderBook

@Suite(.takesTurns) struct SlotIndexTests {
  /// Keys also leave and change while the table grows.
  @Test(arguments: 1...4 as ClosedRange<UInt64>) func findsWhatADictionaryFinds(seed: UInt64) {
    var generator = SeededGenerator(seed: seed)
    var index = SlotIndex()
    var expected: [UInt64: Int] = [:]
    var wrong = 0
    for step in 0..<40_000 {
      let key = generator.below(UInt64(step) / 2 + 1) | generator.below(seed) << 48
      if index.slot(of: key) != expected[key] || index.count != expected.count { wrong += 1 }
      expected[key] = generator.below(4) == 0 ? nil : step
      if expected[key] == nil { index.remove(key) } else { index.set(key, to: step) }
    }
    for (key, slot) in expected where index.slot(of: key) != slot { wrong += 1 }
    #expect(wrong == 0)
  }

  /// The table grows past the flipped cell, and loses keys beside it.
  @Test func everyBitOfEveryCellMayFlip() {
    let keys = (0..<12 as Range<UInt64>).map { $0 * 4 | $0 % 3 << 48 }
    var wrong = 0
    for (place, bit) in (0..<16 * 128).map({ ($0 / 128, $0 % 128) }) {
      var index = SlotIndex()
      for slot in 0..<4 { index.set(keys[slot], to: slot) }
      flip(&index.cells.base[place], bit: bit)
      index.remove(keys[0])
      for slot in 4..<keys.count { index.set(keys[slot], to: slot) }
      for slot in keys.indices where index.slot(of: keys[slot]) != (slot == 0 ? nil : slot) { wrong += 1 }
      if index.slot(of: keys[1] ^ 1 << (bit % 64)).map({ keys[$0] != keys[1] ^ 1 << (bit % 64) }) == true { wrong += 1 }
    }
    #expect(wrong == 0)
  }

  @Test func aDotThatFitsNoKeyNamesNoOtherEntry() {
    var index = SlotIndex()
    let dots = [(1, 5), (0, 1 << 48 | 5), (1 << 16 | 1, 5)].map { (origin: UInt32, sequence: UInt64) in
      Dot(origin: OriginIndex(origin), sequence: sequence)
    }
    index.set(dots[0].slotKey, to: 0)
    let found = dots.map { index.slot(of: $0) }
    #expect(found == [0, nil, nil])
  }
}
