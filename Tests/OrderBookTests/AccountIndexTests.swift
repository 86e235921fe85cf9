import Primitives
import Testing

@testable import BookHarness
@testable import OrderBook

/// An account's orders, asked for seldom. `UndoTests` and `OracleTests` ask often.
@Suite struct AccountIndexTests {
  private struct Book: ~Copyable {
    var engine = MatchingEngine()
    private var tape = EventTape()
    private var sequence: UInt64 = 0

    mutating func apply(_ command: EngineCommand) -> Dot {
      sequence += 1
      let dot = Dot(origin: OriginIndex(0), sequence: sequence)
      engine.apply(command, at: dot, stamp: Stamp(sequence), into: &tape)
      tape.removeAll()
      return dot
    }

    mutating func place(_ account: UInt64) -> Dot {
      apply(
        .order(
          Order(
            instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(account), side: .buy,
            priceTicks: 1_000, quantityLots: 1)))
    }

    mutating func dots(of account: UInt64) -> [Dot] { engine.orders(of: AccountID(account)).map(\.dot) }
    var isIndexed: Bool { engine.accounts.isKept }
  }

  /// What an account has left behind is not looked at again and again: others' orders may have the slots.
  @Test func readingForgetsWhatHasLeft() throws {
    var book = Book()
    _ = book.apply(.instrument(Instrument(symbol: try #require(Symbol("A")))))
    let dots = (0..<100).map { _ in book.place(1) }
    let before = book.dots(of: 1)
    #expect(before == dots)
    let slots = dots.map { book.engine.index.slot(of: $0) }
    _ = book.apply(.cancelAll(CancelAll(account: AccountID(1))))
    book.engine.settle(through: book.engine.undoMark)
    let others = (0..<100).map { _ in book.place(2) }
    #expect(Set(others.map { book.engine.index.slot(of: $0) }) == Set(slots), "the slots are used again")
    let after = book.dots(of: 1)
    #expect(after.isEmpty)
    let found = slots.count { book.engine.accounts.has($0, 1) }
    #expect(found == 0)
    let theirs = book.dots(of: 2)
    #expect(theirs == others)
  }

  /// Orders that come and go are added to the index until it would be larger than the book allows; then it is let go,
  /// and the next question is answered all the same.
  @Test func whatIsNotAskedForIsLetGo() throws {
    var book = Book()
    _ = book.apply(.instrument(Instrument(symbol: try #require(Symbol("A")))))
    let first = book.place(1)
    let isIndexedAtFirst = book.isIndexed
    #expect(!isIndexedAtFirst, "nobody has asked yet")
    let before = book.dots(of: 1)
    let isIndexed = book.isIndexed
    #expect(before == [first] && isIndexed)
    for _ in 0..<70_000 {
      let dot = book.place(2)
      _ = book.apply(.cancel(Cancel(account: AccountID(2), target: .dot(dot))))
      book.engine.settle(through: book.engine.undoMark)
    }
    let isStillIndexed = book.isIndexed
    #expect(!isStillIndexed)
    let last = book.place(2)
    let (mine, others) = (book.dots(of: 1), book.dots(of: 2))
    #expect(mine == [first] && others == [last])
    let broken = book.engine.brokenInvariant
    #expect(broken == nil)
  }
}
