import CSQLite
import OrderBook

/// Reads history for a member that lacks it. Each answer takes bounded work, and the store keeps nothing in between.
/// - Precondition: in `withTables`.
extension StoreReader {
  /// The most rows that one answer reads, whether it sends them or not.
  private static let servedRowsMax = 20_000

  /// - Returns: nil if these tables have nothing that the member lacks, or have not reached its history yet.
  package func historyPage(_ request: HistoryRequest) throws(StoreError) -> HistoryPage? {
    let start = try historyStart()
    let hasStamps = !start.lacksStamps && start.fetch?.part != .seededOrders
    guard let table = request.part.table, audit.position.stamp >= request.through.stamp,
      audit.counts.fills >= request.through.fills,
      start.mark.stamp < request.through.stamp || request.part == .seededOrders && hasStamps
    else { return nil }
    let since = min(request.since, request.through.stamp)
    var page = HistoryPage(
      begins: since > start.mark.stamp ? try mark(at: since) : start.mark, position: audit.position.stamp)
    let select = table.sql.select
    let (after, first, last) = (request.after, page.begins.stamp.stored, request.through.stamp.stored)
    switch request.part {
    case .seededOrders:
      var bytes = 0
      for dot in request.dots where bytes < HistoryPage.bytesTarget {
        page.next = HistoryCursor(key: dot)
        let own = try database.first("\(select) WHERE dot = ? AND stamp <> 0", [dot]) { table.values($0) }
        guard let own else { continue }
        let row = try attachingRows(to: own)
        page.rows.append(row)
        bytes += Self.byteCount(row)
      }
    case .orders:
      let from = max(after, HistoryCursor(stamp: first + 1))
      try fill(
        &page, table,
        """
        \(select) WHERE status > 2 AND (changed_stamp, changed_by, dot) > (?, ?, ?) AND changed_stamp <= ?
        ORDER BY changed_stamp, changed_by, dot
        """, [from.stamp, from.entry, from.key, last], request.part)
    case .fills, .fillFees:
      try fill(
        &page, table, "\(select) WHERE number > ? AND number <= ? ORDER BY number",
        [max(after.key, page.begins.fills.stored), request.through.fills], request.part)
    case .quoteOrders, .rejections, .instrumentChanges, .cancelAfters:
      // These tables have no index on timestamps.
      let stamp = table.place(of: "stamp")
      try fill(&page, table, "\(select) WHERE dot > ? ORDER BY dot", [after.key], request.part) { row in
        row[stamp].integer.map { $0 > first && $0 <= last } ?? false
      }
    case .checks: return nil
    }
    return page
  }

  private func fill(
    _ page: inout HistoryPage, _ table: DerivedTable, _ sql: String, _ values: [any SQLiteValue], _ part: HistoryPart,
    isWanted: ([HistoryPage.Value]) -> Bool = { _ in true }
  ) throws(StoreError) {
    let select = try database.statement(sql, values)
    defer { select.reset() }
    var (count, bytes) = (0, 0)
    let attaches =
      try part == .orders ? [hasProtection(), database.hasRows(in: "renamed_orders")].contains(true) : false
    while try select.step() {
      let row = attaches ? try attachingRows(to: table.values(select)) : table.values(select)
      count += 1
      if isWanted(row) {
        page.rows.append(row)
        bytes += Self.byteCount(row)
      }
      if count == Self.servedRowsMax || bytes >= HistoryPage.bytesTarget {
        return page.next = table.cursor(in: part)(row)
      }
    }
  }

  /// An order's row for a page.
  private func attachingRows(to order: [HistoryPage.Value]) throws(StoreError) -> [HistoryPage.Value] {
    let rename = try row(order[0], of: .renamedOrders) ?? []
    return try attachingProtection(to: order) + rename
  }

  private func attachingProtection(to order: [HistoryPage.Value]) throws(StoreError) -> [HistoryPage.Value] {
    guard let protection = try row(order[0], of: .protection) else { return order }
    // As `OrderState.takenList`.
    let status = order[DerivedTable.orders.place(of: "status")].integer
    if [OrderStatus.pending, .rejected].contains(where: { $0.rawValue.stored == status }) { return order + protection }
    return order + protection + (try row(protection[DerivedTable.protection.place(of: "list")], of: .lists) ?? [])
  }

  func row(_ key: HistoryPage.Value, of table: DerivedTable) throws(StoreError) -> [HistoryPage.Value]? {
    try database.first("\(table.sql.select) WHERE dot = ?", [key]) { table.values($0) }
  }

  private static func byteCount(_ row: [HistoryPage.Value]) -> Int { row.reduce(1) { $0 + $1.byteCount } }

  /// Continues the hash of all trades for a member that lacks the first trades.
  /// - Parameters:
  ///   - given: the previous answer, if any.
  ///   - last: the hash includes no later fill, unless these tables begin after it.
  /// - Returns: nil if the hash cannot be computed from these tables either.
  package func tradesHash(
    continuing given: TradesHashState?, through last: UInt64
  ) throws(StoreError)
    -> TradesHashState?
  {
    guard var state = try historyStart().hash else { return nil }
    if let given, given.number > state.number { state = given }
    try hashTrades(into: &state, through: min(last, state.number + UInt64(Self.servedRowsMax)))
    return state
  }
}

extension DerivedTable {
  /// The place of a column in a row of a page.
  func place(of column: String) -> Int { (columns.firstIndex(of: column) ?? -1) + 1 }

  func values(_ row: SQLiteStatement) -> [HistoryPage.Value] {
    (0...columns.count).map { HistoryPage.Value(row, CInt($0)) }
  }

  /// A function that gives the cursor of a row, which must have every column.
  func cursor(in part: HistoryPart) -> ([HistoryPage.Value]) -> HistoryCursor {
    guard part == .orders else { return { HistoryCursor(key: $0[0].integer ?? 0) } }
    let (stamp, entry) = (place(of: "changed_stamp"), place(of: "changed_by"))
    return { HistoryCursor(stamp: $0[stamp].integer ?? 0, entry: $0[entry].integer ?? 0, key: $0[0].integer ?? 0) }
  }
}

extension HistoryPart {
  var table: DerivedTable? {
    switch self {
    case .seededOrders, .orders: .orders
    case .quoteOrders: .quoteOrders
    case .fills: .fills
    case .fillFees: .fillFees
    case .rejections: .rejections
    case .instrumentChanges: .instrumentChanges
    case .cancelAfters: .cancelAfters
    case .checks: nil
    }
  }
}

extension HistoryPage.Value: SQLiteValue {
  init(_ row: SQLiteStatement, _ column: CInt) {
    self = row.isNull(column) ? .null : row.isInteger(column) ? .integer(row.int(column)) : .text(row.bytes(column))
  }

  var integer: Int64? { if case .integer(let value) = self { value } else { nil } }

  /// At least as many as it takes in a page.
  var byteCount: Int {
    switch self {
    case .null: 1
    case .integer(let value): 2 + (65 - value.magnitude.leadingZeroBitCount) / 7
    case .text(let text): 3 + text.count
    }
  }

  func bind(to statement: OpaquePointer, at place: CInt) -> CInt {
    switch self {
    case .null: sqlite3_bind_null(statement, place)
    case .integer(let value): value.bind(to: statement, at: place)
    case .text(let text): bindText(text, to: statement, at: place)
    }
  }
}
