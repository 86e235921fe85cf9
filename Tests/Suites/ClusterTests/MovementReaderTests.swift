import EventLog
import Formats
import Foundation
import Primitives
import Reports
import TestSupport
import Testing

@testable import OrderBook
@testable import ReadModel
@testable import RialtoClient
@testable import Server
@testable import Storage

/// Account statements from history tables that a real engine has filled.
@Suite(.takesTurns) struct MovementReaderTests {
  /// Four origins write in rotation with the same timestamp, so each millisecond has four entries.
  private final class Venue: @unchecked Sendable {
    let folder: TemporaryDirectory
    let store: Store
    var engine = MatchingEngine()
    var instruments: [Dot] = []
    var rowsMax = 3
    let sums = HistorySums()
    /// The movements that pages have held.
    var sent = 0
    private var entries: UInt64 = 0
    private var run = AppliedRun()

    /// Of the next entry.
    var milliseconds: UInt64 { 1_000 + entries / 4 }

    init(isIndexed: Bool = true) throws {
      folder = try TemporaryDirectory()
      store = try Store.open(directory: folder.path, identity: StoreIdentity(cluster: .zero, node: NodeID(.zero)))
      if !isIndexed { try store.file.database.run("DELETE FROM index_state") }
      apply(.adoptRules(.shares))
      apply(FundedFlow.rebate)
      for name in ["A", "B", "FREE"] {
        var instrument = Instrument(symbol: Symbol(name)!, tick: .one, lot: .one)
        if name != "FREE" { instrument.funding = Instrument.funded.funding }
        instruments.append(apply(.instrument(instrument)))
      }
    }

    @discardableResult func apply(_ command: EngineCommand) -> Dot {
      let dot = Dot(origin: OriginIndex(UInt32(entries % 4)), sequence: entries / 4 + 1)
      let stamp = Stamp(milliseconds: milliseconds)
      var tape = EventTape()
      engine.apply(command, at: dot, stamp: stamp, into: &tape)
      run.append(dot: dot, entry: Entry(stamp: stamp, payload: .command(command)), events: tape.all)
      entries += 1
      return dot
    }

    /// Stops when there are so many entries.
    func trade(until count: UInt64, seed: UInt64) {
      var flow = FundedFlow(generator: SeededGenerator(seed: seed << 32 | count), instruments: instruments)
      while entries < count {
        let account = AccountID(flow.generator.below(4))
        apply(flow.command(of: account))
      }
    }

    func ledger(of account: AccountID) throws -> LedgerTotals {
      if !run.items.isEmpty { try store.history.writeHistory(exchange(&run, with: AppliedRun())) }
      return LedgerTotals(
        point: LedgerPoint(key: engine.newestKey, entries: entries, fills: store.reader.counts().fills),
        finalThrough: Stamp(milliseconds: milliseconds), totals: .init(of: engine.balances(of: account)))
    }

    func statement(
      of account: AccountID, since: UInt64 = 0, until: UInt64? = nil, at earlier: LedgerTotals? = nil
    ) async throws -> AccountStatement {
      let now = try ledger(of: account)
      return try await AccountStatement(of: account, since: since, until: until) { (query) throws(ClientError) in
        do {
          return try self.answer(MoneyQuery(bytes: query.bytes), earlier ?? now)
        } catch {
          throw ClientError.protocolViolation("\(error)")
        }
      }
    }

    private func answer(_ query: MoneyQuery, _ ledger: LedgerTotals) throws -> MoneyAnswer {
      guard case .movements(let range) = query else { return .totals(ledger) }
      let reader = MovementReader(store: store.reader, range: range, rowsMax: rowsMax, sums: sums)
      let answer = try MoneyAnswer(bytes: store.reader.withTables(reader.answer).bytes)
      if case .movements(let page) = answer { sent += page.movements.count }
      return answer
    }
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>) func everyPeriodLeadsFromTheLedgerToTheLedger(
    seed: UInt64
  ) async throws {
    let venue = try Venue(isIndexed: seed % 2 == 0)
    var moments: [[LedgerTotals]] = []
    // The third one lies within a stamp, and the history tables then move on.
    for count: UInt64 in [200, 400, 502, 600] {
      venue.trade(until: count, seed: seed)
      moments.append(try FundedFlow.accounts.map(venue.ledger))
    }
    var kinds: Set<String> = []
    for (index, account) in FundedFlow.accounts.enumerated() {
      let part = try await venue.statement(of: account, since: 1_050, until: 1_100, at: moments[2][index])
      #expect(part.isVerified && part.opening.held == moments[0][index].totals)
      #expect(part.closing.held == moments[1][index].totals)
      let all = try await venue.statement(of: account).movements()
      #expect(try await part.movements() == all.filter { (1_050..<1_100).contains($0.stamp.milliseconds) })
      #expect(all.allSatisfy { $0.trade == nil || $0.otherAccount == nil })
      kinds.formUnion(all.map { "\($0.kind) \($0.isCredit)" })
    }
    #expect(kinds.count == 12, "\(kinds)")
  }

  @Test(arguments: [false, true]) func statementsOfAllPeriodsReadEachMovementOnlyAFewTimes(
    isBackwards: Bool
  ) async throws {
    let (venue, account) = (try Venue(isIndexed: false), AccountID(1))
    venue.trade(until: 4_000, seed: 1)
    let all = try await venue.statement(of: account).movements()
    venue.sent = 0
    let starts = Array(stride(from: UInt64(1_000), to: 2_000, by: 50))
    for since in isBackwards ? Array(starts.reversed()) : starts {
      let part = try await venue.statement(of: account, since: since, until: since + 50)
      #expect(try await part.movements() == all.filter { (since..<since + 50).contains($0.stamp.milliseconds) })
      #expect(part.isVerified)
    }
    // A period is read twice for its own statement, and its sums once before that and once after.
    #expect(all.count > 500 && venue.sent < 6 * all.count, "\(venue.sent) for \(all.count)")
  }

  @Test func sumsOfARowThatWasWrongDoNotOutliveIt() async throws {
    let (venue, account) = (try Venue(), AccountID(1))
    venue.trade(until: 400, seed: 1)
    let opening = try await venue.statement(of: account, since: 1_090).opening
    _ = try await venue.statement(of: account)
    let point = try venue.ledger(of: account).point
    var asked = MovementRange(account: account, after: MovementPosition(.zero), before: Stamp(.max), point: point)
    var wrong = MovementPage()
    asked.takesSums = true
    wrong.movements = [AccountStatement.Movement(.zero, .deposit, usd, Amount(units: 1), isCredit: true)]
    wrong.next = MovementPosition(Stamp(milliseconds: 1_050))
    _ = venue.sums.page(of: asked) { _ in wrong }
    #expect(venue.sums.page(of: asked) { _ in MovementPage() }.next == wrong.next)
    let statement = try await venue.statement(of: account, since: 1_090)
    #expect(statement.isVerified && statement.opening == opening)
    #expect(venue.sums.page(of: asked) { _ in MovementPage() }.next == nil)
  }

  @Test func aListedOrderReadsOnlyItsNewFills() throws {
    let venue = try Venue()
    let (market, reader) = (venue.instruments[2], HistoryReader(store: venue.store.reader, beginning: nil))
    let large = venue.apply(.limit(market, .sell, 7, 300, account: 1))
    for round in 1...3 {
      for _ in 0..<100 { venue.apply(.limit(market, .buy, 7, 1, account: 2)) }
      _ = try venue.ledger(of: .fees)
      let row = try #require(try venue.store.reader.order(large))
      let order = try reader.withSums(row)
      #expect(order.filledValue == UInt128(700 * round) && order.fillCount == UInt64(100 * round))
      // The next answer would be wrong if it read these rows.
      try venue.store.file.database.execute("UPDATE fills SET price = 8")
      #expect(try reader.withSums(row) == order)
    }
  }

  @Test func longRunsOfOwnAndOtherFillsTakeSeveralPages() async throws {
    let venue = try Venue(isIndexed: false)
    venue.rowsMax = 600
    for (account, count): (UInt64, Int64) in [(1, 400), (2, 10_100), (1, 9)] {
      for asset in [usd, btc] {
        venue.apply(.transfer(Transfer(.deposit, 99_999, asset, of: account, id: "\(asset)\(count)")))
      }
      venue.apply(.limit(venue.instruments[0], .sell, 1, count, account: account))
      for _ in 0..<count { venue.apply(.limit(venue.instruments[0], .buy, 1, 1, account: account)) }
    }
    for _ in 0..<4 { venue.apply(FundedFlow.rebate) }
    #expect(try await venue.statement(of: AccountID(1)).movements().count == 4 + 409 * 6)
  }

  @Test func aLostRowIsNoticedBeforeAndWhileTheStatementIsWritten() async throws {
    let venue = try Venue()
    venue.trade(until: 400, seed: 1)
    let begun = try await venue.statement(of: .fees)
    // A trade of account 0 with itself changes no balance, so the sums would not miss it.
    try venue.store.file.database.execute(
      """
      DELETE FROM fills WHERE number = (
        SELECT min(number) FROM fill_fees JOIN fills USING (number) JOIN orders ON dot = taker WHERE account <> 0)
      """)
    for since: UInt64 in [0, 1_099] {
      #expect(try await refusalCode { _ = try await venue.statement(of: .fees, since: since) } == .storage)
    }
    var text = ""
    let code = try await refusalCode {
      try await StatementText.write(begun, as: .csv) { text += String(decoding: $0, as: UTF8.self) }
    }
    #expect(code == .storage && text.contains(",opening,") && !text.contains(",closing,") && !text.contains(",end,"))
  }

  @Test func aSelfTradeAndAHostileIDInEachFormat() async throws {
    let venue = try Venue()
    let id = "=1,\"\u{1b}"
    venue.apply(.transfer(Transfer(.deposit, 100, of: 1, id: id)))
    venue.apply(.transfer(Transfer(.deposit, 1, btc, of: 2, id: "d")))
    venue.apply(.transfer(Transfer(.payment(to: AccountID(1)), 1, btc, of: 2, id: "p")))
    for side in [Side.sell, .buy] { venue.apply(.limit(venue.instruments[0], side, 100, 1)) }
    for amount: UInt128 in [101, 40] { venue.apply(.transfer(Transfer(.withdrawal, amount, of: 1, id: "w\(amount)"))) }
    let statement = try await venue.statement(of: AccountID(1), since: 1_000, until: 9_000)
    let expected = #"""
      time,account,type,asset,amount,balance,entry,id,other_account,trade,symbol
      0Z,1,start,,,,,,,,
      0Z,1,opening,BTC,,0,,,,,
      0Z,1,opening,USD,,0,,,,,
      1Z,1,deposit,USD,100,100,1-2,"'=1,""\u001b",,,
      1Z,1,payment,BTC,1,1,3-2,p,2,,
      2Z,1,buy,BTC,1,2,1-3,,,1,A
      2Z,1,buy,USD,-100,0,1-3,,,1,A
      2Z,1,fee,BTC,-0.02,1.98,1-3,,,1,A
      2Z,1,sell,USD,100,100,0-3,,,1,A
      2Z,1,sell,BTC,-1,0.98,0-3,,,1,A
      2Z,1,rebate,BTC,0.005,0.985,0-3,,,1,A
      2Z,1,withdrawal,USD,-40,60,3-3,w40,,,
      3Z,1,closing,BTC,,0.985,,,,,
      3Z,1,closing,USD,,60,,,,,
      3Z,1,end,,,,,,,,

      """#
    #expect(try await statement.text().replacing("1970-01-01T00:00:01.00", with: "") == expected)
    #expect(statement.caveats(askedUntil: 9_000).joined().hasSuffix("ends at 1970-01-01T00:00:01.003Z."))
    #expect(try await statement.text(.text).contains(#"id =1,"\u001b"#))
    let json = try await statement.text(.json).jsonLines().first
    #expect((json?["movements"] as? [[String: Any]])?.first?["id"] as? String == id)
  }

  @Test func timesAreReadExactlyOrRefused() {
    for text in ["1970-01-02", "1970-01-02T00:00", "1970-01-02 00:00:00", "1970-01-02T00:00:00.000Z"] {
      #expect(UTCTime(text)?.milliseconds == 86_400_000, "\(text)")
    }
    for text in ["", "2026-02-29", "1969-12-31", "2026-1-1", "2026-01-01T24:00", "2026-01-01T12:00+01", "yesterdays"] {
      #expect(UTCTime(text) == nil, "\(text)")
    }
  }
}
