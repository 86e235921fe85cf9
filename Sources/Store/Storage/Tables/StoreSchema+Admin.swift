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
