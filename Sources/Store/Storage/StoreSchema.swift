/// The SQL schema of a node's file.
enum StoreSchema {
  // `DerivedTable` lists the tables that are derived from the log.
  static let log = TableSQL("log", in: logSQL)
  static let records = TableSQL("records", in: logSQL)
  static let voidLog = TableSQL("void_log", in: voidSQL)
  static let voidOrders = TableSQL("void_orders", in: voidSQL)
  static let snapshots = TableSQL("snapshots", in: snapshotSQL)
  static let snapshotPieces = TableSQL("snapshot_pieces", in: snapshotSQL)
  static let snapshotBases = TableSQL("snapshot_bases", in: snapshotSQL)
  static let logBase = TableSQL("log_base", in: snapshotSQL)
  static let checkpoints = TableSQL("checkpoints", in: checkpointsSQL)
  static let readModelPieces = TableSQL("present_pieces", in: readModelSQL)

  static let preventedSQL = "prevented INTEGER NOT NULL DEFAULT 0"

  static func hasTable(_ name: String, _ database: SQLiteConnection) throws(StoreError) -> Bool {
    try database.integer("SELECT count(*) FROM sqlite_master WHERE type = 'table' AND name = ?", [name]) != 0
  }

  /// The log, in the order of its commits.
  ///
  /// It is a rowid table: without a rowid, batches of 20 kB would move around in the primary key's B-tree. The index
  /// holds all that is needed to merge the origins by sort key. An index on timestamps alone would cost another page
  /// per commit.
  static let logSQL = """
    CREATE TABLE identity (name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;
    CREATE TABLE log (
      origin INTEGER NOT NULL,          -- place in the cluster's register of origins
      first_sequence INTEGER NOT NULL,
      last_sequence INTEGER NOT NULL,
      first_stamp INTEGER NOT NULL,     -- milliseconds << 16 | counter
      last_stamp INTEGER NOT NULL,
      view INTEGER NOT NULL,            -- in which the author signed
      hash BLOB NOT NULL,               -- SHA-256 chain up to and including this batch
      signature BLOB NOT NULL,          -- Ed25519, over the head that this batch makes
      bytes BLOB NOT NULL               -- canonical bytes, format 1
    );
    CREATE UNIQUE INDEX log_by_origin ON log (origin, first_sequence, first_stamp);
    CREATE TABLE records (
      key TEXT PRIMARY KEY,
      value BLOB NOT NULL,
      hash BLOB NOT NULL                -- SHA-256 of key, a zero byte, and value
    ) WITHOUT ROWID;
    """

  /// Rows that were removed from the log. They are kept as evidence, and for orders that are resubmitted.
  static let voidSQL = """
    CREATE TABLE void_log (
      origin INTEGER NOT NULL, first_sequence INTEGER NOT NULL, last_sequence INTEGER NOT NULL,
      first_stamp INTEGER NOT NULL, last_stamp INTEGER NOT NULL, view INTEGER NOT NULL, hash BLOB NOT NULL,
      signature BLOB NOT NULL, bytes BLOB NOT NULL,
      reason INTEGER NOT NULL           -- 1 the origin was sealed before them, 2 damaged, 3 came before their view
    );
    CREATE INDEX void_log_by_origin ON void_log (origin, first_sequence);
    CREATE TABLE void_orders (          -- newest order of each client order id, of those cut off with the end of a log
      account INTEGER NOT NULL,
      client_order_id NOT NULL,         -- integer or text
      dot INTEGER NOT NULL,
      PRIMARY KEY (account, client_order_id)
    ) WITHOUT ROWID;
    """

  /// Snapshots, and where each compacted log begins.
  static let snapshotSQL = """
    CREATE TABLE snapshots (
      number INTEGER PRIMARY KEY,       -- of the checkpoint
      checkpoint_hash BLOB NOT NULL,
      entries INTEGER NOT NULL,         -- final entries that it stands for
      bytes INTEGER NOT NULL,
      hash BLOB NOT NULL                -- SHA-256 of all pieces
    );
    CREATE TABLE snapshot_pieces (
      number INTEGER NOT NULL, place INTEGER NOT NULL, bytes BLOB NOT NULL,
      PRIMARY KEY (number, place)
    );
    CREATE TABLE snapshot_bases (       -- the last batch of each origin that it stands for
      number INTEGER NOT NULL, origin INTEGER NOT NULL, sequence INTEGER NOT NULL, hash BLOB NOT NULL,
      stamp INTEGER NOT NULL, PRIMARY KEY (number, origin)
    ) WITHOUT ROWID;
    CREATE TABLE log_base (             -- batches up to this one are not kept
      origin INTEGER PRIMARY KEY, sequence INTEGER NOT NULL, hash BLOB NOT NULL, stamp INTEGER NOT NULL
    );
    """

  /// The checkpoints that are kept, the older the fewer; each hash chains all before it.
  static let checkpointsSQL = """
    CREATE TABLE checkpoints (
      number INTEGER PRIMARY KEY,       -- boundary in seconds since 1970
      hash BLOB NOT NULL,
      previous BLOB NOT NULL,           -- hash of the one before, kept or not; of the first one the cluster id
      book_hash BLOB NOT NULL,
      log_hash BLOB NOT NULL,
      fills_hash BLOB NOT NULL,
      fills INTEGER NOT NULL            -- since the beginning of the log
    );
    """

  /// The node's saved read model.
  static let readModelSQL =
    "CREATE TABLE IF NOT EXISTS present_pieces (place INTEGER PRIMARY KEY, bytes BLOB NOT NULL);"

  /// It grows at the end of each origin. A condition with `IN` would cost every statement a temporary tree.
  static let openOrdersSQL = "CREATE INDEX IF NOT EXISTS orders_still_open ON orders (dot) WHERE status < 3"

  static let instrumentsSQL = """
    CREATE TABLE instruments (
      dot INTEGER PRIMARY KEY,
      origin INTEGER GENERATED ALWAYS AS (dot / \(PackedDot.originFactor)) VIRTUAL,
      sequence INTEGER GENERATED ALWAYS AS (dot % \(PackedDot.originFactor)) VIRTUAL,
      symbol TEXT NOT NULL,             -- not unique: delisting frees it
      tick_mantissa INTEGER NOT NULL,   -- one tick is tick_mantissa / 10^tick_scale
      tick_scale INTEGER NOT NULL,
      lot_mantissa INTEGER NOT NULL,
      lot_scale INTEGER NOT NULL,
      stamp INTEGER NOT NULL
    );
    """

  /// The effects of final entries. An entry id is one integer, origin × 10^14 + sequence, which is readable and serves
  /// as the rowid.
  static let orderHistorySQL = """
    CREATE TABLE audit_state (
      id INTEGER PRIMARY KEY CHECK (id = 1),
      stamp INTEGER NOT NULL,           -- (stamp, origin): newest entry whose consequences are in these tables
      origin INTEGER NOT NULL,
      entries INTEGER NOT NULL,
      orders INTEGER NOT NULL,
      fills INTEGER NOT NULL
    );
    INSERT INTO audit_state VALUES (1, 0, 0, 0, 0, 0);
    \(instrumentsSQL)
    CREATE TABLE orders (
      dot INTEGER PRIMARY KEY,
      origin INTEGER GENERATED ALWAYS AS (dot / \(PackedDot.originFactor)) VIRTUAL,
      sequence INTEGER GENERATED ALWAYS AS (dot % \(PackedDot.originFactor)) VIRTUAL,
      stamp INTEGER NOT NULL,
      account INTEGER NOT NULL,
      client_order_id,                  -- integer, text or nothing
      instrument INTEGER NOT NULL,      -- dot
      side INTEGER NOT NULL,
      type INTEGER NOT NULL,
      time_in_force INTEGER NOT NULL,
      self_trade INTEGER NOT NULL,
      post_only INTEGER NOT NULL,
      price INTEGER NOT NULL,           -- ticks, as amended last
      stop_price INTEGER NOT NULL,
      quantity INTEGER NOT NULL,        -- lots, as amended or reduced last = open + filled + unfilled
      display INTEGER NOT NULL,
      expiry INTEGER NOT NULL,
      open INTEGER NOT NULL,
      filled INTEGER NOT NULL,
      unfilled INTEGER NOT NULL,        -- lots that were open when the order ended
      reduced INTEGER NOT NULL,         -- lots that amends (negative: added) and self-trade prevention took away
      status INTEGER NOT NULL,
      reason INTEGER NOT NULL,          -- of status cancelled or rejected
      refers_to INTEGER NOT NULL,       -- dot of the first order of this client order id, if repeated or duplicate
      changed_by INTEGER NOT NULL,      -- dot of the entry whose application changed this row last
      changed_stamp INTEGER NOT NULL,
      triggered INTEGER NOT NULL DEFAULT 0,  -- stamp of the entry whose application reached a stop's price, or 0
      first_dot INTEGER NOT NULL DEFAULT 0,  -- of an order that was void at first and sent again: its first dot, or 0
      \(preventedSQL)   -- lots that self-trade prevention took since the quantity was given
    );
    CREATE INDEX orders_by_first_dot ON orders (first_dot) WHERE first_dot <> 0;
    \(olderIndexesSQL)
    CREATE TABLE fills (
      number INTEGER PRIMARY KEY,       -- from 1, in the order of execution
      maker INTEGER NOT NULL,
      taker INTEGER NOT NULL,
      taker_side INTEGER NOT NULL,
      price INTEGER NOT NULL,
      quantity INTEGER NOT NULL,
      stamp INTEGER NOT NULL,           -- of the entry that was being applied
      instrument INTEGER NOT NULL
    );
    CREATE INDEX fills_by_maker ON fills (maker);
    CREATE INDEX fills_by_taker ON fills (taker);
    CREATE INDEX fills_by_instrument ON fills (instrument);
    CREATE TABLE rejections (
      dot INTEGER PRIMARY KEY,
      origin INTEGER GENERATED ALWAYS AS (dot / \(PackedDot.originFactor)) VIRTUAL,
      sequence INTEGER GENERATED ALWAYS AS (dot % \(PackedDot.originFactor)) VIRTUAL,
      stamp INTEGER NOT NULL,
      kind INTEGER NOT NULL,            -- 1 instrument, 3 cancel, 4 amend, 5 cancel-all, 8 transfer, 9 change,
                                        -- 10 cancel-after, 15 list
      account INTEGER NOT NULL,
      reason INTEGER NOT NULL,
      target INTEGER NOT NULL,          -- dot of the order concerned, if it is known
      target_client_order_id
    );
    """
}
