import EventLog
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Storage

/// A small market on a real engine, and the results of SQL queries about it.
@Suite(.takesTurns) struct MoneyTablesTests {
  private struct Market: ~Copyable {
    var engine = MatchingEngine()
    /// One for each entry.
    var runs: [AppliedRun] = []
    var whole = AppliedRun()

    @discardableResult mutating func apply(_ command: EngineCommand) -> Dot {
      let dot = Dot(origin: OriginIndex(0), sequence: UInt64(runs.count) + 1)
      let entry = Entry(stamp: Stamp(milliseconds: 1_000 * dot.sequence), payload: .command(command))
      var tape = EventTape()
      engine.apply(command, at: dot, stamp: entry.stamp, into: &tape)
      var run = AppliedRun()
      run.append(dot: dot, entry: entry, events: tape.all)
      whole.append(dot: dot, entry: entry, events: tape.all)
      runs.append(run)
      return dot
    }

    mutating func transfer(
      _ kind: Transfer.Kind, _ amount: String, _ asset: String, _ account: UInt64, id: String
    ) throws {
      apply(
        .transfer(
          Transfer(kind, try Amount(decimal: amount), Asset(asset)!, account: AccountID(account), id: TransferID(id)!)))
    }
  }

  private static func market() throws -> Market {
    var market = Market()
    let funding = try Funding(
      base: Asset("BTC")!, quote: Asset("USD")!, makerFee: FeeRate(decimal: "0.001"),
      takerFee: FeeRate(decimal: "0.002"), minNotional: Amount(decimal: "5"))
    let instrument = Instrument(
      symbol: Symbol("BTC-USD")!, tick: Increment(mantissa: 1, scale: 2)!, lot: Increment(mantissa: 1, scale: 4)!,
      funding: funding)
    let first = market.apply(.instrument(instrument))
    try market.transfer(.deposit, "99999999999999999999.000000000000000001", "USD", 7, id: "d1")
    try market.transfer(.deposit, "2", "BTC", 8, id: "d2")
    try market.transfer(.deposit, "2", "BTC", 8, id: "d2")
    try market.transfer(.payment(to: AccountID(9)), "3", "BTC", 8, id: "p1")
    market.apply(
      .order(Order(instrument: first, account: AccountID(8), side: .sell, priceTicks: 10_000, quantityLots: 15_000)))
    // 0-7 buys 1 BTC for 100 USD.
    market.apply(.order(Order(instrument: first, account: AccountID(7), side: .buy, quoteValue: 100_000_000)))
    market.apply(.cancelAfter(CancelAfter(account: AccountID(9), milliseconds: 60_000)))
    market.apply(.cancelAfter(CancelAfter(account: AccountID(9), milliseconds: 1_000)))
    market.apply(.change(InstrumentChange(instrument: first, status: .delisted)))
    let second = market.apply(.instrument(instrument))
    market.apply(.change(InstrumentChange(instrument: second, takerFee: FeeRate(billionths: 1_000_000_000))))
    market.apply(
      .order(Order(instrument: second, account: AccountID(8), side: .sell, priceTicks: 9_000, quantityLots: 2_500)))
    market.apply(.cancelAfter(CancelAfter(account: AccountID(8), milliseconds: 60_000)))
    return market
  }

  @Test func theViewsAreExact() throws {
    let market = try Self.market()
    let store = try TemporaryDirectory().open()
    try store.history.writeHistory(market.whole)
    #expect(
      try store.lines("account asset free locked total", "balances_readable ORDER BY account, asset") == [
        "0 BTC 0.002 0 0.002", "0 USD 0.1 0 0.1", "7 BTC 0.998 0 0.998",
        "7 USD 99999999999999999899.000000000000000001 0 99999999999999999899.000000000000000001",
        "8 BTC 0.75 0.25 1", "8 USD 99.9 0 99.9",
      ])
    #expect(
      try store.lines("id type from_account to_account asset status reason", "transfers_readable") == [
        "d1 deposit - 7 USD done -", "d2 deposit - 8 BTC done -", "p1 payment 8 9 BTC rejected insufficientFunds",
      ])
    #expect(
      try store.lines("id kind reason target", "rejections_readable") == [
        "0-4 transfer repeated 0-3", "0-5 transfer insufficientFunds -",
      ])
    #expect(
      try store.lines("maker_fee maker_fee_asset taker_fee taker_fee_asset", "fills_readable") == ["0.1 USD 0.002 BTC"]
    )
    #expect(
      try store.lines("id quantity quote_quantity status reason", "orders_readable") == [
        "0-6 1.5000 - cancelled delisted", "0-7 1.0000 100 filled -", "0-13 0.2500 - open -",
      ])
    #expect(
      try store.lines("id symbol status base maker_fee taker_fee min_notional", "instruments_readable") == [
        "0-1 BTC-USD delisted BTC 0.001 0.002 5", "0-11 BTC-USD trading BTC 0.001 1 5",
      ])
    #expect(
      try store.lines("instrument status maker_fee taker_fee", "instrument_changes_readable") == [
        "0-1 delisted - -", "0-11 - - 1",
      ])
    #expect(
      try store.lines("id status", "cancel_afters_readable ORDER BY time") == [
        "0-8 replaced", "0-9 fired", "0-14 waiting",
      ])
  }

  @Test func eachFillKeepsTheRoundingOfItsTime() throws {
    var market = Market()
    let funding = try Funding(base: Asset("BTC")!, quote: Asset("USD")!, takerFee: FeeRate(decimal: "0.002"))
    func definition(_ symbol: String) -> EngineCommand {
      .instrument(Instrument(symbol: Symbol(symbol)!, tick: .one, lot: .one, funding: funding))
    }
    let old = market.apply(definition("OLD"))
    market.apply(definition("KEPT"))
    market.apply(.adoptRules(.shares))
    let new = market.apply(definition("NEW"))
    try market.transfer(.deposit, "100", "USD", 7, id: "d1")
    try market.transfer(.deposit, "100", "BTC", 8, id: "d2")
    var change = InstrumentChange(instrument: old)
    change.makesFeesExact = true
    for (round, dot) in [old, new, old].enumerated() {
      if round == 2 { market.apply(.change(change)) }
      for (account, side) in [(AccountID(8), Side.sell), (AccountID(7), .buy)] {
        market.apply(.order(Order(instrument: dot, account: account, side: side, priceTicks: 5, quantityLots: 3)))
      }
    }
    let store = try TemporaryDirectory().open()
    try store.history.writeHistory(market.whole)
    let balances = market.engine.allBalances
    #expect(try Set(store.reader.balances()) == Set(balances))
    #expect(try store.lines("taker_fee", "fills_readable") == ["1", "0.006", "0.006"])
    #expect(try store.reader.fills("ORDER BY number", []).map(\.fees.taker.isExact) == [false, true, true])
    #expect(
      try store.lines("symbol maker_fee taker_fee fees", "instruments_readable") == [
        "OLD 0 0.002 exact", "KEPT 0 0.002 rounded", "NEW 0 0.002 exact",
      ])
    #expect(try store.lines("symbol fees", "instrument_changes_readable") == ["OLD exact"])
  }

  /// Account 8 rests a sell and a buy with a rebate, and account 7 takes both.
  private static func rebated(tick: Increment, lot: Increment, ticks: Int64, lots: Int64, rate: Int32) throws -> Market
  {
    var market = Market()
    let funding = try Funding(base: Asset("BTC")!, quote: Asset("USD")!, takerFee: FeeRate(decimal: "0.9"))
    market.apply(.account(AccountChange(account: AccountID(8), makerFee: .set(FeeRate(signedBillionths: rate)!))))
    let dot = market.apply(.instrument(Instrument(symbol: Symbol("X")!, tick: tick, lot: lot, funding: funding)))
    for (account, asset) in [(7, "USD"), (7, "BTC"), (8, "USD"), (8, "BTC")] as [(UInt64, String)] {
      try market.transfer(.deposit, "40000000000000000000", asset, account, id: "\(asset)\(account)")
    }
    for (account, side) in [(8, .sell), (7, .buy), (8, .buy), (7, .sell)] as [(UInt64, Side)] {
      market.apply(
        .order(Order(instrument: dot, account: AccountID(account), side: side, priceTicks: ticks, quantityLots: lots)))
    }
    return market
  }

  @Test func aRebateIsANegativeFeeUnlessItRoundsToNothing() throws {
    let store = try TemporaryDirectory().open()
    try store.history.writeHistory(Self.rebated(tick: .one, lot: .one, ticks: 500, lots: 20, rate: -1_000_000).whole)
    #expect(
      try store.lines("maker_fee maker_fee_asset taker_fee", "fills_readable") == ["-0.02 BTC 18", "-10 USD 9000"])
    #expect(
      try store.lines("fill symbol maker account rate amount asset", "rebates_readable") == [
        "1 X 0-7 8 -0.001 0.02 BTC", "2 X 0-9 8 -0.001 10 USD",
      ])
    try store.history.eraseHistory()
    let dust = Increment(mantissa: 1, scale: 18)!
    try store.history.writeHistory(Self.rebated(tick: .one, lot: dust, ticks: 1, lots: 20, rate: -1_000_000).whole)
    #expect(try store.lines("maker_fee maker_fee_asset", "fills_readable") == ["0 USD", "0 BTC"])
  }

  @Test func rebatesAreExactAtAnySize() throws {
    let store = try TemporaryDirectory().open()
    var (generator, compared) = (SeededGenerator(seed: 1), 0)
    func number() -> Int64 { 1 + Int64(generator.below(1 << 62) >> generator.below(62)) }
    func increment() -> Increment {
      let mantissa = generator.chance(1, of: 4) ? 1_000_000_000_000_000_000 : 1 + UInt64(number()) / 8
      return Increment(mantissa: mantissa, scale: UInt8(generator.below(19)))!
    }
    while compared < 60 {
      let market = try Self.rebated(
        tick: increment(), lot: increment(), ticks: number(), lots: number(), rate: -1 - Int32(number() % 1_000_000_000)
      )
      let balances = market.engine.allBalances
      guard balances.contains(where: { $0.account == .fees }), let listing = market.engine.listings.first else {
        continue
      }
      try store.history.eraseHistory()
      try store.history.writeHistory(market.whole)
      let rebates = try store.reader.fills(from: 1, count: 9).compactMap {
        $0.fees.maker.rebate(
          for: $0.takerSide.opposite, priceTicks: $0.priceTicks, quantityLots: $0.quantityLots, in: listing.instrument)
      }
      #expect(try !rebates.isEmpty && Set(store.reader.balances()) == Set(balances))
      #expect(try store.lines("amount asset", "rebates_readable") == rebates.map { "\($0.amount) \($0.asset)" })
      compared += 1
    }
  }

  @Test func termsFollowTheirChangesAndTravel() throws {
    var market = Market()
    let rebate = TermChange.set(try FeeRate(signedDecimal: "-0.0001"))
    // The book rejects it, and adopts rules 4 all the same.
    market.apply(.account(AccountChange(account: AccountID(6), takerFee: rebate)))
    let dot = market.apply(
      .instrument(Instrument(symbol: Symbol("A")!, tick: Increment(mantissa: 1, scale: 2)!, lot: .one)))
    var change = InstrumentChange(instrument: dot)
    change.terms.priceStepTicks = 50
    change.terms.setBands(width: try Multiplier(decimal: "0.05"))
    market.apply(.change(change))
    change = InstrumentChange(instrument: dot)
    change.terms[.fillAskUp] = .remove
    market.apply(.change(change))
    let other = market.apply(.instrument(Instrument(symbol: Symbol("B")!, tick: .one, lot: .one)))
    market.apply(.change(InstrumentChange(instrument: other, status: .postOnly)))
    market.apply(.account(AccountChange(account: AccountID(.max), makerFee: rebate, openOrdersMax: .set(.max))))
    market.apply(.account(AccountChange(account: AccountID(7), takerFee: .set(.zero), openOrdersMax: .set(5))))
    market.apply(.order(Order(instrument: dot, account: AccountID(7), side: .buy, priceTicks: 50, quantityLots: 1)))
    market.apply(.account(AccountChange(account: AccountID(7), isFrozen: true, openOrdersMax: .remove)))
    let (listings, since) = (market.engine.listings, market.engine.quotasSince)
    func check(_ store: Store) throws {
      #expect(try store.reader.listings() == listings && store.reader.quotasSince() == since)
      #expect(try store.lines("status", "instruments_readable") == ["trading", "post-only"])
      #expect(
        try store.lines("account frozen maker_fee taker_fee open_orders_max", "account_terms_readable") == [
          "\(UInt64.max) no -0.0001 - \(UInt64.max)", "7 yes - 0 -",
        ])
      let columns = "symbol price_step quantity_step limit_bid_up fill_ask_down fill_ask_up"
      #expect(try store.lines(columns, "instrument_terms_readable") == ["A 0.50 1 1.05 0.95 -", "B 1 1 - - -"])
    }
    let directory = try TemporaryDirectory()
    let (store, seeded) = (try directory.open(), try TemporaryDirectory().open())
    try store.history.writeHistory(market.whole)
    #expect(try store.lines("status reason changed_by", "orders_readable") == ["cancelled frozen 0-10"])
    #expect(try store.lines("kind account reason", "rejections_readable") == ["change 6 invalidTerms"])
    try directory.tamper("UPDATE account_terms SET frozen = 0; DELETE FROM instrument_terms")
    #expect(try store.history.restoreChangedRows() == 3)
    try check(store)
    let base = LogBase(head: Head(sequence: 10, hash: .zero), stamp: Stamp(milliseconds: 10_000))
    try seeded.history.resumeHistory(
      from: HistorySeed(bases: [base], counts: store.reader.counts(), book: market.engine))
    try check(seeded)
    store.close()
    _ = try Salvager.salvage(directory: directory.path, identity: .ours) { _, _ in }
    try check(directory.open())
  }

  @Test func everyReadHasTheFeesAndTheQuoteValue() throws {
    let market = try Self.market()
    let store = try TemporaryDirectory().open()
    try store.history.writeHistory(market.whole)
    let (instrument, taker) = (Dot("0-1")!, Dot("0-7")!)
    var fills = try store.reader.fills(from: 1, count: 9) + store.reader.fills(of: taker)
    fills += try store.reader.fills(of: instrument, 1...9, count: 9, fromEnd: true)
    fills += try store.reader.fills(of: AccountID(8), in: instrument, 1...9, count: 9, fromEnd: false).map(\.fill)
    fills += try store.reader.ownedFills(of: taker).map(\.fill)
    try store.reader.forEachFill(after: 0) { fills.append($0.fill) }
    let fees = FillFees(maker: FeeRate(billionths: 1_000_000)!, taker: FeeRate(billionths: 2_000_000)!)
    #expect(fills.map(\.fees) == Array(repeating: fees, count: 6))
    #expect(try store.reader.order(taker)?.order.quoteValue == 100_000_000)
    let listings = market.engine.listings
    #expect(try store.reader.listings() == listings)
  }

  @Test func theRowsDoNotDependOnTheRuns() throws {
    let market = try Self.market()
    let (one, other) = (try TemporaryDirectory().open(), try TemporaryDirectory().open())
    try one.history.writeHistory(market.whole)
    for run in market.runs { try other.history.writeHistory(run) }
    #expect(try one.historyDump() == other.historyDump())
  }

  @Test func aSnapshotGivesAllBalancesAndTransfers() throws {
    let market = try Self.market()
    let (whole, seeded) = (try TemporaryDirectory().open(), try TemporaryDirectory().open())
    try whole.history.writeHistory(market.whole)
    let base = LogBase(head: Head(sequence: 14, hash: .zero), stamp: Stamp(milliseconds: 14_000))
    try seeded.history.resumeHistory(
      from: HistorySeed(bases: [base], counts: whole.reader.counts(), book: market.engine))
    for view in ["balances", "transfers", "instruments"] {
      let sql = "SELECT * FROM \(view)_readable"
      #expect(try seeded.file.database.texts(sql) == whole.file.database.texts(sql))
    }
    #expect(try seeded.lines("id time status", "cancel_afters_readable") == ["0-14 - waiting"])
  }

  @Test func changesByOtherProgramsAreUndone() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    try store.history.writeHistory(Self.market().whole)
    let before = try store.historyDump()
    let deletions = DerivedTable.ofMoney.map { "DELETE FROM \($0.name);" }.joined()
    for sql in [deletions, "UPDATE balances SET free = '5', name = name || '0'; UPDATE transfers SET amount = 'x'"] {
      try directory.tamper(sql)
      #expect(try store.history.restoreChangedRows() > 0)
      #expect(try store.historyDump() == before)
    }
  }

  @Test(arguments: [(FileMark.version6, "14"), (.version7, "15"), (.version8, "16")])
  func aMarkOutlivesJournalAndSalvage(mark: FileMark, version: String) throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    try store.history.writeHistory(Self.market().whole)
    let before = try store.historyDump()
    try store.log.raiseMark(to: mark)
    try store.log.raiseMark(to: .money)
    _ = try store.log.beginJournal(reserves: false)
    #expect(try store.file.database.setting("user_version") == version)
    try store.log.endJournal()
    #expect(try store.file.database.setting("user_version") == version)
    store.close()
    _ = try Salvager.salvage(directory: directory.path, identity: .ours) { _, _ in }
    let salvaged = try directory.open()
    #expect(try salvaged.file.database.setting("user_version") == version)
    #expect(try salvaged.historyDump() == before)
  }
}
