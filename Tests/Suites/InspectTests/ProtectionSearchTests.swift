import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Captures
@testable import Inspect

/// Books that differ only in a trailing stop that is tracking, or in a held order. Neither order is in a price level,
/// but the search must still identify it.
@Suite(.takesTurns) struct ProtectionSearchTests {
  private static let key = Ed25519(seed: [UInt8](repeating: 7, count: 32))!
  private static func dot(_ sequence: UInt64) -> Dot { Dot(origin: OriginIndex(0), sequence: sequence) }
  private static let (trailing, held) = (dot(2), dot(4))

  private static func order(_ side: Side, at ticks: Int64, lots: Int64 = 1) -> Order {
    Order(instrument: dot(1), account: AccountID(1), side: side, priceTicks: ticks, quantityLots: lots)
  }

  private static func stop(at ticks: Int64, _ protection: Protection = Protection()) -> Order {
    var stop = order(.sell, at: 0)
    (stop.type, stop.stopPriceTicks, stop.protection) = (.stop, ticks, protection)
    return stop
  }

  /// - Parameter stops: the prices of plain stops, which share a queue with the two orders.
  private static func node(
    _ label: String, peak: Int64 = 1_200, heldLots: Int64 = 1, stops: [Int64]
  ) -> BookSearchTests.Held {
    var commands: [EngineCommand] = [
      .instrument(Instrument(symbol: Symbol("BTC-USD")!)), .order(stop(at: 0, Protection(trailingBasisPoints: 2_000))),
    ]
    commands += OrderList.oto(order(.buy, at: 500), then: order(.sell, at: 2_000, lots: heldLots)).commands
    commands += [1_000, peak, 1_100].flatMap { [.order(order(.buy, at: $0)), .order(order(.sell, at: $0))] }
    commands += stops.map { .order(stop(at: $0)) }
    var engine = MatchingEngine()
    var tape = EventTape()
    for (place, command) in zip(1..., commands) {
      engine.apply(command, at: dot(UInt64(place)), stamp: Stamp(UInt64(place)), into: &tape)
    }
    let capture = BookCapture(BookImage(&engine, isRaw: true), id: 1, stamp: Stamp(40), finalVector: .zero)
    return BookSearchTests.Held(label: label, capture: capture)
  }

  @Test(arguments: [[], [1], [700, 800]] as [[Int64]])
  func anExtremeIsTracedToItsOrder(stops: [Int64]) async throws {
    let found = try await DivergenceSearch.run(
      Self.node("n1", stops: stops), Self.node("n2", peak: 1_150, stops: stops), signatures: Self.key)
    let book = try #require(found.book)
    #expect(found.order == Self.trailing && book.level?.priceTicks == 0 && book.otherLevels == 0)
    #expect(book.orders.left?.resting.extremeTicks == 1_200 && book.orders.right?.resting.extremeTicks == 1_150)
  }

  @Test(arguments: [[], [700, 800]] as [[Int64]])
  func aHeldOrderIsNamed(stops: [Int64]) async throws {
    let found = try await DivergenceSearch.run(
      Self.node("n1", stops: stops), Self.node("n2", heldLots: 2, stops: stops), signatures: Self.key)
    #expect(found.order == Self.held && found.book?.orders.right?.resting.isHeld == true)
  }

  @Test func aStopBesideThemIsNamedAlone() async throws {
    let found = try await DivergenceSearch.run(
      Self.node("n1", stops: [700, 800]), Self.node("n2", stops: [700]), signatures: Self.key)
    #expect(found.book?.level?.priceTicks == 800 && found.book?.otherLevels == 0)
  }

  @Test func answersCarryTheirFields() async throws {
    let level = LevelName(QueueName(Self.dot(1), .sellStops), priceTicks: 0)
    let answer = try await Self.node("n1", stops: []).ask(.orders(book: 1, level, skipping: 0))
    guard case .orders(var orders, _) = answer else { throw SearchError("\(answer)") }
    try #require(Set(orders.map(\.resting.dot)) == [Self.trailing, Self.held])
    orders[1].resting.listClientID = ClientOrderID(7)
    let sent = Answer.orders(orders, isMore: false)
    #expect(try Answer(bytes: sent.bytes) == sent)
    #expect(Answer.orders(orders.map(\.withoutProtection), isMore: false).bytes.count < sent.bytes.count)
  }
}

@Suite(.takesTurns) struct ComparedOrderTests {
  @Test func aQueuedOrderKeepsItsFlag() throws {
    var order = RestingOrder(
      dot: .none, instrument: .none, account: AccountID(1), side: .buy, priceTicks: 1, openLots: 1, filledLots: 0,
      clientOrderID: .none)
    (order.protection.isTakeProfit, order.isQueued) = (true, true)
    let queued = Answer.orders([ComparedOrder(order)], isMore: false)
    #expect(try Answer(bytes: queued.bytes) == queued)
  }
}
