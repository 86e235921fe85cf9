import EventLog
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Storage

/// A bracket, a refused OCO and a take-profit on a real engine, and the results of SQL queries about them.
@Suite(.takesTurns) struct ProtectionTablesTests {
  private static let instrument = Dot("0-1")!

  private static let start: UInt64 = 1_700_000_000_000

  private static func order(_ account: UInt64, _ side: Side, _ ticks: Int64, id: String = "") -> Order {
    Order(
      instrument: instrument, account: AccountID(account), side: side, priceTicks: ticks, quantityLots: 5,
      clientOrderID: ClientOrderID(id) ?? .none, clientTimeMilliseconds: id.isEmpty ? 0 : start)
  }

  private static func stop(at ticks: Int64, _ protection: Protection = Protection()) -> Order {
    var stop = order(7, .sell, 0)
    (stop.type, stop.stopPriceTicks, stop.protection) = (.stop, ticks, protection)
    return stop
  }

  /// One for each entry. The bracket is 0-5; 0-6 releases its legs, and 0-11 fills the upper one.
  private static func runs() -> [AppliedRun] {
    var target = order(7, .sell, 110)
    target.postOnly = true
    var bracket = OrderList.otoco(
      order(7, .buy, 100, id: "in"), then: target, or: stop(at: 0, Protection(trailingBasisPoints: 150)))
    (bracket.clientID, bracket.clientTimeMilliseconds) = (ClientOrderID("bracket")!, start)
    var commands: [EngineCommand] = [.instrument(Instrument(symbol: Symbol("A-B")!))] + bracket.commands
    commands += [.order(order(8, .sell, 100))] + OrderList.oco(target, stop(at: 105)).commands
    commands += [.order(stop(at: 120, Protection(isTakeProfit: true))), .order(order(8, .buy, 110))]
    var engine = MatchingEngine()
    return commands.enumerated().map { place, command in
      let dot = Dot(origin: OriginIndex(0), sequence: UInt64(place) + 1)
      let entry = Entry(stamp: Stamp(milliseconds: start + 10 * dot.sequence), payload: .command(command))
      var tape = EventTape()
      engine.apply(command, at: dot, stamp: entry.stamp, into: &tape)
      var run = AppliedRun()
      run.append(dot: dot, entry: entry, events: tape.all)
      return run
    }
  }

  private func lines(_ store: Store, _ columns: String, _ view: String) throws -> [String] {
    try store.lines(columns, "\(view)_readable").map { $0.replacing("2023-11-14T22:13:20", with: "") }
  }

  @Test func theViewsFollowABracket() throws {
    let (store, runs) = (try TemporaryDirectory().open(), Self.runs())
    let (ofOrder, ofList) = (
      "id kind trail_bps tracking held list role", "id time client_id symbol kind status changed"
    )
    try store.history.writeHistory(runs, atMost: 4)
    #expect(try lines(store, "status", "orders") == ["pending", "pending", "pending"])
    #expect(try lines(store, ofList, "order_lists") == [])
    try store.history.writeHistory(runs, atMost: 1)
    #expect(try lines(store, "held", "order_protection") == ["no", "yes", "yes"])
    #expect(try lines(store, ofList, "order_lists") == ["0-5 .050Z bracket A-B otoco open .050Z"])
    try store.history.writeHistory(runs, atMost: .max)
    #expect(
      try lines(store, ofOrder, "order_protection") == [
        "0-2 - - - no 0-5 working", "0-3 - - - no 0-5 leg", "0-4 stop-loss 150 .060Z no 0-5 leg",
        "0-7 - - - no 0-9 leg", "0-8 stop-loss - - no 0-9 leg", "0-10 take-profit - - no - -",
      ])
    #expect(try lines(store, ofList, "order_lists") == ["0-5 .050Z bracket A-B otoco done .110Z"])
    #expect(try lines(store, "id kind account reason", "rejections") == ["0-9 list 7 legPrices"])
    #expect(try lines(store, "id status reason", "orders")[2] == "0-4 cancelled otherLeg")
    let trades = try store.reader.fills(of: AccountID(7), in: Self.instrument, 1...9, count: 9, fromEnd: false)
    #expect(trades.map { [$0.maker.list, $0.taker.list] } == Array(repeating: [Dot("0-5")!, .none], count: 2))
  }

  @Test func anOpenListOutlastsItsEndedOrders() throws {
    let (store, runs) = (try TemporaryDirectory().open(), Self.runs())
    func prune(through milliseconds: UInt64) throws {
      let stamp = Stamp(milliseconds: Self.start + milliseconds)
      store.reader.note(base: LogBase(head: Head(sequence: 1, hash: .zero), stamp: stamp), of: OriginIndex(9))
      while try store.history.prune(through: stamp, unneeded: [], keepsVoid: false, rowsMax: 1) {}
    }
    try store.history.writeHistory(runs, atMost: 10)
    try prune(through: 100)
    let list = try #require(try store.reader.list(account: AccountID(7), clientID: ClientOrderID("bracket")!))
    #expect(
      try store.reader.order(list.orders[0]) == nil && list[clientOrderID: 0] == ClientOrderID("in") && !list.isDone)
    try store.history.writeHistory(runs, atMost: .max)
    try prune(through: 110)
    #expect(
      try store.file.database.texts("SELECT dot FROM order_protection UNION SELECT dot FROM order_lists") == [
        ["dot": "10"]
      ])
  }

  @Test func theRowsSurviveOtherProgramsAndASalvage() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    try store.history.writeHistory(Self.runs(), atMost: .max)
    let before = try store.historyDump()
    try directory.tamper("UPDATE order_protection SET trail = 1; DELETE FROM order_lists")
    #expect(try store.history.restoreChangedRows() == 7 && store.historyDump() == before)
    store.close()
    _ = try Salvager.salvage(directory: directory.path, identity: .ours) { _, _ in }
    #expect(try directory.open().historyDump() == before)
  }

  @Test func anEntryOrABookOfAVersionKeepsOlderProgramsOut() {
    var writer = LogWriter(seed: 1)
    func mark(_ commands: EngineCommand...) -> FileMark {
      let entries = commands.enumerated().map { Entry(stamp: Stamp(UInt64($0 + 1)), payload: .command($1)) }
      return FileMark([writer.batch(0, entries)])
    }
    let six = EngineCommand.adoptRules(.version6(.standard))
    let seven = EngineCommand.adoptRules(.version7(.standard))
    var marks = [mark(six), mark(seven), mark(six, seven), mark(seven, six)]
    #expect(marks == [.version6, .version7, .version7, .version7])
    let eight = EngineCommand.adoptRules(.version8(.standard))
    let signed = EngineCommand.cancelAll(CancelAll(account: AccountID(1))).with(requestID: 1)
    #expect(mark(eight, seven) == .version8 && mark(signed) == .version8)
    var engine = MatchingEngine()
    var tape = EventTape()
    marks = []
    for (sequence, command) in zip(UInt64(1)..., [six, seven, eight]) {
      engine.apply(command, at: Dot(origin: OriginIndex(0), sequence: sequence), stamp: Stamp(sequence), into: &tape)
      marks.append(FileMark(engine))
    }
    #expect(marks == [.version6, .version7, .version8])
  }
}
