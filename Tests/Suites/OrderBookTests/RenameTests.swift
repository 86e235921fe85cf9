import Oracle
import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// Amends that give an order a new client order id.
@Suite(.takesTurns) struct RenameTests {
  private static let (instrument, first, second) = (Dot("0-1")!, Dot("0-2")!, Dot("0-3")!)
  private static let account = AccountID(1)

  /// Engine and oracle, with bids of the ids 1 and 2.
  private struct Books: ~Copyable {
    var engine = MatchingEngine()
    var oracle = Oracle()
    var milliseconds: UInt64 = 1_000_000
    private var sequence: UInt64 = 0

    init() {
      apply(.instrument(Instrument(symbol: Symbol("A-B")!)))
      for id: UInt64 in [1, 2] { apply(.order(order(id))) }
    }

    /// - Returns: the kinds of its events, or its rejection.
    @discardableResult mutating func apply(_ command: EngineCommand) -> String {
      (sequence, milliseconds) = (sequence + 1, milliseconds + 1)
      let (dot, stamp) = (Dot(origin: OriginIndex(0), sequence: sequence), Stamp(milliseconds: milliseconds))
      let events = engine.events(of: command, at: dot, stamp: stamp)
      #expect(events == oracle.apply(command, at: dot, stamp: stamp))
      #expect(engine.bookHash() == oracle.bookHash())
      if case .rejected(_, let reason, let order)? = events.first { return "\(reason) \(order)" }
      return events.map { "\($0)".prefix { $0 != "(" } }.joined(separator: " ")
    }

    func order(_ id: UInt64, _ side: Side = .buy, ticks: Int64 = 100, lots: Int64 = 5) -> Order {
      Order(
        instrument: instrument, account: account, side: side, priceTicks: ticks, quantityLots: lots,
        clientOrderID: ClientOrderID(id), clientTimeMilliseconds: milliseconds)
    }

    @discardableResult mutating func place(
      _ id: UInt64, _ side: Side = .buy, ticks: Int64 = 100, lots: Int64 = 5
    )
      -> String
    {
      apply(.order(order(id, side, ticks: ticks, lots: lots)))
    }

    @discardableResult mutating func rename(
      _ id: UInt64, to new: UInt64, ticks: Int64? = nil, lots: Int64? = nil
    )
      -> String
    {
      var amend = Amend(account: account, target: .client(ClientOrderID(id)), priceTicks: ticks, quantityLots: lots)
      amend.newClientOrderID = ClientOrderID(new)
      return apply(.amend(amend))
    }

    @discardableResult mutating func cancel(_ id: UInt64) -> String {
      apply(.cancel(Cancel(account: account, target: .client(ClientOrderID(id)))))
    }

    func orders(_ ids: UInt64...) -> [Dot?] {
      ids.map { engine.order(account: account, clientOrderID: ClientOrderID($0)) }
    }
  }

  @Test(arguments: [FlowProfile.renames, .fundedRenames]) func agrees(on profile: FlowProfile) {
    var tally = RoughComparison.Tally()
    let failure = explore(profile, seeds: (1...40).inDebugOnly(3), entries: 400) {
      RoughComparison.difference($0, seed: $1, &tally)
    }
    #expect(failure == nil, "\(failure ?? "")")
  }

  @Test func aNewIDAloneKeepsThePlace() {
    var books = Books()
    #expect(books.rename(1, to: 3) == "amended")
    #expect(books.engine.queue(of: Self.instrument, .buy, priceTicks: 100).map(\.clientOrderID.integer) == [3, 2])
    #expect(books.place(1) == "repeated 0-2")
    #expect(books.place(3) == "duplicateID 0-2")
  }

  @Test func onlyTheSameAmendOfTheSameOrderIsARepeat() {
    var books = Books()
    #expect(books.rename(1, to: 3, ticks: 99) == "amended rested")
    #expect(books.rename(1, to: 3, ticks: 98) == "duplicateID 0-2")
    #expect(books.rename(2, to: 3, ticks: 99) == "duplicateID 0-3")
    #expect(books.rename(3, to: 2) == "duplicateID 0-2")
    #expect(books.rename(3, to: 4) == "amended")
    #expect(books.cancel(4) == "cancelled")
    #expect(books.rename(1, to: 3, ticks: 99) == "repeated 0-2")
  }

  @Test func aRejectedOrCancellingAmendTakesNoID() {
    var books = Books()
    books.place(9, .sell, lots: 2)
    #expect(books.rename(1, to: 3, ticks: 0) == "invalidPrice 0-2")
    #expect(books.rename(1, to: 3, lots: 2) == "cancelled")
    #expect(books.orders(3) == [nil])
  }

  @Test func anOpenOrderKeepsItsFirstAndItsNewestID() {
    var books = Books()
    for id: UInt64 in 2..<40 { books.rename(id, to: id + 1) }
    #expect(books.orders(2, 3, 40) == [Self.second, Self.second, Self.second])
    books.milliseconds += 602_000
    books.apply(.tick)
    #expect(books.orders(2, 3, 40) == [Self.second, nil, Self.second])
    #expect(books.rename(40, to: 3) == "amended")
    #expect(books.orders(40) == [nil])
    #expect(books.rename(40, to: 3) == "repeated 0-3")
  }

  @Test func aWaitingCancelEndsTheOrderBeforeItTrades() {
    var books = Books()
    books.place(9, .sell, ticks: 101)
    books.cancel(3)
    #expect(books.rename(1, to: 3, ticks: 101) == "amended cancelled")
    #expect(books.orders(3) == [Self.first])
  }

  @Test func anOrderOfAListKeepsItsID() {
    var books = Books()
    let list = OrderList.oto(books.order(3), then: books.order(4, .sell, ticks: 110))
    for command in list.commands { books.apply(command) }
    #expect(books.rename(3, to: 5) == "onlyReducible 0-4")
  }

  @Test func anOrderWithTheFingerprintOfAnAmendAddsNoName() throws {
    var books = Books()
    books.rename(1, to: 3)
    let found = books.engine.remembered(Self.account.value, ClientOrderID(3))
    let amend = try #require(found)
    books.engine.alias(Dot("1-1")!, orFirst: .none, amend, Self.account.value)
    #expect(books.engine.bookHash() == books.oracle.bookHash())
  }
}
