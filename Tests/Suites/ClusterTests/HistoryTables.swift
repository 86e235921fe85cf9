import CSQLite
import EventLog
import OrderBook
import Primitives
import RialtoClient
import StoredReplica
import Testing

@testable import Exporting
@testable import Server
@testable import Storage

/// A node's history tables. A test can make them skip to a snapshot, prune old rows, or fetch rows from other tables.
final class HistoryTables {
  private let directory: TemporaryDirectory
  private(set) var store: Store
  private static let identity = StoreIdentity(cluster: .zero, node: NodeID(.zero))

  init() throws {
    directory = try TemporaryDirectory()
    store = try Store.open(directory: directory.path, identity: Self.identity)
  }

  /// As a node that joins from a snapshot of the flow.
  convenience init(joining flow: borrowing CommandFlow, _ whole: HistoryTables) throws {
    try self.init()
    try skip(to: flow, whole)
  }

  func skip(
    to flow: borrowing CommandFlow, _ whole: HistoryTables, checkpoints: CheckpointList = CheckpointList()
  ) throws {
    let counts = whole.store.reader.counts()
    let info = SnapshotInfo(number: 1, checkpointHash: .zero, entries: counts.entries, byteCount: 0, hash: .zero)
    try store.install(
      Snapshot(info: info, bases: flow.bases, pieces: []), ends: [], records: [], seed: flow.historySeed(counts),
      checkpoints: checkpoints)
  }

  /// The lines of an export, until it ends or meets a gap.
  func export(
    _ table: ExportTable, after: UInt64 = 0, addsProtection: Bool = false
  ) throws -> (lines: [Substring], resumesAfter: UInt64?) {
    var reader = ExportReader(ExportLineage(nil), releasedThrough: Stamp(.max), final: (0, .zero))
    reader.rowsMax = 50
    var query = ExportQuery(table, .csv, after: ExportCursor(number: after))
    query.addsProtection = addsProtection
    var lines: [Substring] = []
    while true {
      let answer = try store.reader.withTables { try reader.answer(query, from: store.reader) }
      if case .begins(let cursor, _) = answer { return (lines, cursor.number) }
      guard case .page(let page) = answer else { return (lines, nil) }
      lines += page.text.split(separator: "\n")
      (query.after, query.mark) = (page.last, page.mark)
      if !page.hasMore { return (lines, nil) }
    }
  }

  func restart() throws {
    store.close()
    store = try Store.open(directory: directory.path, identity: Self.identity)
  }

  /// One step, as if the log were compacted through the stamp.
  func prune(through stamp: Stamp) throws -> Bool {
    store.reader.note(base: LogBase(head: Head(sequence: 1, hash: .zero), stamp: stamp), of: OriginIndex(9))
    return try store.history.prune(through: stamp, unneeded: [], keepsVoid: false, rowsMax: 40)
  }

  /// The rows that history after a stamp consists of.
  func rows(after stamp: Stamp = .zero) throws -> [[HistoryPage.Value]] {
    let ofList = StoreSchema.ordersOfListSQL
    let selects = [
      "orders WHERE status < 3 OR changed_stamp > ?1 ORDER BY dot", "fills WHERE stamp > ?1 ORDER BY number",
      "order_protection WHERE dot NOT IN (SELECT dot FROM orders WHERE status > 2 AND changed_stamp <= ?1)",
      "renamed_orders WHERE dot NOT IN (SELECT dot FROM orders WHERE status > 2 AND changed_stamp <= ?1)",
      "order_lists l WHERE NOT EXISTS (SELECT 1 \(ofList)) "
        + "OR EXISTS (SELECT 1 \(ofList) AND (status < 3 OR changed_stamp > ?1))",
      "rejections WHERE stamp > ?1 ORDER BY dot",
    ]
    return try selects.flatMap { select in
      try store.file.database.rows("SELECT * FROM \(select)", [stamp]) { row in
        (0..<sqlite3_column_count(row.handle)).map { HistoryPage.Value(row, $0) }
      }
    }
  }

  /// Fetches until the other tables cannot help any more.
  /// - Parameter between: sees each page on its way, and may change it.
  @discardableResult
  func fetch(
    from other: HistoryTables, since: Stamp = .zero,
    between: (HistoryRequest, inout HistoryPage) throws -> Void = { _, _ in }
  ) throws -> HistoryFetchStep {
    var step = HistoryFetchStep.resume
    while true {
      switch step {
      case .resume: step = try store.history.fetchHistory(nil, since: since)
      case .ask(let request):
        #expect(try OlderHistoryQuery(bytes: OlderHistoryQuery.rows(request).bytes) == .rows(request))
        guard let served = try other.store.reader.historyPage(request) else { return step }
        var page = try HistoryPage(bytes: served.bytes)
        #expect(page == served)
        // Short pages, so that each part takes several.
        if page.rows.count > 150, let table = request.part.table {
          page.rows.removeLast(page.rows.count - 150)
          page.next = table.cursor(in: request.part)(page.rows[149])
        }
        try between(request, &page)
        step = try store.history.fetchHistory((request, page), since: since)
      case .tooEarly, .rejected, .done: return step
      }
    }
  }
}
