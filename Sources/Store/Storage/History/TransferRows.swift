import EventLog
import OrderBook
import Primitives

/// The table `transfers` is the only record of the transfers that the book has forgotten. Pruning leaves it alone.
extension StoreSchema {
  /// As `Transfer.idOwner`.
  static let idOwnerSQL = "CASE WHEN to_account NOT NULL THEN from_account END"

  static let transferNumbersSQL = "CREATE INDEX IF NOT EXISTS transfers_by_number ON transfers (number);"

  static let transferGapsTable = "transfer_gaps"
  static let transferGapsSQL = """
    CREATE TABLE \(transferGapsTable) (        -- the numbers of the forgotten transfers that this file lacks
      last INTEGER PRIMARY KEY,
      first INTEGER NOT NULL
    )
    """
}

/// Writes transfers. A snapshot has the remembered ones, and other members supply the rest.
///
/// A snapshot also has 1 to 64 forgotten transfers, if there are any. So the table always has the newest transfer, from
/// which the next number follows. `transfer_gaps` lists the missing numbers, and is recounted at each start.
extension HistoryWriter {
  private static let newTransfers = DerivedTable.transfers.bulkInsert(onConflict: "REPLACE")
  private static let seededAtOnce = 4_096

  /// - Precondition: in a transaction, as for the following.
  func writeTransfers(_ tally: HistoryTally) throws(StoreError) {
    var records: [TransferRecord] = []
    func add(_ item: AppliedRun.Item, _ reason: RejectCause?) {
      guard case .command(.transfer(let transfer)) = item.entry.payload, transfer.takesID(rejectedAs: reason) else {
        return
      }
      records.append(TransferRecord(transfer, entry: item.dot, stamp: item.entry.stamp, rejection: reason))
    }
    for item in tally.done { add(item, nil) }
    for (item, reason, _) in tally.rejections { add(item, reason) }
    if records.isEmpty { return }
    records.sort { $0.key < $1.key }
    let last = try reader.newestTransferNumber()
    try insert(records.enumerated().map { NumberedTransfer(number: last + UInt64($0) + 1, record: $1) })
  }

  /// Replaces all rows from the snapshot's first transfer on. Earlier rows stay.
  func replaceTransfers(with saved: SavedTransfers) throws(StoreError) {
    try deleteTransfers(where: "number > ? OR number IS NULL", saved.start)
    var rows: [NumberedTransfer] = []
    try saved.forEach { (number, record) throws(StoreError) in
      rows.append(NumberedTransfer(number: UInt64(number) + 1, record: record))
      if rows.count == Self.seededAtOnce { try insert(exchange(&rows, with: [])) }
    }
    try insert(rows)
    try noteTransferGaps()
  }

  func deleteTransfers(where condition: String, _ value: any SQLiteValue) throws(StoreError) {
    try database.run("DELETE FROM transfers WHERE \(condition)", [value])
    if database.changes > 0 { try index.restartTransfers() }
  }

  /// - Complexity: O(transfers).
  func noteTransferGaps() throws(StoreError) {
    try database.run("DELETE FROM \(StoreSchema.transferGapsTable)")
    for gap in try reader.missingTransfers() { try insert(transferGap: gap) }
  }

  func insert(transferGap gap: ClosedRange<UInt64>) throws(StoreError) {
    try database.run("INSERT INTO \(StoreSchema.transferGapsTable) VALUES (?, ?)", [gap.upperBound, gap.lowerBound])
  }

  func insert(_ rows: [NumberedTransfer]) throws(StoreError) {
    try Self.newTransfers.run(rows.count, in: database) { place, row in
      let (record, transfer) = (rows[place].record, rows[place].record.transfer)
      row.put(record.entry.stored)
      row.put(record.stamp.stored)
      row.put(id: transfer.id)
      row.put(value: transfer.from)
      row.put(value: transfer.to)
      row.put(string: transfer.asset.description)
      row.put(transfer.amount)
      row.put(record.rejectCause?.rawValue.stored ?? 0)
      row.put(rows[place].number.stored)
    }
    try index.add(transfers: rows)
  }
}

extension TransferRecord {
  var key: OrderKey { OrderKey(stamp: stamp, origin: entry.origin) }
}

extension Transfer {
  /// Whether the ledger records this as the first outcome of the id.
  fileprivate func takesID(rejectedAs reason: RejectCause?) -> Bool {
    !id.isNone && reason != .repeated && reason != .duplicateID && reason != .tooManyTransfers
  }
}
