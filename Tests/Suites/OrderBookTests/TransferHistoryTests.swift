import OrderBook
import Primitives
import TestSupport
import Testing

@Suite(.takesTurns) struct TransferHistoryTests {
  /// Deposits, withdrawals and payments among four accounts, many of them refused or repeated.
  private static func transfer(_ random: inout SeededGenerator) -> Transfer {
    let kinds: [Transfer.Kind] = [.deposit, .withdrawal, .payment(to: AccountID(random.below(4)))]
    return Transfer(
      kinds[random.pick(0...2)], Amount(units: UInt128(random.below(9))), Asset("USD")!,
      account: AccountID(random.below(4)), id: TransferID(random.below(400)))
  }

  @Test(arguments: [1, 2, 3] as [UInt64]) func anAccountsPagesAreThoseOfAFullSearch(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    var engine = MatchingEngine()
    var tape = EventTape()
    var marks: [UInt64] = []
    var found = 0
    for step in 1...300 {
      if marks.count > 3, random.chance(1, of: 8) {
        engine.rollback(to: marks[marks.count - 3])
        marks.removeLast(3)
      }
      marks.append(engine.undoMark)
      let dot = Dot(origin: OriginIndex(0), sequence: UInt64(marks.count))
      engine.apply(.transfer(Self.transfer(&random)), at: dot, stamp: Stamp(UInt64(step)), into: &tape)

      let (account, end) = (AccountID(random.below(4)), random.pick(0...engine.transferCount))
      let expected = (0..<end).reversed().filter { engine.transfer(number: $0)?.concerns(account) == true }
      let page = engine.transferNumbers(of: account, below: end, count: 7)
      #expect(page == Array(expected.prefix(7)), "step \(step)")
      found += page.count
    }
    #expect(found > 1_000)
  }
}
