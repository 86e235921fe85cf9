/// A table that follows from the log: its columns, for those who compare, copy or restore its rows.
package struct DerivedTable {
  /// Which of its rows a snapshot stands for.
  package enum Scope {
    /// A row belongs to the entry of its dot.
    case entries
    /// A row belongs to the fill of its number.
    case fills
    /// A snapshot has every row, so none is ever missing.
    case state
  }

  package let name: String
  package let sql: TableSQL
  /// The first column.
  package let key: String
  /// All others.
  package let columns: [String]
  /// Those of them that files of earlier versions lacked. Rows from then have the default, whatever the log leads to:
  /// so these are not compared.
  package let laterColumns: [String]
  /// The columns that a snapshot supplies for the rows that it seeds.
  package let seededColumns: [String]
  package let scope: Scope
  /// The column that says when a row changed last. Without one, the table is compared only with a whole replay.
  package let changed: String?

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

  package static let all =
    [instruments, orders, fills, rejections] + ofMoney + [
      accountTerms, instrumentTerms, adminEntries, adminCount, adoptions, protection, lists, renamedOrders,
    ]
  package static let ofMoney = [listings, instrumentChanges, quoteOrders, fillFees, transfers, cancelAfters, balances]

  package static let instruments = Self(
    "instruments", in: StoreSchema.instrumentsSQL,
    seeded: ["symbol", "tick_mantissa", "tick_scale", "lot_mantissa", "lot_scale"])
  /// Pages of history and `changed_rows` have its columns in this order, which is not the table's.
  package static let orders = Self(
    "orders", in: StoreSchema.auditSQL, endingWith: ["changed_by", "changed_stamp"], later: ["prevented"],
    seeded: [
      "account", "instrument", "side", "price", "quantity", "open", "filled", "unfilled", "status", "reason",
      "client_order_id",
    ])
  package static let fills = Self("fills", in: StoreSchema.auditSQL, scope: .fills)
  package static let rejections = Self("rejections", in: StoreSchema.auditSQL)
  package static let listings = Self("listings", in: StoreSchema.moneySQL, scope: .state)
  package static let instrumentChanges = Self("instrument_changes", in: StoreSchema.moneySQL)
  package static let quoteOrders = Self("quote_orders", in: StoreSchema.moneySQL)
  package static let fillFees = Self("fill_fees", in: StoreSchema.moneySQL, scope: .fills)
  package static let transfers = Self("transfers", in: StoreSchema.moneySQL, scope: .state)
  package static let cancelAfters = Self("cancel_afters", in: StoreSchema.moneySQL, seeded: ["account", "deadline"])
  static let balances = Self("balances", in: StoreSchema.moneySQL, scope: .state)
  package static let accountTerms = Self("account_terms", in: StoreSchema.accountTermsSQL, scope: .state)
  package static let instrumentTerms = Self("instrument_terms", in: StoreSchema.instrumentTermsSQL, scope: .state)
  package static let adminEntries = Self("admin_entries", in: StoreSchema.adminEntriesSQL)
  package static let adminCount = Self("admin_count", in: StoreSchema.adminCountSQL, scope: .state)
  static let adoptions = Self(StoreSchema.adoptionsTable, in: StoreSchema.adoptionsSQL, scope: .state)
  package static let protection = Self(
    "order_protection", in: StoreSchema.protectionSQL, seeded: ["take_profit", "trail", "list", "role", "held"])
  package static let lists = Self(
    "order_lists", in: StoreSchema.listsSQL, seeded: ["account", "instrument", "kind", "client_id"])
  /// The hash of all trades needs a name that never changes, because nodes hash a fill at different times.
  package static let renamedOrders = Self("renamed_orders", in: StoreSchema.renamedOrdersSQL, seeded: ["placed_id"])
}
