import CSQLite
import Primitives

/// A row of a history table that differs from the row that a replay of the log produces.
public struct TableDifference: Hashable, Sendable {
  public enum Kind: String, Hashable, Sendable {
    case missing, extra, differs
  }
  public var table: String
  public var kind: Kind
  /// Set for the row of an entry.
  public var dot: Dot?
  /// Set for a fill.
  public var number: UInt64?
  /// Set for a balance: `asset:account`; and for the terms of an account.
  public var name: String?
  /// The columns that differ, as they are and as they should be.
  public var columns: [Column]

  public struct Column: Hashable, Sendable {
    public var name: String
    public var found: String
    public var derived: String
  }
}

extension StoreReader {
  /// Compares the derived tables with those in `derived`, row by row.
  ///
  /// It skips rows from before the snapshot that `derived` started from, and rows that changed after `through`.
  /// - Parameters:
  ///   - through: everything up to this timestamp has been derived; `Int64.max` if the history tables hold nothing
  ///     later.
  ///   - max: how many differences are returned for each table; all are counted.
  ///   - hasWrongTransfers: true if forgotten transfers are known to be wrong.
  /// - Returns: the first differences of each table, how many there are, and how many rows were compared.
  /// - Complexity: O(rows × log rows).
  public func compareTables(
    through: Stamp, max: Int, hasWrongTransfers: Bool = false
  ) throws(StoreError) -> (differences: [TableDifference], count: Int, rows: UInt64) {
    guard let scratch = try scratchHistory() else { return ([], 0, 0) }
    var found: [TableDifference] = []
    var count = 0
    var rows: UInt64 = 0
    for table in DerivedTable.all where table.changed != nil || through.value == Int64.max {
      for isSeeded in [false, true] where !isSeeded || !table.seededColumns.isEmpty {
        let more = try differences(of: table, isSeeded: isSeeded, through, scratch)
        count += more.count
        found += more.prefix(max)
      }
      rows += UInt64(try database.integer("SELECT count(*) FROM derived.\(table.name)") ?? 0)
    }
    // No snapshot has the forgotten transfers. Those that the node is known to lack are no damage.
    let known = try transferGaps()
    for gap in try missingTransfers() where gap.lowerBound <= scratch.firstTransfer && !known.contains(gap) {
      let name = "numbered \(gap.lowerBound) to \(gap.upperBound)"
      found.append(TableDifference(table: "transfers", kind: .missing, name: name, columns: []))
      count += 1
    }
    let areTransfersRight = !hasWrongTransfers && !found.contains { $0.table == "transfers" }
    if let flaw = try indexFlaw(comparingTransfers: areTransfersRight) {
      found.append(TableDifference(table: "index_blocks", kind: .differs, name: "postings", columns: [flaw]))
      count += 1
    }
    return (found, count, rows)
  }

  /// - Parameter comparingTransfers: false if rows are known to be wrong, which is no fault of their postings.
  func indexFlaw(comparingTransfers: Bool) throws(StoreError) -> TableDifference.Column? {
    if try isIndexDamaged() { return TableDifference.Column(name: "checksum", found: "wrong", derived: "right") }
    guard comparingTransfers, try hasWrongTransferPostings() else { return nil }
    return TableDifference.Column(name: "the list of transfers", found: "other than their table", derived: "equal")
  }

  /// Every row that is on one side only, or differs; at most a million are looked at.
  private func differences(
    of table: DerivedTable, isSeeded: Bool, _ through: Stamp, _ scratch: ScratchHistory
  ) throws(StoreError) -> [TableDifference] {
    let unwritten = try numbersTransfers() && table.scope == .transfers ? [] : table.laterColumns
    let columns = isSeeded ? table.seededColumns : table.columns.filter { !unwritten.contains($0) }
    let key = table.key
    func isNew(_ row: String) -> String {
      (isSeeded ? "NOT " : "") + table.isDerived(row, in: scratch)
    }
    // A row that changed later cannot be compared.
    let end = Int64(bitPattern: through.value)
    let isThen = table.changed.map { "m.\($0) <= \(end)" } ?? "1"
    let wasThere = table.changed == nil ? "1" : "m.stamp <= \(end)"
    // Without `main.`: the reader of an earlier version's file has temporary tables of money.
    let list = { (row: String) in columns.map { "\(row).\($0)" }.joined(separator: ", ") }
    var sql = """
      SELECT d.\(key), m.\(key) IS NULL, 0, \(list("m")), \(list("d")) FROM derived.\(table.name) d
      LEFT JOIN \(table.name) m ON m.\(key) = d.\(key)
      WHERE \(isNew("d")) AND (m.\(key) IS NULL OR \(isThen) AND (\(list("m"))) IS NOT (\(list("d"))))
      """
    if !isSeeded {
      sql += """
         UNION ALL SELECT m.\(key), 0, 1, \(list("m")), \(list("m")) FROM \(table.name) m
        WHERE \(isNew("m")) AND \(wasThere)
        AND NOT EXISTS (SELECT 1 FROM derived.\(table.name) d WHERE d.\(key) = m.\(key))
        """
    }
    sql += " ORDER BY 1 LIMIT 1000000"
    var detailed = 0
    return try database.rows(sql) { row in
      let name = row.int(0)
      let kind: TableDifference.Kind = row.int(1) == 1 ? .missing : row.int(2) == 1 ? .extra : .differs
      var difference = TableDifference(
        table: table.name, kind: kind, dot: key == "dot" ? PackedDot.decode(name) : nil,
        number: key == "number" ? UInt64(clamping: name) : nil, name: key == "name" ? row.string(0) : nil, columns: [])
      if key == "account" { difference.name = "\(row.bits(0))" }
      detailed += 1
      guard detailed <= 1_000 else { return difference }
      for (index, column) in columns.enumerated() {
        let mine = row.text(CInt(3 + index))
        let derived = row.text(CInt(3 + columns.count + index))
        if kind == .differs, mine == derived { continue }
        difference.columns.append(
          TableDifference.Column(
            name: column, found: kind == .missing ? "" : mine.text, derived: kind == .extra ? "" : derived.text))
      }
      return difference
    }
  }
}

extension HistoryWriter {
  /// Replaces the derived tables with those in `derived`, in one synced transaction.
  ///
  /// Rows from before the snapshot that `derived` started from stay unchanged.
  /// - Returns: how many rows were written.
  /// - Throws: `io` stops all writing.
  package func replaceHistory(with derived: ScratchHistory) throws(StoreError) -> UInt64 {
    try database.attach(derived.store.reader.path, as: "derived")
    var rows: UInt64 = 0
    try file.write {
      try putBackChangedRows()
      for table in DerivedTable.all {
        let columns = table.sql.columnList
        let isNew = table.isDerived("t", in: derived)
        try database.run("DELETE FROM main.\(table.name) AS t WHERE \(isNew)")
        try database.run(
          """
          INSERT INTO main.\(table.name) (\(columns)) SELECT \(columns) FROM derived.\(table.name) AS t WHERE \(isNew)
          """)
        rows += UInt64(database.changes)
        guard !table.seededColumns.isEmpty else { continue }
        let settings = table.seededColumns.map { "\($0) = d.\($0)" }.joined(separator: ", ")
        try database.run(
          """
          UPDATE main.\(table.name) AS t SET \(settings) FROM derived.\(table.name) d
          WHERE d.dot = t.dot AND NOT (\(isNew))
          """)
      }
      try database.run(
        """
        UPDATE main.audit_state SET (stamp, origin, entries, orders, fills) =
          (SELECT stamp, origin, entries, orders, fills FROM derived.audit_state)
        """)
      try noteTransferGaps()
      if reader.logBases.isEmpty { try forgetHistoryStart() }
      try index.restart()
      try dropReadModel()
    }
    reader.forgetTradesHash()
    try reader.loadHistoryState()
    try database.run("DETACH DATABASE derived")
    try completeIndex()
    return rows
  }
}

extension DerivedTable {
  /// The condition that a row is derived whole: it is not from before the snapshot that `derived` started from.
  fileprivate func isDerived(_ row: String, in scratch: ScratchHistory) -> String {
    switch scope {
    case .entries where !scratch.startsFromSnapshot: "1"
    case .entries:
      "\(row).sequence > coalesce((SELECT b.sequence FROM derived.derived_from b WHERE b.origin = \(row).origin), 0)"
    case .fills: "\(row).number > \(scratch.firstFill)"
    case .transfers: scratch.firstTransfer == 0 ? "1" : "coalesce(\(row).number > \(scratch.firstTransfer), 1)"
    case .state: "1"
    }
  }
}

extension SQLiteStatement {
  /// A value for people, with its type: 7 and '7' are not the same.
  fileprivate func text(_ column: CInt) -> (type: CInt, text: String) {
    let type = sqlite3_column_type(handle, column)
    return (type, type == SQLITE_NULL ? "nothing" : type == SQLITE_BLOB ? bytes(column).hex : string(column))
  }
}
