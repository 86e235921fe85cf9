import OrderBook

/// The tables of admin entries. Pruning leaves them alone.
extension StoreSchema {
  static let adminEntriesSQL = """
    CREATE TABLE admin_entries (        -- the commands of admins since rules 4, rejected ones too
      \(dotSQL),
      number INTEGER NOT NULL,          -- from 1, in the order of entries
      stamp INTEGER NOT NULL,
      author TEXT, author_fingerprint TEXT, via TEXT, via_fingerprint TEXT,
      action TEXT NOT NULL,
      account INTEGER, to_account INTEGER, symbol TEXT, asset TEXT, amount TEXT,
      id,                               -- of a transfer: integer or text
      terms TEXT,
      reason INTEGER NOT NULL           -- 0 if it took effect
    );
    CREATE INDEX admin_entries_by_number ON admin_entries (number)
    """

  static let adminCountSQL = """
    CREATE TABLE admin_count (          -- how many admin entries there are, whether or not this file has them all
      name TEXT PRIMARY KEY,
      entries INTEGER NOT NULL
    ) WITHOUT ROWID
    """
}

/// Writes admin entries. A snapshot has only their count, so other members supply the rows before it.
extension HistoryWriter {
  private static let newAdminEntries = DerivedTable.adminEntries.bulkInsert(onConflict: "REPLACE")

  /// - Precondition: in a transaction that has written the run's instruments and its adoption of rules.
  func writeAdminEntries(_ tally: HistoryTally) throws(StoreError) {
    if tally.adminCandidates.isEmpty { return }
    let (adoption, last) = try (reader.quotasSince(), reader.adminCount())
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

  func insert(adminEntries entries: [AdminEntry]) throws(StoreError) {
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
}
