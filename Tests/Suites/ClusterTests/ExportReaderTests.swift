import EventLog
import Foundation
import Primitives
import TestSupport
import Testing

@testable import Exporting
@testable import OrderBook
@testable import Server
@testable import Storage

/// Exports from history tables that a real engine has filled.
@Suite(.takesTurns) struct ExportReaderTests {
  /// Applies commands as if two origins had written them, often with the same timestamp.
  private struct Market: ~Copyable {
    var engine = MatchingEngine()
    var runs: [AppliedRun] = []
    var bases = [UInt64](repeating: 0, count: 2)
    var stamp = Stamp(milliseconds: 1_700_000_000_000)
    var instrument = Dot.none
    /// The ended orders, in the order in which an export must give them.
    var ended: [Dot] = []
    private var states: [Dot: OrderState] = [:]

    init() {
      let funding = Funding(
        base: btc, quote: usd, makerFee: FeeRate(billionths: 1_000_000)!, takerFee: FeeRate(billionths: 2_000_000)!)
      let (tick, lot) = (Increment(mantissa: 1, scale: 2)!, Increment(mantissa: 1, scale: 4)!)
      instrument = apply(.instrument(Instrument(symbol: TestCluster.symbol, tick: tick, lot: lot, funding: funding)))
      apply(.transfer(Transfer(.deposit, 1_000_000, of: 1, id: "=1+\"a\",\u{1b}")))
      apply(.transfer(Transfer(.deposit, 1_000, btc, of: 2, id: "2")))
    }

    @discardableResult mutating func apply(_ command: EngineCommand) -> Dot {
      let origin = runs.count % 2
      if origin == 0 { stamp = Stamp(milliseconds: stamp.milliseconds + 250) }
      bases[origin] += 1
      let dot = Dot(origin: OriginIndex(UInt32(origin)), sequence: bases[origin])
      var tape = EventTape()
      engine.apply(command, at: dot, stamp: stamp, into: &tape)
      var run = AppliedRun()
      run.append(dot: dot, entry: Entry(stamp: stamp, payload: .command(command)), events: tape.all)
      runs.append(run)
      if case .order(let order) = command { states[dot] = OrderState(order, dot, stamp) }
      for event in run.events(at: 0) {
        for case let order? in [event.subjects.first, event.subjects.second] {
          states[order]?.apply(event, by: OrderState.Cause(entry: dot, stamp: stamp))
        }
      }
      ended += states.values.filter(\.status.isTerminal).map(\.dot).sorted()
      states = states.filter { !$0.value.status.isTerminal }
      return dot
    }

    mutating func place(_ side: Side, _ ticks: Int64, _ lots: Int64) {
      let account = AccountID(side == .buy ? 1 : 2)
      apply(.order(Order(instrument: instrument, account: account, side: side, priceTicks: ticks, quantityLots: lots)))
    }

    /// - Parameter count: even, so that the last stamp is complete.
    mutating func trade(_ count: Int, _ generator: inout SeededGenerator) {
      for _ in 0..<count {
        switch generator.below(20) {
        case 0: apply(.cancelAll(CancelAll(account: AccountID(1 + generator.below(2)))))
        case 1, 2: apply(.transfer(Transfer(.payment(to: AccountID(3)), 1, of: 1, id: "p\(runs.count)")))
        case let number:
          place(number % 2 == 0 ? .buy : .sell, 9_995 + Int64(generator.below(10)), 1 + Int64(generator.below(900)))
        }
      }
    }
  }

  private final class Tables {
    let folder: TemporaryDirectory
    let store: Store
    var lineage = ExportLineage(nil)
    var releasedThrough = Stamp(.max)
    /// Of the last call of `read`.
    var warning = ""

    init(_ runs: some Sequence<AppliedRun>) throws {
      folder = try TemporaryDirectory()
      store = try Store.open(directory: folder.path, identity: StoreIdentity(cluster: .zero, node: NodeID(.zero)))
      for run in runs { try store.history.writeHistory(run) }
    }

    /// Asks until there are no further rows, in small steps, and moves the query on.
    /// - Returns: the lines, and the last answer.
    func read(_ query: inout ExportQuery) throws -> (lines: [String], last: ExportAnswer) {
      var reader = ExportReader(lineage, releasedThrough: releasedThrough, final: (0, .zero))
      (reader.rowsMax, reader.stepsMax) = (7, 11)
      var lines: [String] = []
      warning = ""
      while true {
        let asked = try ExportQuery(bytes: query.bytes)
        let answer = try ExportAnswer(
          bytes: store.reader.withTables { try reader.answer(asked, from: store.reader) }.bytes)
        if case .searching(let mark) = answer {
          query.mark = mark
          continue
        }
        guard case .page(let page) = answer else { return (lines, answer) }
        warning += page.omission
        lines += page.text.split(separator: "\n").map(String.init)
        (query.after, query.mark) = (page.last, page.mark)
        if !page.hasMore { return (lines, answer) }
      }
    }

    func read(
      _ table: ExportTable, _ format: ExportFormat = .csv, after: String = "0"
    ) throws -> (lines: [String], last: ExportAnswer) {
      var query = ExportQuery(table, format, after: try #require(ExportCursor(after)))
      return try read(&query)
    }
  }

  private static func runs(seed: UInt64) -> (runs: [AppliedRun], ended: [Dot]) {
    var market = Market()
    var generator = SeededGenerator(seed: seed)
    market.trade(121, &generator)
    return (market.runs, market.ended)
  }

  @Test func aRebateIsANegativeFeeInItsOwnAsset() throws {
    var market = Market()
    market.apply(.account(AccountChange(account: AccountID(2), makerFee: .set(try FeeRate(signedDecimal: "-0.0005")))))
    market.place(.sell, 10_000, 10_000)
    market.place(.buy, 10_000, 10_000)
    let line = try #require(try Tables(market.runs).read(.fills).lines.first)
    #expect(line.hasSuffix(",2,-0.0005,BTC,1-3,1,0.002,BTC"))
  }

  @Test func rowsAreExactAndTextStaysText() throws {
    var market = Market()
    market.place(.sell, 10_000, 15_000)
    market.place(.buy, 10_050, 10_000)
    let tables = try Tables(market.runs)
    #expect(
      try tables.read(.fills).lines == [
        "1,1,2023-11-14T22:13:20.750Z,BTC-USD,100.00,1.0000,100.000000,BTC,USD,buy,1-2,2,0.1,USD,0-3,1,0.002,BTC"
      ])
    #expect(
      try tables.read(.orders).lines == [
        "1,1,2023-11-14T22:13:20.750Z,0-3,,,1,BTC-USD,buy,limit,gtc,100.50,,1.0000,,,,false,none,"
          + "2023-11-14T22:13:20.750Z,,1.0000,filled,"
      ])
    #expect(
      try tables.read(.transfers).lines.first
        == #"1,1,2023-11-14T22:13:20.250Z,1-1,"'=1+""a"",\u001b",deposit,,1,USD,1000000,done,"#)
    #expect(
      try tables.read(.transfers, .jsonl).lines.first
        == #"{"number":1,"cursor":"1","time":"2023-11-14T22:13:20.250Z","entry":"1-1","id":"=1+\"a\",\u001b","#
        + #""type":"deposit","from_account":null,"to_account":1,"asset":"USD","amount":"1000000","status":"done","#
        + #""reason":null}"#)
  }

  @Test(arguments: [ExportTable.fills, .orders, .transfers])
  func everyCursorResumesAndFollowingGivesTheSameRows(table: ExportTable) throws {
    let (runs, ended) = Self.runs(seed: UInt64(table.rawValue))
    let growing = try Tables([])
    var query = ExportQuery(table, .csv, after: ExportCursor(number: 0))
    var followed: [String] = []
    for run in runs {
      try growing.store.history.writeHistory(run)
      followed += try growing.read(&query).lines
    }
    let all = try growing.read(table).lines
    #expect(all.count > 7 && followed == all)
    #expect(all.map { String($0.prefix { $0 != "," }) } == all.indices.map { "\($0 + 1)" })
    if table == .orders { #expect(all.map { String($0.split(separator: ",")[3]) } == ended.map(\.description)) }
    for after in stride(from: all.count, through: 0, by: -3) {
      #expect(try growing.read(table, after: "\(after)").lines == Array(all.dropFirst(after)))
    }
    #expect(try growing.read(table, after: "\(all.count + 1)").last == .beyond(rows: UInt64(all.count)))
    // As a file of an earlier version.
    try growing.store.file.database.execute("DROP INDEX orders_by_end; DROP INDEX transfers_by_stamp")
    #expect(try growing.read(table, after: "2").lines == Array(all.dropFirst(2)))
  }

  @Test(arguments: [ExportTable.fills, .orders]) func tablesWithoutOldRowsNumberTheOthersAlike(
    table: ExportTable
  ) throws {
    let (runs, _) = Self.runs(seed: 6)
    let (old, stamp) = (try Tables(runs.prefix(62)), runs[60].items[0].entry.stamp)
    let (tables, lacking, fills) = (try Tables(runs), try old.read(table).lines.count, old.store.reader.counts().fills)
    let all = try tables.read(table).lines
    // Some older rows are still there, as while they are being dropped.
    try tables.store.file.database.execute(
      """
      DELETE FROM fills WHERE number <= \(fills) AND number % 2 = 0;
      DELETE FROM orders WHERE status > 2 AND changed_stamp <= \(stamp.value) AND dot % 2 = 0;
      INSERT OR REPLACE INTO history_start (id, fills, stamp) VALUES (1, \(fills), \(stamp.value))
      """)
    for after in [0, lacking - 1] {
      #expect(try tables.read(table, after: "\(after)").last == .begins(after: .init(number: UInt64(lacking)), stamp))
    }
    #expect(try tables.read(table, after: "\(lacking)").lines == Array(all.dropFirst(lacking)))
  }

  @Test func anOrderFromASnapshotLeavesOnlyIfAskedFor() throws {
    let (runs, ended) = Self.runs(seed: 7)
    let tables = try Tables(runs)
    try tables.store.file.database.run("UPDATE orders SET stamp = 0 WHERE dot = ?", [ended[9]])
    var query = ExportQuery(.orders, .csv, after: ExportCursor(number: 0))
    let (before, last) = try tables.read(&query)
    #expect(before.count == 9 && last == .incomplete(ended[9]))
    query.allowsIncomplete = true
    #expect(try tables.read(&query).lines.count == ended.count - 9)
  }

  @Test func heldRowsKeepThePageIncomplete() throws {
    let (runs, _) = Self.runs(seed: 4)
    let tables = try Tables(runs)
    tables.releasedThrough = runs[60].items[0].entry.stamp
    var query = ExportQuery(.fills, .csv, after: ExportCursor(number: 0))
    let (early, last) = try tables.read(&query)
    #expect(try early == Tables(runs.prefix(62)).read(.fills).lines)
    guard case .page(let page) = last else { throw CodecError.invalid(field: "page") }
    #expect(page.completeThrough < tables.store.reader.historyPosition.stamp)
    tables.releasedThrough = Stamp(.max)
    #expect(try early + tables.read(&query).lines == tables.read(.fills).lines)
  }

  @Test(arguments: [ExportTable.fills, .orders, .transfers])
  func cursorsOfALostHistoryAreRefused(table: ExportTable) throws {
    let (runs, _) = Self.runs(seed: 5)
    let kept = try Tables(runs.prefix(62)).read(table).lines
    let (tables, stamp) = (try Tables(runs), runs[60].items[0].entry.stamp)
    tables.lineage = ExportLineage(restores: [(stamp, "9f3c01ab")])
    let (all, next) = (try tables.read(table).lines, kept.count + 1)
    #expect(all.starts(with: kept) && all[kept.count].hasPrefix("\(next),\(next)@9f3c01ab,"))
    #expect(try tables.read(table, after: "\(kept.count)").lines == Array(all.dropFirst(kept.count)))
    #expect(try tables.read(table, after: "\(next)@9f3c01ab").lines == Array(all.dropFirst(next)))
    #expect(try tables.read(table, after: "\(next)").last == .diverged(stamp))
    #expect(try tables.read(table, after: "9999").last == .diverged(stamp))
    #expect(try tables.read(table, after: "9999@9f3c01ab").last == .beyond(rows: UInt64(all.count)))
    #expect(try tables.read(table, after: "\(next)@11111111").last == .diverged(nil))
  }

  @Test(arguments: [ExportTable.fills, .orders, .transfers])
  func rowsNameTheirClusterFromTheNewRulesOn(table: ExportTable) throws {
    let (runs, _) = Self.runs(seed: 5)
    let (tables, stamp) = (try Tables(runs), runs[60].items[0].entry.stamp)
    let old = try Tables(runs.prefix(62)).read(table).lines
    try tables.store.file.write { try tables.store.history.insert(quotasSince: stamp) }
    let (all, next) = (try tables.read(table).lines, old.count + 1)
    #expect(all.starts(with: old) && all[old.count].hasPrefix("\(next),\(next)@00000000,"))
    #expect(try tables.read(table, after: "\(old.count)").lines == Array(all.dropFirst(old.count)))
    for cursor in ["\(next)", "\(next)@00000000"] {
      #expect(try tables.read(table, after: cursor).lines == Array(all.dropFirst(next)))
    }
    for number in [1, next, 9_999] {
      #expect(try tables.read(table, after: "\(number)@9f3c01ab").last == .diverged(nil))
    }

    let restored = runs[runs.count - 1].items[0].entry.stamp
    tables.lineage = ExportLineage(restores: [(restored, "9f3c01ab")])
    #expect(try tables.read(table, after: "\(next)@00000000").lines.count == all.count - next)
    #expect(try tables.read(table, after: "9999@00000000").last == .diverged(restored))
  }

  // MARK: Set-backs

  /// The tables of a history, and those of a cluster that has lost its second half and then made more rows than that.
  private struct SetBack {
    let lost: Tables
    let current: Tables
    /// The rows up to here are in both.
    let shared: Tables
    let since: Stamp

    /// - Parameter upgrade: the number of steps of the first half that come before the upgrade to these rules.
    init(_ rules: BookRules, after upgrade: Int = 0) throws {
      func history(seed: UInt64, rounds: Int) -> [AppliedRun] {
        var market = Market()
        var generator = SeededGenerator(seed: 8)
        market.apply(.adoptRules(.shares))
        market.trade(upgrade, &generator)
        market.apply(.adoptRules(rules))
        market.trade(61 - upgrade, &generator)
        for _ in 0..<2 { market.apply(.account(AccountChange(account: AccountID(9), isFrozen: false))) }
        generator = SeededGenerator(seed: seed)
        market.stamp = Stamp(milliseconds: market.stamp.milliseconds + seed * 60_000)
        for _ in 0..<rounds {
          market.trade(40, &generator)
          for _ in 0..<2 { market.apply(.account(AccountChange(account: AccountID(9), isFrozen: false))) }
        }
        return market.runs
      }
      let common = history(seed: 0, rounds: 0)
      (shared, since) = (try Tables(common), common[common.count - 1].items[0].entry.stamp)
      (lost, current) = try (Tables(history(seed: 1, rounds: 1)), Tables(history(seed: 2, rounds: 5)))
    }
  }

  private static func cursor(_ line: String) -> String { String(line.split(separator: ",")[1]) }

  @Test(arguments: ExportTable.allCases) func aSetBackRefusesTheCursorsOfLostRowsAndNoOthers(table: ExportTable) throws
  {
    let histories = try SetBack(.newest)
    let (tables, since) = (histories.current, histories.since)
    let (old, all) = try (histories.lost.read(table).lines, tables.read(table).lines)
    let kept = try histories.shared.read(table).lines.count
    try #require(0 < kept && kept < old.count && old.count < all.count)
    // No survivor has shown the loss yet.
    for line in old[kept...] { #expect(try tables.read(table, after: Self.cursor(line)).last == .diverged(nil)) }

    tables.lineage.setBacks = [since]
    for cursor in old[kept...].map(Self.cursor) + ["\(kept + 1)", "\(kept + 1)@00000000"] {
      let (lines, last) = try tables.read(table, after: cursor)
      #expect(lines.isEmpty && last == .diverged(since), "\(cursor)")
    }
    for number in [kept, kept + 1, all.count] {
      #expect(try tables.read(table, after: Self.cursor(all[number - 1])).lines == Array(all[number...]))
      #expect(tables.warning.isEmpty)
    }
    #expect(try tables.read(table, after: Self.cursor(old[kept - 1])).lines == Array(all[kept...]))
  }

  @Test(arguments: ExportTable.allCases, [BookRules.shares, .newest])
  func aRunningExportNoticesASetBack(table: ExportTable, rules: BookRules) throws {
    let histories = try SetBack(rules)
    var query = ExportQuery(table, .csv, after: ExportCursor(number: 0))
    let old = try histories.lost.read(&query).lines
    // A node that is only behind refuses nothing.
    var asked = query
    if case .diverged = try histories.shared.read(&asked).last { Issue.record("the node is only behind") }
    let (lines, last) = try histories.current.read(&query)
    #expect(lines.isEmpty && last == .diverged(nil))
    try #require(histories.current.read(table).lines.count > old.count)
  }

  @Test(arguments: ExportTable.allCases) func cursorsWithoutAChecksumAreWarnedOfAfterASetBack(table: ExportTable) throws
  {
    let histories = try SetBack(.shares)
    let tables = histories.current
    tables.lineage.setBacks = [histories.since]
    let (all, kept) = try (tables.read(table).lines, histories.shared.read(table).lines.count)
    for number in [kept, kept + 1] {
      #expect(try tables.read(table, after: "\(number)@00000000").lines == Array(all[number...]))
      #expect(tables.warning.contains("set back") == (number > kept))
    }
  }

  @Test(arguments: [ExportTable.fills, .orders, .transfers])
  func anUpgradeChangesNoRowAndKeepsReleasedCursors(table: ExportTable) throws {
    let tables = try SetBack(.newest, after: 40).current
    let (all, released) = try (tables.read(table).lines, SetBack(.shares, after: 40).current.read(table).lines)
    let older = zip(all, released).prefix { $0 == $1 }.count
    try #require(0 < older && older < all.count)
    #expect(all[older...].allSatisfy { !$0.contains("@00000000") })
    for number in [older, older + 1] {
      #expect(try tables.read(table, after: Self.cursor(released[number - 1])).lines == Array(all[number...]))
    }
  }

  @Test func aChecksumIsOfOneTableAndNeverChanges() throws {
    let tables = try SetBack(.newest).current
    let cursor = Self.cursor(try tables.read(.fills).lines[0])
    try tables.lineage.readUpgrades(from: tables.store.reader)
    let row = ExportMark(number: 7, stamp: 1 << 60, entry: 2, dot: 3)
    #expect(tables.lineage.cursor(of: row, in: .fills).description == "7@00098859")
    #expect(try tables.read(.orders, after: cursor).last == .diverged(nil))
  }

  @Test func theCursorOfAPrunedRowStillNamesItsCluster() throws {
    let histories = try SetBack(.newest)
    let (tables, count) = (histories.current, try histories.shared.read(.fills).lines.count)
    let all = try tables.read(.fills).lines
    try tables.store.file.database.execute(
      """
      DELETE FROM fills WHERE number <= \(count);
      INSERT OR REPLACE INTO history_start (id, fills, stamp) VALUES (1, \(count), \(histories.since.value))
      """)
    #expect(try tables.read(.fills, after: Self.cursor(all[count - 1])).lines == Array(all[count...]))
    #expect(try tables.read(.fills, after: "\(count)@9f3c01ab").last == .diverged(nil))
  }

  @Test func cursorsAreDigitsAndATag() {
    for text in ["", "-1", "+1", "1.0", "@9f3c01ab", "1@", "1@9F3C01AB", "1@9f3c", "9223372036854775808"] {
      #expect(ExportCursor(text) == nil, "\(text)")
    }
    for text in ["0", "9223372036854775807", "7@9f3c01ab"] { #expect(ExportCursor(text)?.description == text) }
  }
}
