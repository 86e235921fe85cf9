import RialtoClient
import Synchronization
import TestSupport
import Testing

@testable import Gateway

/// An account with more orders, and entries with more events, than one page or slice holds.
@Suite(.takesTurns, .endsIfItHangs) struct LongEntryTests {
  /// Counts the reports in each task of the gateway's loop.
  private final class Counter: EntryFollower {
    let unsentBytes = 0
    let counts = Mutex((all: 0, inTask: 0, most: 0))
    private let sessions: AccountSessions

    init(_ sessions: AccountSessions) { self.sessions = sessions }

    func receive(_ news: EntryNews, _ markets: Markets) {
      let more = news.entry.events.count
      counts.withLock { $0 = ($0.all + more, $0.inTask + more, max($0.most, $0.inTask + more)) }
      sessions.executor.loop.execute { self.counts.withLock { $0.inTask = 0 } }
    }

    func lose() {}
    func turnAway(because cause: String) {}
  }

  @Test func answersAreWholeAndFollowTheirReportsInSlices() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let (instrument, client) = (try await cluster.defineInstrument(), try await cluster.connect("n1", account: 7))
      let (count, swept, sell) = (2_400, 800, EngineCommand.limit(instrument, .sell, 5, 1, account: 7))
      _ = try await client.submit(Array(repeating: sell, count: count - 1))
      try await client.waitUntilFinal(
        try await client.accepted(sell), timeoutMilliseconds: ClientLimits.waitMillisecondsMax)
      let dots = try await client.openOrders().map(\.dot)
      #expect(dots.count == count && dots == dots.sorted())
      #expect(try await client.openOrders(level: .final).map(\.dot) == dots)
      let ids = dots.map { "\($0.orderNumber)" }

      try await cluster.withOwnGateway(at: "n1") { gateway, http in
        let open = try await http.get("openOrders", as: 7)
        #expect(open.column("orderId") == ids && open.description.utf8.count > HTTPConnection.pieceBytes)
        let counter = Counter(gateway.sessions)
        try await gateway.follow(AccountID(7), entries: counter)

        let sweep = try await http.place("BUY", swept, at: 5, as: 7, "&selfTradePreventionMode=NONE")
        #expect(sweep["status"] == "FILLED" && sweep.column("tradeId", in: "fills").count == swept)
        #expect(counter.counts.withLock { $0.all } == 1 + 2 * swept)

        let ended = try await http.ask("DELETE", "openOrders", "symbol=\(TestCluster.symbol)&finalWithin=10000", as: 7)
        #expect(ended.column("orderId") == Array(ids[swept...]))
        let counts = counter.counts.withLock { $0 }
        #expect(counts.all == 1 + swept + count && counts.most <= 2 * AccountUpdate.eventsMax)
        #expect(try await http.get("openOrders", as: 7).description == "[]")
      }
    }
  }

  @Test func aRequestBehindReportsIsNotOvertakenAndEndsWithItsKey() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      try await cluster.withOwnGateway(at: "n1") { gateway, _ in
        try await gateway.removeKeyWhileARequestWaits(of: AccountID(7))
      }
    }
  }
}

extension Gateway {
  fileprivate func removeKeyWhileARequestWaits(of account: AccountID) async throws {
    try await sessions.session(account).backlog.append { @Sendable in
      if self.sessions.readySession(account) == nil { self.sessions.withdrawCommands(of: [account]) }
    }
    #expect(sessions.readySession(account) != nil)
    let waited = try? await sessions.session(account)
    #expect(waited == nil && sessions.readySession(account) != nil)
  }

  fileprivate func follow(_ account: AccountID, entries follower: any EntryFollower) async throws {
    try await subscriptions.sessionForEntries(account).follow(entries: follower)
  }
}
