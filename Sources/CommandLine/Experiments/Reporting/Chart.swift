import Plots

/// The definition of one chart, which is drawn from columns of a `Table`.
package struct Chart {
  package enum Kind {
    /// A group of bars for each row.
    case bars
    case curves
    /// Curves over a logarithmic x axis.
    case logCurves
  }

  /// The file in which `bench all` draws it, without `.svg`.
  let picture: String
  let title: String
  let kind: Kind
  /// The keys of the columns that name a group of bars, or of the one column that places a point.
  let x: [String]
  /// The keys of the series. They have one unit.
  let y: [String]
  /// The name of the y axis, without the unit.
  let quantity: String
  let scale: Panel.Scale
  /// Drawn only if the rows differ in x.
  let isSweep: Bool
  /// Drawn only if the table has one row, for which no sweep is drawn.
  let isForOneRow: Bool
  /// The keys of the other settings of a row. Rows that differ in them get curves of their own, or longer names.
  let by: [String]

  package init(
    picture: String, title: String, kind: Kind = .bars, x: [String], y: [String], quantity: String,
    scale: Panel.Scale = .linear, isSweep: Bool = false, isForOneRow: Bool = false, by: [String] = []
  ) {
    (self.picture, self.title, self.kind, self.x, self.y) = (picture, title, kind, x, y)
    (self.quantity, self.scale, self.isSweep) = (quantity, scale, isSweep)
    (self.isForOneRow, self.by) = (isForOneRow, by)
  }
}

extension Table {
  /// The charts that have something to show.
  package func panels(_ result: JSONTree) -> [(picture: String, panel: Panel)] { panels(ofRuns: [result]) }

  /// The charts of the means of several results, with error bars.
  func panels(ofRuns results: [JSONTree]) -> [(picture: String, panel: Panel)] {
    guard let rows = matchedRows(results) else { return [] }
    return charts.flatMap { chart in
      panels(of: chart, rows).filter { !$0.isEmpty }.map { (picture: chart.picture, panel: $0) }
    }
  }

  /// - Parameter rows: each row, as every run has it.
  private func panels(of chart: Chart, _ rows: [[JSONTree]]) -> [Panel] {
    func differs(_ column: Column) -> Bool { Set(rows.map { column.value($0[0]).literal }).count > 1 }
    let (x, y) = (find(chart.x), find(chart.y))
    guard !chart.isSweep || x.contains(where: differs), !chart.isForOneRow || rows.count == 1 else { return [] }
    let by = find(chart.by.filter { !chart.x.contains($0) }).filter(differs)
    func panel(_ title: String, axis: [Column], categories: [String] = [], _ series: [Panel.Series]) -> Panel {
      Panel(
        title, x: axis.map(\.heading).joined(separator: "; "),
        y: y[0].unit.name.isEmpty ? chart.quantity : "\(chart.quantity), \(y[0].unit.name)", categories: categories,
        xScale: chart.kind == .logCurves ? .logarithmic : .linear, yScale: chart.scale, series)
    }
    guard chart.kind != .bars else {
      let names = rows.map { row in (x + by).map { $0.cell(row[0]) }.joined(separator: ", ") }
      return [panel(chart.title, axis: x + by, categories: names, y.map { $0.bars(rows) })]
    }
    let sorted = chart.isSweep ? rows.sorted { (x[0].number($0[0]) ?? 0) < (x[0].number($1[0]) ?? 0) } : rows
    guard !by.isEmpty else { return [panel(chart.title, axis: x, y.map { $0.curve($0.label, over: x[0], sorted) })] }
    // Each figure gets a panel of its own, in which a colour stands for one setting.
    let groups = Self.groups(of: sorted, by: by)
    var drawn: [Panel] = []
    for column in y {
      for start in stride(from: 0, to: groups.count, by: Drawing.colours.count) {
        let curves = groups[start...].prefix(Drawing.colours.count).map { column.curve($0.name, over: x[0], $0.rows) }
        drawn.append(panel(y.count > 1 ? "\(chart.title): \(column.label)" : chart.title, axis: x, curves))
      }
    }
    return drawn
  }

  private func find(_ keys: [String]) -> [Column] {
    keys.map { key in
      guard let column = columns.first(where: { $0.key == key }) else { preconditionFailure("no column \(key)") }
      return column
    }
  }

  /// The rows that have the same settings, with a name for the legend.
  private static func groups(of rows: [[JSONTree]], by settings: [Column]) -> [(name: String, rows: [[JSONTree]])] {
    func values(_ row: [JSONTree]) -> [String] { settings.map { $0.value(row[0]).literal } }
    var groups: [(name: String, rows: [[JSONTree]])] = []
    for row in rows {
      if let index = groups.firstIndex(where: { values($0.rows[0]) == values(row) }) {
        groups[index].rows.append(row)
      } else {
        let phrases = settings.map { $0.phrase($0.number(row[0]).map(Panel.number) ?? $0.cell(row[0])) }
        groups.append((phrases.joined(separator: ", "), [row]))
      }
    }
    return groups
  }
}

extension Table.Column {
  private func mean(_ runs: [JSONTree]) -> Mean? { Mean(runs.compactMap(number)) }

  fileprivate func bars(_ rows: [[JSONTree]]) -> Panel.Series {
    let means = rows.map(mean)
    var series = Panel.Series(label, means.map { $0?.value })
    series.margins = means.map { $0?.margin }
    return series
  }

  fileprivate func curve(_ name: String, over x: Table.Column, _ rows: [[JSONTree]]) -> Panel.Series {
    let points = rows.compactMap { runs -> (x: Double, y: Mean)? in
      guard let place = x.mean(runs), let height = mean(runs) else { return nil }
      return (place.value, height)
    }
    var series = Panel.Series(name, points: points.map { (x: $0.x, y: $0.y.value) })
    series.margins = points.map { $0.y.margin }
    return series
  }
}
