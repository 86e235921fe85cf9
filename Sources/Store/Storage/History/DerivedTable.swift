/// Describes a table that is derived from the log. It lists the table's columns for code that compares, copies or
/// restores rows.
struct DerivedTable {
  /// What the table's rows belong to. This determines which rows a node lacks if it has started from a snapshot.
  enum Scope {
    /// A row belongs to the entry whose id is its key.
    case entries
    /// A row belongs to the fill of its number.
    case fills
    /// A snapshot has every row, so none is ever missing.
    case state
    /// A row belongs to the transfer of its number. A snapshot has the newest ones.
    case transfers
  }

  let name: String
  let sql: TableSQL
  /// The first column.
  let key: String
  /// All others.
  let columns: [String]
  /// The columns that files of earlier versions lacked. Rows written by those versions have the default value, whatever
  /// the log implies, so these columns are not compared.
  let laterColumns: [String]
  /// The columns that a snapshot supplies for the rows that it seeds.
  let seededColumns: [String]
  let scope: Scope
  /// The column that says when a row changed last. Without one, the table is compared only with a whole replay.
  let changed: String?

  private init(
    _ name: String, in schema: String, scope: Scope = .entries, endingWith last: [String] = [], later: [String] = [],
    seeded: [String] = []
  ) {
    let sql = TableSQL(name, in: schema, endingWith: last + later)
    (self.name, self.sql, key, columns) = (name, sql, sql.columns[0], Array(sql.columns.dropFirst()))
    (self.scope, laterColumns, seededColumns) = (scope, later, seeded)
    changed = ["changed_stamp", "stamp"].first { sql.columns.contains($0) }
  }

  func bulkInsert(onConflict: String) -> BulkStatement {
    BulkStatement(into: name, sql.columnList, onConflict: onConflict)
  }

  static let all =
    [instruments, orders, fills, rejections] + ofMoney + [
      accountTerms, instrumentTerms, adminEntries, adminCount, adoptions, protection, lists, renamedOrders,
    ]
  static let ofMoney = [listings, instrumentChanges, quoteOrders, fillFees, transfers, cancelAfters, balances]

  static let instruments = Self(
    "instruments", in: StoreSchema.instrumentsSQL,
    seeded: ["symbol", "tick_mantissa", "tick_scale", "lot_mantissa", "lot_scale"])
  /// Pages of history and `changed_rows` have its columns in this order, which is not the table's.
  static let orders = Self(
    "orders", in: StoreSchema.orderHistorySQL, endingWith: ["changed_by", "changed_stamp"], later: ["prevented"],
    seeded: [
      "account", "instrument", "side", "price", "quantity", "open", "filled", "unfilled", "status", "reason",
      "client_order_id",
    ])
  static let fills = Self("fills", in: StoreSchema.orderHistorySQL, scope: .fills)
  static let rejections = Self("rejections", in: StoreSchema.orderHistorySQL)
  static let listings = Self("listings", in: StoreSchema.moneySQL, scope: .state)
  static let instrumentChanges = Self("instrument_changes", in: StoreSchema.moneySQL)
  static let quoteOrders = Self("quote_orders", in: StoreSchema.moneySQL)
  static let fillFees = Self("fill_fees", in: StoreSchema.moneySQL, scope: .fills)
  static let transfers = Self("transfers", in: StoreSchema.moneySQL, scope: .transfers, later: ["number"])
  static let cancelAfters = Self("cancel_afters", in: StoreSchema.moneySQL, seeded: ["account", "deadline"])
  static let balances = Self("balances", in: StoreSchema.moneySQL, scope: .state)
  static let accountTerms = Self("account_terms", in: StoreSchema.accountTermsSQL, scope: .state)
  static let instrumentTerms = Self("instrument_terms", in: StoreSchema.instrumentTermsSQL, scope: .state)
  static let adminEntries = Self("admin_entries", in: StoreSchema.adminEntriesSQL)
  static let adminCount = Self("admin_count", in: StoreSchema.adminCountSQL, scope: .state)
  static let adoptions = Self(StoreSchema.adoptionsTable, in: StoreSchema.adoptionsSQL, scope: .state)
  static let protection = Self(
    "order_protection", in: StoreSchema.protectionSQL, seeded: ["take_profit", "trail", "list", "role", "held"])
  static let lists = Self(
    "order_lists", in: StoreSchema.listsSQL, seeded: ["account", "instrument", "kind", "client_id"])
  /// The hash of all trades needs a name that never changes, because nodes hash a fill at different times.
  static let renamedOrders = Self("renamed_orders", in: StoreSchema.renamedOrdersSQL, seeded: ["placed_id"])
}
