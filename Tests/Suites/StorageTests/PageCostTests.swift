import CSQLite
import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Storage

/// A page costs its own length, however long its list is. The cost is counted in steps of SQLite.
@Suite(.takesTurns) struct PageCostTests {
  private static let market = Dot(origin: OriginIndex(0), sequence: 1)
  private static let largeOrder = Dot(origin: OriginIndex(0), sequence: 2)
  private static let (maker, taker) = (AccountID(1), AccountID(2))

  /// The taker has this many orders, trades, deposits of each of two assets, and withdrawals.
  private func history(length: Int) -> AppliedRun {
    var engine = MatchingEngine()
    var (run, sequence) = (AppliedRun(), UInt64(0))
    func apply(_ command: EngineCommand) {
      sequence += 1
      let dot = Dot(origin: OriginIndex(0), sequence: sequence)
      let stamp = Stamp(milliseconds: 1_700_000_000_000 + sequence)
      var tape = EventTape()
      engine.apply(command, at: dot, stamp: stamp, into: &tape)
      run.append(
        dot: dot, entry: Entry(stamp: stamp, payload: .command(command)), events: tape.run(from: 0, to: tape.end))
    }
    func order(_ account: AccountID, _ side: Side, _ lots: Int) -> EngineCommand {
      .order(Order(instrument: Self.market, account: account, side: side, priceTicks: 10, quantityLots: Int64(lots)))
    }
    apply(.instrument(Instrument(symbol: Symbol("A-B")!)))
    apply(order(Self.maker, .sell, length))
    let transfers: [(Transfer.Kind, String)] = [(.deposit, "USD"), (.deposit, "BTC"), (.withdrawal, "USD")]
    for _ in 0..<length {
      apply(order(Self.taker, .buy, 1))
      for (kind, asset) in transfers {
        let id = TransferID(sequence)
        apply(.transfer(Transfer(kind, Amount(units: 1), Asset(asset)!, account: Self.taker, id: id)))
      }
    }
    return run
  }

  private func costs(length: Int) throws -> [(list: String, steps: Int)] {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    defer { withExtendedLifetime(directory) { store.close() } }
    try store.history.writeHistory(history(length: length))
    let (reader, account, market, count) = (store.reader, Self.taker, Self.market, 20)
    var costs: [(list: String, steps: Int)] = []
    func measure(_ list: String, rows: Int = 20, _ read: () throws -> Int) throws {
      _ = reader.takeSteps()
      let found = try read()
      #expect(found == rows, "\(list)")
      costs.append((list, reader.takeSteps()))
    }
    func external(
      isDeposit: Bool = true, asset: Asset? = nil, isFiat: Bool? = nil, id: TransferID? = nil, offset: Int = 0
    ) throws -> Int {
      try reader.externalTransfers(
        of: account, isDeposit: isDeposit, from: .zero, through: Stamp(.max), asset: asset, isStateCurrency: isFiat,
        id: id, offset: UInt64(offset), count: count
      ).records.count
    }
    try measure("deposits") { try external() }
    try measure("fiat deposits") { try external(isFiat: true) }
    try measure("the oldest coin deposits") { try external(isFiat: false, offset: length - count) }
    try measure("deposits of an asset") { try external(asset: Asset("BTC")) }
    try measure("a deposit by its id", rows: 1) { try external(id: TransferID(UInt64(3))) }
    try measure("withdrawals") { try external(isDeposit: false) }
    try measure("coin withdrawals", rows: 0) { try external(isDeposit: false, isFiat: false) }
    try measure("transfers") { try reader.transfers(of: account, downFrom: .max, count: count).count }
    try measure("a statement") { try reader.transfers([.deposits], of: account, after: (.zero, 0), count: count).count }
    try measure("exported transfers") { try reader.transfers(from: 5, count: count).count }
    try measure("exported fills") { try reader.ownedFills(after: 5, count: count).count }
    try measure("exported orders") { try reader.endedOrders(after: RowKey(endOf: .zero), count: count).count }
    let numbers: ClosedRange<UInt64> = 1...UInt64(length)
    for fromEnd in [false, true] {
      for byNumber in [false, true] {
        try measure("orders") {
          try reader.orders(
            of: account, in: market, Stamp.zero...Stamp(.max), from: 0, byNumber: byNumber, count: count,
            fromEnd: fromEnd
          ).count
        }
      }
      try measure("trades") { try reader.fills(of: market, numbers, count: count, fromEnd: fromEnd).count }
      try measure("own trades") {
        try reader.fills(of: account, in: market, numbers, count: count, fromEnd: fromEnd).count
      }
      try measure("an order's trades") {
        try reader.ownedFills(of: Self.largeOrder, numbers, count: count, fromEnd: fromEnd).count
      }
    }
    return costs
  }

  @Test func tenTimesTheListAddsLittleToAPage() throws {
    for (short, long) in zip(try costs(length: 100), try costs(length: 1_000)) {
      #expect(long.steps < 2 * short.steps, "\(short.list)")
    }
  }

  @Test(arguments: [0, 490, 980]) func theTotalAndTheOffsetOfDepositsReadFewBlocks(offset: Int) throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    defer { withExtendedLifetime(directory) { store.close() } }
    // One chunk has the postings of all transfers, and the deposits of one kind fill over 60 blocks.
    store.history.index.sizes = IndexSizes(chunk: 3_000 * TransferPostings.count, block: 16)
    try store.history.writeHistory(history(length: 1_000))
    _ = store.reader.takeBlockReads()
    let page = try store.reader.externalTransfers(
      of: Self.taker, isDeposit: true, from: .zero, through: Stamp(.max), asset: nil, isStateCurrency: true, id: nil,
      offset: UInt64(offset), count: 20)
    #expect(page.total == 1_000 && page.records.count == 20)
    #expect(page.records.first?.entry.sequence == UInt64(4 * (1_000 - offset)))
    #expect((1...10).contains(store.reader.takeBlockReads()))
  }
}

extension StoreReader {
  /// The steps of all statements since the last call.
  fileprivate func takeSteps() -> Int {
    var (steps, statement) = (0, sqlite3_next_stmt(database.handle, nil))
    while statement != nil {
      steps += Int(sqlite3_stmt_status(statement, SQLITE_STMTSTATUS_VM_STEP, 1))
      statement = sqlite3_next_stmt(database.handle, statement)
    }
    return steps
  }

  /// The blocks of postings that were read since the last call.
  fileprivate func takeBlockReads() -> Int {
    guard let read = try? database.statement("SELECT postings FROM index_blocks WHERE id = ?") else { return 0 }
    return Int(sqlite3_stmt_status(read.handle, SQLITE_STMTSTATUS_RUN, 1))
  }
}
