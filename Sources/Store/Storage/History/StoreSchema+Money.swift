/// The tables of money. They lie beside the others, so a row without money takes no byte more. Amounts are exact
/// decimal text, because SQLite's integers have only 64 bits. A rate is a `FeeRate.word`.
extension StoreSchema {
  static let dotSQL = """
    dot INTEGER PRIMARY KEY,
      origin INTEGER GENERATED ALWAYS AS (dot / \(PackedDot.originFactor)) VIRTUAL,
      sequence INTEGER GENERATED ALWAYS AS (dot % \(PackedDot.originFactor)) VIRTUAL
    """

  static let moneySQL = """
    CREATE TABLE listings (             -- each instrument that is funded or not trading, as it is now
      dot INTEGER PRIMARY KEY,
      status INTEGER NOT NULL,          -- 0 trading, 1 cancel-only, 2 delisted, 3 post-only
      base TEXT, quote TEXT,            -- nothing, like the rest, if it is not funded
      maker_rate INTEGER,               -- billionths, plus 2^30 if fees are exact
      taker_rate INTEGER,
      min_notional TEXT
    );
    CREATE TABLE instrument_changes (   -- those that took effect; nothing: the value was kept
      \(dotSQL),
      stamp INTEGER NOT NULL,
      instrument INTEGER NOT NULL,
      status INTEGER, maker_rate INTEGER, taker_rate INTEGER, min_notional TEXT
    );
    CREATE TABLE quote_orders (         -- orders that name an amount of the quote asset
      \(dotSQL),
      stamp INTEGER NOT NULL,
      value INTEGER NOT NULL,           -- ticks x lots
      amount TEXT
    );
    CREATE TABLE fill_fees (            -- each fill of a funded instrument
      number INTEGER PRIMARY KEY,
      maker_rate INTEGER NOT NULL,      -- billionths, plus 2^30 if the fee is exact, plus 2^31 for a rebate
      taker_rate INTEGER NOT NULL,
      maker_fee TEXT NOT NULL,          -- a buyer's in the base asset, a seller's in the quote asset
      taker_fee TEXT NOT NULL
    );
    CREATE TABLE transfers (            -- the first transfer of each id; the later ones are rejections
      dot INTEGER PRIMARY KEY,
      stamp INTEGER NOT NULL,
      id NOT NULL,                      -- integer or text
      from_account INTEGER,             -- nothing: the outside
      to_account INTEGER,
      asset TEXT NOT NULL,
      amount TEXT NOT NULL,
      reason INTEGER NOT NULL,          -- 0 if the money moved
      number INTEGER                    -- from 1, in the order of entries
    );
    CREATE TABLE cancel_afters (        -- those that took effect
      \(dotSQL),
      stamp INTEGER NOT NULL,           -- 0 if a snapshot gave it
      account INTEGER NOT NULL,
      deadline INTEGER NOT NULL         -- stamp; 0 turns it off
    );
    CREATE TABLE balances (             -- those that are not empty, as of audit_state
      name TEXT PRIMARY KEY,            -- asset:account
      account INTEGER NOT NULL,
      asset TEXT NOT NULL,
      free TEXT NOT NULL,
      locked TEXT NOT NULL,
      total TEXT NOT NULL
    ) WITHOUT ROWID;
    """
}
