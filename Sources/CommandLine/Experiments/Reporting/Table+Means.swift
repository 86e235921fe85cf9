import Plots

/// The table of a benchmark that ran with several seeds.
extension Table {
  /// A transposed table shows this many of its rows side by side.
  private static let rowsPerBlock = 4

  /// Each row, as every result has it. Nil if the results differ in their number of rows, as after a failed run.
  func matchedRows(_ results: [JSONTree]) -> [[JSONTree]]? {
    let runs = results.map(rows)
    guard let first = runs.first, runs.allSatisfy({ $0.count == first.count }) else { return nil }
    return first.indices.map { index in runs.map { $0[index] } }
  }

  /// The means for a terminal, after an empty line; nothing if the table is empty.
  func lines(ofRuns runs: [(name: String, result: JSONTree)]) -> [String] {
    guard let matched = matchedRows(runs.map(\.result)) else { return framed(grid(runs)?.lines ?? []) }
    var shown = columns.map { (column: $0, cells: $0.meanCells(matched, isAligned: !isTransposed)) }
    shown.removeAll { $0.column.key == "seed" || $0.cells.allSatisfy(\.isEmpty) }
    guard !shown.isEmpty else { return [] }
    // A single row becomes a list, or a result that all seeds share would hide among the settings below the table.
    if isTransposed || matched.count == 1 {
      let blocks = stride(from: 0, to: matched.count, by: Self.rowsPerBlock).map { start -> [String] in
        let block = start..<min(matched.count, start + Self.rowsPerBlock)
        let lines: [[String]] = shown.map { [$0.column.heading] + Array($0.cells[block]) }
        return Grid(Array(repeating: "", count: block.count + 1), numbers: Set(1...block.count), lines).lines
      }
      return framed(Array(blocks.joined(separator: [""])))
    }
    // Intervals make a table wide, so the columns that never change become one line.
    let constant = shown.map(\.column).filter { Set(matched.joined().map($0.cell)).count == 1 }
    var below: [String] = []
    if !constant.isEmpty, constant.count < shown.count {
      shown.removeAll { item in constant.contains { $0.key == item.column.key } }
      let text = constant.map { $0.phrase($0.cell(matched[0][0])) }.joined(separator: "; ")
      below = Drawing.wrapped("In every run: \(text).", columns: 120, indent: "")
    }
    let numbers = shown.indices.filter { shown[$0].column.unit.style == .number }
    let lines: [[String]] = matched.indices.map { row in shown.map { $0.cells[row] } }
    return framed(Grid(shown.map(\.column.heading), numbers: Set(numbers), lines).lines + below)
  }
}

extension Table.Column {
  /// The label, a value and the unit, as in "delay 33 ms".
  func phrase(_ cell: String) -> String { [label, cell, unit.name].filter { !$0.isEmpty }.joined(separator: " ") }

  /// A cell for each row.
  /// - Parameters:
  ///   - rows: each row, as every run has it.
  ///   - isAligned: whether the cells stand below each other, so that their ± signs must line up.
  fileprivate func meanCells(_ rows: [[JSONTree]], isAligned: Bool) -> [String] {
    let cells = rows.map { $0.map(cell) }
    guard cells.contains(where: { Set($0).count > 1 }) else { return cells.map { $0[0] } }
    switch unit.style {
    case .number: return intervals(rows, isAligned: isAligned)
    case .text: return cells.map { Set($0).count > 1 ? "varies" : $0[0] }
    case .hash: return cells.map { _ in "" }
    case .yesOrNo: return cells.map { runs in "\(runs.count { $0 == "yes" }) of \(runs.count)" }
    }
  }

  private func intervals(_ rows: [[JSONTree]], isAligned: Bool) -> [String] {
    let means = rows.map { runs in Mean(runs.compactMap { value($0).shownNumber }.map { $0 / unit.divisor }) }
    // Whole numbers would hide a small interval.
    let isNarrow = means.allSatisfy { ($0?.margin ?? 0) < 10 }
    let decimals = unit.decimals == 0 && isNarrow ? 1 : unit.decimals
    let half = (0..<decimals).reduce(0.5) { half, _ in half / 10 }
    func rounded(_ number: Double) -> String { DisplayUnit(decimals: decimals).format(number + half) }
    let margins = means.map { mean in mean?.margin.map(rounded) ?? "?" }
    let width = margins.map(\.count).max() ?? 0
    return rows.indices.map { row -> String in
      guard let mean = means[row] else { return "" }
      let padding = String(repeating: " ", count: isAligned ? width - margins[row].count : 0)
      let part = mean.count < rows[row].count ? "(\(mean.count) of \(rows[row].count)) " : ""
      return "\(part)\(rounded(mean.value)) ± \(padding)\(margins[row])"
    }
  }
}
