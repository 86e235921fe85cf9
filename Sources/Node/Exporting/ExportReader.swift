import Formats
import OrderBook
import Primitives
import RialtoClient
import Storage

/// Answers an `ExportQuery` from the history tables, with a bounded amount of work.
///
/// Fills, transfers and admin entries have stored row numbers. Closed orders are numbered by their position in the
/// total order of entries. The reader finds such a row by counting back from the last row, so it needs no older
/// history.
///
/// An export misses no row that is written later, because new rows sort last, and all rows of an entry are written
/// together. Order lists cannot be exported as a table: a snapshot does not count them, so nodes could not agree on
/// their row numbers.
package struct ExportReader: Sendable {
  /// Rows that one answer reads, and index entries that it steps over in search of a cursor.
  var rowsMax = 512
  var stepsMax: UInt64 = 500_000
  /// About this many orders fill a page of JSON. The next answer would have to read any further ones again.
  private static let jsonOrdersMax = 400

  /// Spares each page the search for `historyBeginning`, which reads all orders of an earlier version's file.
  package var knownBeginning: (fills: UInt64, stamp: Stamp)?

  private var lineage: ExportLineage
  /// Later rows are held back.
  private let releasedThrough: Stamp
  /// Once the history tables hold this many entries, they are complete through this timestamp.
  private let final: (entries: UInt64, stamp: Stamp)

  package init(_ lineage: ExportLineage, releasedThrough: Stamp, final: (entries: UInt64, stamp: Stamp)) {
    (self.lineage, self.releasedThrough, self.final) = (lineage, releasedThrough, final)
  }

  /// Thrown to end a search early, with an answer that has no rows.
  private struct Detour: Error {
    let answer: ExportAnswer
    init(_ answer: ExportAnswer) { self.answer = answer }
  }

  /// - Precondition: within `StoreReader.withTables`.
  /// - Throws: `StoreError`.
  package func answer(_ query: ExportQuery, from store: StoreReader) throws -> ExportAnswer {
    var reader = self
    if query.table == .orders, query.format == .jsonl { reader.rowsMax = min(rowsMax, Self.jsonOrdersMax) }
    try reader.lineage.readUpgrades(from: store)
    if query.after.number > 0, reader.lineage.isStranger(query.after) { return .diverged(nil) }
    do {
      switch query.table {
      case .fills: return .page(try reader.fills(query, store))
      case .orders: return .page(try reader.orders(query, store))
      case .transfers: return .page(try reader.transfers(query, store))
      case .admin: return .page(try reader.adminEntries(query, store))
      }
    } catch let detour as Detour {
      return detour.answer
    }
  }

  // MARK: Tables

  private func fills(_ query: ExportQuery, _ store: StoreReader) throws -> ExportPage {
    let (after, total) = (query.after.number, store.counts().fills)
    try checkEnd(query, total: total, store)
    let span = try store.historySpans().first { $0.last.fills > max(after, $0.first.fills) }
    let beginning = try span.map { (fills: $0.first.fills, stamp: $0.first.stamp) } ?? self.beginning(of: store)
    guard after >= beginning.fills else {
      throw Detour(.begins(after: lineage.cursor(beginning.fills, at: beginning.stamp), beginning.stamp))
    }
    let own = try store.fills(of: .none, after...after, count: 1, fromEnd: false).first
    let start = try start(query, at: own.map { RowKey($0) } ?? RowKey(endOf: beginning.stamp))
    let rows =
      try span.map { try store.ownedFills(after: after, count: rowsMax, in: $0) }
      ?? store.ownedFills(after: after, count: rowsMax)
    guard rows.count == min(UInt64(rowsMax), (span?.last.fills ?? total) - after),
      rows.last?.fill.number ?? after == after + UInt64(rows.count)
    else { throw StoreError.damagedHistory(table: "fills", column: "number") }
    var instruments = Instruments(store: store)
    return try page(of: rows, query, from: start, span: span, store, key: { RowKey($0.fill) }) { text, row, cursor in
      text.add(row, cursor, try instruments.known(row.fill.instrument))
    }
  }

  private func orders(_ query: ExportQuery, _ store: StoreReader) throws -> ExportPage {
    let span = try store.historySpans().first { !$0.isEmpty && $0.endedOrders > query.after.number }
    let floor = try span?.first.stamp ?? beginning(of: store).stamp
    let key = try find(query, in: .endedOrders, floor: floor, span: span, store)
    let start = try start(query, at: key)
    var rows = try store.endedOrders(after: key, count: rowsMax)
    if let span {
      rows.removeAll { $0.changedStamp > span.last.stamp }
      if rows.isEmpty { throw StoreError.damagedHistory(table: "orders", column: "dot") }
    }
    var instruments = Instruments(store: store)
    return try page(of: rows, query, from: start, span: span, store, key: { RowKey($0) }) { text, row, cursor in
      guard row.stamp != .zero || query.allowsIncomplete else { throw Detour(.incomplete(row.dot)) }
      // A later entry may define the instrument that such an order named.
      let isUnknown = row.rejectCause == .unknownInstrument
      let list = query.addsProtection && !row.takenList.isNone ? try store.list(row.takenList) : nil
      let instrument = isUnknown ? nil : try instruments.known(row.order.instrument)
      text.add(row, cursor, instrument, list, addsProtection: query.addsProtection)
    }
  }

  private func transfers(_ query: ExportQuery, _ store: StoreReader) throws -> ExportPage {
    guard try store.numbersTransfers() else { return try countedTransfers(query, store) }
    return try page(
      ofNumbered: store.transfers(from: query.after.number &+ 1, count: rowsMax), query,
      own: store.transfers(downFrom: query.after.number, count: 1).first, total: store.newestTransferNumber(), store,
      mark: { ExportMark($0.number, RowKey($0.record)) }
    ) { $0.add($1.record, $2) }
  }

  /// For the file of an earlier version.
  private func countedTransfers(_ query: ExportQuery, _ store: StoreReader) throws -> ExportPage {
    let key = try find(query, in: .transfers, floor: .zero, store)
    let start = try start(query, at: key)
    let rows = try store.transfers(after: key, count: rowsMax)
    return try page(of: rows, query, from: start, store, key: { RowKey($0) }) { $0.add($1, $2) }
  }

  private func adminEntries(_ query: ExportQuery, _ store: StoreReader) throws -> ExportPage {
    let after = query.after.number
    var page = try page(
      ofNumbered: store.adminEntries(from: after &+ 1, count: rowsMax), query,
      own: store.adminEntries(downFrom: after, count: 1).first, total: store.adminCount(), store,
      mark: { ExportMark($0.number, RowKey($0)) }
    ) { $0.add($1, $2) }
    if after == 0 { page.omission = try omittedAdminEntries(store) }
    return page
  }

  /// A page of a table whose rows are numbered, and that may lack any of them.
  /// - Parameters:
  ///   - found: the next rows that the table has after the cursor.
  ///   - own: the cursor's row, if the table has it.
  private func page<Row>(
    ofNumbered found: [Row], _ query: ExportQuery, own: Row?, total: UInt64, _ store: StoreReader,
    mark: (Row) -> ExportMark, add: (inout RowWriter, Row, ExportCursor) throws -> Void
  ) throws -> ExportPage {
    let after = query.after.number
    try checkEnd(query, total: total, store)
    let rows = found.enumerated().prefix { mark($1).number == after + UInt64($0) + 1 }.map(\.element)
    let next = found.first.map(mark)
    let nextStamp = next?.time ?? store.historyPosition.stamp
    guard !rows.isEmpty || after == total else {
      throw Detour(.begins(after: lineage.cursor(next.map { $0.number - 1 } ?? total, at: nextStamp), nextStamp))
    }
    let start = try start(query, at: own.map { mark($0).key } ?? RowKey(endOf: nextStamp))
    var page = try page(of: rows, query, from: start, store, key: { mark($0).key }, add: add)
    if let last = rows.last.map(mark), page.last.number == last.number, last.number < total {
      // If a gap follows, the next answer names it.
      (page.completeThrough, page.hasMore) = (last.time.previous, true)
    }
    return page
  }

  private func omittedAdminEntries(_ store: StoreReader) throws -> String {
    guard let adoption = try store.quotasSince() else {
      return isComplete(store) ? RequestRefusal.listsNoAdminEntries.text : ""
    }
    guard try store.hasUnlistedAdminEntries(before: adoption) else { return "" }
    return "admin entries before the upgrade at \(adoption.utcText) name no key and are not listed; "
      + "see `rialto export transfers` and `rialto log`"
  }

  /// - Parameter add: writes a row. A `Detour` ends the page before that row.
  private func page<Row>(
    of rows: [Row], _ query: ExportQuery, from start: ExportPage, span: HistorySpan? = nil, _ store: StoreReader,
    key: (Row) -> RowKey, add: (inout RowWriter, Row, ExportCursor) throws -> Void
  ) throws -> ExportPage {
    var page = start
    var text = RowWriter(query)
    if rows.count == rowsMax { text.reserve(byteCount: ClientLimits.inspectionBytesMax) }
    var taken = 0
    for row in rows {
      let mark = ExportMark(page.last.number + 1, key(row))
      guard mark.time <= releasedThrough, text.byteCount < ExportPage.textBytesTarget else { break }
      let cursor = lineage.cursor(of: mark, in: query.table)
      do {
        try add(&text, row, cursor)
      } catch is Detour where taken > 0 {
        break
      }
      (page.last, page.mark) = (cursor, mark)
      taken += 1
    }
    page.text = text.takeText()
    page.finalStamp = final.stamp
    // Take the first row that is left over, or else the last row of a full read: other rows may share its timestamp.
    if let next = rows.dropFirst(taken).first ?? (rows.count == rowsMax ? rows.last : nil) {
      let stamp = Stamp(UInt64(clamping: key(next).stamp))
      (page.completeThrough, page.hasMore) = (stamp.previous, stamp <= releasedThrough)
    } else if let span {
      // The next answer names the gap.
      (page.completeThrough, page.hasMore) = (span.last.stamp, true)
    } else {
      page.completeThrough = max(store.historyPosition.stamp.previous, isComplete(store) ? final.stamp : .zero)
    }
    return page
  }

  // MARK: Cursors

  /// Finds the key of the row that has the number of the request's cursor.
  /// - Parameter floor: the history tables have all rows with later timestamps, or those up to the end of `span`.
  private func find(
    _ query: ExportQuery, in rows: KeyedRows, floor: Stamp, span: HistorySpan? = nil, _ store: StoreReader
  ) throws -> RowKey {
    let (after, bottom) = (query.after.number, RowKey(endOf: floor))
    if after == 0, floor == .zero { return bottom }
    let given = query.mark.flatMap { $0.number >= after && ($0.stamp > bottom.stamp || $0.key == bottom) ? $0 : nil }
    if let given, given.number == after {
      if hasPassed(given, store), try !store.has(given.key, in: rows) { throw lost(given) }
      return given.key
    }
    let total = try span?.endedOrders ?? store.total(of: rows)
    try checkEnd(query, total: total, store)
    // A mark from a node that is further ahead may be beyond the last row here.
    let top = ExportMark(total, RowKey(endOf: span?.last.stamp ?? Stamp(.max)))
    let start = given.flatMap { $0.number <= total ? $0 : nil } ?? top
    let (key, steps) = try store.stepBack(min(start.number - after, stepsMax), in: rows, from: start.key, floor: floor)
    let mark = ExportMark(start.number - steps, key ?? bottom)
    guard mark.number == after else {
      throw Detour(key == nil ? .begins(after: lineage.cursor(mark.number, at: floor), floor) : .searching(mark))
    }
    return mark.key
  }

  private func checkEnd(_ query: ExportQuery, total: UInt64, _ store: StoreReader) throws {
    let cursor = query.after
    guard cursor.number > total else { return }
    if let mark = query.mark, mark.number == cursor.number, hasPassed(mark, store) { throw lost(mark) }
    throw Detour(isComplete(store) ? lineage.divergence(ofFuture: cursor) ?? .beyond(rows: total) : .behind)
  }

  /// Checks that the request's cursor means the row that has its number here.
  /// - Parameter key: of that row; if the node lacks it, the end of a timestamp that is no older.
  /// - Returns: an empty page that ends at the cursor.
  private func start(_ query: ExportQuery, at key: RowKey) throws -> ExportPage {
    let row = ExportMark(query.after.number, key)
    var page = ExportPage(last: query.after, mark: row)
    // A running export has the row's whole key, which says more than its cursor.
    if let given = query.mark, given.number == row.number, given.isRow, row.isRow {
      guard given == row else { throw lost(given) }
      return page
    }
    switch lineage.check(query.after, against: row, in: query.table) {
    case .valid: break
    case .ambiguous(let since): page.omission = ExportLineage.warning(ofSetBack: since)
    case .diverged(let stamp): throw Detour(.diverged(stamp))
    case .assumed(let whole):
      // An empty page sends the client the full cursor.
      (page.last, page.hasMore, page.finalStamp) = (whole, true, final.stamp)
      throw Detour(.page(page))
    }
    return page
  }

  /// Whether the history tables must have the mark's row by now, unless the cluster has lost it.
  private func hasPassed(_ mark: ExportMark, _ store: StoreReader) -> Bool {
    mark.isRow && mark.time < store.historyPosition.stamp
  }

  private func lost(_ mark: ExportMark) -> Detour { Detour(.diverged(lineage.setBack(before: mark.time))) }

  package func beginning(of store: StoreReader) throws(StoreError) -> (fills: UInt64, stamp: Stamp) {
    if let knownBeginning { return knownBeginning }
    return try store.historyBeginning() ?? (0, .zero)
  }

  private func isComplete(_ store: StoreReader) -> Bool { store.counts().entries >= final.entries }
}

/// A cache that reads each instrument of a page once. Only the immutable terms of an instrument are used.
private struct Instruments {
  let store: StoreReader
  var read: [Dot: Instrument] = [:]

  mutating func known(_ dot: Dot) throws(StoreError) -> Instrument {
    if let instrument = read[dot] { return instrument }
    guard let listing = try store.listing(dot) else { throw .damagedHistory(table: "instruments", column: "dot") }
    read[dot] = listing.instrument
    return listing.instrument
  }
}

extension ExportMark {
  fileprivate init(_ number: UInt64, _ key: RowKey) {
    self.init(number: number, stamp: key.stamp, entry: key.entry, dot: key.dot)
  }

  fileprivate var key: RowKey { RowKey(stamp: stamp, entry: entry, dot: dot) }
}

extension Stamp {
  fileprivate var previous: Stamp { Stamp(max(value, 1) - 1) }
}
