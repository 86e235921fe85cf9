import CSQLite
import EventLog
import OrderBook
import Primitives

/// The reason why a fetched page of order history is not stored.
private enum PageFault: Error {
  case tooEarly
  case wrong(String)
}

/// Stores the rows of another member, and checks them as far as a node without their log can.
extension HistoryWriter {
  /// The count of all orders is one long read, so it is left out for more.
  private static let countedOrdersMax: UInt64 = 20_000_000

  /// - Returns: nil if the page is stored.
  /// - Precondition: in a transaction.
  func insertAllOrNothing(
    _ page: HistoryPage, for request: HistoryRequest, _ start: inout HistoryStart
  ) throws(StoreError) -> HistoryFetchStep? {
    try database.run("SAVEPOINT page")
    var refusal: HistoryFetchStep?
    do {
      if try !insert(page, for: request) { start.lacksStamps = true }
    } catch PageFault.tooEarly {
      refusal = .tooEarly
    } catch PageFault.wrong(let reason) {
      refusal = .rejected(reason)
    } catch StoreError.damagedHistory(let table, let column) {
      refusal = .rejected("\(table).\(column) has a value that no version writes")
    } catch StoreError.sqlite(let code, _) where [SQLITE_CONSTRAINT, SQLITE_MISMATCH].contains(code & 0xff) {
      refusal = .rejected("a row contradicts this node's own rows")
    } catch {
      throw StoreError(error)
    }
    if refusal != nil { try database.run("ROLLBACK TO page") }
    try database.run("RELEASE page")
    return refusal
  }

  /// - Returns: false if an order of the request still lacks its timestamp.
  private func insert(_ page: HistoryPage, for request: HistoryRequest) throws -> Bool {
    guard let table = request.part.table else { return true }
    var (page, last) = (page, request.after)
    let cursor = table.cursor(in: request.part)
    let attached = table.name == "orders" ? try detach(from: &page.rows) : [:]
    for row in page.rows {
      try checkTypes(row, table)
      let next = cursor(row)
      guard next > last else { throw PageFault.wrong("the rows of \(table.name) are out of order") }
      last = next
    }
    guard page.next.map({ $0 >= last && $0 > request.after }) ?? (request.part != .seededOrders),
      page.begins.stamp >= min(request.since, request.through.stamp)
    else { throw PageFault.wrong("the page does not answer the request") }
    switch request.part {
    case .seededOrders:
      return try complete(seeded: page, table, attached) == request.dots.count { $0 <= page.next?.key ?? 0 }
    case .fills: try insert(fills: page, request, table)
    case .fillFees:
      guard last.key <= request.through.fills else { throw PageFault.wrong("a fee is of a later fill") }
      try insert(page.rows, into: table, onConflict: "REPLACE")
    case .orders, .quoteOrders, .rejections, .instrumentChanges, .cancelAfters:
      try insert(entries: page.rows, table, attached, through: request.through.stamp)
    case .checks: break
    }
    return true
  }

  private func checkTypes(_ row: [HistoryPage.Value], _ table: DerivedTable) throws {
    guard row.count == table.columns.count + 1 else {
      throw PageFault.wrong("its table \(table.name) has other columns")
    }
    for (index, value) in row.enumerated() where value.integer == nil {
      // A change leaves out the terms that it keeps.
      let isLoose =
        index > 0 && (table.sql.looseColumns.contains(table.columns[index - 1]) || table.name == "instrument_changes")
      guard isLoose else { throw PageFault.wrong("a row of \(table.name) lacks a number") }
    }
  }

  /// - Returns: by the key of their order.
  private func detach(from orders: inout [[HistoryPage.Value]]) throws -> [HistoryPage.Value: AttachedRows] {
    var attached: [HistoryPage.Value: AttachedRows] = [:]
    for index in orders.indices {
      guard let rows = AttachedRows(detachingFrom: &orders[index]) else { continue }
      if !rows.protection.isEmpty { try checkTypes(rows.protection, .protection) }
      if !rows.rename.isEmpty { try checkTypes(rows.rename, .renamedOrders) }
      if !rows.list.isEmpty { try checkTypes(rows.list, .lists) }
      attached[orders[index][0]] = rows
    }
    return attached
  }

  private func insert(_ rows: AttachedRows?, ofOrder dot: Dot, isSeeded: Bool) throws {
    guard let rows, try !store(rows, ofOrder: dot, isSeeded: isSeeded) else { return }
    throw PageFault.wrong("the protection, the list or the former id of order \(dot) does not fit it")
  }

  // MARK: Rows

  /// Replaces the rows that an earlier fetch has left, but none of the node's own.
  private func insert(
    entries rows: [[HistoryPage.Value]], _ table: DerivedTable, _ attached: [HistoryPage.Value: AttachedRows],
    through: Stamp
  ) throws {
    let (isOrder, changed) = (table.name == "orders", table.changed ?? "stamp")
    let stampIndex = table.place(of: changed)
    var dots: [(dot: Dot, place: Int)] = []
    for (place, row) in rows.enumerated() {
      guard let dot = row[0].integer.flatMap(PackedDot.decode), let stamp = row[stampIndex].integer,
        stamp <= through.stored, dot.sequence <= reader.heads[dot.origin]?.sequence ?? 0
      else { throw PageFault.wrong("a row of \(table.name) is of an entry that had not come yet") }
      dots.append((dot, place))
    }
    // Orders arrive in the order in which they closed. In the order of the table, consecutive rows share their page.
    dots.sort { $0.dot.stored < $1.dot.stored }
    let list = "[" + dots.map { String($0.dot.stored) }.joined(separator: ",") + "]"
    let isListed = "dot IN (SELECT value FROM json_each(?2))"
    try database.run(
      "DELETE FROM \(table.name) WHERE \(isListed) AND +\(changed) <= ?1\(isOrder ? " AND +status > 2" : "")",
      [through, list])
    try insert(dots.map { rows[$0.place] }, into: table)
    guard isOrder else { return }
    for (dot, place) in dots where !attached.isEmpty {
      try insert(attached[rows[place][0]], ofOrder: dot, isSeeded: false)
    }
    let orders = try reader.orders("WHERE \(isListed) LIMIT ?1", max: .max, [list])
    for state in orders {
      guard state.status.isTerminal, state.openLots == 0,
        state.order.quantityLots == state.filledLots &+ state.unfilledLots
      else { throw PageFault.wrong("the lots of order \(state.dot) do not add up") }
    }
    try index.add(orders: orders)
  }

  /// - Precondition: each row has all columns of the table.
  private func insert(_ rows: [[HistoryPage.Value]], into table: DerivedTable, onConflict: String = "FAIL") throws {
    try table.bulkInsert(onConflict: onConflict).run(rows.count, in: database) { place, row in
      for value in rows[place] {
        switch value {
        case .null: row.put(value: value)
        case .integer(let integer): row.put(integer)
        case .text(let text): text.withUnsafeBytes { row.put(text: $0) }
        }
      }
    }
  }

  private func insert(fills page: HistoryPage, _ request: HistoryRequest, _ table: DerivedTable) throws {
    let before = max(request.after.key, page.begins.fills.stored)
    let last = before + Int64(page.rows.count)
    let numbers = page.rows.map { $0[0].integer }
    guard numbers.elementsEqual((before..<last).map { $0 + 1 }), last <= request.through.fills,
      page.next.map({ $0.key == last }) ?? (last == request.through.fills)
    else { throw PageFault.wrong("a fill after number \(before) is missing") }
    guard last > before else { return }
    try deleteFills(before + 1...last)
    try insert(page.rows, into: table)
    let sound = try database.integer(
      """
      SELECT count(*) FROM fills f CROSS JOIN orders m ON m.dot = f.maker CROSS JOIN orders t ON t.dot = f.taker
      WHERE f.number > ?1 AND f.number <= ?2 AND m.instrument = f.instrument AND t.instrument = f.instrument
        AND t.side = f.taker_side AND m.side <> t.side AND f.quantity BETWEEN 1 AND min(m.filled, t.filled)
        AND f.stamp BETWEEN coalesce((SELECT stamp FROM fills WHERE number = f.number - 1 AND number > ?3), 1) AND ?4
      """, [before, last, page.begins.fills, request.through.stamp])
    guard sound == last - before else { throw PageFault.wrong("a fill after number \(before) does not fit its orders") }
    try index.addFills(after: before, through: last)
  }

  /// Fills in the missing fields of orders that came from a snapshot.
  /// - Returns: how many of the page's orders were already stored, without a timestamp.
  private func complete(
    seeded page: HistoryPage, _ table: DerivedTable, _ attached: [HistoryPage.Value: AttachedRows]
  ) throws -> Int {
    let (update, prevented) = (try database.statement(Self.completingSQL(table)), table.place(of: "prevented"))
    var completed: [OrderState] = []
    for row in page.rows {
      guard let dot = row[0].integer.flatMap(PackedDot.decode), let mine = try reader.order(dot), mine.stamp == .zero
      else {
        continue
      }
      // An amend that the member has not seen may have reset its count.
      if row[prevented] != .integer(0), mine.changedStamp > page.position { throw PageFault.tooEarly }
      try update.run(row + [HistoryPage.Value.integer(reader.audit.position.stamp.stored)])
      guard database.changes == 1, let state = try reader.order(dot), state.stamp != .zero else {
        throw PageFault.wrong("order \(dot) is not the one of the snapshot")
      }
      try insert(attached[row[0]], ofOrder: dot, isSeeded: true)
      completed.append(state)
    }
    try index.add(orders: completed)
    return completed.count
  }

  /// The statement's parameters are the other member's row, and then the timestamp that these tables have reached.
  ///
  /// That row may be older or newer than the local one. So the sums are computed from invariants: quantity + reduced is
  /// the placed quantity, and quantity + prevented is the quantity that was set last.
  private static func completingSQL(_ table: DerivedTable) -> String {
    func theirs(_ column: String) -> String { "?\(table.place(of: column) + 1)" }
    let fixed = [
      "stamp", "type", "time_in_force", "self_trade", "post_only", "stop_price", "display", "expiry", "first_dot",
    ]
    let isUnchanged = "changed_by = dot AND \(theirs("changed_stamp")) <= changed_stamp"
    return """
      UPDATE orders SET \(fixed.map { "\($0) = \(theirs($0))" }.joined(separator: ", ")),
        reduced = \(theirs("quantity")) + \(theirs("reduced")) - quantity,
        prevented = iif(
          \(theirs("prevented")) = 0, prevented, max(0, \(theirs("quantity")) + \(theirs("prevented")) - quantity)),
        triggered = iif(
          \(theirs("triggered")) BETWEEN 1 AND ?\(table.columns.count + 2), \(theirs("triggered")), triggered),
        changed_by = iif(\(isUnchanged), \(theirs("changed_by")), changed_by),
        changed_stamp = iif(\(isUnchanged), \(theirs("changed_stamp")), changed_stamp)
      WHERE dot = ?1
        AND (account, instrument, side) = (\(theirs("account")), \(theirs("instrument")), \(theirs("side")))
      """
  }

  // MARK: The whole

  enum FetchVerdict {
    /// The fills fit the checkpoint of this number; more are left.
    case checked(Int64)
    case wrong(String)
    case sound
  }

  /// Compares the fetched fills with the next checkpoint that the node has kept, and in the end counts the orders.
  func checkFetched(
    after first: HistoryMark, through last: HistoryMark, checkpointsAfter number: Int64
  ) throws(StoreError) -> FetchVerdict {
    let next = try reader.checkpoints().lazy.compactMap { $0.isSound ? $0.checkpoint : nil }.first {
      $0.number > number && Checkpoint.lastStamp($0.number - 1) >= first.stamp && $0.fills <= last.fills
    }
    if let next {
      let before = Checkpoint.lastStamp(next.number - 1)
      let from = max(first.fills, try reader.mark(at: before).fills) + 1
      // Only the hash of its fills is used.
      var interval = CheckpointInterval()
      interval.addEntry(.none, Entry(stamp: Stamp(before.value + 1), payload: .command(.tick)))
      for fill in try reader.fills("WHERE number BETWEEN ? AND ? ORDER BY number", [from, next.fills]) {
        interval.addFill(
          FillAttestation(
            maker: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots))
      }
      let derived = interval.close(previous: .zero, bookHash: .zero, fillsBefore: 0, reader.sha)
      guard derived.fillsHash == next.fillsHash else {
        return .wrong("its fills do not have the hash of checkpoint \(next.number)")
      }
      return .checked(Int64(clamping: next.number))
    }
    guard first == .start, reader.audit.counts.orders <= Self.countedOrdersMax else { return .sound }
    let orders = try database.integer("SELECT count(*) FROM orders") ?? 0
    return orders == reader.audit.counts.orders
      ? .sound : .wrong("it leads to \(orders) orders, not \(reader.audit.counts.orders)")
  }
}
