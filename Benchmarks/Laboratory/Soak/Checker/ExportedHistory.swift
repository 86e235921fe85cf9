import Foundation
import RialtoClient

/// The rows that a soak exported continuously, converted to the form of the responses that customers receive.
struct ExportedHistory {
  /// A transfer that took an id.
  struct TransferRow {
    var id: String
    /// Payer, payee, asset and amount. The outside is empty.
    var terms: [String]
    var milliseconds: UInt64
    var isDone: Bool

    /// Whether the account has made it, or was paid by it.
    func concerns(_ account: UInt64) -> Bool {
      terms[0] == "\(account)" || terms[1] == "\(account)" && (isDone || terms[0].isEmpty)
    }
  }

  /// The orders that the book took.
  private(set) var orders: [(order: SoakHistory.ReportedOrder, account: UInt64, base: String, side: Side)] = []
  private(set) var fills: [SoakHistory.FillID: (fill: SoakHistory.ReportedFill, milliseconds: UInt64)] = [:]
  private(set) var transfers: [TransferRow] = []
  private(set) var transfersByID: [String: [TransferRow]] = [:]
  private(set) var changes: [String: Int] = [:]
  /// By account, the times of each freeze and of its end.
  private(set) var freezes: [UInt64: [(from: UInt64, until: UInt64)]] = [:]
  /// A customer knows a resubmitted order by its first id.
  private(set) var firstIDs: [Dot: Dot] = [:]
  /// By its first client order id, how and when each order has ended.
  private(set) var ends: [String: (order: SoakHistory.ReportedOrder, milliseconds: UInt64)] = [:]
  /// The first client order ids of the orders that a cancel or a replacement has named and cancelled.
  private(set) var cancelledByName: Set<String> = []
  /// The void orders that expired without a trade. Their expiry may have passed before their resubmission.
  private(set) var expiredVoids: Set<Dot> = []

  init(_ tables: [String: [String]]) throws {
    try Row.each(of: tables["orders"]) { if $0["status"] != "rejected" { try addOrder($0) } }
    try Row.each(of: tables["fills"]) { try addFill($0) }
    try Row.each(of: tables["transfers"]) { row in
      let terms = ["from_account", "to_account", "asset", "amount"].map { row[$0] }
      try transfers.append(
        TransferRow(id: row["id"], terms: terms, milliseconds: row.milliseconds(), isDone: row["status"] == "done"))
    }
    transfersByID = Dictionary(grouping: transfers, by: \.id)
    try Row.each(of: tables["admin"]) { if $0["status"] == "done" { try addChange($0) } }
  }

  private mutating func addOrder(_ row: Row) throws {
    let order = try SoakHistory.ReportedOrder(
      id: row.dot(row["first_id"].isEmpty ? "id" : "first_id"), name: row["client_id"],
      state: row["status"] == "filled" ? .filled : .cancelled, filledLots: SoakMarket.lots(row["filled"]))
    orders.append((order, try row.number("account"), SoakMarket.base(of: row["symbol"]), row.side("side")))
    ends[order.name] = (order, try row.milliseconds(row["status"] == "expired" ? "expires" : "time"))
    if row["reason"] == "requested" { cancelledByName.insert(order.name) }
    if row["status"] == "expired", !row["first_id"].isEmpty, order.filledLots == 0 { expiredVoids.insert(order.id) }
    firstIDs[try row.dot("id")] = order.id
  }

  private mutating func addFill(_ row: Row) throws {
    for (role, side) in [("taker", row.side("taker_side")), ("maker", row.side("taker_side").opposite)] {
      let (order, fee) = (try row.dot(role + "_order"), row[role + "_fee"])
      let fill = try SoakHistory.ReportedFill(
        id: .init(number: row.number("number"), side: side), account: row.number(role + "_account"),
        order: firstIDs[order] ?? order, base: row["base_asset"], priceTicks: SoakMarket.ticks(row["price"]),
        lots: SoakMarket.lots(row["quantity"]), feeUnits: fee.isEmpty ? 0 : SoakMarket.units(fee))
      fills[fill.id] = (fill, try row.milliseconds())
    }
  }

  private mutating func addChange(_ row: Row) throws {
    if row["action"].hasPrefix("set-") { changes[row["account"] + row["symbol"], default: 0] += 1 }
    guard row["terms"].hasPrefix("frozen=") else { return }
    let (account, time) = (try row.number("account"), try row.milliseconds())
    freezes[account] = freezes[account, default: []].map { ($0.from, min($0.until, time)) }
    if row["terms"].hasPrefix("frozen=yes") { freezes[account]?.append((time, .max)) }
  }

  /// A row of an exported table. Splitting at commas is safe, because no value in a soak contains one.
  private struct Row {
    let columns: [String: Int]
    let cells: [String]

    static func each(of lines: [String]?, _ body: (Row) throws -> Void) throws {
      func cells(_ line: String) -> [String] { line.components(separatedBy: ",") }
      guard let lines, let header = lines.first else { return }
      let columns = Dictionary(zip(cells(header), 0...)) { first, _ in first }
      for line in lines.dropFirst() {
        let row = Row(columns: columns, cells: cells(line))
        try body(need(row.cells.count == columns.count ? row : nil, "\(columns.count) columns in \(line)"))
      }
    }

    subscript(name: String) -> String { columns[name].map { cells[$0] } ?? "" }
    func number(_ name: String) throws -> UInt64 { try need(UInt64(self[name]), "\(name) in \(cells)") }
    func dot(_ name: String) throws -> Dot { try need(Dot(self[name]), "\(name) in \(cells)") }
    func side(_ name: String) -> Side { self[name] == "buy" ? .buy : .sell }

    func milliseconds(_ name: String = "time") throws -> UInt64 {
      let style = Date.ISO8601FormatStyle(includingFractionalSeconds: true)
      let date = try need(try? style.parse(self[name]), "a time in \(cells)")
      return UInt64((date.timeIntervalSince1970 * 1_000).rounded())
    }
  }
}
