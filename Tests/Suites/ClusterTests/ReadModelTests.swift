import EventLog
import Foundation
import OrderBook
import Primitives
import RialtoClient
import Storage
import TestSupport
import Testing

@testable import ReadModel
@testable import Server

/// The read model, alone or combined with lagging history tables, gives the same answers as complete history tables.
@Suite(.takesTurns, .endsIfItHangs) struct ReadModelTests {
  private static let instrument = CommandFlow.instrument
  private static let accounts = (1...4).map { AccountID($0) }

  private func withStore(_ body: (Store) throws -> Void) throws {
    let directory = NSTemporaryDirectory() + "rialto-present-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let store = try Store.open(directory: directory, identity: StoreIdentity(cluster: .zero, node: NodeID(.zero)))
    defer { store.close() }
    try body(store)
  }

  /// It forgets soon.
  private func small() -> ReadModelState {
    let readModel = ReadModelState()
    (readModel.bounds.endedOrders, readModel.bounds.ofFollowed) = (150, 10)
    (readModel.bounds.fills, readModel.bounds.fillsOfInstrument) = (40, 8)
    return readModel
  }

  private func expectSame(_ one: ReadModelState, _ other: ReadModelState) {
    #expect((one.position, one.entries, one.fills) == (other.position, other.entries, other.fills))
    for account in Self.accounts {
      #expect(one.openOrders(of: account) == other.openOrders(of: account))
      #expect(one.openLists(of: account) == other.openLists(of: account))
      #expect(one.holdings(of: account) == other.holdings(of: account) && !one.holdings(of: account).isEmpty)
    }
    for length in CandleLength.allCases {
      #expect(one.candles(of: Self.instrument, length) == other.candles(of: Self.instrument, length))
    }
    let newest = [one, other].map { Array($0.recentFills(of: Self.instrument).fills.suffix(8)) }
    #expect(newest[0] == newest[1])
  }

  @Test(arguments: 1...8 as ClosedRange<UInt64>) func followersHearWhatTheTablesHave(seed: UInt64) throws {
    try withStore { store in
      var flow = CommandFlow(seed: seed)
      try store.history.writeHistory(flow.run(400))
      let readModel = try ReadModelState(history: store.reader, beginning: nil)
      let (followed, began) = ([AccountID(1), AccountID(3)], readModel.fills)
      for account in followed { readModel.follow(account) }
      var events: [AccountEvent] = []
      for _ in 0..<12 {
        let run = flow.run(300)
        let encoded = EncodedNews(taking: run, into: readModel)
        #expect(readModel.apply(run).changes.isEmpty, "entries were taken twice")
        #expect(encoded.news.changes.allSatisfy { followed.contains($0.account) })
        try store.history.writeHistory(run)
        events += try entries(of: encoded).flatMap(\.events)
      }

      var last: [Dot: AccountOrder] = [:]
      for event in events where event.kind != .rejected { last[event.order.dot] = event.order }
      #expect(last.count > 300 && Set(events.map(\.kind)) == Set(AccountEvent.Kind.allCases))
      let reader = HistoryReader(store: store.reader, beginning: nil)
      for order in last.values {
        let row = try #require(
          try store.reader.order(order.dot) ?? store.reader.order(account: order.detail.account, firstDot: order.dot))
        #expect(order == AccountOrder(try reader.withSums(row), TestCluster.symbol), "\(order.dot)")
      }
      // Each trade once for each side that is followed.
      let reported = events.compactMap(\.trade)
      let sides = try store.reader.fills(from: began + 1, count: .max).flatMap { [$0.maker, $0.taker] }
      let expected = try sides.count { followed.contains(try #require(try store.reader.order($0)).order.account) }
      #expect(reported.count == expected && Set(reported.map { [$0.number, $0.isMaker ? 1 : 0] }).count == expected)

      readModel.unfollow(followed[0])
      #expect(Set(readModel.apply(flow.run(100)).changes.map(\.account)) == [followed[1]])
    }
  }

  /// From all entries, from its own bytes, or from the history tables: it is the same, and it has the book's open
  /// orders.
  @Test(arguments: Array(1...8) + [101, 102] as [UInt64]) func everySourceGivesTheSame(seed: UInt64) throws {
    try withStore { store in
      var flow = CommandFlow(seed: seed)
      let whole = small()
      let first = flow.run(3_000)
      _ = whole.apply(first)
      try store.history.writeHistory(first)
      try store.history.saveReadModel(whole.bytes)
      let saved = try ReadModelState(bytes: try store.reader.savedReadModel())
      let derived = try ReadModelState(history: store.reader, beginning: nil)
      let second = flow.run(1_000)
      _ = (whole.apply(second), saved.apply(second), derived.apply(second))
      expectSame(whole, saved)
      expectSame(whole, derived)

      let open = Self.accounts.flatMap { whole.openOrders(of: $0) }.map(\.state).sorted { $0.dot < $1.dot }
      let book = flow.openOrders.sorted { $0.dot < $1.dot }
      #expect(!book.isEmpty && open.map(\.dot) == book.map(\.dot))
      #expect(open.map { [$0.openLots, $0.filledLots] } == book.map { [$0.openLots, $0.filledLots] })

      try store.history.writeHistory(second)
      let fills = try store.reader.fills(from: 1, count: .max)
      let holdings = Self.accounts.flatMap { whole.holdings(of: $0) }
      let value = fills.reduce(0) { $0 + $1.value }
      #expect(holdings.reduce(0) { $0 + $1.boughtValue } == value && holdings.reduce(0) { $0 + $1.soldValue } == value)
      for length in CandleLength.allCases {
        let candles = whole.candles(of: Self.instrument, length).candles
        let periods = fills.map { $0.stamp.milliseconds / 1_000 / length.seconds }
        #expect(candles.map(\.period) == Set(periods).sorted() && candles.reduce(0) { $0 + $1.value } == value)
      }
    }
  }

  @Test(arguments: [1, 2, 3, 4, 101] as [UInt64]) func anImageShowsTheReadModelOfItsLastStep(seed: UInt64) {
    var flow = CommandFlow(seed: seed)
    let readModel = small()
    _ = readModel.apply(flow.run(500))
    #expect(readModel.continueImage(bytes: 5_000) == nil)
    readModel.dropImage()
    var images: [(image: ReadModelImage, bytes: [UInt8])] = []
    for _ in 0..<200 {
      _ = readModel.apply(flow.run(10))
      if let image = readModel.continueImage(bytes: 5_000) { images.append((image, readModel.bytes)) }
    }
    #expect((2...40).contains(images.count) && images.allSatisfy { $0.image.bytes == $0.bytes })
  }

  @Test func memoryKeepsWhatTheTablesLackAndLittleMore() {
    var flow = CommandFlow(seed: 1)
    let (readModel, all) = (ReadModelState(), ReadModelState())
    readModel.bounds.fillsOfInstrument = 8
    readModel.follow(AccountID(1))
    func ended(_ state: ReadModelState, after entries: UInt64) -> [FinalOrder] {
      Self.accounts.flatMap { state.orders(of: $0, changedAfter: entries) { $0.status.isTerminal } }
    }
    for _ in 0..<2 {
      readModel.bounds.stored = (readModel.entries, readModel.fills)
      let run = flow.run(2_500)
      _ = (readModel.apply(run), all.apply(run))
    }
    let stored = readModel.bounds.stored
    #expect(ended(readModel, after: 0) == ended(all, after: stored.entries))
    #expect(Self.accounts.allSatisfy { (1...stored.entries).contains(readModel.entriesForgotten(of: $0)) })
    #expect(readModel.recentFills(of: Self.instrument).forgotten.number == stored.fills)
    readModel.bounds.stored = (readModel.entries, readModel.fills)
    _ = readModel.apply(flow.run(1))
    #expect(ended(readModel, after: 0).count == 512)
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>) func damagedBytesAreRefused(seed: UInt64) throws {
    var flow = CommandFlow(seed: seed)
    let readModel = small()
    var generator = SeededGenerator(seed: seed)
    _ = readModel.apply(flow.run(300))
    let bytes = readModel.bytes
    for _ in 0..<50 {
      var damaged = bytes
      damaged[generator.pick(0...bytes.count - 1)] ^= 1 << generator.below(8)
      #expect(throws: CodecError.self) { try ReadModelState(bytes: damaged) }
      #expect(throws: CodecError.self) {
        try ReadModelState(bytes: Array(bytes.prefix(generator.pick(0...bytes.count - 1))))
      }
    }
  }

  /// However far the history tables are behind, a list is the true one or is refused.
  @Test(arguments: Array((1...6).inDebugOnly(1)) + [101] as [UInt64]) func listsAreWholeOrRefused(seed: UInt64) throws {
    try withStore { store in
      var flow = CommandFlow(seed: seed)
      let readModel = small()
      var generator = SeededGenerator(seed: seed)
      readModel.follow(AccountID(1))
      let reader = HistoryReader(store: store.reader, beginning: nil)
      var (answered, refused) = (0, 0)
      for lag in [300, 20, 100, 600, 40, 900, 60] {
        let run = flow.run(lag)
        _ = readModel.apply(run)
        let queries = (0..<30).map { _ in
          (account: Self.accounts[generator.pick(0...3)], window: window(readModel, &generator))
        }
        let early = try queries.map { try lists($0.account, $0.window, readModel, reader) }
        try store.history.writeHistory(run)
        let (orders, fills) = try (everyOrder(store), store.reader.fills(from: 1, count: .max))
        for (query, early) in zip(queries, early) {
          for (list, truth) in zip(early, truth(query.account, query.window, orders, fills)) {
            if list == nil { refused += 1 } else { answered += 1 }
            #expect(list ?? truth == truth, "\(query), \(lag) behind")
          }
        }
      }
      #expect(answered > 200 && refused > 20)
    }
  }

  private func window(_ readModel: ReadModelState, _ generator: inout SeededGenerator) -> HistoryWindow {
    let time = readModel.position.stamp.milliseconds - generator.below(30_000)
    let count = generator.pick(1...40)
    return switch generator.below(4) {
    case 0: HistoryWindow(count: count)
    case 1: HistoryWindow(until: time, count: count)
    case 2: HistoryWindow(since: time, until: time + generator.below(20_000), count: count)
    default: HistoryWindow(first: generator.below(readModel.fills + 2) + 1, count: count)
    }
  }

  /// All trades, the account's trades and its orders; nil for a list that is refused.
  private func lists(
    _ account: AccountID, _ window: HistoryWindow, _ readModel: ReadModelState, _ reader: HistoryReader
  ) throws -> [[AnyHashable]?] {
    func unlessBehind(_ read: () throws -> [AnyHashable]) throws -> [AnyHashable]? {
      do { return try read() } catch HistoryGap.behind { return nil }
    }
    let all = RecentPart(readModel.recentFills(of: Self.instrument), window, row: \.fill)
    let own = RecentPart(readModel.recentFills(of: Self.instrument, for: account), window) {
      [$0.maker.account, $0.taker.account].contains(account) ? $0 : nil
    }
    let orders = RecentRows(
      of: account, in: Self.instrument, window, changedAfter: reader.store.counts().entries, from: readModel)
    return [
      try unlessBehind { all.isWhole ? all.rows : try reader.trades(of: Self.instrument, window, all) },
      try unlessBehind {
        (own.isWhole ? own.rows : try reader.trades(of: account, in: Self.instrument, window, own)).map(\.fill)
      },
      try unlessBehind { try reader.orders(of: account, in: Self.instrument, window, orders).map(\.state) },
    ]
  }

  /// The same lists from complete tables, row by row and without an index.
  private func truth(
    _ account: AccountID, _ window: HistoryWindow, _ allOrders: [OrderState], _ allFills: [StoredFill]
  ) -> [[AnyHashable]] {
    func page<Row: Hashable>(_ rows: [Row]) -> [AnyHashable] {
      Array(window.isFromEnd ? rows.suffix(window.count) : rows.prefix(window.count))
    }
    let orders = allOrders.filter { $0.order.account == account && $0.rejectCause != .repeated }
      .filter { $0.status != .pending }
    let (dots, fills) = (Set(orders.map(\.dot)), allFills.filter(window.holds))
    let inTime = orders.filter { (window.since...window.until).contains($0.stamp.milliseconds) }
    let byNumber = orders.sorted { ($0.name.orderNumber, $0.dot) < ($1.name.orderNumber, $1.dot) }
    return [
      page(fills), page(fills.filter { dots.contains($0.maker) || dots.contains($0.taker) }),
      page(window.first > 0 ? byNumber : inTime),
    ]
  }

  private func everyOrder(_ store: Store) throws -> [OrderState] {
    let dots = (0..<3).flatMap { origin in
      (1...store.reader.counts().entries / 2).map { Dot(origin: OriginIndex(UInt32(origin)), sequence: $0) }
    }
    return try dots.compactMap { try store.reader.order($0) }.sorted { $0.stamp < $1.stamp }
  }

  @Test func openOrdersThatChangeDuringTheirDraftAreToldAsTheyAreAtItsEnd() throws {
    var flow = CommandFlow(seed: 3)
    let readModel = small()
    for account in Self.accounts {
      _ = readModel.apply(flow.run(500))
      let draft = OpeningDraft(of: account, in: readModel)
      while !draft.advance(by: 2) { _ = readModel.apply(flow.run(10)) }
      _ = readModel.apply(flow.run(10))
      #expect(draft.finish().map(\.bytes) == OpeningDraft(of: account, in: readModel).finish().map(\.bytes))
    }
  }

  private func entries(of encoded: EncodedNews) throws -> [AccountEntry] {
    try EncodedUpdate.parts(of: encoded.news.changes.indices.compactMap(encoded.entry)).flatMap {
      update -> [AccountEntry] in
      if case .entries(let entries) = try AccountUpdate(bytes: update.bytes) { entries } else { [] }
    }
  }

  /// An entry of the account is told whether or not it had an effect.
  @Test func ownEntriesAreAlwaysTold() throws {
    let account = AccountID(1)
    let readModel = ReadModelState()
    readModel.follow(account)
    func dot(_ sequence: UInt64) -> Dot { Dot(origin: OriginIndex(0), sequence: sequence) }
    var run = AppliedRun()
    let cancel = Cancel(account: account, target: .dot(dot(9)))
    run.append(
      dot: dot(1), entry: Entry(stamp: Stamp(1), payload: .command(.cancel(cancel))),
      events: [.rejected(entry: dot(1), reason: .notOpen, order: dot(9))])
    run.append(
      dot: dot(2), entry: Entry(stamp: Stamp(2), payload: .command(.cancelAll(CancelAll(account: account)))),
      events: [])
    run.append(
      dot: dot(3), entry: Entry(stamp: Stamp(3), payload: .command(.cancelAll(CancelAll(account: AccountID(2))))),
      events: [])
    #expect(
      try entries(of: EncodedNews(taking: run, into: readModel)) == [
        AccountEntry(entry: dot(1), stamp: Stamp(1), rejection: .notOpen, target: dot(9)),
        AccountEntry(entry: dot(2), stamp: Stamp(2)),
      ])
  }

  @Test func longEntriesAreToldInParts() throws {
    let order = AccountOrder(FinalOrder(OrderState(blank: Self.instrument, openLots: 1, filledLots: 0)), nil)
    var writer = ByteWriter()
    AccountEvent(.placed, order).write(to: &writer)
    func entry(_ number: UInt64, _ events: Int) -> EncodedEntry {
      EncodedEntry(
        head: AccountEntry(entry: Dot(origin: OriginIndex(1), sequence: number), stamp: Stamp(number)),
        events: ArraySlice(repeating: 0..<writer.count, count: events), bytes: writer.bytes)
    }
    let sizes = [0, 500, 12, 1, 600, 1_024, 1_025, 0, 3]
    let updates = EncodedUpdate.parts(of: sizes.enumerated().map { entry(UInt64($0.offset) + 1, $0.element) })
    var found = Array(repeating: 0, count: sizes.count)
    for update in updates {
      guard case .entries(let entries) = try AccountUpdate(bytes: update.bytes) else { continue }
      #expect(entries.reduce(0) { $0 + max($1.events.count, 1) } <= AccountUpdate.eventsMax)
      for entry in entries {
        let index = Int(entry.stamp.value) - 1
        found[index] += entry.events.count
        #expect(entry.isTruncated == (found[index] < sizes[index]))
      }
    }
    #expect(found == sizes)
  }
}
