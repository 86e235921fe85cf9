import OrderBook
import Primitives

/// Maintains the index by account. It adds the postings of new rows, and incrementally indexes existing rows that have
/// no postings yet.
///
/// An SQL index would insert every order into the middle of a B-tree, which costs more as the file grows. Here a search
/// pays instead: it reads a part of every chunk.
///
/// Code that inserts rows MUST add their postings, or restart the build. Code that deletes or replaces orders and fills
/// need not, but code that deletes transfers MUST call `restartTransfers`.
final class IndexWriter {
  private let reader: StoreReader
  private var database: SQLiteConnection { reader.database }
  /// Whether `buildStep` has work to do.
  private(set) var isIndexing = false
  var sizes = IndexSizes()

  init(_ reader: StoreReader) { self.reader = reader }

  func chunks(_ list: PostingList) -> PostingChunks { PostingChunks(list: list, sizes: sizes, database: database) }

  // MARK: New rows. Call these in the transaction that writes them.

  func add(_ tally: HistoryTally, afterFill last: UInt64) throws(StoreError) {
    guard tally.placed > 0 || !tally.fills.isEmpty || !tally.formerlyPending.isEmpty else { return }
    try post { new in
      new.reserve(orders: Int(tally.placed), fills: tally.fills.count)
      for index in tally.orders.indices where tally.orders[index].isNew { new.add(tally.orders[index].state) }
      for index in tally.formerlyPending { new.add(tally.orders[index].state) }
      for (index, (fill, stamp)) in tally.fills.enumerated() {
        new.add(
          fill: last + UInt64(index) + 1, in: fill.instrument, at: stamp, maker: tally.account(of: fill.maker),
          taker: tally.account(of: fill.taker))
      }
    }
  }

  func add(orders: some Sequence<OrderState>) throws(StoreError) {
    let hasRenames = try database.hasRows(in: "renamed_orders")
    try post { new in
      for order in orders {
        new.add(order)
        if hasRenames, let id = try reader.placedID(ofRenamed: order.dot) { new.add(id, of: order) }
      }
    }
  }

  func add(idsOf renamed: [OrderState]) throws(StoreError) {
    try post { new in for order in renamed { new.add(order.order.clientOrderID, of: order) } }
  }

  func add(transfers: [NumberedTransfer]) throws(StoreError) {
    try post { new in for row in transfers { new.add(TransferPostings(row)) } }
  }

  private func addTransfers(after number: Int64, through last: Int64) throws(StoreError) {
    try post { new in
      _ = try database.rows("\(TransferPostings.selectSQL) WHERE number > ? AND number <= ?", [number, last]) {
        new.add(TransferPostings($0))
      }
    }
  }

  func addFills(after number: Int64, through last: Int64) throws(StoreError) {
    try post { new in
      // Orders that are set aside return when a fetch has filled the gap.
      _ = try database.rows(
        """
        SELECT number, instrument, stamp, \(Self.accountSQL("maker")), \(Self.accountSQL("taker"))
        FROM fills WHERE number > ? AND number <= ?
        """, [number, last]
      ) { row in
        new.add(
          fill: row.bits(0), in: PackedDot.decode(row.int(1)) ?? .none, at: row.stamp(2),
          maker: row.isNull(3) ? nil : AccountID(row.bits(3)), taker: row.isNull(4) ? nil : AccountID(row.bits(4)))
      }
    }
  }

  private static func accountSQL(_ side: String) -> String {
    "coalesce((SELECT account FROM orders WHERE dot = \(side)), (SELECT account FROM span_orders WHERE dot = \(side)))"
  }

  /// It accepts any value: a damaged row must not stop the node.
  private func addOrders(after dot: Int64, through last: Int64) throws(StoreError) {
    try post { new in
      _ = try database.rows(
        """
        SELECT dot, stamp, account, instrument, first_dot, client_order_id, status, reason,
          (SELECT placed_id FROM renamed_orders r WHERE r.dot = orders.dot)
        FROM orders WHERE dot > ? AND dot <= ?
        """, [dot, last]
      ) { row in
        func dot(_ column: CInt) -> Dot { PackedDot.decode(row.int(column)) ?? .none }
        var state = OrderState(blank: dot(0), openLots: 0, filledLots: 0)
        (state.stamp, state.order.account, state.order.instrument) = (row.stamp(1), AccountID(row.bits(2)), dot(3))
        state.order.firstDot = (try? row.firstDot(4)) ?? .none
        state.order.clientOrderID = (try? row.clientOrderID(5, "orders.client_order_id")) ?? .none
        if row.int(6) == OrderStatus.pending.rawValue { state.status = .pending }
        if row.int(6) == OrderStatus.rejected.rawValue {
          state.rejectCause = try? row.value(7, "orders.reason") as RejectCause
        }
        new.add(state)
        new.add((try? row.clientOrderID(8, "renamed_orders.placed_id")) ?? .none, of: state)
      }
    }
  }

  private func post(_ collect: (inout NewPostings) throws -> Void) throws(StoreError) {
    try changeIndex { state in
      var new = NewPostings(state)
      try collect(&new)
      try chunks(.orders).append(new.orders)
      try chunks(.fills).append(new.fills)
      try chunks(.clientIDs).append(new.clientIDs)
      try chunks(.transfers).append(new.transfers)
    }
  }

  /// Call it once the rows through the timestamp have been dropped.
  /// - Returns: whether another step may find more.
  func prune(before stamp: Stamp, postingsMax: Int) throws(StoreError) -> Bool {
    var hasMore = false
    try changeIndex { _ in
      // Transfers are never pruned.
      hasMore = try [PostingList.orders, .fills, .clientIDs].contains {
        try chunks($0).prune(before: stamp, now: reader.audit.position.stamp, postingsMax: postingsMax)
      }
    }
    return hasMore
  }

  /// Runs `body` if the file has an index. Damage voids the index, and not the transaction.
  private func changeIndex(_ body: (IndexState) throws -> Void) throws(StoreError) {
    guard let state = try IndexState.read(from: database) else { return try noteState() }
    do {
      try body(state)
    } catch {
      guard StoreError(error) == .damagedIndex else { throw StoreError(error) }
      try database.run("DELETE FROM index_state")
      isIndexing = true
    }
  }

  // MARK: Building

  func noteState() throws(StoreError) {
    guard try reader.mark() >= .shares else { return }
    isIndexing = try IndexState.read(from: database)?.isComplete == true ? database.hasOlderIndexes() : true
  }

  /// The file has just reached version 12 or later. Without rows it changes to the index by chunks at once.
  /// - Precondition: in a transaction, as for the following.
  func adopt() throws(StoreError) {
    if try !hasRowsToIndex() { try StoreSchema.drop(StoreSchema.olderOrderIndexes, in: database) }
    try restart()
    // Only now, so that the index's own tables get the same pages as in the files of 0.6.0.
    if try !database.hasRows(in: "transfers") { try StoreSchema.drop(StoreSchema.olderTransferIndexes, in: database) }
    try noteState()
  }

  /// Empties the index, for rows that have come without their postings.
  func restart() throws(StoreError) {
    guard try reader.mark() >= .shares else { return }
    try database.execute(StoreSchema.emptyIndexSQL)
    let last: Int64 = try hasRowsToIndex() ? 0 : .max
    try IndexState(lastOrder: last, lastFill: last, lastTransfer: startOfTransfers()).write(to: database)
    try noteState()
  }

  /// Empties only the list of transfers.
  func restartTransfers() throws(StoreError) {
    try changeIndex { before in
      try chunks(.transfers).removeAll()
      var state = before
      state.lastTransfer = try startOfTransfers()
      try state.write(to: database)
    }
    try noteState()
  }

  private func startOfTransfers() throws(StoreError) -> Int64 { try database.hasRows(in: "transfers") ? 0 : .max }

  private func hasRowsToIndex() throws(StoreError) -> Bool {
    try database.integer("SELECT EXISTS (SELECT 1 FROM orders) OR EXISTS (SELECT 1 FROM fills)") == 1
  }

  func buildStep() throws(StoreError) {
    guard let before = try IndexState.read(from: database) else { return try restart() }
    var state = before
    if state.lastOrder < .max {
      state.lastOrder = try endOfStep(in: "orders", by: "dot", after: before.lastOrder)
      try state.write(to: database)
      try addOrders(after: before.lastOrder, through: state.lastOrder)
    } else if state.lastFill < .max {
      state.lastFill = try endOfStep(in: "fills", by: "number", after: before.lastFill)
      try state.write(to: database)
      try addFills(after: before.lastFill, through: state.lastFill)
    } else if state.lastTransfer < .max {
      state.lastTransfer = try endOfStep(in: "transfers", by: "number", after: before.lastTransfer)
      try state.write(to: database)
      // The file may have the postings of 0.7.0.
      if before.lastTransfer == 0 { try changeIndex { _ in try chunks(.transfers).removeAll() } }
      try addTransfers(after: before.lastTransfer, through: state.lastTransfer)
    } else {
      isIndexing = try StoreSchema.dropOlderIndex(database)
    }
  }

  private func endOfStep(in table: String, by key: String, after last: Int64) throws(StoreError) -> Int64 {
    try database.integer(
      "SELECT \(key) FROM \(table) WHERE \(key) > ? ORDER BY \(key) LIMIT 1 OFFSET ?", [last, sizes.stepRows - 1])
      ?? .max
  }
}

extension HistoryWriter {
  /// Does one step of the build in a transaction of its own, if one is left.
  /// - Throws: `locked` if another program is writing; `io` stops all writing.
  package func extendIndex() throws(StoreError) {
    guard index.isIndexing else { return }
    try writeOnRestoredRows { try index.buildStep() }
  }

  /// For work that reads the whole file anyway.
  func completeIndex() throws(StoreError) { while index.isIndexing { try extendIndex() } }
}
