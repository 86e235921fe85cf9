import EventLog
import OrderBook
import Primitives

/// Writes and reads admin entries. A snapshot has only their count, so other members supply the rows before it.
extension StoreReader {
  private static let adminRowsSQL = DerivedTable.adminEntries.sql.select

  /// The number of the last admin entry up to `auditPosition`, whether or not this file has its row.
  package func adminCount() throws(StoreError) -> UInt64 {
    UInt64(clamping: try database.integer("SELECT entries FROM admin_count") ?? 0)
  }

  /// The first rows from a number on, ascending. They may have gaps.
  package func adminEntries(from first: UInt64, count: Int) throws(StoreError) -> [AdminEntry] {
    try database.rows(
      "\(Self.adminRowsSQL) WHERE number >= ? ORDER BY number LIMIT ?", [first, count]
    ) { try AdminEntry($0) }
  }

  /// The row of a number and those before it, descending, up to the first gap.
  package func adminEntries(downFrom last: UInt64, count: Int) throws(StoreError) -> [AdminEntry] {
    let rows = try database.rows(
      "\(Self.adminRowsSQL) WHERE number <= ? ORDER BY number DESC LIMIT ?", [last, count]
    ) { try AdminEntry($0) }
    return rows.enumerated().prefix { $1.number &+ UInt64($0) == last }.map(\.element)
  }

  /// Whether an instrument or a transfer is older than the first numbered entry. Instruments from a snapshot have no
  /// true stamp, so they count only while the file lacks no row.
  package func hasUnlistedAdminEntries(before adoption: Stamp) throws(StoreError) -> Bool {
    if try database.integer("SELECT 1 FROM transfers WHERE stamp <= ? LIMIT 1", [adoption]) != nil { return true }
    let unlisted = try database.integer("SELECT 1 FROM instruments WHERE dot NOT IN (SELECT dot FROM admin_entries)")
    return try unlisted != nil ? lackedAdminEntries() == nil : false
  }

  // MARK: Fetching

  /// The newest run of numbers without rows; nil if the file has all.
  /// - Complexity: O(rows).
  package func lackedAdminEntries() throws(StoreError) -> ClosedRange<UInt64>? {
    var last = try adminCount()
    guard try database.integer("SELECT count(*) FROM admin_entries") ?? 0 < last else { return nil }
    let row = try database.statement(
      "SELECT number FROM admin_entries WHERE number BETWEEN 1 AND ? ORDER BY number DESC", [last])
    defer { row.reset() }
    while try row.step() {
      if row.bits(0) < last { return row.bits(0) + 1...last }
      last = row.bits(0) - 1
    }
    return last > 0 ? 1...last : nil
  }
}

extension TableWriter {
  private static let newAdminEntries = DerivedTable.adminEntries.bulkInsert(onConflict: "REPLACE")

  /// - Precondition: in a transaction that has written the run's instruments and its adoption of rules.
  func writeAdminEntries(_ tally: AuditTally) throws(StoreError) {
    if tally.adminCandidates.isEmpty { return }
    let (adoption, last) = try (reader.sharesSince(), reader.adminCount())
    var rows: [AdminEntry] = []
    for (item, rejection) in tally.adminCandidates where item.entry.isOfAdmin(after: adoption) {
      var changed: Instrument?
      // A later entry of the same run may define an unknown instrument.
      if case .command(.change(let change)) = item.entry.payload, rejection != .unknownInstrument {
        changed = try soundListing(change.instrument)?.instrument
      }
      rows.append(AdminEntry(number: last + UInt64(rows.count) + 1, item, rejection: rejection, changed: changed))
    }
    guard let newest = rows.last else { return }
    try insert(adminEntries: rows)
    try save(adminCount: newest.number)
  }

  /// - Precondition: in a transaction.
  func save(adminCount count: UInt64) throws(StoreError) {
    if count > 0 { try database.run("INSERT OR REPLACE INTO admin_count VALUES ('all', ?)", [count]) }
  }

  private func insert(adminEntries entries: [AdminEntry]) throws(StoreError) {
    try Self.newAdminEntries.run(entries.count, in: database) { place, row in
      let entry = entries[place]
      for value in [entry.entry.stored, entry.number.stored, entry.stamp.stored] { row.put(value) }
      for name in [entry.author, entry.via] {
        row.put(value: name?.label)
        row.put(value: name?.fingerprint)
      }
      row.put(value: entry.action)
      row.put(value: entry.account)
      row.put(value: entry.toAccount)
      row.put(value: entry.symbol?.description)
      row.put(value: entry.asset)
      row.put(value: entry.amount)
      row.put(value: entry.id)
      row.put(value: entry.terms)
      row.put(entry.rejectCause?.rawValue.stored ?? 0)
    }
  }

  /// Stores consecutive rows of another member, newest first. It never replaces a row.
  /// - Returns: false, and stores nothing, unless they fit between the rows of this file.
  package func adopt(_ fetched: [AdminEntry]) throws(StoreError) -> Bool {
    guard let newest = fetched.first, let oldest = fetched.last else { return false }
    var isStored = false
    try file.writeUnsynced {
      if try putBackChangedRows() > 0 { reader.forgetTradesHash() }
      guard oldest.number > 0, try newest.number <= reader.adminCount(), newest.stamp <= reader.audit.position.stamp,
        zip(fetched, fetched.dropFirst()).allSatisfy({ $0.number == $1.number &+ 1 })
      else { return }
      let all =
        try reader.adminEntries(from: oldest.number, count: 1) + fetched
        + reader.adminEntries(downFrom: oldest.number - 1, count: 1)
      guard zip(all, all.dropFirst()).allSatisfy({ $0.number > $1.number && $0.key > $1.key }),
        Set(fetched.map(\.entry)).count == fetched.count
      else { return }
      for dot in fetched.map(\.entry) {
        guard AuditDot.canEncode(dot), try database.integer("SELECT 1 FROM admin_entries WHERE dot = ?", [dot]) == nil
        else { return }
      }
      try insert(adminEntries: fetched)
      isStored = true
    }
    return isStored
  }
}

extension AdminEntry {
  fileprivate var key: OrderKey { OrderKey(stamp: stamp, origin: entry.origin) }

  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    func text(_ column: CInt) -> String? { row.isNull(column) ? nil : row.string(column) }
    func name(_ column: CInt) -> KeyName? { text(column).map { KeyName(label: $0, fingerprint: text(column + 1)) } }
    func owner(_ column: CInt) -> AccountID? { row.isNull(column) ? nil : AccountID(row.bits(column)) }
    guard let dot = AuditDot.decode(row.int(0)), let reason = UInt8(exactly: row.int(15)) else {
      throw .damagedAudit(table: "admin_entries", column: "reason")
    }
    self.init(number: row.bits(1), entry: dot, stamp: row.stamp(2), action: row.string(7))
    (author, via, account, toAccount) = (name(3), name(5), owner(8), owner(9))
    (symbol, asset, amount) = (Symbol(row.string(10)), Asset(row.string(11)), row.amount(12))
    id = row.isNull(13) ? nil : try row.clientOrderID(13, "admin_entries.id")
    (terms, rejectCause) = (text(14), reason == 0 ? nil : RejectCause(rawValue: reason))
  }
}
