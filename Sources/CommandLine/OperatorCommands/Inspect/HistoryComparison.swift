import Exporting
import Formats
import Inspect
import RialtoClient

/// Compares the history tables of two replicas through their exports.
///
/// An exported row never changes, and has the same number on every node. So the two tables need not cover the same
/// range of rows.
struct HistoryComparison {
  /// The first row of a table that differs.
  struct Difference {
    let table: ExportTable
    let number: UInt64
    /// The id of an order or a transfer.
    let id: String?
    let columns: [(name: String, left: String?, right: String?)]
  }

  private static let outcomeColumns = ["id", "time", "filled", "status", "reason"]

  private(set) var differences: [Difference] = []
  /// The parts that could not be compared.
  private(set) var remarks: [String] = []
  /// A side has failed to read rows that it should have.
  private(set) var isUndetermined = false

  init(_ left: any ReplicaSource, _ right: any ReplicaSource) async throws {
    let sides = try [left, right].map(ExportSource.init)
    for table in ExportTable.allCases {
      var query = ExportQuery(table, .jsonl, after: ExportCursor(number: 0), allowsIncomplete: true)
      query.addsProtection = table == .orders
      do throws(ExportedRows.Failure) {
        try await compare(query, sides[0], sides[1])
      } catch {
        remarks.append("table \(table) was not compared to its end: \(error.label): \(error.cause)")
        isUndetermined = true
      }
    }
  }

  private mutating func compare(
    _ query: ExportQuery, _ one: ExportSource, _ other: ExportSource
  ) async throws(ExportedRows.Failure) {
    var (lefts, rights) = (ExportedRows(one, query), ExportedRows(other, query))
    var (left, right) = try await (lefts.next(), rights.next())
    var skipped = 0
    defer {
      let rows = skipped.counted("older row")
      if skipped > 0 {
        remarks.append("not compared in table \(query.table): \(rows) that only one side has in full")
      }
    }
    while let first = left, let second = right {
      if first.number != second.number {
        skipped += 1
      } else if Self.content(first) != Self.content(second) {
        // A snapshot does not say when or how its orders were placed.
        guard query.table == .orders, [first, second].contains(where: { $0.values["placed"] == nil }),
          Self.outcomeColumns.allSatisfy({ first.values[$0] == second.values[$0] })
        else {
          return note(first.number, first, second, query)
        }
        skipped += 1
      }
      lefts.skipRows(sharedWith: &rights)
      if first.number <= second.number { left = try await lefts.next() }
      if second.number <= first.number { right = try await rights.next() }
    }
    guard let rest = left ?? right else { return }
    let ended = left == nil ? lefts : rights
    if ended.shouldHave(rest) { return note(rest.number, left, right, query) }
    remarks.append(
      "not compared in table \(query.table): the rows from \(rest.number) on, which only one side has so far"
    )
  }

  /// The line after its number and cursor. A directory may lack the member list that a cursor's tag needs.
  private static func content(_ row: ExportedRows.Row) -> Substring? {
    row.line.utf8.split(separator: UInt8(ascii: ","), maxSplits: 2).last.map { Substring($0) }
  }

  private mutating func note(
    _ number: UInt64, _ left: ExportedRows.Row?, _ right: ExportedRows.Row?, _ query: ExportQuery
  ) {
    let (one, other) = (left?.values ?? [:], right?.values ?? [:])
    let columns = query.columns.dropFirst(2).filter { one[$0] != other[$0] }.map { ($0, one[$0], other[$0]) }
    differences.append(
      Difference(table: query.table, number: number, id: one["id"] ?? other["id"], columns: columns))
  }
}

extension DiffReport {
  func tableLines(_ difference: HistoryComparison.Difference) -> [String] {
    func text(_ values: [String?]) -> String? {
      guard values.contains(where: { $0 != nil }) else { return nil }
      return zip(difference.columns, values).map { "\($0.name) \($1 ?? "none")" }.joined(separator: ", ")
    }
    return section(
      "table", "\(difference.table), row \(difference.number)" + (difference.id.map { ", id \($0)" } ?? ""))
      + pair(text(difference.columns.map(\.left)), text(difference.columns.map(\.right)))
  }
}

extension HistoryComparison.Difference {
  var json: JSONLine {
    let values: [JSONLine] = columns.map { JSONLine(["column": $0.name, "left": $0.left, "right": $0.right]) }
    return JSONLine(["table": "\(table)", "row": number, "id": id, "columns": values])
  }
}
