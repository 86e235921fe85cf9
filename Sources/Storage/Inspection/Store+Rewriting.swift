import EventLog
import OrderBook
import Primitives

/// Writing over what is stored, in a node's file that is not in use: for repairs, and to put faults in.
extension Store {
  /// Puts rows in the place of those of the same origin and first sequence, in one transaction.
  /// - Throws: `io` stops all writing.
  package func replaceRows(_ rows: [LogRow]) throws(StoreError) {
    try write {
      for row in rows {
        try database.run("DELETE FROM log WHERE origin = ? AND first_sequence = ?", [row.origin, row.firstSequence])
      }
      try insert(rows)
    }
    try loadHeads()
  }

  package func removeRow(of origin: OriginIndex, first: UInt64) throws(StoreError) {
    try write { try database.run("DELETE FROM log WHERE origin = ? AND first_sequence = ?", [origin, first]) }
    try loadHeads()
  }

  /// Forgets a protocol record.
  package func removeRecord(_ key: String) throws(StoreError) {
    try write { try database.run("DELETE FROM records WHERE key = ?", [key]) }
  }

  /// First and last sequence and last stamp of every stored batch, by origin and first sequence.
  package func batchPlaces() throws(StoreError) -> [(origin: OriginIndex, first: UInt64, last: UInt64, stamp: Stamp)] {
    try database.rows(
      "SELECT origin, first_sequence, last_sequence, last_stamp FROM log ORDER BY origin, first_sequence"
    ) { (OriginIndex(UInt32(clamping: $0.int(0))), $0.bits(1), $0.bits(2), $0.stamp(3)) }
  }

  /// Writes one piece of a snapshot over.
  package func replacePiece(of info: SnapshotInfo, _ place: Int, _ bytes: [UInt8]) throws(StoreError) {
    try write {
      try database.run(
        "UPDATE snapshot_pieces SET bytes = ? WHERE number = ? AND place = ?", [bytes, info.number, place])
    }
  }

  /// Flips a bit of one integer column of an order's row.
  /// - Returns: the value before and after; nil if there is no such row.
  package func flip(bit: Int, of column: String, in dot: Dot) throws(StoreError) -> (before: Int64, after: Int64)? {
    guard let before = try database.integer("SELECT \(column) FROM orders WHERE dot = ?", [dot]) else { return nil }
    let after = before ^ (1 << bit)
    try write { try database.run("UPDATE orders SET \(column) = ? WHERE dot = ?", [after, dot]) }
    return (before, after)
  }

  /// Takes a fill out of the table, and closes the numbers up: as if it had never been derived.
  package func skipFill(_ number: UInt64) throws(StoreError) {
    try write {
      try database.run("DELETE FROM fills WHERE number = ?", [number])
      try database.run("UPDATE fills SET number = 1 - number WHERE number > ?", [number])
      try database.run("UPDATE fills SET number = -number WHERE number < 0")
      try database.run("UPDATE audit_state SET fills = fills - 1")
    }
    try loadAuditState()
  }

  /// Puts a fill into the table, and counts it nowhere.
  package func add(_ fill: StoredFill) throws(StoreError) {
    try write { try Self.newFills.run(1, in: database) { $1.put(fill) } }
  }

  /// Gives a fill and the next one each other's number.
  package func swapFills(_ number: UInt64) throws(StoreError) {
    let first = Int64(clamping: number)
    try write {
      for (from, to) in [(first, -1), (first + 1, first), (-1, first + 1)] {
        try database.run("UPDATE fills SET number = ? WHERE number = ?", [to, from])
      }
    }
  }

  /// A fill by its number.
  package func fill(_ number: UInt64) throws(StoreError) -> StoredFill? {
    try fills("WHERE number = ?", [number]).first
  }

  /// Orders that are open in the derived tables, by dot.
  package func openOrderDots(max count: Int) throws(StoreError) -> [Dot] {
    try database.rows("SELECT dot FROM orders WHERE status IN (1, 2) ORDER BY dot LIMIT ?", [count]) {
      AuditDot.decode($0.int(0))
    }.compactMap { $0 }
  }
}
