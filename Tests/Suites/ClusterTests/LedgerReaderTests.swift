import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns) struct LedgerReaderTests {
  @Test func aWithdrawalIsToldOnlyOnceAMajorityHasAttestedIt() {
    var book = MatchingEngine()
    var tape = EventTape()
    // The last one is refused.
    let steps: [(Transfer.Kind, UInt128)] = [(.deposit, 10), (.withdrawal, 4), (.withdrawal, 7)]
    for (number, (kind, units)) in zip(UInt64(1)..., steps) {
      let transfer = Transfer(kind, Amount(units: units), Asset("USD")!, account: AccountID(7), id: TransferID(number))
      let dot = Dot(origin: OriginIndex(0), sequence: number)
      book.apply(.transfer(transfer), at: dot, stamp: Stamp(number), into: &tape)
    }
    for attested in UInt64(0)...3 {
      let point = LedgerPoint(key: book.newestKey, entries: 0, fills: 0)
      let reader = LedgerReader(stamp: Stamp(3), point: point, attestedThrough: Stamp(attested))
      var reported: [UInt64] = []
      for number in UInt64(1)...3 {
        let answer = reader.answer(.transfer(TransferID(number), owner: nil), for: nil, from: book)
        if case .success(.transfer(_?)) = answer { reported.append(number) }
      }
      #expect(reported == Array(1...max(1, attested)))
    }
  }
}
