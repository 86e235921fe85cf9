import RialtoClient
import TestSupport
import Testing

@testable import Server

/// An account's terms are enforced exactly, whichever nodes the account uses.
@Suite(.takesTurns, .endsIfItHangs) struct ControlsClusterTests {
  private static let suspect = AccountID(1)

  /// Account 1 has a client at each node. Account 2 sells 1,000 at 10.
  private func withMarket(_ body: (TestCluster, [RialtoClient], Dot) async throws -> Void) async throws {
    try await withFundedCluster(dollars: 1_000_000) { cluster, clients, instrument in
      try await cluster.connect("n1", account: 2).settled(.limit(instrument, .sell, 10, 1_000, account: 2))
      _ = try await clients.quiet()
      try await body(cluster, clients, instrument)
    }
  }

  private static func freeze(_ isFrozen: Bool) -> EngineCommand {
    .account(AccountChange(account: suspect, isFrozen: isFrozen))
  }

  @Test func nothingTradesOrLeavesAfterAFreeze() async throws {
    try await withMarket { _, clients, instrument in
      let (events, funds) = (try await clients[2].accountUpdates(), try await clients[2].fundsUpdates())
      let traders = clients.enumerated().map { node, client in
        Task { try await Self.tradeUntilFrozen(instrument, at: client, node: node) }
      }
      try await eventually("it has orders through all nodes") {
        Set(try await clients[0].openOrders().map(\.dot.origin)).count == 3
      }
      let freeze = try await clients[0].done(Self.freeze(true))
      var rounds: [Round] = []
      for trader in traders { rounds += try await trader.value }
      _ = try await clients.quiet()

      func isBefore(_ stamp: Stamp, _ dot: Dot) -> Bool { (stamp, dot) < (freeze.stamp, freeze.dot) }
      for (taker, maker, payment) in rounds {
        let (took, rested) = (try await clients[1].order(.dot(taker)), try await clients[1].order(.dot(maker)))
        #expect(isBefore(took.stamp, taker) ? took.rejectCause == nil : took.rejectCause == .frozen)
        #expect(isBefore(rested.stamp, maker) ? rested.cancelCause == .frozen : rested.rejectCause == .frozen)
        #expect(payment.rejectCause == (isBefore(payment.stamp, payment.entry) ? nil : .frozen))
      }
      let last = try #require(try await clients[1].trades(count: 1).first)
      #expect(isBefore(last.stamp, last.taker))
      #expect(try await clients[1].outcome(of: Transfer(.withdrawal, 1, of: 1, id: "w")).rejectCause == .frozen)

      // The entry names no acting account, and the account's streams must still tell what it has ended.
      var reported: AccountEntry?
      for try await case .entries(let entries) in events {
        reported = entries.first { $0.entry == freeze.dot }
        if reported != nil { break }
      }
      #expect(Set(try #require(reported).events.map(\.order.detail.cancelCause)) == [.frozen])
      var locked: Amount?
      for try await update in funds {
        locked = update.balances.first { $0.asset == usd }?.locked ?? locked
        if update.transfers.contains(where: { $0.transfer.kind == .withdrawal }) { break }
      }
      #expect(locked == .zero)
    }
  }

  private typealias Round = (taker: Dot, maker: Dot, payment: TransferRecord)

  /// Ends after a whole round that came after the freeze.
  private static func tradeUntilFrozen(_ instrument: Dot, at client: RialtoClient, node: Int) async throws -> [Round] {
    var rounds: [Round] = []
    while rounds.dropLast().last?.payment.rejectCause == nil {
      let taker = try await client.accepted(.limit(instrument, .buy, 10, 1)).dot
      let maker = try await client.accepted(.limit(instrument, .buy, 5, 1)).dot
      let payment = Transfer(.payment(to: AccountID(9)), 1, of: 1, id: "\(node)-\(rounds.count)")
      rounds.append((taker, maker, try #require(try await client.outcome(of: payment).record)))
    }
    return rounds
  }

  /// - Parameter thaws: the freeze ends before the partition does.
  @Test(arguments: [false, true]) func aFreezeHoldsOnBothSidesOfAPartition(thaws: Bool) async throws {
    try await withMarket { cluster, clients, instrument in
      try await cluster.partition([["n1", "n2"], ["n3"]])
      let early = try await clients[2].accepted(.limit(instrument, .buy, 10, 1)).dot
      try await clients[2].order(early, is: .filled)
      try await expectWriters(cluster, ["n1", "n2"])
      try await clients[0].done(Self.freeze(true))
      let late = try await clients[2].accepted(.limit(instrument, .buy, 10, 1))
      try await clients[2].accepted(.transfer(Transfer(.withdrawal, 400, of: 1, id: "w")))
      // The minority cannot lift the freeze either.
      try await clients[2].accepted(Self.freeze(false))
      let refused = try await clients[1].accepted(.limit(instrument, .buy, 10, 1), after: late.stamp).dot
      #expect(try await clients[0].order(refused, is: .rejected).rejectCause == .frozen)
      if thaws { try await clients[1].done(Self.freeze(false)) }

      try await cluster.partition([])
      for order in [early, late.dot] {
        #expect(try await clients[0].order(order, is: .cancelled).cancelCause == (thaws ? .cancelAll : .frozen))
      }
      _ = try await clients.quiet()
      for client in clients {
        #expect(try await client.funds().balances == [Balance(1, usd, free: 1_000_000)])
        #expect(try await client.usage(of: Self.suspect).terms.isFrozen == !thaws)
      }
    }
  }

  @Test func aCapOfFiveIsNeverSix() async throws {
    try await withMarket { cluster, clients, instrument in
      try await clients[0].done(.account(AccountChange(account: Self.suspect, openOrdersMax: .set(5))))
      let order = EngineCommand.limit(instrument, .buy, 5, 1)
      for _ in 0..<3 {
        let traders = clients.map { client in
          Task {
            for _ in 0..<4 {
              try await client.accepted(order)
              #expect(try await client.openOrders().count <= 5)
            }
          }
        }
        for trader in traders { try await trader.value }
        _ = try await clients.quiet()
        for client in clients { #expect(try await client.usage(of: Self.suspect).openOrders == 5) }
        try await clients[1].done(.cancelAll(CancelAll(account: Self.suspect)))
      }

      // Each side of a partition stays below the cap by itself.
      try await cluster.partition([["n1", "n2"], ["n3"]])
      var last = Dot.none
      for _ in 0..<3 { last = try await clients[2].accepted(order).dot }
      try await expectWriters(cluster, ["n1", "n2"])
      for _ in 0..<3 { try await clients[0].settled(order) }
      try await cluster.partition([])
      #expect(try await clients[0].order(last, is: .rejected).rejectCause == .tooManyOrders)
      _ = try await clients.quiet()
      for client in clients { #expect(try await client.openOrders(level: .final).count == 5) }
    }
  }

  @Test func aNegativeRateGivesARebate() throws {
    var trade = AccountTrade(
      number: 1, stamp: Stamp(1), order: Dot("0-1")!, counterparty: Dot("0-2")!, side: .buy, isMaker: true,
      priceTicks: 100, quantityLots: 3)
    trade.feeRate = try FeeRate(signedDecimal: "-0.01")
    let rebate = try #require(trade.rebate(in: .funded))
    #expect(rebate.asset == usd && rebate.amount == Amount(whole: 3))
  }
}
