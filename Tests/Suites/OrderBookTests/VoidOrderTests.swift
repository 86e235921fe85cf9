import Primitives
import TestSupport
import Testing

@testable import Oracle
@testable import OrderBook

/// Void orders that are resubmitted with their age. The book decides whether they take effect.
@Suite(.takesTurns) struct VoidOrderTests {
  /// Engine and oracle, which must agree on every event and hash. All entries are of origin 0.
  private struct Books: ~Copyable {
    var engine: MatchingEngine
    var oracle: Oracle
    var last = Dot.none
    var stamp = VoidOrderTests.start

    init(idsMax: Int = Limits.clientOrderIDsMax) {
      engine = MatchingEngine(clientOrderIDsMax: idsMax)
      oracle = Oracle(idsMax: idsMax)
      for symbol in ["BTC-USD", "ETH-USD"] { apply(.instrument(Instrument(symbol: Symbol(symbol)!))) }
    }

    mutating func wait(seconds: UInt64) { stamp = Stamp(milliseconds: stamp.milliseconds + seconds * 1_000) }

    @discardableResult mutating func apply(_ command: EngineCommand) -> [EngineEvent] {
      last = Dot(origin: OriginIndex(0), sequence: last.sequence + 1)
      var tape = EventTape()
      engine.apply(command, at: last, stamp: stamp, into: &tape)
      #expect(tape.all == oracle.apply(command, at: last, stamp: stamp))
      #expect(engine.bookHash() == oracle.bookHash())
      stamp = Stamp(stamp.value + 1)
      return tape.all
    }

    /// - Parameter first: when it was taken; nil for now.
    mutating func cancelAll(account: UInt64 = 1, in instrument: Dot = .none, first: Stamp? = nil) {
      var all = CancelAll(account: AccountID(account), instrument: instrument)
      all.firstStamp = first ?? stamp
      apply(.cancelAll(all))
    }

    /// - Returns: how the copy of a void order stands, and why.
    mutating func copy(_ order: Order = VoidOrderTests.order(), first: Stamp = VoidOrderTests.start) -> String {
      var copy = order
      copy.firstDot = VoidOrderTests.void
      copy.voidAge = stamp.value - first.value
      let events = apply(.order(copy))
      var state = OrderState(copy, last, stamp)
      for event in events { state.apply(event, by: .init(entry: last, stamp: stamp)) }
      return state.rejectCause.map { "\($0)" } ?? state.cancelCause.map { "\($0)" } ?? "\(state.status)"
    }
  }

  private static let start = Stamp(milliseconds: 1_000_000)
  private static let void = Dot(origin: OriginIndex(3), sequence: 7)
  private static let (btc, eth) = (Dot(origin: OriginIndex(0), sequence: 1), Dot(origin: OriginIndex(0), sequence: 2))

  private static func order(id: String = "", _ change: (inout Order) -> Void = { _ in }) -> Order {
    var order = Order(
      instrument: btc, account: AccountID(1), side: .buy, priceTicks: 100, quantityLots: 5,
      clientOrderID: ClientOrderID(id)!, clientTimeMilliseconds: id.isEmpty ? 0 : start.milliseconds)
    change(&order)
    return order
  }

  private static func cancel(_ dot: Dot) -> EngineCommand { .cancel(Cancel(account: AccountID(1), target: .dot(dot))) }

  @Test func anOrderForTheMomentIsRejectedOnceAndLeavesItsIDFree() {
    var books = Books()
    let stop = Self.order(id: "a") { ($0.type, $0.priceTicks, $0.stopPriceTicks) = (.stop, 0, 80) }
    #expect(books.copy(stop) == "sealed")
    let rejected = books.last
    #expect(books.engine.order(account: AccountID(1), named: Self.void) == rejected)
    books.apply(.order(stop))
    #expect(books.engine.waitingStops == 1)
    #expect(books.copy(stop) == "repeated")
    #expect(books.engine.order(account: AccountID(1), named: Self.void) == rejected)
  }

  /// Logs of earlier rules must still give the books that were attested.
  @Test(arguments: [true, false]) func aCancelOfItsIDOutlastsASecondCopyUnderRules4(isAdopted: Bool) {
    var books = Books()
    if isAdopted { books.apply(.adoptRules(.shares)) }
    let stop = Self.order(id: "a") { ($0.type, $0.priceTicks, $0.stopPriceTicks) = (.stop, 0, 80) }
    books.apply(.cancel(Cancel(account: stop.account, target: .client(stop.clientOrderID))))
    #expect(books.copy(stop) == "sealed")
    #expect(books.copy(stop) == "repeated")
    books.apply(.order(stop))
    #expect(books.engine.waitingStops == (isAdopted ? 0 : 1))
  }

  @Test func anOrderPastItsDateExpires() {
    var books = Books()
    books.wait(seconds: 2)
    let dated = Self.order { ($0.timeInForce, $0.expiry) = (.goodTillDate, Stamp(milliseconds: 1_001_000)) }
    #expect(books.copy(dated) == "expired")
  }

  @Test(arguments: [(599, "tombstone"), (600, "sealed"), (660, "sealed"), (86_400, "sealed")])
  func aCancelledOrderNeverComesBack(seconds: UInt64, end: String) {
    var books = Books()
    books.apply(Self.cancel(Self.void))
    books.wait(seconds: seconds)
    #expect(books.copy() == end)
  }

  @Test func norIfItsTombstoneHadNoRoom() {
    var books = Books(idsMax: 4)
    for sequence in UInt64(7)...11 { books.apply(Self.cancel(Dot(origin: OriginIndex(3), sequence: sequence))) }
    #expect(books.copy() == "sealed")
  }

  @Test func norIfTheCancelAllHadNoRoom() {
    var books = Books(idsMax: 4)
    for account in UInt64(1)...5 { books.cancelAll(account: account) }
    #expect(books.copy() == "sealed")
  }

  @Test(arguments: [Dot.none, btc]) func aLaterCancelAllCancelsIt(instrument: Dot) {
    var books = Books()
    books.cancelAll(in: instrument)
    // An older one that comes late does not hide it.
    books.cancelAll(in: instrument, first: Stamp(1))
    #expect(books.copy() == "cancelAll")
  }

  @Test func otherCancelAllsDoNot() {
    var books = Books()
    books.cancelAll()
    let first = books.stamp
    books.cancelAll(account: 2)
    books.cancelAll(in: Self.eth)
    #expect(books.copy(first: first) == "open")
  }

  @Test func aVoidCancelAllCancelsOnlyVoidOrders() {
    var books = Books()
    let first = books.stamp
    books.apply(.order(Self.order()))
    books.cancelAll(first: first)
    #expect(books.copy() == "cancelAll")
    #expect(books.engine.restingOrders == 1)
  }

  // MARK: An account's own share

  /// Room for four names and four tombstones, and three of each for every account.
  private static func crowded(inAll: Int = 100) -> Books {
    var books = Books(idsMax: 4)
    (books.oracle.ownLimits.perAccount, books.oracle.ownLimits.inAll) = (3, inAll)
    books.engine.ownLimits = books.oracle.ownLimits
    books.apply(.adoptRules(.shares))
    return books
  }

  @Test(arguments: ["open", "tombstone", "cancelAll"]) func anotherAccountsFloodDecidesNothing(end: String) {
    var books = Self.crowded()
    if end == "tombstone" { books.apply(Self.cancel(Self.void)) }
    if end == "cancelAll" { books.cancelAll() }
    for number in UInt64(1)...12 {
      books.cancelAll(account: 2)
      books.apply(.cancel(Cancel(account: AccountID(2), target: .client(ClientOrderID(number)))))
    }
    #expect(books.copy() == end)
  }

  @Test func aLostTombstoneSealsEvenAfterTheListsHaveEmptied() {
    var books = Self.crowded()
    books.apply(Self.cancel(Self.void))
    for _ in 1...7 { books.apply(Self.cancel(Dot(origin: OriginIndex(0), sequence: books.last.sequence + 8))) }
    for _ in 1...7 { books.apply(.tick) }
    #expect(books.engine.lists.awaitedDots == 0)
    #expect(books.copy() == "sealed")
  }

  @Test(arguments: [(2, "cancelAll"), (3, "sealed")]) func aFullShareOfNamesSeals(names: Int, end: String) {
    var books = Self.crowded()
    books.cancelAll()
    for _ in 1..<names { books.cancelAll(in: Self.eth) }
    for _ in 1...4 { books.cancelAll(account: 2) }
    #expect(books.copy() == end)
  }

  @Test func aCancelAllThatVeryManyAccountsPushOutSeals() {
    var books = Self.crowded(inAll: 5)
    for account in UInt64(1)...10 { books.cancelAll(account: account) }
    #expect(books.copy() == "sealed")
  }

  @Test func aLossBeforeRules4StillSeals() {
    var books = Books(idsMax: 4)
    for account in UInt64(1)...5 { books.cancelAll(account: account) }
    books.apply(.adoptRules(.shares))
    #expect(books.copy() == "sealed")
  }

  @Test func agreesWithTheOracleWhenLittleIsRemembered() {
    let failure = explore(.voids, seeds: (60_001...60_040).inDebugOnly(10), entries: 400) { entries, seed in
      OracleComparison.difference(entries, idsMax: 2 + Int(seed % 20), settling: seed % 2 == 0)
    }
    #expect(failure == nil, "\(failure ?? "")")
  }
}
