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

  package init(
    picture: String, title: String, kind: Kind = .bars, x: [String], y: [String], quantity: String,
    scale: Panel.Scale = .linear, isSweep: Bool = false
  ) {
    (self.picture, self.title, self.kind, self.x, self.y) = (picture, title, kind, x, y)
    (self.quantity, self.scale, self.isSweep) = (quantity, scale, isSweep)
  }
}

extension Table {
  /// The charts that have something to show.
  package func panels(_ result: JSONTree) -> [(picture: String, panel: Panel)] {
    let rows = rows(result)
    func find(_ keys: [String]) -> [Column] {
      keys.map { key in
        guard let column = columns.first(where: { $0.key == key }) else { preconditionFailure("no column \(key)") }
        return column
      }
    }
    return charts.compactMap { chart in
      let (x, y) = (find(chart.x), find(chart.y))
      let names = rows.map { row in x.map { $0.cell(row) }.joined(separator: ", ") }
      let series = y.map { column -> Panel.Series in
        guard chart.kind != .bars else { return Panel.Series(column.label, rows.map(column.number)) }
        let points = rows.compactMap { row in x[0].number(row).flatMap { x in column.number(row).map { (x: x, y: $0) } }
        }
        return Panel.Series(column.label, points: points)
      }
      let panel = Panel(
        chart.title, x: x.map(\.heading).joined(separator: "; "),
        y: y[0].unit.name.isEmpty ? chart.quantity : "\(chart.quantity), \(y[0].unit.name)",
        categories: chart.kind == .bars ? names : [], xScale: chart.kind == .logCurves ? .logarithmic : .linear,
        yScale: chart.scale, series)
      return panel.isEmpty || chart.isSweep && Set(names).count < 2 ? nil : (chart.picture, panel)
    }
  }
}
