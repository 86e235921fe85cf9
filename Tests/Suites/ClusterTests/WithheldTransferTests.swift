import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server

/// When a node withholds a transfer's result. The book has deposit 1 and withdrawal 2 of account 7, with the timestamps
/// below.
@Suite(.takesTurns) struct WithheldTransferTests {
  private let account = AccountID(7)

  private func fill(_ book: inout MatchingEngine) {
    var tape = EventTape()
    for (number, kind) in zip(UInt64(1)..., [Transfer.Kind.deposit, .withdrawal]) {
      let transfer = Transfer(kind, Amount(units: 5), Asset("USD")!, account: account, id: TransferID(number))
      book.apply(
        .transfer(transfer), at: Dot(origin: OriginIndex(0), sequence: number), stamp: Stamp(number), into: &tape)
    }
  }

  /// For the ids 1 to 3, an unknown payment, and the account's history.
  private func answered(_ configure: (inout LedgerReader) -> Void) -> [Bool] {
    var book = MatchingEngine()
    fill(&book)
    let point = LedgerPoint(key: book.newestKey, entries: 0, fills: 0)
    var reader = LedgerReader(stamp: Stamp(2), point: point, attestedThrough: Stamp(2))
    configure(&reader)
    var queries = (UInt64(1)...3).map { MoneyQuery.transfer(TransferID($0), owner: nil) }
    queries += [.transfer(TransferID(3), owner: account), .transfers(account, before: nil, count: 9)]
    return queries.map { (try? reader.answer($0, for: nil, from: book).get()) != nil }
  }

  @Test func aSetBackWithholdsWithdrawalsAndDenials() {
    #expect(answered { _ in } == [true, true, true, true, true])
    #expect(answered { $0.withheldSince = Stamp(2) } == [true, false, false, true, false])
    #expect(answered { $0.withheldSince = Stamp(3) } == [true, false, false, true, true])
  }

  @Test func aSetBackIsNamedAsTheCauseOfAFailedSearchForAWithdrawal() {
    let point = LedgerPoint(key: .zero, entries: 0, fills: 0)
    var reader = LedgerReader(stamp: Stamp(2), point: point, attestedThrough: Stamp(2))
    let failed = RequestRefusal.lacks(transfers: 1...1)
    func answer(owner: AccountID?) -> Result<MoneyAnswer, RequestRefusal> {
      reader.answer(.transfer(TransferID(3), owner: owner), for: nil, .success(.transfer(nil)), .failure(failed))
    }
    #expect(answer(owner: nil) == .failure(failed))
    reader.withheldSince = Stamp(2)
    #expect(answer(owner: nil) == .failure(.withheld) && answer(owner: account) == .failure(failed))
  }

  @Test func aStreamWaitsForTheDiskAndLaterTransfersDoNotStarveIt() {
    var book = MatchingEngine()
    fill(&book)
    let records = [0, 1].compactMap { book.transfer(number: $0) }
    var feed = FundsFeed(account: account)
    var reported: [[TransferRecord]] = []
    for (taken, unstored) in [([records[0]], Stamp(1)), ([records[1]], Stamp(1)), ([], Stamp(2)), ([], nil)] {
      feed.append(taken)
      reported.append(feed.look(at: book, stamp: Stamp(2), unstoredFrom: unstored).flatMap(\.transfers))
      #expect(feed.isStale == (unstored != nil))
    }
    #expect(reported == [[], [], [records[0]], [records[1]]])
  }
}
