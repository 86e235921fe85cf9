/// A table that follows from the log: its columns, for those who compare, copy or restore its rows.
struct DerivedTable {
  /// Which of its rows a snapshot stands for.
  enum Scope {
    /// A row belongs to the entry of its dot.
    case entries
    /// A row belongs to the fill of its number.
    case fills
    /// A snapshot has every row, so none is ever missing.
    case state
  }

  var name: String
  var key: String
  /// All others.
  var columns: [String]
  /// Those of them that files of earlier versions lacked. Rows from then have the default, whatever the log leads to:
  /// so these are not compared.
  var laterColumns: [String] = []
  /// The columns that a snapshot supplies for the rows that it seeds.
  var seededColumns: [String] = []
  var scope = Scope.entries
  /// The column that says when a row changed last. Without one, the table is compared only with a whole replay.
  var changed: String? = "stamp"

  private var columnList: String { ([key] + columns).joined(separator: ", ") }

  var selectSQL: String { "SELECT \(columnList) FROM \(name)" }

  func insertSQL(_ onConflict: String = "") -> String {
    "INSERT \(onConflict) INTO \(name) (\(columnList)) VALUES (?\(String(repeating: ", ?", count: columns.count)))"
  }

  func bulkInsert(onConflict: String) -> BulkInsert { BulkInsert(into: name, columnList, onConflict: onConflict) }

  static let all =
    ofOrders + ofMoney + [
      accountTerms, instrumentTerms, adminEntries, adminCount, adoptions, protection, lists, renamedOrders,
    ]

  private static let adoptions = DerivedTable(
    name: StoreSchema.adoptionsTable, key: "name", columns: ["stamp"], scope: .state)

  static let ofMoney = [
    DerivedTable(
      name: "listings", key: "dot", columns: ["status", "base", "quote", "maker_rate", "taker_rate", "min_notional"],
      scope: .state, changed: nil),
    DerivedTable(
      name: "instrument_changes", key: "dot",
      columns: ["stamp", "instrument", "status", "maker_rate", "taker_rate", "min_notional"]),
    DerivedTable(name: "quote_orders", key: "dot", columns: ["stamp", "value", "amount"]),
    DerivedTable(
      name: "fill_fees", key: "number", columns: ["maker_rate", "taker_rate", "maker_fee", "taker_fee"], scope: .fills,
      changed: nil),
    DerivedTable(
      name: "transfers", key: "dot",
      columns: ["stamp", "id", "from_account", "to_account", "asset", "amount", "reason"],
      scope: .state),
    DerivedTable(
      name: "cancel_afters", key: "dot", columns: ["stamp", "account", "deadline"],
      seededColumns: ["account", "deadline"]),
    DerivedTable(
      name: "balances", key: "name", columns: ["account", "asset", "free", "locked", "total"],
      scope: .state, changed: nil),
  ]

  static let orders = DerivedTable(
    name: "orders", key: "dot",
    columns: [
      "stamp", "account", "client_order_id", "instrument", "side", "type", "time_in_force", "self_trade", "post_only",
      "price", "stop_price", "quantity", "display", "expiry", "open", "filled", "unfilled", "reduced", "status",
      "reason", "refers_to", "triggered", "first_dot", "changed_by", "changed_stamp",
      "prevented",
    ],
    laterColumns: ["prevented"],
    seededColumns: [
      "account", "instrument", "side", "price", "quantity", "open", "filled", "unfilled", "status", "reason",
      "client_order_id",
    ], changed: "changed_stamp")

  private static let ofOrders = [
    DerivedTable(
      name: "instruments", key: "dot",
      columns: ["symbol", "tick_mantissa", "tick_scale", "lot_mantissa", "lot_scale", "stamp"],
      seededColumns: ["symbol", "tick_mantissa", "tick_scale", "lot_mantissa", "lot_scale"]),
    orders,
    DerivedTable(
      name: "fills", key: "number",
      columns: ["maker", "taker", "taker_side", "price", "quantity", "stamp", "instrument"],
      scope: .fills),
    DerivedTable(
      name: "rejections", key: "dot",
      columns: ["stamp", "kind", "account", "reason", "target", "target_client_order_id"]),
  ]
}
