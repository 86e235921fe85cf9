import EventLog
import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Exporting
@testable import Server
@testable import Storage

/// History tables that prune old rows, or fetch them from other tables, give the same answers as complete tables.
@Suite(.takesTurns, .endsIfItHangs) struct HistoryTablesTests {
  private typealias Tables = HistoryTables

  @Test func theSavedHashIsSHA256() throws {
    var generator = SeededGenerator(seed: 1)
    var (state, all) = (TradesHashState(), [UInt8]())
    for _ in 0..<400 {
      #expect(state.value == SHA256().hash(all), "\(all.count) bytes")
      let more = (0..<generator.below(generator.chance(1, of: 9) ? 200 : 4)).map { _ in UInt8(generator.below(256)) }
      all += more
      state.update(more)
      state = try TradesHashState(bytes: state.bytes)
    }
  }

  @Test(arguments: ([1, 2, 3, 101] as [UInt64]).inDebugOnly(1)) func prunedTablesKeepAllThatIsNewer(seed: UInt64) throws
  {
    let (whole, kept) = (try Tables(), try Tables())
    var flow = CommandFlow(seed: seed)
    var stamps: [Stamp] = []
    for round in 0..<6 {
      let run = flow.run(500)
      for tables in [whole, kept] { try tables.store.history.writeHistory(run) }
      stamps.append(flow.stamp)
      guard round >= 2 else { continue }
      let cutoff = stamps[round - 2]
      while try kept.prune(through: cutoff) {
        // After every step the history tables have all that they claim.
        let since = try kept.store.reader.historyBeginning()?.stamp ?? .zero
        if round == 3 { try #require(try kept.rows(after: since) == whole.rows(after: since)) }
      }
      try kept.restart()
      let beginning = try #require(try kept.store.reader.historyBeginning())
      #expect(try beginning == (whole.store.reader.mark(at: cutoff).fills, cutoff))
      #expect(try kept.rows() == whole.rows(after: cutoff))
      #expect(try kept.store.reader.tradesHash() == whole.store.reader.tradesHash())
    }
  }

  @Test func anOrderWhoseFirstFillsAreGoneSaysSo() throws {
    let (whole, kept) = (try Tables(), try Tables())
    var flow = CommandFlow(seed: 2)
    var lacking = 0
    for _ in 0..<30 {
      let run = flow.run(40)
      for tables in [whole, kept] { try tables.store.history.writeHistory(run) }
      while try kept.prune(through: Stamp(flow.stamp.value - 1)) {}
      for row in try kept.store.reader.openOrders() {
        let order = try HistoryReader(store: kept.store.reader, beginning: nil).withSums(row)
        guard try order != HistoryReader(store: whole.store.reader, beginning: nil).withSums(row) else { continue }
        lacking += 1
        #expect(order.lacksFills && order.state.stamp == row.stamp && AccountOrder(order, nil).filledValue == 0)
      }
    }
    #expect(lacking > 0)
  }

  /// Both sides continue to trade, and either may be ahead.
  @Test(arguments: Array((1...8).inDebugOnly(1)) + Array(101...104) as [UInt64]) func fetchedTablesAreTheSame(
    seed: UInt64
  ) throws {
    let whole = try Tables()
    var flow = CommandFlow(seed: seed)
    try whole.store.history.writeHistory(flow.run(1_200))
    let joined = try Tables(joining: flow, whole)
    let began = flow.stamp
    let (ahead, behind) = seed % 2 == 0 ? (whole, joined) : (joined, whole)
    var run = flow.run(15)
    try ahead.store.history.writeHistory(run)
    var pages = 0
    while try joined.store.reader.historyBeginning() != nil {
      let step = try joined.fetch(from: whole) { _, _ in
        #expect(try joined.store.reader.historyBeginning()?.stamp == began)
        pages += 1
        if pages == 4 { try joined.restart() }
        guard pages > 1 else { return }
        try behind.store.history.writeHistory(run)
        run = flow.run(15)
        try ahead.store.history.writeHistory(run)
      }
      try #require(step == .done || step == .tooEarly && pages < 50, "\(step)")
      try behind.store.history.writeHistory(run)
    }
    #expect(pages > 10)
    #expect(try joined.rows() == whole.rows())
    #expect(try joined.store.reader.tradesHash() == whole.store.reader.tradesHash())
    #expect(try !joined.store.reader.historyStart().lacksRows(since: .zero))
  }

  @Test func theRequestsForManyOpenOrdersFitIntoQueries() throws {
    let (whole, joined) = (try Tables(), try Tables())
    var run = AppliedRun()
    for index in 1...3_000 as ClosedRange<UInt64> {
      let dot = Dot(origin: OriginIndex(UInt32(index % 40)), sequence: index * index)
      let order = Order(
        instrument: CommandFlow.instrument, account: AccountID(1), side: .buy, priceTicks: 1, quantityLots: 1)
      let entry = Entry(stamp: Stamp(milliseconds: index), payload: .command(.order(order)))
      run.append(dot: dot, entry: entry, events: [.accepted(order: dot)])
    }
    for tables in [whole, joined] { try tables.store.history.writeHistory(run) }
    try joined.store.file.write {
      try joined.store.file.database.run("UPDATE orders SET stamp = 0")
      try joined.store.history.save(
        HistoryStart(mark: HistoryMark(stamp: Stamp(milliseconds: 3_000)), lacksStamps: true))
    }
    let step = try joined.fetch(from: whole) { request, _ in
      #expect(OlderHistoryQuery.rows(request).bytes.count <= ClientLimits.questionBytesMax)
    }
    #expect(try step == .done && joined.rows() == whole.rows())
  }

  @Test func aMemberThatDropsRowsMeanwhileGivesWhatItStillHas() throws {
    let (whole, kept) = (try Tables(), try Tables())
    var flow = CommandFlow(seed: 3)
    var stamps: [Stamp] = []
    for _ in 0..<4 {
      let run = flow.run(400)
      for tables in [whole, kept] { try tables.store.history.writeHistory(run) }
      stamps.append(flow.stamp)
    }
    let joined = try Tables(joining: flow, whole)
    let step = try joined.fetch(from: kept, since: stamps[0]) { request, _ in
      if request.part == .orders { while try kept.prune(through: stamps[1]) {} }
    }
    #expect(try step == .done && joined.store.reader.historyBeginning()?.stamp == stamps[1])
    #expect(try joined.rows(after: stamps[1]) == whole.rows(after: stamps[1]))

    #expect(try joined.store.reader.tradesHash().hash != whole.store.reader.tradesHash().hash)
    let hash = try #require(
      try kept.store.reader.tradesHash(continuing: nil, through: joined.store.reader.counts().fills - 5))
    #expect(try joined.store.history.adopt(hash))
    #expect(try joined.store.reader.tradesHash() == whole.store.reader.tradesHash())

    // That member has no more, but another one has.
    #expect(try joined.fetch(from: kept) != .done)
    #expect(try joined.fetch(from: whole) == .done && joined.rows() == whole.rows())
  }

  /// Tables that have returned through a snapshot twice, and where each of the four runs ends.
  private func returnTwice(seed: UInt64, _ whole: Tables, _ kept: Tables) throws -> (Tables, [Stamp]) {
    let archive = try Tables()
    var flow = CommandFlow(seed: seed)
    var stamps: [Stamp] = []
    for round in 0..<4 {
      let run = flow.run(300)
      for tables in [whole, kept] { try tables.store.history.writeHistory(run) }
      if round % 2 == 0 { try archive.store.history.writeHistory(run) } else { try archive.skip(to: flow, whole) }
      stamps.append(flow.stamp)
    }
    try archive.restart()
    return (archive, stamps)
  }

  @Test(arguments: [1, 2, 3, 101] as [UInt64]) func rowsFromBeforeASnapshotStay(seed: UInt64) throws {
    let (whole, kept) = (try Tables(), try Tables())
    let (archive, stamps) = try returnTwice(seed: seed, whole, kept)
    #expect(try archive.store.reader.historyBeginning()?.stamp == stamps[3])
    let spans = try archive.store.reader.historySpans()
    try #require(spans.map(\.last.stamp.value) == [stamps[0].value - 1, stamps[2].value - 1])
    for (table, count) in [(ExportTable.fills, spans[0].last.fills), (.orders, spans[0].endedOrders)] {
      let (all, old) = (try whole.export(table).lines, try archive.export(table))
      #expect(count > 20 && old.lines == Array(all.prefix(Int(count))))
      let resumed = try #require(old.resumesAfter)
      guard table == .fills else { continue }
      let next = try archive.export(table, after: resumed).lines
      #expect(next == Array(all[Int(resumed)..<Int(spans[1].last.fills)]))
    }

    // The member has only the second gap.
    while try kept.prune(through: Stamp(stamps[2].value - 1)) {}
    #expect(try archive.fetch(from: kept) == .done && archive.store.reader.historyBeginning()?.stamp == stamps[1])
    #expect(try archive.store.reader.historySpans() == [spans[0]])
    #expect(try archive.fetch(from: whole) == .done && archive.store.reader.historyBeginning() == nil)
    #expect(try archive.rows() == whole.rows())
    #expect(try archive.store.reader.tradesHash() == whole.store.reader.tradesHash())
    #expect(try archive.store.file.database.integer("SELECT count(*) FROM span_orders") == 0)
  }

  @Test func rowsFromBeforeASnapshotArePruned() throws {
    let (whole, kept) = (try Tables(), try Tables())
    let (archive, stamps) = try returnTwice(seed: 4, whole, kept)
    let cutoff = Stamp(stamps[1].value / 2 + stamps[2].value / 2)
    while try archive.prune(through: cutoff) {}
    let (first, all) = (try whole.store.reader.mark(at: cutoff), try whole.export(.fills).lines)
    #expect(try archive.store.reader.historySpans().map(\.first) == [first])
    #expect(try archive.store.file.database.integer("SELECT min(number) FROM fills") == Int64(first.fills) + 1)
    #expect(try archive.export(.fills).resumesAfter == first.fills)
    #expect(try archive.export(.fills, after: first.fills).lines.first == all[Int(first.fills)])
    while try archive.prune(through: stamps[3]) {}
    #expect(try archive.store.reader.historySpans().isEmpty)
  }

  @Test func rowsOfAnotherHistoryGoWithASnapshot() throws {
    let (whole, wrong) = (try Tables(), try Tables())
    var flow = CommandFlow(seed: 5)
    let run = flow.run(600)
    for tables in [whole, wrong] { try tables.store.history.writeHistory(run) }
    let right = checkpoints(of: run)
    try #require(right.kept.count >= 2)
    try wrong.store.log.commit(batches: [], checkpoints: right)
    wrong.store.log.checkpointRows[1].hash = SHA256().hash([1])
    try whole.store.history.writeHistory(flow.run(100))
    try wrong.skip(to: flow, whole, checkpoints: right)
    let agreed = try whole.store.reader.mark(at: Checkpoint.lastStamp(right.kept[0].number))
    #expect(
      try wrong.store.reader.historySpans().map(\.last) == [agreed] && wrong.store.reader.newestFill() == agreed.fills)
    #expect(try wrong.fetch(from: whole) == .done && wrong.rows() == whole.rows())
  }

  enum Lie: CaseIterable {
    case dropsOrder, dropsFill, swapsFills, changesLots, changesStatus, namesOpenOrder, changesPrice, cutsRow
  }

  @Test(arguments: Lie.allCases) func wrongRowsAreNotUsed(lie: Lie) throws {
    let whole = try Tables()
    var flow = CommandFlow(seed: 4)
    let run = flow.run(600)
    try whole.store.history.writeHistory(run)
    let joined = try Tables(joining: flow, whole)
    try joined.store.log.commit(batches: [], checkpoints: checkpoints(of: run))
    let open = try #require(flow.openOrders.first).dot
    let step = try joined.fetch(from: whole) { request, page in
      guard let table = request.part.table, request.after == HistoryCursor() else { return }
      switch (lie, request.part) {
      case (.dropsOrder, .orders):
        let untraded = page.rows.firstIndex { $0[table.place(of: "filled")] == .integer(0) }
        page.rows.remove(at: try #require(untraded))
      case (.dropsFill, .fills): page.rows.remove(at: 3)
      case (.swapsFills, .fills): page.rows.swapAt(2, 3)
      case (.changesLots, .orders): page.rows[5][table.place(of: "filled")] = .integer(999)
      case (.changesStatus, .orders): page.rows[5][table.place(of: "status")] = .integer(77)
      case (.namesOpenOrder, .orders): page.rows[0][0] = .integer(open.stored)
      case (.changesPrice, .fills): page.rows[1][table.place(of: "price")] = .integer(5)
      case (.cutsRow, .rejections): page.rows[0].removeLast()
      default: break
      }
    }
    guard case .rejected = step else { return #expect(Bool(false), "\(step)") }
    #expect(try joined.store.reader.historyBeginning()?.stamp == flow.stamp)
    #expect(try joined.fetch(from: whole) == .done && joined.rows() == whole.rows())
  }

  /// Those of all seconds but the last one.
  private func checkpoints(of run: AppliedRun) -> CheckpointList {
    var list = CheckpointList()
    var interval = CheckpointInterval()
    for (index, item) in run.items.enumerated() {
      if let number = interval.number, number != Checkpoint.number(closing: item.entry.stamp) {
        let (previous, fills) = (list.newest?.hash ?? .zero, list.newest?.fills ?? 0)
        list.append(interval.close(previous: previous, bookHash: .zero, fillsBefore: fills, SHA256()))
      }
      interval.addEntry(item.dot, item.entry)
      for case .filled(let fill) in run.events(at: index) {
        interval.addFill(
          FillAttestation(
            maker: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots))
      }
    }
    return list
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>) func changedBytesAreRefusedOrReadTheSame(seed: UInt64) throws {
    let whole = try Tables()
    var flow = CommandFlow(seed: seed)
    try whole.store.history.writeHistory(flow.run(60))
    let through = try whole.store.reader.mark(at: flow.stamp)
    let request = HistoryRequest(part: .orders, after: HistoryCursor(), since: .zero, through: through, dots: [1, 9])
    let (query, page) = (
      OlderHistoryQuery.rows(request), try #require(try whole.store.reader.historyPage(request))
    )
    var generator = SeededGenerator(seed: seed)
    func changed(_ bytes: [UInt8]) -> [UInt8] {
      var bytes = bytes
      bytes[Int(generator.below(UInt64(bytes.count)))] = UInt8(generator.below(256))
      return generator.chance(1, of: 4) ? bytes.dropLast() : bytes
    }
    for _ in 0..<300 {
      let (asked, answered) = (changed(query.bytes), changed(page.bytes))
      if let read = try? HistoryPage(bytes: answered) { #expect(read.bytes == answered) }
      guard let read = try? OlderHistoryQuery(bytes: asked) else { continue }
      #expect(read.bytes == asked)
      if case .rows(let request) = read { _ = try whole.store.reader.historyPage(request) }
    }
  }
}
