import EventLog

@testable import Captures
@testable import Exporting
@testable import Inspect
@testable import RialtoClient
@testable import Server
@testable import Storage

/// The rows of the client protocol.
extension MatrixItems {
  private static let account = AccountID(1)
  private static let absent = ClientOrderID("absent")!

  var queries: [Query] {
    var all: [Query] = [
      .status, .briefStatus, .progress, .instruments, .freshness(asksMajority: true), .backup(slice: 0),
      .adminEntries(before: nil, count: 100), .log(market.origin, from: 1, through: 1_000_000),
    ]
    for level in [ReadLevel.tentative, .final] {
      all += [.book(TestCluster.symbol, depth: 20, level), .openOrders(after: .none, level)]
      all += [.trades(nil, count: 100, level), .trades(TestCluster.symbol, count: 100, level)]
      all += (orders.flatMap(\.references) + [.client(Self.absent)]).map { .order($0, level) }
      all += instruments.map { .book(Symbol($0.name)!, depth: 1, level) }
    }
    for order in orders {
      let level = ReadLevel.atLeast(order.entry.stamp, waitMilliseconds: 1_000)
      all += [.finality(level), .order(.dot(order.dot), level)]
      let namesake = Order(
        instrument: market, account: Self.account, side: .buy, priceTicks: 1, quantityLots: 1,
        clientOrderID: ClientOrderID(order.name)!)
      all.append(.preview(PreviewQuery(namesake, replacing: order.dot)))
    }
    all += historyQueries.map(Query.history)
    all += listQueries.map(Query.lists)
    all += moneyQueries.map(Query.money)
    all += readModelQueries.map(Query.readModel)
    all += comparisons.map { .comparison($0.bytes) }
    all += olderQueries.map { .olderHistory($0.bytes) }
    return all + ExportTable.allCases.map { .export(ExportQuery($0, .csv, after: ExportCursor(number: 0)).bytes) }
  }

  private var windows: [HistoryWindow] {
    var byTime = HistoryWindow()
    byTime.start = Stamp(1)
    return [HistoryWindow(), byTime]
  }

  var historyQueries: [HistoryQuery] {
    var all: [HistoryQuery] = [.holdings, .checkpoints(through: .max), .trades(instrument: market, HistoryWindow())]
    all += (orders.flatMap(\.references) + [.client(Self.absent)]).map { .order($0) }
    all += windows.map { .orders(instrument: market, $0) }
    return all + ([.none] + orders.map(\.dot)).map { .accountTrades(instrument: market, order: $0, HistoryWindow()) }
  }

  var listQueries: [ListQuery] {
    let references = lists.flatMap(\.references) + [.client(Self.absent)]
    return references.map(ListQuery.one) + windows.map(ListQuery.all) + [.open(after: .none)]
  }

  var moneyQueries: [MoneyQuery] {
    let (account, point) = (Self.account, LedgerPoint(key: .zero, entries: 0, fills: 0))
    let range = MovementRange(account: account, after: MovementPosition(.zero), before: .zero, point: point)
    var summed = range
    summed.takesSums = true
    var all: [MoneyQuery] = [
      .transfers(account, before: nil, count: 100), .audit(after: nil), .usage(account), .totals(account),
      .movements(range), .movements(summed), .retention,
    ]
    for level in [ReadLevel.tentative, .final] {
      all += [.listings(after: .none, level), .funds(account, after: nil, level)]
      all.append(.conditions(account, instrument: market, level))
    }
    for isDeposit in [true, false] {
      for isStateCurrency in [nil, true, false] {
        var search = ExternalTransferSearch(account: account, isDeposit: isDeposit)
        search.isStateCurrency = isStateCurrency
        all.append(.externalTransfers(search))
      }
    }
    let ids = transfers.map(\.id) + [Self.absent]
    return all + ids.flatMap { [.transfer($0, owner: nil), .transfer($0, owner: nil, of: account)] }
  }

  var readModelQueries: [ReadModelQuery] {
    [.candles(instrument: market, .minute, before: .max), .piece(offset: 0), .logs(from: OriginIndex(0))]
  }

  /// Book 0 stands for one that is captured first.
  var comparisons: [ComparisonQuery] {
    let (bids, branch) = (QueueName(market, .bids), LedgerBranch(.balances))
    let level = LevelName(bids, priceTicks: 99)
    var all: [ComparisonQuery] = [
      .overview, .instruments, .checkpoints(after: 0, through: .max), .fork(from: market.origin),
      .fillHashes(after: 0, at: [1, 5]), .fills(from: 1, count: 100), .book(.now, .kept, levels: []),
      .queues(book: 0, instrument: market), .levels(book: 0, bids, at: [1_000]), .level(book: 0, level),
      .orders(book: 0, level, skipping: 0), .ledger(book: 0), .digests(book: 0, branch), .items(book: 0, branch),
    ]
    for order in orders {
      let (dot, stamp) = (order.dot, order.entry.stamp)
      let second = Checkpoint.number(closing: stamp)
      all += [
        .heads(after: .zero, through: stamp, isDeep: false), .places(dot.origin, after: 0, .stored, at: [dot.sequence]),
        .batch(dot.origin, sequence: dot.sequence), .rowStamps(dot.origin, sequence: dot.sequence), .fate(dot),
        .effect(dot), .trace(dot, stamp), .past(dot), .checkpoint(second), .checkpointHashes([second]),
      ]
    }
    return all + [.damaged(market.origin, sequence: 1)]
  }

  private var olderQueries: [OlderHistoryQuery] {
    let mark = HistoryMark(fills: fills, stamp: orders[orders.count - 1].entry.stamp)
    return [.tradesHash(after: nil, through: mark.fills)]
      + [HistoryPart.orders, .fills].map {
        .rows(HistoryRequest(part: $0, after: HistoryCursor(), since: .zero, through: mark))
      }
  }

  var queryReads: [MatrixRead] {
    queries.map { query in
      MatrixRead(.query, query.title, query.denial) { try await $0.client().reported(query) }
    }
  }

  /// Calls that are more than one query.
  var streamReads: [MatrixRead] {
    func read(_ name: String, _ body: @escaping @Sendable (RialtoClient) async throws -> Any?) -> MatrixRead {
      MatrixRead(.query, name) { .answer(try await body($0.connect()) ?? "nothing") }
    }
    let waits = orders.map { order in
      read("waitUntilFinal \(order.name)") {
        try await $0.waitUntilFinal(order.entry, timeoutMilliseconds: 1_000) >= order.entry.stamp
      }
    }
    return waits + [
      read("subscribe") {
        for try await case .snapshot(let book) in try await $0.subscribe(symbol: TestCluster.symbol) {
          return book.sides
        }
        return nil
      },
      read("accountUpdates") {
        for try await case .open(let orders, _, let trades, _) in try await $0.accountUpdates() {
          return (orders, trades)
        }
        return nil
      },
      read("tape") { try await $0.tape().first { _ in true } },
      read("fundsUpdates") { try await $0.fundsUpdates().first { _ in true }?.balances },
      read("catalogUpdates") { try await $0.catalogUpdates().first { _ in true } },
    ]
  }
}

extension Query {
  fileprivate var title: String {
    let inner: Any? =
      switch self {
      case .comparison(let bytes): try? ComparisonQuery(bytes: bytes)
      case .olderHistory(let bytes): try? OlderHistoryQuery(bytes: bytes)
      case .export(let bytes): try? ExportQuery(bytes: bytes).table
      default: nil
      }
    return inner.map { "\("\(self)".prefix { $0 != "(" }) \($0)" } ?? "\(self)"
  }

  fileprivate var denial: MatrixRead.Denial {
    switch self {
    case .order(_, .tentative), .book, .comparison, .preview: .needsNothing
    default: .needsMajority
    }
  }
}
