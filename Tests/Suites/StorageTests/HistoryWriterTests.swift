import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Storage

@Suite(.takesTurns) struct HistoryWriterTests {
  /// Every order, fill and rejection as the naive model has it.
  private func check(_ store: Store, _ history: History) throws {
    for (dot, expected) in history.expected {
      let found = try store.reader.order(dot)
      #expect(found == expected)
    }
    #expect(try store.reader.fills(from: 1, count: .max) == history.fills)
    for (dot, expected) in history.rejections {
      #expect(try store.reader.rejection(dot) == expected)
    }
    #expect(store.reader.counts().orders == UInt64(history.expected.count))
    #expect(store.reader.counts().fills == UInt64(history.fills.count))
  }

  @Test(arguments: [1, 7, 100, 3000])
  func tablesAreWhatTheEventsSay(runLength: Int) throws {
    let (run, history) = History.runs(seed: 11, entries: 3000)
    // The history must hold what it is to test.
    #expect(Set(history.expected.values.map(\.status)) == Set(OrderStatus.allCases))
    #expect(history.expected.values.contains { $0.reducedLots < 0 } && history.fills.count > 500)
    #expect(history.expected.values.contains { $0.cancelCause == .selfTrade && $0.reducedLots > 0 })
    #expect(history.expected.values.contains { $0.triggeredStamp > $0.stamp && $0.status == .filled })
    #expect(
      history.expected.values.contains { $0.order.type == .stop && $0.triggeredStamp == .zero && $0.openLots > 0 })
    let store = try TemporaryDirectory().open()
    for part in run.split(into: runLength) { try store.history.writeHistory(part) }
    try check(store, history)
    #expect(store.reader.historyPosition == run.lastKey)
    #expect(store.reader.counts().entries == 3000)
  }

  @Test func quantityIsAlwaysAccountedFor() throws {
    let (run, history) = History.runs(seed: 12, entries: 2000)
    let store = try TemporaryDirectory().open()
    for part in run.split(into: 300) { try store.history.writeHistory(part) }
    for item in run.items {
      guard case .command(.order(let placed)) = item.entry.payload else { continue }
      let row = try #require(try store.reader.order(item.dot))
      #expect(row.order.quantityLots == row.openLots + row.filledLots + row.unfilledLots)
      #expect(placed.quantityLots == row.order.quantityLots + row.reducedLots)
    }
    #expect(history.expected.values.contains { $0.reducedLots > 0 })
  }

  /// The life of each kind of order, from events written by hand: one run an event, and all in one.
  @Test(arguments: [false, true])
  func everyEventIsWritten(inOneRun: Bool) throws {
    let store = try TemporaryDirectory().open()
    let instrument = Dot(origin: OriginIndex(0), sequence: 1)
    func dot(_ sequence: UInt64) -> Dot { Dot(origin: OriginIndex(1), sequence: sequence) }
    func order(_ change: (inout Order) -> Void) -> Payload {
      var order = Order(
        instrument: instrument, account: AccountID(7), side: .sell, priceTicks: 10, quantityLots: 8)
      change(&order)
      return .command(.order(order))
    }
    func fill(_ maker: UInt64, _ makerOpen: Int64, _ taker: UInt64, _ takerOpen: Int64) -> EngineEvent {
      .filled(
        Fill(
          instrument: instrument, maker: dot(maker), taker: dot(taker), takerSide: .buy, priceTicks: 10,
          quantityLots: 2, makerOpenLots: makerOpen, takerOpenLots: takerOpen))
    }
    let entries: [(Payload, [EngineEvent])] = [
      // 1: a stop that waits; 5 triggers it.
      (
        order {
          $0.type = .stop
          $0.priceTicks = 0
          $0.stopPriceTicks = 9
        }, [.accepted(order: dot(1)), .waiting(order: dot(1), openLots: 8)]
      ),
      // 2: an iceberg; 5 trades with it, and it shows more.
      (order { $0.displayLots = 2 }, [.accepted(order: dot(2)), .rested(order: dot(2), openLots: 8)]),
      // 3: good till date; expires before 6.
      (
        order {
          $0.timeInForce = .goodTillDate
          $0.expiry = Stamp(600)
        }, [.accepted(order: dot(3)), .rested(order: dot(3), openLots: 8)]
      ),
      // 4: post-only and would trade, after its id was taken.
      (
        order {
          $0.postOnly = true
          $0.clientOrderID = ClientOrderID(44)
          $0.clientTimeMilliseconds = 1
        }, [.rejected(entry: dot(4), reason: .wouldTrade, order: .none)]
      ),
      (
        order {
          $0.side = .buy
          $0.quantityLots = 2
        },
        [
          .accepted(order: dot(5)), fill(2, 6, 5, 0), .refreshed(order: dot(2), visibleLots: 2),
          .triggered(order: dot(1)), fill(2, 4, 1, 6), .cancelled(order: dot(1), reason: .market, openLots: 6),
        ]
      ),
      // 6: decrements the iceberg by what it shows and itself to nothing; then the rest of the iceberg is cancelled.
      (
        order {
          $0.quantityLots = 2
          $0.side = .buy
          $0.selfTradePrevention = .decrement
        },
        [
          .expired(order: dot(3), openLots: 8), .accepted(order: dot(6)),
          .reduced(order: dot(2), lots: 2, openLots: 2), .reduced(order: dot(6), lots: 2, openLots: 0),
          .refreshed(order: dot(2), visibleLots: 2), .cancelled(order: dot(6), reason: .selfTrade, openLots: 0),
        ]
      ),
      (
        order { $0.selfTradePrevention = .cancelOldest },
        [
          .accepted(order: dot(7)), .cancelled(order: dot(2), reason: .selfTrade, openLots: 2),
          .rested(order: dot(7), openLots: 8),
        ]
      ),
    ]
    var runs = [AppliedRun()]
    for (index, (payload, events)) in entries.enumerated() {
      if !inOneRun { runs.append(AppliedRun()) }
      let number = UInt64(index) + 1
      runs[runs.count - 1].append(
        dot: dot(number), entry: Entry(stamp: Stamp(number * 100), payload: payload), events: events)
    }
    for run in runs { try store.history.writeHistory(run) }
    func row(_ number: UInt64) throws -> String {
      let row = try #require(try store.reader.order(dot(number)))
      let reason = row.cancelCause.map { "\($0)" } ?? row.rejectCause.map { "\($0)" } ?? "-"
      return "\(row.status) \(reason) quantity \(row.order.quantityLots) open \(row.openLots) filled \(row.filledLots) "
        + "unfilled \(row.unfilledLots) reduced \(row.reducedLots) triggered \(row.triggeredStamp.value) "
        + "by \(row.changedBy)"
    }
    #expect(try row(1) == "cancelled market quantity 8 open 0 filled 2 unfilled 6 reduced 0 triggered 500 by 1-5")
    #expect(try row(2) == "cancelled selfTrade quantity 6 open 0 filled 4 unfilled 2 reduced 2 triggered 0 by 1-7")
    #expect(try row(3) == "expired - quantity 8 open 0 filled 0 unfilled 8 reduced 0 triggered 0 by 1-6")
    #expect(try row(4) == "rejected wouldTrade quantity 8 open 0 filled 0 unfilled 8 reduced 0 triggered 0 by 1-4")
    #expect(try row(5) == "filled - quantity 2 open 0 filled 2 unfilled 0 reduced 0 triggered 0 by 1-5")
    #expect(try row(6) == "cancelled selfTrade quantity 0 open 0 filled 0 unfilled 0 reduced 2 triggered 0 by 1-6")
    #expect(try row(7) == "open - quantity 8 open 8 filled 0 unfilled 0 reduced 0 triggered 0 by 1-7")
    #expect(try store.reader.order(account: AccountID(7), clientOrderID: ClientOrderID(44))?.dot == dot(4))
    let stop = try #require(try store.reader.order(dot(1)))
    #expect(stop.order.type == .stop && stop.order.stopPriceTicks == 9)
    #expect(
      try store.reader.order(dot(2))?.order.displayLots == 2 && store.reader.order(dot(3))?.order.expiry == Stamp(600))
  }

  @Test func runsMayBeRepeatedAndOverlap() throws {
    let (run, history) = History.runs(seed: 13, entries: 1000)
    let parts = run.split(into: 100)
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    for part in parts[..<6] { try store.history.writeHistory(part) }
    let dump = try store.historyDump()
    for part in parts[..<6] { try store.history.writeHistory(part) }
    #expect(try store.historyDump() == dump)
    store.close()
    let again = try directory.open()
    #expect(again.reader.historyPosition == parts[5].lastKey)
    #expect(try again.historyDump() == dump)
    // From the beginning: what is there is skipped, in the middle of the run.
    try again.history.writeHistory(run)
    try check(again, history)
  }

  @Test(arguments: [37, 100, 450])
  func aTransactionTakesPartsOfSeveralRuns(count: Int) throws {
    let (run, history) = History.runs(seed: 14, entries: 1000)
    let parts = run.split(into: 100)
    let store = try TemporaryDirectory().open()
    for end in stride(from: count, to: 1000 + count, by: count).map({ min($0, 1000) }) {
      try store.history.writeHistory(parts, atMost: count)
      #expect(store.reader.counts().entries == UInt64(end) && store.reader.historyPosition == run.items[end - 1].key)
    }
    try check(store, history)
  }

  @Test func runsOutOfOrderAreRefused() throws {
    let parts = History.runs(seed: 13, entries: 20).runs.split(into: 10)
    let store = try TemporaryDirectory().open()
    let disorder = StoreError.disorder(after: parts[1].items[9].key, found: parts[0].items[0].key)
    #expect(storeError { try store.history.writeHistory([parts[1], parts[0]], atMost: 20) } == disorder)
    #expect(store.reader.historyPosition == .zero)
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func placesOfDotsAreThoseOfADictionary(seed: UInt64) {
    var generator = SeededGenerator(seed: seed)
    var (places, plain) = (DotIndexes(expecting: Int(generator.below(50))), [Dot: Int]())
    func draw() -> Dot { Dot(origin: OriginIndex(UInt32(generator.below(40))), sequence: generator.below(100)) }
    for place in 0..<3_000 {
      let (known, asked) = (draw(), draw())
      places.set(place, for: known)
      plain[known] = place
      #expect(places[asked] == plain[asked] && places[known] == place, "seed \(seed)")
    }
  }

  @Test func runOutOfOrderIsRefused() throws {
    let (run, _) = History.runs(seed: 13, entries: 10)
    let store = try TemporaryDirectory().open()
    var wrong = AppliedRun()
    for index in [0, 2, 1] {
      wrong.append(dot: run.items[index].dot, entry: run.items[index].entry, events: run.events(at: index))
    }
    #expect(
      storeError { try store.history.writeHistory(wrong) }
        == .disorder(after: run.items[2].key, found: run.items[1].key))
    #expect(store.reader.historyPosition == .zero)
    try store.history.writeHistory(run)
  }

  @Test func erasedTablesAreTheSameWhenWrittenAgain() throws {
    let (run, history) = History.runs(seed: 14, entries: 1500)
    let store = try TemporaryDirectory().open()
    for part in run.split(into: 400) { try store.history.writeHistory(part) }
    let (dump, hash) = (try store.historyDump(), try store.reader.tradesHash())
    try store.history.eraseHistory()
    #expect(store.reader.historyPosition == .zero && store.reader.counts() == HistoryCounts())
    #expect(try store.reader.tradesHash().fills == 0)
    for part in run.split(into: 37) { try store.history.writeHistory(part) }
    #expect(try store.historyDump() == dump)
    #expect(try store.reader.tradesHash() == hash)
    try check(store, history)
  }

  @Test func killBetweenLogAndAuditOnlyLeavesTheAuditBehind() throws {
    let (run, history) = History.runs(seed: 15, entries: 600)
    let parts = run.split(into: 200)
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    var log = LogWriter(seed: 1)
    try store.history.writeHistory(parts[0])
    try store.log.commit(batches: [log.batch(0)])
    let afterCommit = try fileBytes(directory.writeAheadLog).count
    try store.history.writeHistory(parts[1])
    let copy = try directory.copyLive()
    try write(try fileBytes(copy.writeAheadLog)[..<(afterCommit + 100)], to: copy.writeAheadLog)
    let torn = try copy.open()
    #expect(torn.reader.historyPosition == parts[0].lastKey)
    #expect(torn.reader.heads[OriginIndex(0)]?.sequence == 5)
    try torn.history.writeHistory(run)
    try check(torn, history)
    withExtendedLifetime(store) {}
  }

  // MARK: Queries

  @Test func ordersAreFoundByClientOrderID() throws {
    let store = try TemporaryDirectory().open()
    var run = AppliedRun()
    var dots: [Dot] = []
    func place(_ id: ClientOrderID, account: UInt64 = 1, _ event: (Dot) -> EngineEvent) {
      let dot = Dot(origin: OriginIndex(2), sequence: UInt64(dots.count) + 1)
      dots.append(dot)
      let order = Order(
        instrument: .none, account: AccountID(account), side: .buy, priceTicks: 1, quantityLots: 1, clientOrderID: id,
        clientTimeMilliseconds: 1)
      run.append(
        dot: dot, entry: Entry(stamp: Stamp(dot.sequence), payload: .command(.order(order))), events: [event(dot)])
    }
    let text = ClientOrderID("mine")!
    let large = ClientOrderID(UInt64.max)
    place(text) { .accepted(order: $0) }
    place(text) { .rejected(entry: $0, reason: .repeated, order: dots[0]) }
    place(text, account: 2) { .accepted(order: $0) }
    place(large) { .rejected(entry: $0, reason: .stale, order: .none) }
    place(ClientOrderID(7)) { .accepted(order: $0) }
    place(ClientOrderID(7)) { .accepted(order: $0) }
    place(ClientOrderID(8)) { .rejected(entry: $0, reason: .wouldTrade, order: .none) }
    place(ClientOrderID(8)) { .rejected(entry: $0, reason: .repeated, order: dots[6]) }
    place(ClientOrderID(9)) { .cancelled(order: $0, reason: .selfTrade, openLots: 1) }
    place(ClientOrderID(9)) { .rejected(entry: $0, reason: .invalidPrice, order: .none) }
    try store.history.writeHistory(run)
    func find(_ account: UInt64, _ id: ClientOrderID) throws -> Dot? {
      try store.reader.order(account: AccountID(account), clientOrderID: id)?.dot
    }
    #expect(try find(1, text) == dots[0])
    #expect(try find(2, text) == dots[2])
    #expect(try find(1, large) == dots[3])
    #expect(try store.reader.order(dots[3])?.order.clientOrderID == large)
    // Used again after it was forgotten: the newest.
    #expect(try find(1, ClientOrderID(7)) == dots[5])
    // A repetition says nothing of the order, nor does one that was no order at all.
    #expect(try find(1, ClientOrderID(8)) == dots[6])
    #expect(try find(1, ClientOrderID(9)) == dots[8])
    #expect(try find(3, text) == nil)
    #expect(try find(1, .none) == nil)
    #expect(try store.reader.order(dots[1])?.refersTo == dots[0])
  }

  @Test func fillsAndOpenOrdersAreFound() throws {
    let (run, history) = History.runs(seed: 16, entries: 2000)
    let store = try TemporaryDirectory().open()
    for part in run.split(into: 500) { try store.history.writeHistory(part) }
    for dot in history.expected.keys {
      #expect(try store.reader.fills(of: dot) == history.fills.filter { $0.maker == dot || $0.taker == dot })
    }
    for account in 0..<8 as Range<UInt64> {
      let expected = history.expected.values
        .filter { $0.order.account == AccountID(account) && !$0.status.isTerminal }
        .sorted { ($0.stamp, $0.dot) < ($1.stamp, $1.dot) }
      #expect(try store.reader.openOrders().filter { $0.order.account == AccountID(account) } == expected)
    }
    #expect(try store.reader.fills(of: .none, 1 ... .max, count: 3, fromEnd: true) == history.fills.suffix(3))
    let instrument = try #require(history.fills.last?.instrument)
    #expect(try store.reader.fills(of: instrument, 1 ... .max, count: 3, fromEnd: true) == history.fills.suffix(3))
    let other = Dot(origin: OriginIndex(9), sequence: 9)
    #expect(try store.reader.fills(of: other, 1 ... .max, count: 3, fromEnd: true) == [])
  }

  @Test func fillOfAnOrderOlderThanTheHistoryIsKept() throws {
    let store = try TemporaryDirectory().open()
    let (old, new) = (Dot(origin: OriginIndex(0), sequence: 1), Dot(origin: OriginIndex(1), sequence: 1))
    let order = Order(instrument: .none, account: AccountID(1), side: .buy, priceTicks: 5, quantityLots: 3)
    let fill = Fill(
      instrument: .none, maker: old, taker: new, takerSide: .buy, priceTicks: 5, quantityLots: 3, makerOpenLots: 1,
      takerOpenLots: 0)
    var run = AppliedRun()
    run.append(
      dot: new, entry: Entry(stamp: Stamp(9), payload: .command(.order(order))),
      events: [.accepted(order: new), .filled(fill)])
    try store.history.writeHistory(run)
    #expect(try store.reader.order(old) == nil)
    #expect(try store.reader.fills(of: old).count == 1)
    #expect(try store.reader.order(new)?.status == .filled)
    #expect(try store.reader.tradesHash().hash == SHA256().hash(Array("0-1,1-1,5,3\n".utf8)))
  }

  @Test func dotsThatNoEntryHasDoNoHarm() throws {
    let store = try TemporaryDirectory().open()
    let absurd = Dot(origin: OriginIndex(UInt32.max), sequence: UInt64.max)
    let dots = (1...2).map { Dot(origin: OriginIndex(0), sequence: $0) }
    var run = AppliedRun()
    let order = Order(instrument: absurd, account: AccountID(UInt64.max), side: .buy, priceTicks: 5, quantityLots: 3)
    run.append(
      dot: dots[0], entry: Entry(stamp: Stamp(1), payload: .command(.order(order))),
      events: [.rejected(entry: dots[0], reason: .unknownInstrument, order: .none)])
    let cancel = Cancel(account: AccountID(1), target: .dot(absurd))
    run.append(
      dot: dots[1], entry: Entry(stamp: Stamp(2), payload: .command(.cancel(cancel))),
      events: [.rejected(entry: dots[1], reason: .unknownOrder, order: .none)])
    try store.history.writeHistory(run)
    #expect(try store.reader.order(dots[0])?.order.instrument == Dot.none)
    #expect(try store.reader.order(dots[0])?.order.account == AccountID(UInt64.max))
    #expect(try store.reader.rejection(dots[1])?.target == Dot.none)
    #expect(try store.reader.order(absurd) == nil)
    #expect(try store.reader.fills(of: absurd) == [])
    var tooFar = AppliedRun()
    let far = Dot(origin: OriginIndex(0), sequence: PackedDot.sequenceMax + 1)
    tooFar.append(dot: far, entry: Entry(stamp: Stamp(3), payload: .command(.order(order))), events: [])
    #expect(storeError { try store.history.writeHistory(tooFar) } == .sequenceTooLarge(far))
    #expect(store.reader.historyPosition.stamp == Stamp(2))
  }

  @Test(arguments: [
    "SELECT * FROM orders WHERE dot = 1", "SELECT * FROM fills WHERE maker = 1", "SELECT * FROM fills WHERE taker = 1",
    "SELECT * FROM fills WHERE instrument = 1 ORDER BY number DESC", "SELECT * FROM fills WHERE number > 1",
    "SELECT * FROM log WHERE origin = 1 AND first_sequence >= 2 ORDER BY first_sequence",
  ])
  func queriesUseAnIndex(sql: String) throws {
    let store = try TemporaryDirectory().open()
    let plan = try store.file.database.texts("EXPLAIN QUERY PLAN " + sql).compactMap { $0["detail"] }
    #expect(plan.count == 1, "\(plan)")
    #expect(plan.allSatisfy { $0.hasPrefix("SEARCH") }, "\(plan)")
  }

  // MARK: Trades hash

  private func naiveHash(_ history: History) -> Hash256 {
    func name(_ dot: Dot) -> String {
      let id = history.expected[dot]?.order.clientOrderID ?? .none
      return id.isNone ? "\(dot)" : "\(id)"
    }
    let lines = history.fills.map { "\(name($0.maker)),\(name($0.taker)),\($0.priceTicks),\($0.quantityLots)\n" }
    return SHA256().hash(Array(lines.joined().utf8))
  }

  @Test func aReaderHashesTradesInStepsAndAgainAfterARewrite() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    let reader = try Store.openReadOnly(directory: directory.path)
    for seed: UInt64 in [17, 18] {
      try store.history.eraseHistory()
      try store.history.writeHistory(History.runs(seed: seed, entries: 400).0)
      let (whole, edition) = (try store.reader.tradesHash(), StoreProgress(store).tradesEdition)
      let steps = try (0..<(whole.fills + 6) / 7).map { _ in
        try reader.withTables { try reader.tradesHash(edition: edition, fillsMax: 7) }
      }
      #expect(steps.count > 1 && steps.firstIndex { $0.isAtEnd } == steps.count - 1)
      #expect(steps.last?.hash == whole.hash)
    }
  }

  @Test func tradesHashIsTheSameInStepsAndFromScratch() throws {
    let (run, history) = History.runs(seed: 17, entries: 1500)
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    #expect(try store.reader.tradesHash() == (SHA256().hash([]), 0))
    var seen: Set<Hash256> = []
    for part in run.split(into: 250) {
      try store.history.writeHistory(part)
      seen.insert(try store.reader.tradesHash().hash)
    }
    #expect(seen.count == 6)
    let stepped = try store.reader.tradesHash()
    #expect(stepped == (naiveHash(history), UInt64(history.fills.count)))
    #expect(try store.reader.tradesHash() == stepped)
    store.close()
    #expect(try Store.openReadOnly(directory: directory.path).tradesHash() == stepped)
  }

  // MARK: For people

  @Test func readableViewsNameThings() throws {
    let store = try TemporaryDirectory().open()
    let (run, history) = History.runs(seed: 18, entries: 400)
    var log = LogWriter(seed: 1)
    try store.history.writeHistory(run)
    try store.log.commit(batches: [log.batch(0)])
    let orders = try store.file.database.texts("SELECT * FROM orders_readable")
    let fills = try store.file.database.texts("SELECT * FROM fills_readable")
    let others = try ["rejections_readable", "log_readable"].reduce(0) {
      try $0 + store.file.database.texts("SELECT * FROM \($1)").count
    }
    #expect(orders.count == history.expected.count && fills.count == history.fills.count)
    #expect(others == history.rejections.count + 1)
    for row in orders {
      let dot = try #require(Dot(row["id"] ?? ""))
      let expected = try #require(history.expected[dot])
      #expect(row["symbol"] == "BTC-USD")
      #expect(row["side"] == (expected.order.side == .buy ? "buy" : "sell"))
      let reason = expected.cancelCause.map { "\($0)" } ?? expected.rejectCause.map { "\($0)" }
      #expect(row["reason"] == reason)
      #expect(row["post_only"] == (expected.order.postOnly ? "post-only" : nil))
      #expect((row["self_trade"] == nil) == (expected.order.selfTradePrevention == .none))
      #expect((row["stop_price"] == nil) == (expected.order.stopPriceTicks == 0))
      #expect((row["expiry"] == nil) == (expected.order.expiry == .zero))
      #expect((row["triggered"] == nil) == (expected.triggeredStamp == .zero))
      let reduced = expected.reducedLots
      let thousandths = "\(reduced.magnitude % 1_000)"
      let text =
        "\(reduced < 0 ? "-" : "")\(reduced.magnitude / 1_000)."
        + String(repeating: "0", count: 3 - thousandths.count) + thousandths
      #expect(row["reduced"] == (reduced == 0 ? nil : text))
      if expected.order.type == .market || expected.order.type == .stop && expected.order.priceTicks <= 0 {
        #expect(row["price"] == nil)
        continue
      }
      // Ticks of 0.05.
      guard expected.order.priceTicks < 1000 else { continue }
      let cents = expected.order.priceTicks * 5
      #expect(row["price"] == "\(cents / 100).\(cents % 100 < 10 ? "0" : "")\(cents % 100)")
    }
  }
}
