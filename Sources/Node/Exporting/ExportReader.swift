import Formats
import OrderBook
import Primitives
import RialtoClient
import Storage

/// Answers an `ExportQuestion` from the history tables, with a bounded amount of work.
///
/// Fills and admin entries have stored row numbers. Closed orders and transfers are numbered by their position in the
/// total order of entries. The reader finds such a row by counting back from the last row, so it needs no older
/// history.
package struct ExportReader: Sendable {
  /// Rows that one answer reads, and index entries that it steps over in search of a cursor.
  var rowsMax = 512
  var stepsMax: UInt64 = 500_000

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
  package func answer(_ question: ExportQuestion, from store: StoreReader) throws -> ExportAnswer {
    var reader = self
    reader.lineage.nameFirstCluster(store.identity.cluster, after: try store.sharesSince())
    if question.after.number > 0, reader.lineage.isStranger(question.after) { return .diverged(nil) }
    do {
      switch question.table {
      case .fills: return .page(try reader.fills(question, store))
      case .orders: return .page(try reader.orders(question, store))
      case .transfers: return .page(try reader.transfers(question, store))
      case .admin: return .page(try reader.adminEntries(question, store))
      }
    } catch let detour as Detour {
      return detour.answer
    }
  }

  // MARK: Tables

  private func fills(_ question: ExportQuestion, _ store: StoreReader) throws -> ExportPage {
    let (after, total) = (question.after.number, store.counts().fills)
    try checkEnd(question.after, total: total, store)
    let span = try store.historySpans().first { $0.last.fills > max(after, $0.first.fills) }
    let beginning = try span.map { (fills: $0.first.fills, stamp: $0.first.stamp) } ?? self.beginning(of: store)
    guard after >= beginning.fills else {
      throw Detour(.begins(after: lineage.cursor(beginning.fills, at: beginning.stamp), beginning.stamp))
    }
    let own = try store.fills(of: .none, after...after, count: 1, fromEnd: false).first
    try checkLineage(question.after, at: own?.stamp ?? beginning.stamp, isExact: own != nil)
    let rows =
      try span.map { try store.ownedFills(after: after, count: rowsMax, in: $0) }
      ?? store.ownedFills(after: after, count: rowsMax)
    guard rows.count == min(UInt64(rowsMax), (span?.last.fills ?? total) - after),
      rows.last?.fill.number ?? after == after + UInt64(rows.count)
    else { throw StoreError.damagedAudit(table: "fills", column: "number") }
    var instruments = Instruments(store: store)
    return try page(of: rows, question, mark: nil, span: span, store, stamp: \.fill.stamp) { text, row, cursor in
      text.add(row, cursor, try instruments.known(row.fill.instrument))
      return nil
    }
  }

  private func orders(_ question: ExportQuestion, _ store: StoreReader) throws -> ExportPage {
    let span = try store.historySpans().first { !$0.isEmpty && $0.endedOrders > question.after.number }
    let floor = try span?.first.stamp ?? beginning(of: store).stamp
    let mark = try find(question, in: .endedOrders, floor: floor, span: span, store)
    var rows = try store.endedOrders(after: mark.key, count: rowsMax)
    if let span {
      rows.removeAll { $0.changedStamp > span.last.stamp }
      if rows.isEmpty { throw StoreError.damagedAudit(table: "orders", column: "dot") }
    }
    var instruments = Instruments(store: store)
    return try page(of: rows, question, mark: mark, span: span, store, stamp: \.changedStamp) { text, row, cursor in
      guard row.stamp != .zero || question.allowsIncomplete else { throw Detour(.incomplete(row.dot)) }
      // A later entry may define the instrument that such an order named.
      let isUnknown = row.rejectCause == .unknownInstrument
      let list = question.addsProtection && !row.takenList.isNone ? try store.list(row.takenList) : nil
      let instrument = isUnknown ? nil : try instruments.known(row.order.instrument)
      text.add(row, cursor, instrument, list, addsProtection: question.addsProtection)
      return RowKey(row)
    }
  }

  private func transfers(_ question: ExportQuestion, _ store: StoreReader) throws -> ExportPage {
    let mark = try find(question, in: .transfers, floor: .zero, store)
    let rows = try store.transfers(after: mark.key, count: rowsMax)
    return try page(of: rows, question, mark: mark, store, stamp: \.stamp) { text, row, cursor in
      text.add(row, cursor)
      return RowKey(row)
    }
  }

  private func adminEntries(_ question: ExportQuestion, _ store: StoreReader) throws -> ExportPage {
    let (after, total) = (question.after.number, try store.adminCount())
    try checkEnd(question.after, total: total, store)
    let found = try store.adminEntries(from: after + 1, count: rowsMax)
    let rows = found.enumerated().prefix { $1.number == after + UInt64($0) + 1 }.map(\.element)
    let nextStamp = found.first?.stamp ?? store.auditPosition.stamp
    guard !rows.isEmpty || after == total else {
      let lacked = found.first.map { $0.number - 1 } ?? total
      throw Detour(.begins(after: lineage.cursor(lacked, at: nextStamp), nextStamp))
    }
    let own = try store.adminEntries(downFrom: after, count: 1).first
    try checkLineage(question.after, at: own?.stamp ?? nextStamp, isExact: own != nil)
    var page = try page(of: rows, question, mark: nil, store, stamp: \.stamp) { text, row, cursor in
      text.add(row, cursor)
      return nil
    }
    if let last = rows.last, page.last.number == last.number, last.number < total {
      // If a gap follows, the next answer names it.
      (page.completeThrough, page.hasMore) = (last.stamp.previous, true)
    }
    if after == 0 { page.omission = try omittedAdminEntries(store) }
    return page
  }

  private func omittedAdminEntries(_ store: StoreReader) throws -> String {
    guard let adoption = try store.sharesSince() else {
      return isComplete(store) ? RequestRefusal.listsNoAdminEntries.text : ""
    }
    guard try store.hasUnlistedAdminEntries(before: adoption) else { return "" }
    return "admin entries before the upgrade at \(adoption.utcText) name no key and are not listed; "
      + "see `rialto export transfers` and `rialto log`"
  }

  /// - Parameter add: writes a row, and returns its key if it has one. A `Detour` ends the page before that row.
  private func page<Row>(
    of rows: [Row], _ question: ExportQuestion, mark: ExportMark?, span: HistorySpan? = nil, _ store: StoreReader,
    stamp: (Row) -> Stamp, add: (inout RowWriter, Row, ExportCursor) throws -> RowKey?
  ) throws -> ExportPage {
    var page = ExportPage(last: question.after, mark: mark)
    var text = RowWriter(question)
    var taken = 0
    for row in rows {
      guard stamp(row) <= releasedThrough, text.byteCount < ExportPage.textBytesTarget else { break }
      let cursor = lineage.cursor(page.last.number + 1, at: stamp(row))
      do {
        page.mark = try add(&text, row, cursor).map { ExportMark(cursor.number, $0) }
      } catch is Detour where taken > 0 {
        break
      }
      page.last = cursor
      taken += 1
    }
    page.text = text.takeText()
    page.finalStamp = final.stamp
    // Take the first row that is left over, or else the last row of a full read: other rows may share its timestamp.
    if let next = rows.dropFirst(taken).first ?? (rows.count == rowsMax ? rows.last : nil) {
      (page.completeThrough, page.hasMore) = (stamp(next).previous, stamp(next) <= releasedThrough)
    } else if let span {
      // The next answer names the gap.
      (page.completeThrough, page.hasMore) = (span.last.stamp, true)
    } else {
      page.completeThrough = max(store.auditPosition.stamp.previous, isComplete(store) ? final.stamp : .zero)
    }
    return page
  }

  // MARK: Cursors

  /// Finds the mark that corresponds to the request's cursor.
  /// - Parameter floor: the history tables have all rows with later timestamps, or those up to the end of `span`.
  private func find(
    _ question: ExportQuestion, in rows: KeyedRows, floor: Stamp, span: HistorySpan? = nil, _ store: StoreReader
  ) throws -> ExportMark {
    let (after, bottom) = (question.after.number, RowKey(endOf: floor))
    if after == 0, floor == .zero { return ExportMark(0, bottom) }
    let given = question.mark.flatMap { $0.number >= after && ($0.stamp > bottom.stamp || $0.key == bottom) ? $0 : nil }
    if let given, given.number == after { return given }
    let total = try span?.endedOrders ?? store.total(of: rows)
    try checkEnd(question.after, total: total, store)
    // A mark from a node that is further ahead may be beyond the last row here.
    let top = ExportMark(total, RowKey(endOf: span?.last.stamp ?? Stamp(.max)))
    let start = given.flatMap { $0.number <= total ? $0 : nil } ?? top
    let (key, steps) = try store.stepBack(min(start.number - after, stepsMax), in: rows, from: start.key, floor: floor)
    let mark = ExportMark(start.number - steps, key ?? bottom)
    guard mark.number == after else {
      throw Detour(key == nil ? .begins(after: lineage.cursor(mark.number, at: floor), floor) : .searching(mark))
    }
    try checkLineage(question.after, at: Stamp(UInt64(clamping: mark.stamp)), isExact: key != nil, mark: mark)
    return mark
  }

  private func checkEnd(_ cursor: ExportCursor, total: UInt64, _ store: StoreReader) throws {
    guard cursor.number > total else { return }
    throw Detour(isComplete(store) ? lineage.divergence(ofFuture: cursor) ?? .beyond(rows: total) : .behind)
  }

  private func checkLineage(_ cursor: ExportCursor, at stamp: Stamp, isExact: Bool, mark: ExportMark? = nil) throws {
    if let answer = lineage.divergence(of: cursor, at: stamp, isExact: isExact) { throw Detour(answer) }
    let whole = lineage.cursor(cursor.number, at: stamp)
    guard isExact, cursor.number > 0, cursor.tag.isEmpty, whole != cursor else { return }
    // A cursor without a tag is assumed to be from this cluster. An empty page sends the client the full cursor.
    var page = ExportPage(last: whole, mark: mark)
    (page.hasMore, page.finalStamp) = (true, final.stamp)
    throw Detour(.page(page))
  }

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
    guard let listing = try store.listing(dot) else { throw .damagedAudit(table: "instruments", column: "dot") }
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
