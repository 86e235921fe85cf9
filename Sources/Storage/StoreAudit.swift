import EventLog
import OrderBook
import Primitives

extension Store {
  /// Writes what final entries did into the audit tables, in one transaction together with the new position.
  ///
  /// Idempotent: items at or below `auditPosition` are skipped, so a run may be repeated after a restart. The tables
  /// are derived and can be had again from the log, so this transaction alone is not synced: a power cut may take the
  /// newest ones back, position and all. The next synced transaction syncs them as well.
  /// - Parameter run: final entries in ascending key order; the longer, the less an order costs, since an order that
  ///   changes several times in a run is written once. Some 100,000 entries make a good one.
  /// - Throws: `disorder`, `sequenceTooLarge` before anything is written; `io` stops all writing.
  /// - Complexity: O(events log rows).
  public func writeAudit(_ run: AppliedRun) throws(StoreError) {
    guard let first = run.items.firstIndex(where: { $0.key > audit.position }), let last = run.lastKey else { return }
    try checkNames(run, from: first)
    let tally = AuditTally(run, from: first)
    var next = audit
    next.position = last
    next.counts.entries += UInt64(run.items.count - first)
    next.counts.orders += tally.orders
    next.counts.fills += UInt64(tally.fills.count)
    var restored = 0
    try writeUnsynced {
      restored = try putBackChangedRows()
      for index in tally.instruments {
        let item = run.items[index]
        guard case .command(.instrument(let instrument)) = item.entry.payload else { continue }
        try writeInstrument(item.dot, instrument, item.entry.stamp)
      }
      try writeOrders(tally, run)
      try writeFills(tally, after: audit.counts.fills)
      try writeRejections(tally, run)
      try writeState(next)
    }
    audit = next
    if restored > 0 { tape = TradesTape() }
  }

  /// Empties the audit tables, so that they can be written again from the log.
  public func eraseAudit() throws(StoreError) {
    try writeUnsynced { try eraseAudit(leaving: AuditState()) }
    restartAudit(at: AuditState())
  }

  func eraseAudit(leaving state: AuditState) throws(StoreError) {
    for table in DerivedTable.all.map(\.name) + [RowChanges.table] { try database.run("DELETE FROM \(table)") }
    try writeState(state)
  }

  /// After a transaction that has not only added to the tables.
  func restartAudit(at state: AuditState) {
    audit = state
    tape = TradesTape()
    lacksOrders = nil
  }

  /// What a snapshot says of the past: the instruments, and the orders that are open. Of these it does not know when
  /// they came, nor what amends took off: they have no stamp.
  func seedAudit(
    _ instruments: [(dot: Dot, instrument: Instrument)], _ open: [RestingOrder], stamp: Stamp
  ) throws(StoreError) {
    for (dot, instrument) in instruments { try writeInstrument(dot, instrument, stamp) }
    try Self.newOrders.run(open.count, in: database) { place, row in
      let resting = open[place]
      let order = Order(
        instrument: resting.instrument, account: resting.account, side: resting.side, type: resting.type,
        timeInForce: resting.timeInForce, priceTicks: resting.priceTicks,
        quantityLots: resting.openLots + resting.filledLots, selfTradePrevention: resting.selfTradePrevention,
        postOnly: resting.postOnly, stopPriceTicks: resting.stopPriceTicks, displayLots: resting.displayLots,
        expiry: resting.expiry, clientOrderID: resting.clientOrderID)
      var change = OrderChange(
        dot: resting.dot, item: nil, openLots: resting.openLots, changedBy: resting.dot, changedStamp: stamp)
      change.filledMore = resting.filledLots
      row.put(change, order, stamp: .zero)
    }
  }

  // MARK: One transaction

  /// Turns the sync at commit off for one transaction, and on again whatever happens.
  func writeUnsynced(_ body: () throws -> Void) throws(StoreError) {
    if isReadOnly || isStopped { throw .stopped }
    try database.execute("PRAGMA synchronous = NORMAL")
    let result = Result { () throws(StoreError) in try write(body) }
    do throws(StoreError) {
      try database.set("synchronous", "FULL", reads: "2")
    } catch {
      // Without it no later commit would mean anything.
      isStopped = true
      throw error
    }
    try result.get()
  }

  private func checkNames(_ run: AppliedRun, from first: Int) throws(StoreError) {
    var key = audit.position
    for index in first..<run.items.count {
      guard key < run.items[index].key else { throw .disorder(after: key, found: run.items[index].key) }
      key = run.items[index].key
      guard AuditDot.canEncode(run.items[index].dot) else { throw .sequenceTooLarge(run.items[index].dot) }
    }
  }

  func writeState(_ state: AuditState) throws(StoreError) {
    try database.run(
      "UPDATE audit_state SET stamp = ?, origin = ?, entries = ?, orders = ?, fills = ? WHERE id = 1",
      [state.position.stamp, state.position.origin, state.counts.entries, state.counts.orders, state.counts.fills])
  }

  func loadAuditState() throws(StoreError) {
    let state = try database.first("SELECT stamp, origin, entries, orders, fills FROM audit_state") { row in
      UInt32(exactly: row.int(1)).map { origin in
        AuditState(
          position: OrderKey(stamp: row.stamp(0), origin: OriginIndex(origin)),
          counts: AuditCounts(entries: row.bits(2), orders: row.bits(3), fills: row.bits(4)))
      }
    }
    guard let state else { throw .damagedAudit(table: "audit_state", column: "origin") }
    audit = state
  }

  // MARK: Rows

  private func writeInstrument(_ dot: Dot, _ instrument: Instrument, _ stamp: Stamp) throws(StoreError) {
    let (tick, lot) = (instrument.tick, instrument.lot)
    try database.run(
      """
      INSERT INTO instruments (dot, symbol, tick_mantissa, tick_scale, lot_mantissa, lot_scale, stamp)
      VALUES (?, ?, ?, ?, ?, ?, ?)
      """, [dot, instrument.symbol.description, tick.mantissa, tick.scale, lot.mantissa, lot.scale, stamp])
  }

  private func writeOrders(_ tally: AuditTally, _ run: AppliedRun) throws(StoreError) {
    // Origin by origin, so that each row comes right behind the one before.
    var byOrigin: [[(change: Int, item: Int)]] = []
    let update = try database.statement(Self.updateOrderSQL)
    for (place, change) in tally.changes.enumerated() {
      if let item = change.item {
        while byOrigin.count <= change.dot.origin.int { byOrigin.append([]) }
        byOrigin[change.dot.origin.int].append((place, item))
        continue
      }
      // No row means that the order is older than this node's audit history, which began with a snapshot.
      try update.run(integers: [
        change.dot.stored, change.openLots, change.filledMore, change.unfilledLots, change.status?.rawValue.stored,
        change.reason.stored, change.priceTicks, change.quantityBeyondFilled, change.reducedMore,
        change.refersTo.stored, change.changedBy.stored, change.changedStamp.stored, change.triggered?.stored,
        change.preventedMore, change.isResized ? 1 : 0,
      ])
    }
    let new = Array(byOrigin.joined())
    try Self.newOrders.run(new.count, in: database) { place, row in
      let entry = run.items[new[place].item].entry
      guard case .command(.order(let order)) = entry.payload else { preconditionFailure("an order has placed it") }
      row.put(tally.changes[new[place].change], order, stamp: entry.stamp)
    }
  }

  /// On the right-hand sides `filled` is the value before this run.
  private static let updateOrderSQL = """
    UPDATE orders SET
      open = ?2, filled = filled + ?3, unfilled = ?4,
      status = coalesce(?5, CASE WHEN filled + ?3 > 0 THEN \(OrderStatus.partiallyFilled.rawValue)
        ELSE \(OrderStatus.open.rawValue) END),
      reason = ?6, price = coalesce(?7, price), quantity = coalesce(filled + ?8, quantity), reduced = reduced + ?9,
      refers_to = ?10, changed_by = ?11, changed_stamp = ?12, triggered = coalesce(?13, triggered),
      prevented = CASE WHEN ?15 THEN 0 ELSE prevented END + ?14
    WHERE dot = ?1
    """

  private static let newOrders = BulkInsert(
    into: "orders",
    """
    dot, stamp, account, instrument, side, type, time_in_force, self_trade, post_only, price, stop_price, quantity,
    display, expiry, open, filled, unfilled, reduced, status, reason, refers_to, changed_by, changed_stamp, triggered,
    first_dot, prevented, client_order_id
    """)
  static let newFills = BulkInsert(into: "fills", StoredFill.columns)

  private func writeFills(_ tally: AuditTally, after last: UInt64) throws(StoreError) {
    try Self.newFills.run(tally.fills.count, in: database) { place, row in
      row.put(StoredFill(tally.fills[place].fill, number: last + UInt64(place) + 1, stamp: tally.fills[place].stamp))
    }
  }

  private func writeRejections(_ tally: AuditTally, _ run: AppliedRun) throws(StoreError) {
    for (index, reason, target) in tally.rejections {
      let item = run.items[index]
      let (kind, account, reference) = Self.named(item.entry.payload)
      var (dot, clientOrderID) = (target, ClientOrderID.none)
      switch reference {
      case .dot(let named): if dot.isNone { dot = named }
      case .client(let named): clientOrderID = named
      }
      try database.run(
        """
        INSERT OR REPLACE INTO rejections (dot, stamp, kind, account, reason, target, target_client_order_id)
        VALUES (?, ?, ?, ?, ?, ?, ?)
        """, [item.dot, item.entry.stamp, kind.rawValue, account, reason.rawValue, dot, clientOrderID])
    }
  }

  /// What a command names that is no order. Of other payloads only an instrument is ever rejected.
  private static func named(_ payload: Payload) -> (kind: PayloadKind, account: AccountID, target: OrderReference) {
    switch payload {
    case .command(.cancel(let cancel)): (.cancel, cancel.account, cancel.target)
    case .command(.amend(let amend)): (.amend, amend.account, amend.target)
    case .command(.cancelAll(let cancelAll)): (.cancelAll, cancelAll.account, .dot(cancelAll.instrument))
    case .command(.instrument), .command(.order), .fill, .checkpoint: (.instrument, AccountID(0), .dot(.none))
    }
  }
}

extension BulkInsert.Row {
  /// As `Store.newOrders` has the columns.
  fileprivate mutating func put(_ change: OrderChange, _ order: Order, stamp: Stamp) {
    put(change.dot.stored, stamp.stored, order.account.stored, order.instrument.stored)
    put(
      order.side.rawValue.stored, order.type.rawValue.stored, order.timeInForce.rawValue.stored,
      order.selfTradePrevention.rawValue.stored)
    put(
      order.postOnly ? 1 : 0, change.priceTicks ?? order.priceTicks, order.stopPriceTicks,
      change.quantityBeyondFilled ?? order.quantityLots)
    put(order.displayLots, order.expiry.stored, change.openLots, change.filledMore)
    let status = change.status ?? (change.filledMore > 0 ? .partiallyFilled : .open)
    put(change.unfilledLots, change.reducedMore, status.rawValue.stored, change.reason.stored)
    put(change.refersTo.stored, change.changedBy.stored, change.changedStamp.stored, (change.triggered ?? .zero).stored)
    put(order.firstDot.stored)
    put(change.preventedMore)
    put(value: order.clientOrderID)
  }

  /// As `StoredFill.columns`.
  mutating func put(_ fill: StoredFill) {
    put(fill.number.stored, fill.instrument.stored, fill.maker.stored, fill.taker.stored)
    put(fill.takerSide.rawValue.stored, fill.priceTicks, fill.quantityLots, fill.stamp.stored)
  }

  @inline(__always) private mutating func put(_ first: Int64, _ second: Int64, _ third: Int64, _ fourth: Int64) {
    put(first)
    put(second)
    put(third)
    put(fourth)
  }
}
