import TestSupport
import Testing

@testable import Primitives

@Suite(.takesTurns) struct ErrorCodeTests {
  private typealias Words = InlineArray<64, UInt64>

  /// It has padding after each byte.
  private struct Padded: Equatable {
    var first: UInt8, wide: UInt128, last: UInt8
  }

  @Test func everyBitOfAValueOrOfItsCodeMayFlip() {
    let value = Padded(first: 1, wide: 1 << 100 + 7, last: 255)
    for bit in 0..<8 * MemoryLayout<SelfRepairing<5, Padded>>.size {
      var kept = SelfRepairing<5, Padded>(value)
      flip(&kept, bit: bit)
      #expect(kept.value == value, "bit \(bit)")
    }
  }

  @Test(arguments: 1...20 as ClosedRange<UInt64>) func anyWordOfTheLargestValueMayBeLost(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    let original = Words { _ in random.next() }
    var words = original
    let code = ErrorCode(of: &words)
    for place in words.indices {
      words[place] = random.next()
      code.repair(&words)
      #expect(words.indices.allSatisfy { words[$0] == original[$0] }, "word \(place)")
    }
  }

  /// The same bit of two words leaves the plain parity as it is.
  @Test func damageToTwoWordsEndsTheProcess() async {
    await #expect(processExitsWith: .failure) {
      var kept = SelfRepairing<2, (Int64, Int64)>((5, 5))
      for word in 0..<2 { flip(&kept, bit: 64 * word + 3) }
      _ = kept.value
    }
  }
}
