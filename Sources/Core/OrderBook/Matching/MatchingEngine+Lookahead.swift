import CMemory
import Primitives

/// Looking ahead in a batch: asking for memory before the entry that needs it is applied.
///
/// An order of a large book lies in memory that no cache holds, and so do its neighbours, and where it lies has to be
/// looked up first. Asked for one after the other, that is five waits for memory; asked for in a sweep over a run of
/// entries, and what that finds in another sweep, they overlap. Only time depends on it: a hint that is wrong, or
/// missing, changes nothing.
extension MatchingEngine {
  /// Up to this many resting orders, look-ahead does not pay, because the whole book fits the caches.
  private static var ordersInCaches: Int { 1 << 16 }

  /// Entries of a run: what they ask for fits into the smallest cache.
  public static var lookaheadRun: Int { 32 }

  /// Asks for the memory that a batch's entries will need. `apply(_ batch:)` does so by itself.
  public mutating func prepare(_ batch: borrowing EntryBatch) {
    for start in stride(from: 0, to: batch.count, by: Self.lookaheadRun) {
      prepare(batch, start..<min(batch.count, start + Self.lookaheadRun))
    }
  }

  /// As above, of some of a batch's entries: 32 at most.
  public mutating func prepare(_ batch: borrowing EntryBatch, _ range: Range<Int>) {
    if !range.isEmpty { prepare(batch.address(range.lowerBound), range.count) }
  }

  /// As above, of entries that lie one after another.
  /// - Parameter count: `lookaheadRun` at most.
  @inline(never) public mutating func prepare(_ entries: UnsafePointer<PackedEntry>, _ count: Int) {
    // The next run probably follows, and its batch has left the caches while it waited for its turn.
    for offset in stride(from: 0, to: count * MemoryLayout<PackedEntry>.stride, by: 64) {
      rialto_prefetch(UnsafeRawPointer(entries + count) + offset)
    }
    prepareNames(entries, count)
    if books.recentHasRules, books.recentBook < books.count { prepareBalances(entries, count) }
    guard restingOrders > Self.ordersInCaches else { return }
    for index in 0..<count { awaitCell(of: entries[index].target, at: index) }
    prepareOrders(count)
    for index in 0..<count { prepareNeighbours(entries + index) }
  }

  /// Asks for the cells of all client order ids, and for the orders that cancels and amends name by them. This pays in
  /// a small book too: the remembered ids keep pushing it out of the caches.
  @inline(__always) private mutating func prepareNames(_ entries: UnsafePointer<PackedEntry>, _ count: Int) {
    var targets = 0
    for index in 0..<count where !entries[index].name.isNone {
      let hash = ids.hash(entries[index].account, entries[index].name)
      ids.table.prefetch(hash)
      awaited[targets] = Int(hash)
      targets &+= entries[index].isOrder ? 0 : 1
    }
    for index in 0..<targets {
      let record = ids.table.likelyRecord(UInt32(truncatingIfNeeded: awaited[index]))
      awaited[index] = Int(record)
      ids.prefetch(record)
    }
    for index in 0..<targets { awaitCell(of: ids[UInt32(truncatingIfNeeded: awaited[index])].dot, at: index) }
    prepareOrders(targets)
  }

  @inline(__always) private mutating func awaitCell(of dot: Dot, at position: Int) {
    let cell = index.likelyCell(of: dot)
    awaited[position] = cell
    index.prefetch(cell)
  }

  /// Asks for the orders of the first cells in `awaited`, then for their levels and neighbours.
  @inline(__always) private mutating func prepareOrders(_ count: Int) {
    for position in 0..<count {
      let slot = index.slot(in: awaited[position])
      awaited[position] = Int(slot)
      orders.prefetch(slot)
    }
    for position in 0..<count {
      let order = orders.address(UInt32(truncatingIfNeeded: awaited[position]))
      if !order.pointee.isWaiting { ladder.pages.prefetch(order.pointee.level) }
      orders.prefetch(order.pointee.previous)
      orders.prefetch(order.pointee.next)
    }
  }

  /// Asks for the balances that would back the entries, if they are orders in the recent book.
  @inline(never) private mutating func prepareBalances(_ entries: UnsafePointer<PackedEntry>, _ count: Int) {
    for index in 0..<count {
      let hash = ledger.hash(entries[index].account, books.tender(books.recentBook, entries[index].side).asset)
      awaited[index] = Int(hash)
      ledger.table.prefetch(hash)
    }
    for index in 0..<count { ledger.prefetchBalance(UInt32(truncatingIfNeeded: awaited[index])) }
  }

  /// Asks for the order that a later undo record lets go, and for the name of a sooner one. Under load they have left
  /// the caches by the time they are final.
  @inline(__always) mutating func prepareSettling(after position: UInt64) {
    let (later, sooner) = (
      undoLog[position &+ UInt64(Self.lookaheadRun)], undoLog[position &+ UInt64(Self.lookaheadRun / 2)]
    )
    orders.prefetch(later.slot &* later.releasedOrders)
    ids.prefetch(orders[sooner.slot &* sooner.releasedOrders].clientRecord)
  }

  /// Asks for what a new order will stand behind.
  @inline(__always) private mutating func prepareNeighbours(_ entry: UnsafePointer<PackedEntry>) {
    guard entry.pointee.isOrder, books.recentBook < books.count else { return }
    let level = ladder.findNear(ladder.rows.address(books.recentBook), entry.pointee.priceTicks)
    orders.prefetch(ladder.pages.address(level).pointee.tail)
  }
}
