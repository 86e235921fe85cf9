import TestSupport
import Testing

@testable import RialtoClient
@testable import Server

/// One node's queries and commands about money, as its clients see them.
@Suite(.takesTurns, .endsIfItHangs) struct LedgerClientTests {
  private typealias Body = (TestCluster, _ buyer: RialtoClient, _ seller: RialtoClient, Dot) async throws -> Void

  private func withMarket(_ body: Body) async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let (buyer, seller) = (try await cluster.connect("n1"), try await cluster.connect("n1", account: 2))
      try await body(cluster, buyer, seller, try await buyer.openMarket())
    }
  }

  private func quoteOrder(_ instrument: Dot, value: Int64) -> EngineCommand {
    .order(Order(instrument: instrument, account: AccountID(1), side: .buy, quoteValue: value))
  }

  @Test func feesAndQuoteValuesComeFromMemoryAndAfterARestart() async throws {
    try await withMarket { cluster, buyer, seller, instrument in
      try await seller.settled(.limit(instrument, .sell, 10, 500, account: 2))
      let order = try await buyer.settled(quoteOrder(instrument, value: 1_005)).dot
      try await buyer.done(.change(InstrumentChange(instrument: instrument, takerFee: .zero)))
      try await buyer.settled(.limit(instrument, .buy, 10, 1))
      func check(_ client: RialtoClient) async throws {
        let found = try #require(try await client.finalOrder(.dot(order)))
        #expect(found.order.quoteValue == 1_005 && found.order.instrument == instrument)
        #expect(found.order.detail.quantityLots == 100 && found.trades.map(\.feeRate.description) == ["0.02"])
        #expect(try await client.finalTrades(of: instrument).map(\.feeRate.description) == ["0.02", "0"])
        #expect(found.trades.map(\.feeRate.isExact) == [true])
        #expect(try await client.finalOrders(of: instrument).map(\.quoteValue) == [1_005, 0])
        #expect(try await client.holdings().holdings.isEmpty)
      }
      try await check(buyer)
      #expect(try await seller.finalTrades(of: instrument).map(\.feeRate.description) == ["0.01", "0.01"])
      _ = try await [buyer].quiet()
      try await cluster.stop("n1")
      try await cluster.start("n1")
      try await expectMembers(cluster, ["n1"])
      try await check(cluster.connect("n1"))
    }
  }

  @Test func historyComesInPagesAndHidesRefusedPaymentsFromThePayee() async throws {
    try await withMarket { _, buyer, seller, _ in
      buyer.setUpdates(false)
      #expect(try await buyer.outcome(of: Transfer(.payment(to: AccountID(2)), 5, of: 1, id: "p1")).rejectCause == nil)
      let large = Transfer(.payment(to: AccountID(2)), 99_999, of: 1, id: "p2")
      #expect(try await buyer.outcome(of: large).rejectCause == .insufficientFunds)
      let again = try await buyer.outcome(of: large)
      #expect(again.isRepeat && again.rejectCause == .insufficientFunds)
      let others = (0...100).map { Transfer(.deposit, 1, of: 9, id: "o\($0)") }
      _ = try await buyer.submit(others.map(EngineCommand.transfer))
      try await buyer.done(.transfer(Transfer(.withdrawal, 1, of: 1, id: "w1")))

      let newest = try await buyer.transfers(count: 2)
      #expect(newest.records.map(\.transfer.id) == [TransferID("w1"), TransferID("p2")])
      let oldest = try await buyer.transfers(before: newest.next, count: 5)
      #expect(oldest.records.map(\.transfer.id) == [TransferID("p1"), TransferID("first")] && oldest.next == nil)
      #expect(try await seller.transfers().records.map(\.transfer.id) == [TransferID("p1"), TransferID("second")])
      #expect(try await refusalCode { _ = try await buyer.transfers(before: 1 << 40) } == .busy)
      let status = try await buyer.status()
      #expect(status.transfers == others.count + 5 && status.assets == 2 && status.warnings.isEmpty)
      let used = Dictionary(uniqueKeysWithValues: status.limitUses.map { ($0.limit.name, $0.used) })
      #expect(used["instruments"] == 1 && used["transfer_ids"] == status.transfers)
      #expect(ClusterLimit.all.map(\.name).filter { used[$0] == nil } == ["keys"], "only a secure node has keys")
    }
  }

  @Test func longListsComeWhole() async throws {
    try await withMarket { _, buyer, _, _ in
      let names = (0...MoneyAnswer.rowsMax).map { "A\($0)" }
      _ = try await buyer.submit(names.map { .transfer(Transfer(.deposit, 1, Asset($0)!, of: 1, id: $0)) })
      _ = try await buyer.submit(names.map { .instrument(Instrument(symbol: Symbol($0)!)) })
      try await buyer.done(.cancelAll(CancelAll(account: AccountID(1))))
      let assets = (names.map { Asset($0)! } + [usd]).sorted()
      #expect(try await buyer.funds().balances.map(\.asset) == assets)
      #expect(try await buyer.auditFunds().assets.map(\.asset) == (assets + [btc]).sorted())
      let listings = try await buyer.listings()
      #expect(listings.count == names.count + 1 && Set(listings.map(\.dot)).count == listings.count)
      var catalogs = try await buyer.catalogUpdates().makeAsyncIterator()
      #expect(try await catalogs.next() == Catalog(listings: listings, assets: (assets + [btc]).sorted()))
    }
  }

  @Test func aFollowerGetsChangedBalancesAndItsTransfers() async throws {
    try await withMarket { cluster, buyer, seller, instrument in
      var fees = try await cluster.connect("n1", account: 0).fundsUpdates().makeAsyncIterator()
      #expect(try await fees.next()?.balances == [])
      var updates = try await buyer.fundsUpdates().makeAsyncIterator()
      #expect(try await updates.next()?.balances == [Balance(1, usd, free: 10_000)])
      try await buyer.settled(.limit(instrument, .buy, 100, 100))
      #expect(try await updates.next()?.balances == [Balance(1, usd, free: 0, locked: 10_000)])
      try await seller.settled(.limit(instrument, .sell, 100, 100, account: 2))
      #expect(try await updates.next()?.balances == [Balance(1, btc, free: 99), Balance(1, usd, free: 0)])
      #expect(try await fees.next()?.balances == [Balance(0, btc, free: 1), Balance(0, usd, free: 200)])

      _ = try await seller.outcome(of: Transfer(.payment(to: AccountID(1)), 99_999, of: 2, id: "refused"))
      let paid = try await seller.outcome(of: Transfer(.payment(to: AccountID(1)), 5, of: 2, id: "paid"))
      let update = try await updates.next()
      #expect(update?.balances == [Balance(1, usd, free: 5)] && update?.transfers.map(Optional.some) == [paid.record])
    }
  }

  @Test func aSymbolMeansItsLiveInstrument() async throws {
    try await withMarket { _, buyer, seller, old in
      try await seller.settled(.limit(old, .sell, 10, 5, account: 2))
      try await buyer.settled(.limit(old, .buy, 10, 2))
      var catalogs = try await buyer.catalogUpdates().makeAsyncIterator()
      #expect(
        try await catalogs.next() == Catalog(listings: [Listing(dot: old, instrument: .funded)], assets: [btc, usd]))
      var market = try await buyer.subscribe(symbol: TestCluster.symbol, trades: false).makeAsyncIterator()

      try await buyer.done(.change(InstrumentChange(instrument: old, status: .delisted)))
      #expect(try await catalogs.next()?.listings.map(\.tradingStatus) == [.delisted])
      while let event = try await market.next() {
        if case .change(let change) = event, change.levels.map(\.level.quantityLots) == [0] { break }
      }
      #expect(try await buyer.instruments().isEmpty)
      #expect(try await refusalCode { _ = try await buyer.book(symbol: TestCluster.symbol) } == .unknownSymbol)
      #expect(try await buyer.trades().map(\.symbol) == [TestCluster.symbol])

      let new = try await buyer.done(.instrument(Instrument(symbol: TestCluster.symbol))).dot
      #expect(try await catalogs.next()?.listings.map(\.dot) == [old, new])
      try await buyer.settled(.limit(new, .buy, 7, 1))
      while let event = try await market.next() { if case .snapshot = event { break } }
      #expect(try await buyer.book(symbol: TestCluster.symbol, level: .final).bids.map(\.priceTicks) == [7])
      #expect(try await buyer.trades(symbol: TestCluster.symbol).isEmpty)
      #expect(try await buyer.finalTrades(of: old).map(\.quantityLots) == [2])
      #expect(try await seller.finalOrders(of: old).map(\.detail.cancelCause) == [.delisted])
    }
  }

  @Test func aClientMayNotTickOrSetAnotherAccountsTimer() async throws {
    try await withMarket { _, buyer, _, _ in
      let tick = try await refusalCode { _ = try await buyer.execute(.tick) }
      #expect(tick == .malformed)
      let timer = EngineCommand.cancelAfter(CancelAfter(account: AccountID(2), milliseconds: 1))
      #expect(try await refusalCode { _ = try await buyer.execute(timer) } == .wrongAccount)
    }
  }

  @Test func keysDecideWhoMovesAndSeesMoney() async throws {
    let keys = [
      AccountKey.test("trader", account: 1, [.read, .trade]), .test("reader", account: 1, .read),
      .test("blind", account: 1, .trade), .test("ops", account: 0, .admin),
      .test("slow", account: 4, .trade, .init(ordersPerSecond: 2)),
    ]
    try await withSecureCluster(1, keys: keys) { cluster in
      var clients: [RialtoClient] = []
      for key in keys {
        clients.append(try await cluster.connect("n1", with: Credential(key), account: key.account.value))
      }
      let (trader, reader, blind, admin, slow) = (clients[0], clients[1], clients[2], clients[3], clients[4])
      let instrument = try await admin.openMarket()
      let (payment, others) = (
        Transfer(.payment(to: AccountID(2)), 1, of: 1, id: "p"),
        Transfer(.payment(to: AccountID(1)), 1, btc, of: 2, id: "p")
      )
      for command in [
        EngineCommand.transfer(Transfer(.deposit, 1, of: 1, id: "d")),
        .transfer(Transfer(.withdrawal, 1, of: 1, id: "w")),
        .transfer(others), .change(InstrumentChange(instrument: instrument, takerFee: .zero)), .instrument(.funded),
      ] {
        #expect(try await refusalCode { _ = try await trader.execute(command) } == .wrongAccount, "\(command)")
      }
      let impostor = try await cluster.connect("n1", with: Credential(keys[0]), account: 2)
      let range = MovementRange(
        account: AccountID(2), after: MovementPosition(.zero), before: Stamp(.max),
        point: LedgerPoint(key: .zero, entries: 0, fills: 0))
      let search = ExternalTransferSearch(account: AccountID(2), isDeposit: true)
      for query in [MoneyQuery.totals(AccountID(2)), .movements(range), .externalTransfers(search)] {
        #expect(try await refusalCode { _ = try await trader.askAboutMovements(query) } == .wrongAccount)
      }
      #expect(try await reader.statement().isVerified)
      let denied: [() async throws -> Void] = [
        { _ = try await blind.statement() },
        { _ = try await trader.funds(of: AccountID(2)) }, { _ = try await trader.transfers(of: AccountID(2)) },
        { _ = try await trader.transfer(id: others.id, owner: AccountID(2)) }, { _ = try await trader.auditFunds() },
        { _ = try await reader.transfer(payment) }, { _ = try await blind.funds() },
        { _ = try await blind.fundsUpdates() }, { _ = try await impostor.transfer(others) },
        { _ = try await impostor.funds() }, { _ = try await impostor.fundsUpdates() },
      ]
      for (number, call) in denied.enumerated() {
        #expect(try await refusalCode(of: call) == .wrongAccount, "\(number)")
      }

      #expect(try await trader.outcome(of: payment).rejectCause == nil)
      #expect(try await blind.outcome(of: payment).isRepeat)
      #expect(try await admin.outcome(of: others).rejectCause == nil)
      #expect(try await reader.funds().balances == [Balance(1, btc, free: 1), Balance(1, usd, free: 9_999)])
      #expect(try await reader.transfer(id: TransferID("first")!, owner: nil) != nil)
      #expect(try await reader.transfer(id: TransferID("second")!, owner: nil) == nil)
      #expect(try await blind.listings().count == 1)

      let quote = EngineCommand.order(Order(instrument: instrument, account: AccountID(4), side: .buy, quoteValue: 10))
      let paid = EngineCommand.transfer(Transfer(.payment(to: AccountID(1)), 1, of: 4, id: "s"))
      let codes = try await slow.submit([quote, paid, quote, paid]).map { outcome -> RefusalCause? in
        if case .refused(let refusal) = outcome { refusal.cause } else { nil }
      }
      #expect(codes == [nil, nil, .busy, .busy])
    }
  }
}
