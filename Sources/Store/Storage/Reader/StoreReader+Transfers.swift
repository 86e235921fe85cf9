import OrderBook
import Primitives

/// A row of the table `transfers`.
package struct NumberedTransfer: Equatable, Sendable {
  /// From 1, in the order of entries.
  package let number: UInt64
  package let record: TransferRecord

  package init(number: UInt64, record: TransferRecord) { (self.number, self.record) = (number, record) }

  /// Reads a row that has all columns of the table.
  init(_ row: SQLiteStatement) throws { self.init(number: row.bits(8), record: try TransferRecord(row)) }
}

/// Reads transfers by their numbers. Call these within `withTables`, and only if `numbersTransfers`.
extension StoreReader {
  /// False for a read-only file to which an earlier version has written last. Such a file lacks no transfer.
  package func numbersTransfers() throws(StoreError) -> Bool {
    try StoreSchema.hasTransferNumbers(database)
      ? database.integer("SELECT 1 FROM transfers WHERE number IS NULL LIMIT 1") == nil : false
  }

  /// How many transfers there have been. The table has the newest one, because every snapshot has it.
  package func newestTransferNumber() throws(StoreError) -> UInt64 {
    UInt64(clamping: try database.integer("SELECT max(number) FROM transfers") ?? 0)
  }

  /// Consecutive rows, newest first; none if this file lacks `last`.
  package func transfers(downFrom last: UInt64, count: Int) throws(StoreError) -> [NumberedTransfer] {
    let rows = try numberedTransfers("WHERE number <= ? ORDER BY number DESC LIMIT ?", [Int64(clamping: last), count])
    return rows.enumerated().prefix { $1.number &+ UInt64($0) == last }.map(\.element)
  }

  /// The newest consecutive rows up to `last`, newest first.
  package func transferRun(through last: UInt64, count: Int) throws(StoreError) -> [NumberedTransfer] {
    let newest = try database.integer("SELECT max(number) FROM transfers WHERE number <= ?", [Int64(clamping: last)])
    return try transfers(downFrom: UInt64(clamping: newest ?? 0), count: count)
  }

  /// The next rows that this file has, oldest first.
  package func transfers(from first: UInt64, count: Int) throws(StoreError) -> [NumberedTransfer] {
    try numberedTransfers("WHERE number >= ? ORDER BY number LIMIT ?", [Int64(clamping: first), count])
  }

  private func numberedTransfers(_ rest: String, _ values: [any SQLiteValue]) throws(StoreError) -> [NumberedTransfer] {
    try database.rows("\(DerivedTable.transfers.sql.select) \(rest)", values, NumberedTransfer.init)
  }

  // MARK: Gaps

  /// The forgotten transfers that this file is known to lack, newest first. Any file may be asked.
  package func transferGaps() throws(StoreError) -> [ClosedRange<UInt64>] {
    try database.rows("SELECT min(first, last), last FROM \(StoreSchema.transferGapsTable) ORDER BY last DESC") {
      min($0.bits(0), $0.bits(1))...$0.bits(1)
    }
  }

  /// The table has all transfers after this timestamp; nil if it lacks none. Any file may be asked.
  package func transfersBeginning() throws(StoreError) -> Stamp? {
    guard let gap = try transferGaps().first else { return nil }
    return try transfers(from: gap.upperBound &+ 1, count: 1).first?.record.stamp ?? historyPosition.stamp
  }

  /// Any file may be asked.
  package func missingTransferCount() throws(StoreError) -> UInt64 {
    try transferGaps().reduce(0) { $0 &+ ($1.upperBound - $1.lowerBound) &+ 1 }
  }

  /// A sentence for an operator; nil if the table lacks no transfer. Any file may be asked.
  package func lackOfTransfers() throws(StoreError) -> String? {
    guard let newest = try transferGaps().first else { return nil }
    let count = try missingTransferCount()
    return "the history lacks \(count.counted("forgotten transfer")), up to number \(newest.upperBound.grouped); "
      + "a running node fetches them from any member that has them"
  }

  /// The gaps as a search of the table finds them, newest first. Any file may be asked.
  /// - Complexity: O(transfers).
  func missingTransfers() throws(StoreError) -> [ClosedRange<UInt64>] {
    guard try numbersTransfers(), case let last = try newestTransferNumber(),
      try database.integer("SELECT count(*) FROM transfers") ?? 0 < last
    else { return [] }
    let row = try database.statement("SELECT number FROM transfers WHERE number > 0 ORDER BY number")
    defer { row.reset() }
    var (gaps, next) = ([ClosedRange<UInt64>](), UInt64(1))
    while try row.step() {
      if row.bits(0) > next { gaps.append(next...row.bits(0) - 1) }
      next = row.bits(0) + 1
    }
    return gaps.reversed()
  }
}
