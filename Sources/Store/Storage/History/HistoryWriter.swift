import EventLog
import OrderBook
import Primitives

/// Writes the history tables, which are derived from the log. Its extensions prune them, rewind them, and add
/// fetched rows.
public final class HistoryWriter {
  let file: StoreFile
  let reader: StoreReader
  let index: IndexWriter
  let log: StoreLog
  var database: SQLiteConnection { file.database }

  init(_ file: StoreFile, _ reader: StoreReader, _ index: IndexWriter, _ log: StoreLog) {
    (self.file, self.reader, self.index, self.log) = (file, reader, index, log)
  }

  /// Writes the effects of final entries into the history tables, in one transaction together with the new position.
  ///
  /// It is idempotent: items at or below `historyPosition` are skipped, so a run may be repeated after a restart. The
  /// tables can be derived from the log again, so this transaction is not synced. A power failure may roll back the
  /// newest runs together with the position. The next synced transaction syncs them too.
  /// - Parameter run: final entries, ascending by sort key. Longer runs are cheaper, because an order that changes
  ///   several times is written once. About 50,000 entries work well.
  /// - Throws: `disorder`, `sequenceTooLarge` before anything is written; `io` stops all writing.
  /// - Complexity: O(events log rows).
  public func writeHistory(_ run: AppliedRun) throws(StoreError) { try writeHistory([run], atMost: .max) }

  /// The same for runs that follow each other.
  /// - Parameter count: the most entries that are written; the oldest go first.
  package func writeHistory(_ runs: [AppliedRun], atMost count: Int) throws(StoreError) {
    let (parts, last) = try newParts(of: runs, atMost: count)
    if parts.isEmpty { return }
    var next = reader.audit
    var restored = 0
    try file.writeUnsynced {
      restored = try putBackChangedRows()
      let tally = try HistoryTally(parts, stored: try storedOrders())
      next.position = last
      next.counts.entries += UInt64(parts.entryCount)
      next.counts.orders += tally.placed
      next.counts.fills += UInt64(tally.fills.count)
      for (dot, instrument, stamp) in tally.instruments { try writeInstrument(dot, instrument, stamp) }
      try writeOrders(tally)
      try writeProtection(tally)
      try writeFills(tally, after: reader.audit.counts.fills)
      try index.add(tally, afterFill: reader.audit.counts.fills)
      try writeRenames(tally)
      try writeRejections(tally)
      try writeMoney(tally, after: reader.audit.counts.fills)
      try writeAdminEntries(tally)
      try writeState(next)
    }
    reader.advanceAudit(to: next)
    if restored > 0 { reader.forgetTradesHash() }
  }

  /// Writes a snapshot's instruments, open orders and money, and moves the position to its end. A snapshot does not
  /// record when an order arrived or how much amends removed, so these orders have no timestamp.
  /// - Precondition: in a transaction.
  func insert(_ seed: HistorySeed) throws(StoreError) {
    let stamp = seed.state.position.stamp
    for (dot, instrument) in seed.instruments { try writeInstrument(dot, instrument, stamp) }
    try Self.newOrders.run(seed.open.count, in: database) { $1.put(OrderState(seed.open[$0], at: stamp)) }
    try insert(placedIDs: seed.placedIDs)
    try index.add(orders: seed.open.lazy.map { OrderState($0, at: stamp) })
    try Self.newOrders.run(seed.pending.count, in: database) { $1.put(seed.pending[$0]) }
    let protected = seed.open.filter { !$0.protection.isNone }
    try insertProtection(of: protected.map { OrderState($0, at: stamp) } + seed.pending, ListState.all(of: protected))
    try insertState(of: seed)
  }

  /// Writes the history tables that a snapshot supplies in full, and the position.
  func insertState(of seed: HistorySeed) throws(StoreError) {
    try insert(seed.money)
    for (account, terms) in seed.accounts { try put(terms, of: account) }
    if let stamp = seed.quotasSince { try insert(quotasSince: stamp) }
    if let stamp = seed.version6Since { try insert(version6Since: stamp) }
    try save(adminCount: seed.adminEntries)
    try writeState(seed.state)
  }

  // MARK: One transaction

  /// The first items that the history tables lack, and the sort key of the last of them.
  private func newParts(of runs: [AppliedRun], atMost count: Int) throws(StoreError) -> ([RunPart], last: OrderKey) {
    var (parts, key, left) = ([RunPart](), reader.audit.position, count)
    for run in runs where left > 0 {
      guard let first = parts.isEmpty ? run.items.firstIndex(where: { $0.key > key }) : 0 else { continue }
      let items = (first..<run.items.count).prefix(left)
      for index in items {
        let (dot, found) = (run.items[index].dot, run.items[index].key)
        guard key < found else { throw .disorder(after: key, found: found) }
        guard PackedDot.canEncode(dot) else { throw .sequenceTooLarge(dot) }
        key = found
      }
      parts.append(RunPart(run: run, items: items))
      left -= items.count
    }
    return (parts, key)
  }

  func writeState(_ state: HistoryState) throws(StoreError) {
    try database.run(
      "UPDATE audit_state SET stamp = ?, origin = ?, entries = ?, orders = ?, fills = ? WHERE id = 1",
      [state.position.stamp, state.position.origin, state.counts.entries, state.counts.orders, state.counts.fills])
  }

  // MARK: Rows

  private func writeInstrument(_ dot: Dot, _ instrument: Instrument, _ stamp: Stamp) throws(StoreError) {
    let (tick, lot) = (instrument.tick, instrument.lot)
    try database.run(
      DerivedTable.instruments.sql.insert,
      [dot, instrument.symbol.description, tick.mantissa, tick.scale, lot.mantissa, lot.scale, stamp])
  }

  /// Reads open orders with the columns that events change, and those that say whose they are. The rest is blank,
  /// except in protective orders. An ended order stays as it is, even if a damaged book names it.
  private func storedOrders() throws(StoreError) -> HistoryTally.StoredOrder {
    let row = try database.statement(
      """
      SELECT price, quantity, open, filled, reduced, prevented, triggered, account, instrument, side
      FROM orders WHERE dot = ? AND status < 3
      """)
    let protected =
      try reader.hasProtection() ? database.statement("SELECT 1 FROM order_protection WHERE dot = ?") : nil
    return { [self] (dot) throws(StoreError) in
      if let protected {
        defer { protected.reset() }
        _ = dot.bind(to: protected.handle, at: 1)
        if try protected.step(), let whole = try soundOrder(dot) { return whole.status.isTerminal ? nil : whole }
      }
      defer { row.reset() }
      _ = dot.bind(to: row.handle, at: 1)
      guard try row.step() else { return nil }
      var state = OrderState(blank: dot, openLots: row.int(2), filledLots: row.int(3))
      (state.order.priceTicks, state.order.quantityLots) = (row.int(0), row.int(1))
      (state.reducedLots, state.preventedLots, state.triggeredStamp) = (row.int(4), row.int(5), row.stamp(6))
      (state.order.account, state.order.side) = (AccountID(row.bits(7)), row.int(9) == 0 ? .buy : .sell)
      state.order.instrument = PackedDot.decode(row.int(8)) ?? .none
      return state
    }
  }

  /// Nil also for a damaged row: the node keeps running, and `verify` reports the consequences.
  func soundOrder(_ dot: Dot) throws(StoreError) -> OrderState? {
    do {
      return try reader.order(dot)
    } catch {
      guard case .damagedHistory = error else { throw error }
      return nil
    }
  }

  /// Writes in the order of the table, so consecutive rows share their page.
  private func writeOrders(_ tally: HistoryTally) throws(StoreError) {
    var new: [(dot: Int64, place: Int)] = []
    var older = new
    new.reserveCapacity(Int(tally.placed))
    for place in tally.orders.indices {
      let key = (tally.orders[place].state.dot.stored, place)
      if tally.orders[place].isNew { new.append(key) } else { older.append(key) }
    }
    new.sort { $0.dot < $1.dot }
    older.sort { $0.dot < $1.dot }
    let update = try database.statement(
      """
      UPDATE orders SET
        price = ?2, quantity = ?3, open = ?4, filled = ?5, unfilled = ?6, reduced = ?7, prevented = ?8, status = ?9,
        reason = ?10, refers_to = ?11, changed_by = ?12, changed_stamp = ?13, triggered = ?14
      WHERE dot = ?1
      """)
    for (_, place) in older {
      let state = tally.orders[place].state
      try update.run(integers: [
        state.dot.stored, state.order.priceTicks, state.order.quantityLots, state.openLots, state.filledLots,
        state.unfilledLots, state.reducedLots, state.preventedLots, state.status.rawValue.stored, state.reason.stored,
        state.refersTo.stored, state.changedBy.stored, state.changedStamp.stored, state.triggeredStamp.stored,
      ])
    }
    try Self.newOrders.run(new.count, in: database) { $1.put(tally.orders[new[$0].place].state) }
  }

  private static let newOrders = DerivedTable.orders.bulkInsert(onConflict: "FAIL")
  private static let newFills = DerivedTable.fills.bulkInsert(onConflict: "FAIL")
  private static let newRejections = DerivedTable.rejections.bulkInsert(onConflict: "REPLACE")

  private func writeFills(_ tally: HistoryTally, after last: UInt64) throws(StoreError) {
    try Self.newFills.run(tally.fills.count, in: database) { place, row in
      row.put(StoredFill(tally.fills[place].fill, number: last + UInt64(place) + 1, stamp: tally.fills[place].stamp))
    }
  }

  private func writeRejections(_ tally: HistoryTally) throws(StoreError) {
    try Self.newRejections.run(tally.rejections.count, in: database) { place, row in
      let (item, reason, target) = tally.rejections[place]
      let (kind, account, reference) = Self.named(item.entry.payload)
      var (dot, clientOrderID) = (target, ClientOrderID.none)
      switch reference {
      case .dot(let named): if dot.isNone { dot = named }
      case .client(let named): clientOrderID = named
      }
      row.put(item.dot.stored, item.entry.stamp.stored, kind.rawValue.stored, account.stored)
      row.put(reason.rawValue.stored)
      row.put(dot.stored)
      row.put(id: clientOrderID)
    }
  }

  /// The kind, account and target of a rejected command. Other payloads are never rejected.
  private static func named(_ payload: Payload) -> (kind: EntryKind, account: AccountID, target: OrderReference) {
    switch payload {
    case .command(.cancel(let cancel)): (.cancel, cancel.account, cancel.target)
    case .command(.amend(let amend)): (.amend, amend.account, amend.target)
    case .command(.cancelAll(let cancelAll)): (.cancelAll, cancelAll.account, .dot(cancelAll.instrument))
    case .command(.transfer(let transfer)): (.transfer, transfer.account, .client(transfer.id))
    case .command(.change(let change)): (.change, AccountID(0), .dot(change.instrument))
    // Stored tables have this kind, and every node must have the same rows.
    case .command(.rememberIDs), .command(.rememberTransfers), .command(.lockPayouts), .command(.reconcile):
      (.change, AccountID(0), .dot(.none))
    case .command(.account(let change)): (.change, change.account, .dot(.none))
    case .command(.cancelAfter(let after)): (.cancelAfter, after.account, .dot(.none))
    case .command(.list(let list)): (.list, list.account, .client(list.clientID))
    case .command(.replace(let first)): (.cancel, first.cancel.account, first.cancel.target)
    case .command(.instrument), .command(.order), .command(.tick), .command(.adoptRules), .fill, .checkpoint:
      (.instrument, AccountID(0), .dot(.none))
    }
  }
}

extension BulkStatement.Row {
  /// As `DerivedTable.orders` has the columns.
  fileprivate mutating func put(_ state: OrderState) {
    let order = state.order
    put(state.dot.stored)
    put(state.stamp.stored)
    put(order.account.stored)
    put(id: order.clientOrderID)
    put(order.instrument.stored)
    put(
      order.side.rawValue.stored, order.type.rawValue.stored, order.timeInForce.rawValue.stored,
      order.selfTradePrevention.rawValue.stored)
    put(order.postOnly ? 1 : 0, order.priceTicks, order.stopPriceTicks, order.quantityLots)
    put(order.displayLots, order.expiry.stored, state.openLots, state.filledLots)
    put(state.unfilledLots, state.reducedLots, state.status.rawValue.stored, state.reason.stored)
    put(state.refersTo.stored, state.triggeredStamp.stored, order.firstDot.stored, state.changedBy.stored)
    put(state.changedStamp.stored)
    put(state.preventedLots)
  }

  /// As `StoredFill.columns`.
  fileprivate mutating func put(_ fill: StoredFill) {
    put(fill.number.stored, fill.maker.stored, fill.taker.stored, fill.takerSide.rawValue.stored)
    put(fill.priceTicks, fill.quantityLots, fill.stamp.stored, fill.instrument.stored)
  }

  @inline(__always) mutating func put(_ first: Int64, _ second: Int64, _ third: Int64, _ fourth: Int64) {
    put(first)
    put(second)
    put(third)
    put(fourth)
  }
}
