import Inspect
import ReadModel

@testable import Exporting
@testable import OperatorCommands
@testable import RialtoClient
@testable import Server
@testable import Storage

/// Asks any query. A new case needs a line in these switches, and a row in `MatrixItems.queries` if it reads.
extension RialtoClient {
  func reported(_ query: Query) async throws -> Reported {
    switch query {
    case .book(let symbol, let depth, let level):
      return .answer(try await book(symbol: symbol, depth: depth, level: level).sides)
    case .order(let reference, let level):
      let detail = try await order(reference, level: level)
      return Reported.answer(detail, lacking: detail.fillsOmitted > 0 ? "fills are omitted" : nil)
    case .openOrders(_, let level): return .answer(try await openOrders(level: level))
    case .trades(let symbol, let count, let level):
      return .answer(try await trades(symbol: symbol, count: count, level: level))
    case .status, .briefStatus:
      let status = try await query == .status ? status() : briefStatus()
      return .answer((status.orders, status.fills, status.bookHash, status.tradesHash), lacking: status.historyGap)
    case .instruments: return .answer(try await instruments())
    case .finality(let level):
      guard case .atLeast(let stamp, _) = level else { preconditionFailure("the final stamp follows the clock") }
      return .answer(try await finalStamp(level: level) >= stamp)
    case .log(let origin, let from, let through):
      let (batches, held) = try await log(of: origin, from: from, through: through)
      let end = try await briefStatus().vector[origin.int]
      return .answer(batches.map(\.bytes.hex), lacking: held < end ? "stored through \(held)" : nil)
    case .freshness(let asksMajority):
      return try await staleness(askingMajority: asksMajority).map { .refused($0) } ?? .answer("current")
    case .progress: return try await .answer(progress().finalEntries, lacking: briefStatus().bookGap)
    case .adminEntries(let before, let count):
      let page = try await adminEntries(before: before, count: count)
      return .answer(page, lacking: page.next.map { "continues before \($0)" })
    case .preview: return .answer(try OrderVerdict(bytes: await record(query)))
    case .lists(let asked):
      switch asked {
      case .one: return try await lists(asked).lists.first.map { .answer($0) } ?? .denied()
      case .open, .all: return .answer(try await lists(asked))
      }
    case .history(let asked):
      let answer = try HistoryAnswer(bytes: await record(query))
      switch asked {
      case .order: return answer == .order(nil, []) ? .denied() : .answer(answer)
      case .orders, .accountTrades, .trades, .holdings, .checkpoints: return .answer(answer)
      }
    case .money(let asked): return try await reported(asked)
    case .readModel(.candles): return .answer(try CandlePage(bytes: await record(query)))
    case .readModel(.logs): return .answer(try LogExtents(bytes: await record(query)).held)
    case .readModel(.piece):
      let state = try ReadModelState(bytes: await record(query))
      return .answer((state.entries, state.fills, state.openLists(of: account)))
    case .backup:
      let summary = try await backup { _ in }
      return .answer((summary.orders, summary.fills, summary.transfers))
    case .comparison(let bytes): return try await reported(ComparisonQuery(bytes: bytes))
    case .olderHistory(let bytes):
      let answer = try await record(query)
      switch try OlderHistoryQuery(bytes: bytes) {
      case .rows:
        let begins = try HistoryPage(bytes: answer).begins
        return .answer(answer.hex, lacking: begins == .start ? nil : "begins at \(begins)")
      case .transfers: return .answer(try MoneyAnswer(bytes: answer))
      case .tradesHash(_, let last):
        let reached = try TradesHashState(bytes: answer).number
        return .answer(answer.hex, lacking: reached < last ? "through fill \(reached)" : nil)
      }
    case .export: return try ExportAnswer(bytes: await record(query)).reported
    case .peers, .findings, .candidate, .keys: preconditionFailure("\(query) reads nothing that the log decides")
    case .fault, .flip, .leave, .damage, .slowSyncs, .paidOut, .members, .unreadable:
      preconditionFailure("\(query) is no read")
    }
  }

  private func reported(_ asked: MoneyQuery) async throws -> Reported {
    func ask(_ asked: MoneyQuery) async throws -> MoneyAnswer {
      try MoneyAnswer(bytes: await record(.money(asked)))
    }
    var asked = asked
    switch asked {
    case .listings, .funds, .conditions, .transfer, .transfers, .audit, .usage, .totals, .externalTransfers: break
    case .retention, .force: break
    case .movements(var range):
      guard case .totals(let totals) = try await ask(.totals(range.account)) else { break }
      (range.point, range.before) = (totals.point, totals.finalThrough)
      asked = .movements(range)
    }
    switch try await ask(asked) {
    case .funds(let funds): return .answer(funds.balances)
    case .audit(let audit): return .answer(audit.assets)
    case .totals(let totals): return .answer((totals.point, totals.totals))
    case .transfer(nil): return .denied()
    case let answer: return .answer(answer)
    }
  }

  /// A comparison shows a node's copy as it is. Its status says where the log begins, and how far the history tables
  /// are.
  private func reported(_ asked: ComparisonQuery) async throws -> Reported {
    func capture(_ levels: LevelName...) async throws -> UInt64 {
      if case .book(let summary) = try await ask(replica: .book(.now, .raw, levels: levels)) { summary.id } else { 0 }
    }
    let status = try await briefStatus()
    var (asked, gap) = (asked, status.bookGap)
    switch asked {
    case .overview, .fillHashes, .fills, .fate, .effect: gap = status.historyGap
    case .heads, .places, .batch, .rowStamps: gap = status.logBase.contains { $0 > 0 } ? "the log begins later" : gap
    case .checkpoints, .checkpoint, .checkpointHashes, .book, .instruments, .trace, .fork, .damaged, .past: break
    case .queues(_, let instrument): asked = .queues(book: try await capture(), instrument: instrument)
    case .levels(_, let queue, let prices): asked = .levels(book: try await capture(), queue, at: prices)
    case .level(_, let level): asked = .level(book: try await capture(), level)
    case .orders(_, let level, _): asked = .orders(book: try await capture(level), level, skipping: 0)
    case .ledger: asked = .ledger(book: try await capture())
    case .digests(_, let branch): asked = .digests(book: try await capture(), branch)
    case .items(_, let branch): asked = .items(book: try await capture(), branch)
    case .derivedFills: preconditionFailure("only a directory derives fills")
    }
    switch try await ask(replica: asked) {
    case .unavailable(let reason): return .refused(reason)
    case .overview(let overview): return .answer((overview.finalVector, overview.fills, overview.tables), lacking: gap)
    case .book(let summary): return .answer(summary.root, lacking: gap)
    case .items(let items): return .answer(items.sorted { $0.key < $1.key }, lacking: gap)
    case .trace(let trace): return .answer((trace.isHeld, trace.isFinal), lacking: gap)
    case let answer: return .answer(answer, lacking: gap)
    }
  }
}

extension NodeStatus {
  fileprivate var bookGap: String? { serves ? nil : "the book is \(self.health)" }

  fileprivate var historyGap: String? {
    if self.auditLag > 0 { return "the tables are behind" }
    return history.historySinceMilliseconds ?? 0 > 0 ? "the tables begin later" : bookGap
  }
}

extension ExportAnswer {
  fileprivate var reported: Reported {
    switch self {
    case .page(let page):
      let isWhole = page.stall.isEmpty && page.completeThrough >= page.finalStamp
      return .answer(page.text, lacking: isWhole ? nil : "complete through \(page.completeThrough) \(page.stall)")
    case .searching, .behind, .begins, .incomplete: return .refused(self)
    case .beyond, .diverged: return .answer(self)
    }
  }
}
