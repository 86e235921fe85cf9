import RialtoClient
import TestSupport
import Testing

@testable import Server

/// A client that reconnects, at real nodes.
@Suite(.takesTurns, .endsIfItHangs) struct ReconnectingClientTests {
  private func withMarket(_ body: (TestCluster, RialtoClient, Dot) async throws -> Void) async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      try await expectMembers(cluster, cluster.names)
      let client = try await RialtoClient.connect(
        toAny: cluster.names.map(cluster.address), account: AccountID(1), timeoutMilliseconds: Patience.milliseconds,
        requestTimeoutMilliseconds: Patience.milliseconds,
        reconnect: ReconnectPolicy(giveUpAfterMilliseconds: nil, silenceMilliseconds: Patience.milliseconds))
      try await body(cluster, client, client.openMarket())
      await client.close()
    }
  }

  @Test func streamsContinueWithWhatHappenedBetweenTwoNodes() async throws {
    try await withMarket { cluster, client, instrument in
      var tape = try await client.tape().makeAsyncIterator()
      var funds = try await client.fundsUpdates().makeAsyncIterator()
      var account = try await client.accountUpdates().makeAsyncIterator()
      var catalog = try await client.catalogUpdates().makeAsyncIterator()
      #expect(try await tape.next()?.through == 0)
      #expect(try await funds.next()?.balances == [Balance(1, usd, free: 10_000)])
      _ = try await (account.next(), catalog.next())

      // A stream resumes only when it is read, so all of this falls into the gap.
      try await cluster.stop(client.welcome.nodeName)
      try await client.done(.transfer(Transfer(.deposit, 10, btc, of: 1, id: "a")))
      try await client.done(.transfer(Transfer(.payment(to: AccountID(2)), 10_000, of: 1, id: "b")))
      let other = try await cluster.connect(client.welcome.nodeName, account: 2)
      let resting = try await client.settled(.limit(instrument, .sell, 7, 10)).dot
      for _ in 1...3 { try await other.settled(.limit(instrument, .buy, 7, 1, account: 2)) }
      // Each fill has paid 7, less a fee of 0.07.
      var proceeds = Transfer(.payment(to: AccountID(2)), 0, of: 1, id: "c")
      proceeds.amount = try Amount(decimal: "20.79")
      try await client.done(.transfer(proceeds))
      try await client.done(.instrument(Instrument(symbol: Symbol("B")!)))

      #expect(try await tape.next()?.trades.map(\.number) == [1, 2, 3])
      let missed = try #require(try await funds.next())
      #expect(missed.transfers.map(\.transfer.id) == ["a", "b", "c"].map { TransferID($0) })
      #expect(missed.balances == [Balance(1, btc, free: 0, locked: 7), Balance(1, usd, free: 0)])
      guard case .open(let open, _, let trades, _)? = try await account.next() else { throw ClientError.closed }
      #expect(open.map(\.detail.dot) == [resting] && trades == 3)
      #expect(try await catalog.next()?.listings.count == 2)
      try await other.settled(.limit(instrument, .buy, 7, 1, account: 2))
      #expect(try await tape.next()?.trades.map(\.number) == [4])
      #expect(try await funds.next()?.transfers == [])
    }
  }

  @Test func everyOrderTakesEffectOnceWhileItsNodeStops() async throws {
    try await withMarket { cluster, client, instrument in
      let first = client.welcome.nodeName
      var (count, elsewhere): (UInt64, Int) = (0, 0)
      var last: Acceptance?
      while elsewhere < 5 {
        if count == 20 { try cluster.server(first).stop() }
        let orders = (count + 1...count + 4).map { EngineCommand.limit(instrument, .buy, 1, 1, id: ClientOrderID($0)) }
        count += 4
        for outcome in try await client.submit(orders) {
          guard case .accepted(let acceptance) = outcome else { throw TimedOut(description: "\(outcome)") }
          last = acceptance
        }
        if client.welcome.nodeName != first { elsewhere += 1 }
      }
      try await client.waitUntilFinal(#require(last), timeoutMilliseconds: 60_000)
      let ids = try await client.openOrders(level: .final).map(\.clientOrderID)
      #expect(ids.count == count && Set(ids) == Set((1...count).map { ClientOrderID($0) }))
    }
  }

  @Test func leavesANodeThatIsCutOff() async throws {
    try await withMarket { cluster, client, _ in
      let first = client.welcome.nodeName
      try await cluster.partition([[first], cluster.names.filter { $0 != first }])
      let outcome = try await client.transfer(Transfer(.deposit, 5, of: 1, id: "late"), timeoutMilliseconds: 60_000)
      #expect(outcome.rejectCause == nil && client.welcome.nodeName != first)
      #expect(try await client.funds().balances == [Balance(1, usd, free: 10_005)])
    }
  }
}
