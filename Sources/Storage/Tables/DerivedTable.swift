/// A table that follows from the log: its columns, for those who compare, copy or restore its rows.
struct DerivedTable {
  var name: String
  var key: String
  /// All others.
  var columns: [String]
  /// Those of them that files of earlier versions lacked. Rows from then have the default, whatever the log leads to:
  /// so these are not compared.
  var laterColumns: [String] = []
  /// The columns that a snapshot supplies for the rows that it seeds.
  var seededColumns: [String]
  var isOfDots: Bool { key == "dot" }

  static let all = [
    DerivedTable(
      name: "instruments", key: "dot",
      columns: ["symbol", "tick_mantissa", "tick_scale", "lot_mantissa", "lot_scale", "stamp"],
      seededColumns: ["symbol", "tick_mantissa", "tick_scale", "lot_mantissa", "lot_scale"]),
    DerivedTable(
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
      ]),
    DerivedTable(
      name: "fills", key: "number",
      columns: ["maker", "taker", "taker_side", "price", "quantity", "stamp", "instrument"], seededColumns: []),
    DerivedTable(
      name: "rejections", key: "dot",
      columns: ["stamp", "kind", "account", "reason", "target", "target_client_order_id"], seededColumns: []),
  ]
}
