import EventLog
import Membership
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

/// The library's `replace` at a real node.
@Suite(.takesTurns, .endsIfItHangs) struct ReplaceTests {
  /// Account 1 has a bid at 100, and account 2 has an ask at 105.
  private struct Market {
    let client: RialtoClient
    let instrument: Dot
    let old: Acceptance

    var cancel: Cancel { Cancel(account: client.account, target: .dot(old.dot), targetStamp: old.stamp) }

    func bid(_ id: UInt64, at price: Int64) -> Order {
      Order(
        instrument: instrument, account: client.account, side: .buy, priceTicks: price, quantityLots: 1, postOnly: true,
        clientOrderID: ClientOrderID(id), clientTimeMilliseconds: nowMilliseconds())
    }

    func replace(_ cancel: Cancel, with order: Order) async throws -> ReplaceOutcome {
      try await client.replace(cancel, with: order, timeoutMilliseconds: 60_000)
    }

    func open() async throws -> [Dot] { try await client.openOrders(level: .final).map(\.dot) }
  }

  private func withMarket(_ rules: Rules = .newest, _ body: (Market) async throws -> Void) async throws {
    try await withCluster(1) { cluster in
      let (instrument, client) = (try await cluster.startMarket(rules), try await cluster.connect("n1"))
      try await cluster.connect("n1", account: 2).settled(.limit(instrument, .sell, 105, 1, account: 2))
      let old = try await client.settled(.limit(instrument, .buy, 100, 1))
      try await body(Market(client: client, instrument: instrument, old: old))
    }
  }

  @Test func itTakesEffectOnce() async throws {
    try await withMarket { market in
      let new = market.bid(1, at: 101)
      let first = try await market.replace(market.cancel, with: new)
      #expect(first.rejectCause == nil && !first.isRepeat && first.order == first.acceptance.dot)
      #expect(try await market.client.order(market.old.dot, is: .cancelled).cancelCause == .requested)
      #expect(try await market.client.order(first.order, is: .open).stamp == first.acceptance.stamp)

      let again = try await market.replace(market.cancel, with: new)
      #expect(again.rejectCause == nil && again.isRepeat && again.order == first.order)
      #expect(try await market.open() == [first.order])
    }
  }

  @Test func aRejectedOrderKeepsTheOldOneAndLeavesItsIDFree() async throws {
    try await withMarket { market in
      #expect(try await market.replace(market.cancel, with: market.bid(1, at: 105)).rejectCause == .wouldTrade)
      #expect(try await market.open() == [market.old.dot])
      let second = try await market.replace(market.cancel, with: market.bid(1, at: 104))
      #expect(second.rejectCause == nil && !second.isRepeat)
      #expect(try await market.open() == [second.order])
    }
  }

  @Test func nothingIsPlacedUnlessTheOldOrderIsOpen() async throws {
    try await withMarket { market in
      try await market.client.done(.cancel(market.cancel))
      #expect(try await market.replace(market.cancel, with: market.bid(1, at: 101)).rejectCause == .notOpen)
      let unknown = Cancel(account: market.client.account, target: .client(ClientOrderID(9)))
      #expect(try await market.replace(unknown, with: market.bid(1, at: 101)).rejectCause == .unknownOrder)
      #expect(try await market.open().isEmpty)
    }
  }

  @Test(arguments: [false, true]) func aListIsCancelledWhole(isNamedByLeg: Bool) async throws {
    try await withMarket { market in
      let list = try await market.client.placed(.protecting(market.instrument))
      let cancel = Cancel(account: market.client.account, target: .dot(isNamedByLeg ? list.orders[1] : list.list))
      let outcome = try await market.replace(cancel, with: market.bid(1, at: 99))
      #expect(try await market.open() == [market.old.dot, outcome.order])
      for leg in list.orders { #expect(try await market.client.order(leg, is: .cancelled).cancelCause == .requested) }
    }
  }
}
