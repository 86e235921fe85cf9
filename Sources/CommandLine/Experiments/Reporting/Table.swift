import CommandSupport
import Plots
import Primitives

/// The unit and the format in which a value of the JSON is displayed.
package struct DisplayUnit: Sendable {
  package enum Style: Sendable { case number, text, hash, yesOrNo }

  package let name: String
  /// The JSON's value is divided by this.
  let divisor: Double
  let decimals: Int
  let style: Style

  package init(name: String = "", divisor: Double = 1, decimals: Int = 0, style: Style = .number) {
    (self.name, self.divisor, self.decimals, self.style) = (name, divisor, decimals, style)
  }

  package static let count = DisplayUnit()
  package static let text = DisplayUnit(style: .text)
  package static let hash = DisplayUnit(style: .hash)
  package static let yesOrNo = DisplayUnit(style: .yesOrNo)
  package static let tenths = DisplayUnit(divisor: 10, decimals: 1)
  package static let hundredths = DisplayUnit(divisor: 100, decimals: 2)
  package static let ms = DisplayUnit(name: "ms")
  package static let us = DisplayUnit(name: "µs")
  package static let ns = DisplayUnit(name: "ns")
  package static let usAsMs = DisplayUnit(name: "ms", divisor: 1e3, decimals: 1)
  package static let psAsNs = DisplayUnit(name: "ns", divisor: 1e3, decimals: 2)
  package static let bytesAsMiB = DisplayUnit(name: "MiB", divisor: 1_048_576)

  /// Rounds down, and groups the digits.
  package func format(_ value: Double) -> String {
    let scale = (0..<decimals).reduce(1) { scale, _ in scale * 10 }
    guard let scaled = Int(exactly: (value * Double(scale) / divisor).rounded(.down)) else { return "" }
    return (scaled / scale).grouped + (decimals == 0 ? "" : "." + "\(scale + abs(scaled % scale))".dropFirst())
  }

  package func format(_ value: some BinaryInteger) -> String { format(Double(value)) }

  /// Empty for `null`.
  package func cell(_ value: JSONTree) -> String {
    switch style {
    case .number: value.shownNumber.map { format($0) } ?? ""
    case .text: value.literal
    case .hash: value.literal.isEmpty ? "" : value.literal.prefix(16) + "…"
    case .yesOrNo: value.integer.map { $0 == 0 ? "no" : "yes" } ?? ""
    }
  }
}

/// A view of a benchmark's JSON as rows and columns, with the charts that are drawn from them.
package struct Table {
  struct Column {
    let key: String
    let label: String
    let unit: DisplayUnit
    let value: (_ row: JSONTree) -> JSONTree

    var heading: String { unit.name.isEmpty ? label : "\(label), \(unit.name)" }
    func cell(_ row: JSONTree) -> String { unit.cell(value(row)) }
    func number(_ row: JSONTree) -> Double? { value(row).number.map { $0 / unit.divisor } }
  }

  package let title: String
  /// Prints a line for each column. That suits many columns and few rows.
  package var isTransposed = false
  package var rows: (_ result: JSONTree) -> [JSONTree]
  /// Printed below the table.
  package var note = ""
  package var charts: [Chart] = []
  private(set) var columns: [Column] = []

  package init(_ title: String, isTransposed: Bool = false, rows: @escaping (JSONTree) -> [JSONTree]) {
    self.title = title
    self.isTransposed = isTransposed
    self.rows = rows
  }

  package mutating func show(_ key: String, _ label: String, _ unit: DisplayUnit = .count) {
    columns.append(Column(key: key, label: label, unit: unit) { $0[key] })
  }

  /// Adds a column that is computed from the row. Charts can name it by its label.
  package mutating func derive(_ label: String, _ unit: DisplayUnit = .count, value: @escaping (JSONTree) -> Double?) {
    columns.append(Column(key: label, label: label, unit: unit) { JSONTree(number: value($0)) })
  }

  /// The cells of one or more results, without the rows and columns that are empty; nil if all are.
  func grid(_ results: [(name: String, result: JSONTree)]) -> Grid? {
    let filled = results.flatMap { name, result in
      rows(result).map { row in (name: results.count > 1 ? name : "", cells: columns.map { $0.cell(row) }) }
    }.filter { $0.cells.contains { !$0.isEmpty } }
    let shown = columns.indices.filter { column in filled.contains { !$0.cells[column].isEmpty } }
    guard !shown.isEmpty else { return nil }
    if isTransposed {
      let lines = shown.map { column in [columns[column].heading] + filled.map { $0.cells[column] } }
      return Grid([""] + filled.map(\.name), numbers: Set(1...filled.count), lines)
    }
    let first = results.count > 1 ? 1 : 0
    let numbers = shown.indices.filter { columns[shown[$0]].unit.style == .number }.map { $0 + first }
    let lines = filled.map { row in [row.name].prefix(first) + shown.map { row.cells[$0] } }
    return Grid(["run"].prefix(first) + shown.map { columns[$0].heading }, numbers: Set(numbers), lines.map(Array.init))
  }

  /// The table for a terminal, after an empty line; nothing if it is empty.
  func lines(_ result: JSONTree) -> [String] { framed(grid([("", result)])?.lines ?? []) }

  /// Puts the title above the lines, and the note below them.
  func framed(_ lines: [String]) -> [String] {
    guard !lines.isEmpty else { return [] }
    let below = note.isEmpty ? [] : Drawing.wrapped(note, columns: 120, indent: "")
    return (title.isEmpty ? [""] : ["", title]) + lines + below
  }

  /// The table as paragraphs of Markdown; nothing if it is empty.
  package func markdown(_ results: [(name: String, result: JSONTree)]) -> [String] {
    guard let grid = grid(results) else { return [] }
    return [title.isEmpty ? "" : "**\(title)**", grid.markdown, note].filter { !$0.isEmpty }
  }
}

/// A table of formatted cells, which prints as plain text or as Markdown.
package struct Grid {
  private let head: [String]
  private let numbers: Set<Int>
  private let rows: [[String]]

  /// - Parameter numbers: the columns that are aligned right.
  package init(_ head: some Collection<String>, numbers: Set<Int> = [], _ rows: [[String]]) {
    self.head = Array(head)
    self.numbers = numbers
    self.rows = rows
  }

  var lines: [String] {
    var table = TextTable(head.indices.map { (head[$0], numbers.contains($0) ? .right : .left) })
    for row in rows { table.add(row) }
    return table.lines.filter { !$0.isEmpty }
  }

  package var markdown: String {
    let rule = head.indices.map { numbers.contains($0) ? "--:" : "---" }
    let lines = [head, rule] + rows.map { $0.map(Self.escaped) }
    return lines.map { "| " + $0.joined(separator: " | ") + " |" }.joined(separator: "\n")
  }

  /// Makes text safe for a line or a cell of Markdown.
  package static func escaped(_ text: String) -> String {
    let escapes: [Character: String] = ["&": "&amp;", "<": "&lt;", ">": "&gt;", "|": "\\|", "`": "'", "\t": " "]
    return text.map { escapes[$0] ?? ($0.isNewline ? " " : String($0)) }.joined()
  }
}
