import RialtoClient
import TestSupport
import Testing

/// A real node that meets a flipped bit while it answers. Its scrubber is paused, so it knows nothing beforehand.
@Suite(.takesTurns, .endsIfItHangs) struct DamagedReadTests {
  @Test(arguments: [1, 3]) func aReadOfADamagedBalanceIsRefused(nodes: Int) async throws {
    try await withVictim(among: nodes) { victim in
      try await victim.inject(.corrupt(.bitflipBalance, seed: 1))
      let code = try await refusalCode { _ = try await victim.funds() }
      #expect(code == .rebuilding)
      try await repair(victim)
      #expect(try await victim.funds().balances == [Balance(1, usd, free: 100)])
    }
  }

  @Test func aSubscriberGetsNoDamagedBalance() async throws {
    try await withVictim(among: 1) { victim in
      var updates = try await victim.fundsUpdates().makeAsyncIterator()
      #expect(try await updates.next()?.balances == [Balance(1, usd, free: 100)])
      try await victim.inject(.corrupt(.bitflipBalance, seed: 1))
      // A deposit needs no check of the balance, but its update does.
      _ = try? await victim.accepted(.transfer(Transfer(.deposit, 1, of: 1, id: "more")))
      let update = try? await updates.next()
      #expect(update == nil)
    }
  }

  /// The seeds flip an open quantity, a filled one and the sum of a level.
  @Test(arguments: 1...6 as ClosedRange<UInt64>) func aDamagedOrderIsNeverShown(seed: UInt64) async throws {
    try await withVictim(among: 1) { victim in
      let instrument = try await victim.done(.instrument(Instrument(symbol: TestCluster.symbol))).dot
      try await victim.settled(.limit(instrument, .sell, 101, 6))
      let before = try await (book: victim.book(symbol: TestCluster.symbol).sides, orders: victim.openOrders())
      try await victim.inject(.corrupt(.bitflipBook, seed: seed))
      let code = try await refusalCode {
        let book = try await victim.book(symbol: TestCluster.symbol).sides
        #expect(book == before.book)
        let orders = try await victim.openOrders()
        #expect(orders == before.orders)
      }
      #expect(code == .rebuilding)
      try await repair(victim)
      #expect(try await victim.book(symbol: TestCluster.symbol).sides == before.book)
    }
  }

  /// Account 1 has 100 dollars, and nobody else has money.
  private func withVictim(among nodes: Int, _ body: (RialtoClient) async throws -> Void) async throws {
    try await withCluster(nodes) { cluster in
      try await cluster.startAll()
      let victim = try await cluster.connect("n1")
      try await victim.done(.transfer(Transfer(.deposit, 100, of: 1, id: "first")))
      try await victim.inject(.pause(milliseconds: 600_000))
      try await body(victim)
    }
  }

  private func repair(_ victim: RialtoClient) async throws {
    try await victim.inject(.pause(milliseconds: 0))
    try await eventually("the repair") { try await victim.findings().map(\.state) == ["repaired"] }
  }
}
