import Primitives
import TestSupport
import Testing

@testable import Flow

@Suite("A random flow among many traders", .takesTurns)
struct TraderTurnsTests {
  @Test("with turns of one operation it is the random flow")
  func single() {
    var (turns, flow) = (TraderTurns(seed: 3, traders: 100), RandomFlow(seed: 3).makeIterator())
    var (operations, traders): ([FlowOperation], Set<Int>) = ([], [])
    for _ in 0..<3_000 {
      traders.insert(turns.nextTurn(of: 1, into: &operations))
      #expect(operations == [flow.nextOperation()])
    }
    #expect(traders.count == 100)
  }

  @Test(
    "traders cancel only their own orders, once, and as often as the flow does", arguments: [1, 5, 64].inDebugOnly(2))
  func owners(count: Int) {
    var turns = TraderTurns(seed: 1, traders: 1_000)
    var operations: [FlowOperation] = []
    var (owners, cancels, foreign): ([UInt64: Int], Int, Int) = ([:], 0, 0)
    for _ in 0..<64_000 / count {
      let trader = turns.nextTurn(of: count, into: &operations)
      for operation in operations {
        if operation.kind.isOrder { owners[operation.id] = trader }
        if owners[operation.id] != trader { foreign += 1 }
        if operation.kind == .cancel { (owners[operation.id], cancels) = (nil, cancels + 1) }
      }
    }
    #expect(foreign == 0 && (42...46).contains(cancels / 640))
  }
}

@Suite("The table of a random flow's open orders", .takesTurns)
struct SequenceTableTests {
  @Test("it holds what a dictionary holds", arguments: [1, 2, 3] as [UInt64])
  func againstDictionary(seed: UInt64) {
    var generator = SeededGenerator(seed: seed)
    var (table, plain) = (SequenceTable<UInt64>(), [UInt64: UInt64]())
    for step: UInt64 in 0..<20_000 {
      // Few keys at first, so that a small table's runs wrap around its end.
      let key = 1 + step / 50 + generator.below(8 + step / 20)
      let value = generator.chance(1, of: 2) ? step : nil
      #expect(table[key] == plain[key], "seed \(seed), step \(step)")
      (table[key], plain[key]) = (value, value)
    }
    #expect(table.count == plain.count && (1...1_500).allSatisfy { table[$0] == plain[$0] })
  }
}
