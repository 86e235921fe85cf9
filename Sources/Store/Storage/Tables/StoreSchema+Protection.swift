import OrderBook

/// The tables of take-profits, trailing stops and order lists. Other orders have no row in them.
extension StoreSchema {
  static let protectionSQL = """
    CREATE TABLE order_protection (     -- each take-profit, trailing stop and order of a list; `orders` has the rest
      \(dotSQL),
      stamp INTEGER NOT NULL,           -- as in orders
      take_profit INTEGER NOT NULL,
      trail INTEGER NOT NULL,           -- basis points, or 0
      list INTEGER NOT NULL,            -- dot, or 0. A list that the book refused is in rejections
      role INTEGER NOT NULL,            -- 1, 2 legs of an OCO; 3, 4 orders of an OTO; 5 to 7 of an OTOCO; or 0
      held INTEGER NOT NULL,            -- it waits for the working order of its list, or ended while it did
      tracking INTEGER NOT NULL,        -- stamp of the entry with which it began to track, or 0
      changed_stamp INTEGER NOT NULL    -- as in orders
    )
    """

  static let listsSQL = """
    CREATE TABLE order_lists (          -- those that the book took; their orders have the dots before theirs
      \(dotSQL),
      stamp INTEGER NOT NULL,           -- 0 if a snapshot gave it
      account INTEGER NOT NULL,
      instrument INTEGER NOT NULL,
      kind INTEGER NOT NULL,            -- 1 OCO, 2 OTO, 3 OTOCO
      client_id,                        -- integer, text or nothing
      first_id, second_id, third_id     -- the client ids of its orders, whose rows may be dropped before this one
    );
    CREATE INDEX order_lists_by_stamp ON order_lists (account, stamp);
    CREATE INDEX order_lists_by_number ON order_lists (account, sequence, origin);
    CREATE INDEX order_lists_by_client_id ON order_lists (account, client_id, stamp) WHERE client_id NOT NULL
    """

  /// Follows a dot: it is that of an order of the list `l`.
  static let isOfListSQL =
    "BETWEEN l.dot - CASE l.kind WHEN \(ListKind.otoco.rawValue) THEN 3 ELSE 2 END AND l.dot - 1"
  /// Completes `SELECT …` to read the orders `o` of the list `l`.
  static let ordersOfListSQL = "FROM orders o WHERE o.dot \(isOfListSQL)"
}

extension ListRole {
  /// Its name in SQL views and exports.
  package var word: String { isWorking ? "working" : isLeg ? "leg" : "follower" }
}
