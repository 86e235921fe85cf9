import EventLog
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Captures
@testable import Inspect
@testable import ReadModel
@testable import Server
@testable import Storage

/// The read model and the history tables track random protective orders and order lists correctly, wherever runs and
/// snapshots divide their entries.
@Suite(.takesTurns, .endsIfItHangs) struct ListHistoryTests {
  private static let accounts = (1...4).map { AccountID($0) }

  private func allLists(_ store: Store, of account: AccountID) throws -> [ListState] {
    let dots = try store.file.database.rows("SELECT dot FROM order_lists ORDER BY stamp") { try $0.dot(0, "dot") }
    return try dots.compactMap { try store.reader.list($0) }.filter { $0.account == account }
  }

  /// Continues until a list lacks its last entry, and a stop tracks.
  private func runIntoList(_ flow: inout CommandFlow, _ take: (AppliedRun) throws -> Void) throws {
    try take(flow.run(600))
    while flow.pendingOrders.count < 2 || !flow.openOrders.contains(where: \.isTracking) { try take(flow.run(1)) }
  }

  @Test(arguments: [201, 202, 203, 301, 401, 402] as [UInt64])
  func tablesHaveTheLocksAndOrdersOfTheBook(seed: UInt64) throws {
    let (stepwise, atOnce) = (try HistoryTables(), try HistoryTables())
    var flow = CommandFlow(seed: seed)
    var runs: [AppliedRun] = []
    for round in 0..<200 {
      runs.append(flow.run(1 + round % 9))
      try stepwise.store.history.writeHistory(runs[round])
      let (balances, expected) = (Set(try stepwise.store.reader.balances()), Set(flow.balances))
      try #require(balances == expected, "round \(round)")
      let rows = try stepwise.store.reader.openOrders().filter { $0.status != .pending }.sorted { $0.dot < $1.dot }
      let tabled = rows.map { ComparedOrder(RestingOrder($0), quantityLots: $0.order.quantityLots) }
      let book = flow.openOrders.sorted { $0.dot < $1.dot }
      try #require(book.map(\.dot) == rows.map(\.dot), "round \(round)")
      try #require(zip(book, tabled).map { ComparedOrder($0, asTabled: $1) } == tabled, "round \(round)")
    }
    try atOnce.store.history.writeHistory(runs, atMost: .max)
    #expect(try stepwise.rows() == atOnce.rows())
    let kinds = try stepwise.store.file.database.integer("SELECT count(DISTINCT kind) FROM order_lists")
    #expect(kinds == 3)
  }

  @Test(arguments: [101, 102] as [UInt64]) func aSnapshotMayFallBetweenTheEntriesOfAList(seed: UInt64) throws {
    let (whole, readModel) = (try HistoryTables(), ReadModelState())
    var flow = CommandFlow(seed: seed)
    try runIntoList(&flow) { run in
      try whole.store.history.writeHistory(run)
      _ = readModel.apply(run)
    }
    let (joined, open, pending) = (try HistoryTables(joining: flow, whole), flow.openOrders, flow.pendingOrders)
    let fromBook = ReadModelState(
      position: readModel.position, entries: readModel.entries, fills: readModel.fills,
      instruments: [(CommandFlow.instrument, Instrument(symbol: TestCluster.symbol))],
      open: open.map { OrderState($0, at: readModel.position.stamp) } + pending, lists: ListState.all(of: open),
      beginning: TradeMark(number: readModel.fills, stamp: readModel.position.stamp))
    let copies = [
      fromBook, try ReadModelState(bytes: readModel.bytes),
      try ReadModelState(history: whole.store.reader, beginning: nil),
    ]
    #expect(Self.accounts.allSatisfy { readModel.openOrders(of: $0).allSatisfy { $0.state.status != .pending } })

    let run = flow.run(20)
    for tables in [whole, joined] { try tables.store.history.writeHistory(run) }
    for state in copies + [readModel] { _ = state.apply(run) }
    for order in pending {
      let row = try #require(try whole.store.reader.order(order.dot))
      #expect(try row.status != .pending && joined.store.reader.order(order.dot) == row)
      #expect(copies.allSatisfy { $0.order(order.dot)?.state == row && $0.list(row.list) == readModel.list(row.list) })
    }
    for account in Self.accounts {
      let lists = readModel.openLists(of: account)
      #expect(try lists == allLists(whole.store, of: account).filter { !$0.isDone }.sorted { $0.dot < $1.dot })
      let seeded = fromBook.openLists(of: account)
      #expect(seeded.map(\.dot) == lists.map(\.dot) && seeded.map(\.clientID) == lists.map(\.clientID))
    }

    let step = try joined.fetch(from: whole)
    try #require(step == .done)
    let later = flow.run(300)
    for tables in [whole, joined] { try tables.store.history.writeHistory(later) }
    #expect(try joined.rows() == whole.rows())
    let exported = try whole.export(.orders, addsProtection: true).lines
    #expect(try exported.count > 400 && joined.export(.orders, addsProtection: true).lines == exported)
    #expect(try zip(exported, whole.export(.orders).lines).allSatisfy { $0.hasPrefix($1 + ",") })
  }

  @Test func aSnapshotMayHaveAQueuedOrderThatHasBegunToTrade() throws {
    let whole = try HistoryTables()
    var flow = CommandFlow(seed: 401)
    var runs = [flow.run(100)]
    while !flow.openOrders.contains(where: { $0.isQueued && $0.filledLots > 0 }) { runs.append(flow.run(1)) }
    try whole.store.history.writeHistory(runs, atMost: .max)
    let joined = try HistoryTables(joining: flow, whole)
    let later = flow.run(50)
    for tables in [whole, joined] { try tables.store.history.writeHistory(later) }
    let step = try joined.fetch(from: whole)
    #expect(try step == .done && joined.rows() == whole.rows())
  }

  /// However far the history tables are behind, with and without their index.
  @Test(arguments: [101, 102] as [UInt64]) func pastListsAreWholeOrRefused(seed: UInt64) throws {
    let (tables, readModel) = (try HistoryTables(), ReadModelState())
    if seed == 101 { try tables.store.file.database.run("DELETE FROM index_state") }
    var flow = CommandFlow(seed: seed)
    var generator = SeededGenerator(seed: seed)
    readModel.bounds.endedOrders = 150
    readModel.follow(AccountID(1))
    let reader = HistoryReader(store: tables.store.reader, beginning: nil)
    var (answered, refused) = (0, 0)
    for lag in [300, 20, 100, 600, 3, 40, 7] {
      let run = flow.run(lag)
      _ = readModel.apply(run)
      let queries = try (0..<20).map { _ -> (AccountID, HistoryWindow, [ListState]?) in
        let (account, count) = (Self.accounts[generator.pick(0...3)], generator.pick(1...12))
        let time = readModel.position.stamp.milliseconds - generator.below(15_000)
        let window = [
          HistoryWindow(count: count), HistoryWindow(until: time, count: count),
          HistoryWindow(since: time, count: count), HistoryWindow(first: generator.below(300 << 16) + 1, count: count),
        ][generator.pick(0...3)]
        let recent = RecentRows(
          rows: readModel.lists(of: account, changedAfter: tables.store.reader.counts().entries),
          entriesForgotten: readModel.entriesForgotten(of: account))
        do { return (account, window, try reader.lists(of: account, window, recent)) } catch HistoryGap.behind {
          return (account, window, nil)
        }
      }
      try tables.store.history.writeHistory(run)
      for (account, window, early) in queries {
        var truth = try allLists(tables.store, of: account).filter {
          (window.since...window.until).contains($0.stamp.milliseconds) && $0.dot.orderNumber >= window.first
        }
        if window.first > 0 { truth.sort { $0.dot.orderNumber < $1.dot.orderNumber } }
        truth = Array(window.isFromEnd ? truth.suffix(window.count) : truth.prefix(window.count))
        if early == nil { refused += 1 } else if !truth.isEmpty { answered += 1 }
        #expect(early ?? truth == truth, "\(window), \(lag) behind")
      }
      let placed = try tables.store.reader.orders("ORDER BY stamp LIMIT ?1", max: .max).filter {
        $0.order.account == AccountID(2) && $0.status != .pending && $0.rejectCause != .repeated
      }
      let found = try tables.store.reader.orders(
        of: AccountID(2), in: CommandFlow.instrument, Stamp.zero...Stamp(.max), from: 0, byNumber: false, count: .max,
        fromEnd: false)
      #expect(found == placed)
    }
    #expect(answered > 40 && refused > 5)
  }

  @Test(arguments: ["list", "role", "account"]) func fetchedRowsMustFitTheirOrder(column: String) throws {
    let whole = try HistoryTables()
    var flow = CommandFlow(seed: 101)
    try whole.store.history.writeHistory(flow.run(300))
    let joined = try HistoryTables(joining: flow, whole)
    let (own, protection) = (DerivedTable.orders.columns.count + 1, DerivedTable.protection)
    let index =
      own + (column == "account" ? protection.columns.count + 1 : 0)
      + (column == "account" ? DerivedTable.lists : protection).place(of: column)
    let step = try joined.fetch(from: whole) { request, page in
      guard request.part == .orders, let row = page.rows.firstIndex(where: { $0.count > index }) else { return }
      page.rows[row][index] = .integer(77)
    }
    guard case .rejected = step else { return #expect(Bool(false), "\(step)") }
    #expect(try joined.fetch(from: whole) == .done && joined.rows() == whole.rows())
  }
}
