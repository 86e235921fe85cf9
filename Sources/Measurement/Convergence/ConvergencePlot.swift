import Plots
import Primitives

/// An SVG drawing of one or more gossip measurements: propagation times, and when each node received each entry.
public struct ConvergencePlot {
  private let title: String
  /// Lines below the pictures: the machine, the command, the result.
  private let footer: [String]
  private let outcomes: [(name: String, outcome: ConvergenceOutcome)]
  private var drawing: Drawing

  public static let curvesMax = 8
  public static let mapsMax = 3
  private static let left = Drawing.left
  private static let plotWidth = Drawing.plotWidth
  private static let plotHeight = Drawing.plotHeight
  private static let cellsMax = 100
  private static let rowsMax = 64
  /// Shades of a map.
  private static let shades = 16

  /// - Parameters:
  ///   - outcomes: `curvesMax` of them are drawn, and heat maps of `mapsMax`: the first, the last and what is between.
  public init(title: String, footer: [String], outcomes: [(name: String, outcome: ConvergenceOutcome)]) {
    let drawn = Self.spread(outcomes, Self.curvesMax)
    self.title = title + (drawn.count < outcomes.count ? ": \(drawn.count) of \(outcomes.count) points" : "")
    self.footer = footer
    self.outcomes = drawn
    drawing = Drawing(title: self.title)
  }

  /// - Parameter first: panels that stand above its own.
  public mutating func svg(below first: [Panel] = []) -> String {
    drawing = Drawing(title: title)
    var tops = stride(from: Drawing.top, to: .max, by: Drawing.panelHeight).makeIterator()
    let panels = first + distributions + outcomes.compactMap(Self.healing)
    let maps = Self.spread(outcomes, Self.mapsMax)
    for panel in panels { panel.draw(on: &drawing, top: tops.next() ?? 0) }
    for (name, outcome) in maps { map(name, outcome, top: tops.next() ?? 0) }
    return drawing.finish(panels: panels.count + maps.count, footer: footer)
  }

  /// The first, the last, and evenly many between them.
  private static func spread<Element>(_ all: [Element], _ most: Int) -> [Element] {
    guard all.count > most else { return all }
    return (0..<most).map { all[$0 * (all.count - 1) / (most - 1)] }
  }

  // MARK: Curves

  private var distributions: [Panel] {
    [
      distribution("Until every node has an entry", of: "entries") { ($0.everywhere, $0.entries) },
      distribution("Until one node has it", of: "pairs of node and entry") { ($0.knew.sorted(), $0.knew.count) },
      distribution("Until it is final everywhere", of: "entries") { ($0.real?.finalEverywhere ?? [], $0.entries) },
    ].filter { !$0.isEmpty }
  }

  private func distribution(
    _ title: String, of what: String, _ times: (ConvergenceOutcome) -> (sorted: [UInt32], count: Int)
  ) -> Panel {
    let series = outcomes.map { name, outcome in
      let (sorted, count) = times(outcome)
      // One point for each half percent is as much as the eye can see.
      let places = sorted.isEmpty ? [] : (0...200).map { (sorted.count - 1) * $0 / 200 }
      let reached = places.filter { sorted[$0] != ConvergenceOutcome.never }
      return Panel.Series(
        name, points: reached.map { (Double(sorted[$0]) / 1_000, Double($0 + 1) * 100 / Double(count)) })
    }
    return Panel(title, x: "time since the entry was written, ms", y: "\(what), %", series)
  }

  /// How long each entry took, by when it was written; nil without a partition.
  private static func healing(_ name: String, _ outcome: ConvergenceOutcome) -> Panel? {
    guard let partition = outcome.plan.partition else { return nil }
    let nodes = outcome.plan.nodes
    let points = (0..<outcome.entries).map { entry -> (x: Double, y: Double) in
      let times = outcome.knew[entry * nodes..<(entry + 1) * nodes].filter { $0 != ConvergenceOutcome.never }
      return (Double(outcome.written[entry]) / 1e6, Double(times.max() ?? 0) / 1_000)
    }
    let (start, top) = (Double(partition.startMicroseconds) / 1e6, points.map(\.y).max() ?? 0)
    let end = start + Double(partition.lengthMicroseconds) / 1e6
    return Panel(
      "The cost of the partition and its healing: \(name)", x: "when an entry was written, s since the first",
      y: "time until every node had it, ms",
      [
        Panel.Series("the last node to get it", points: points),
        Panel.Series("partition", points: [(start, 0), (start, top), (end, top), (end, 0)]),
      ])
  }

  // MARK: Heat maps

  private mutating func map(_ name: String, _ outcome: ConvergenceOutcome, top: Int) {
    let nodes = outcome.plan.nodes
    let columns = min(Self.cellsMax, outcome.entries)
    let rows = min(Self.rowsMax, nodes)
    guard columns > 0 else { return }
    // Nodes by how late they know things, so that a pattern shows.
    var sums = [UInt64](repeating: 0, count: nodes)
    for index in outcome.knew.indices {
      sums[index % nodes] += UInt64(min(outcome.knew[index], 100_000_000))
    }
    let order = sums.indices.sorted { (sums[$0], $0) < (sums[$1], $1) }
    let slowest = max(1, Int(outcome.everywhere.last ?? 1))
    drawing.label("When each node had each entry: \(name)", x: Self.left, y: top - 10)
    drawing.frame(top: top, x: "entries in the order of writing, s since the first", y: "nodes, the quickest below")
    drawing.cells(top: top, columns: columns, rows: rows) { column, row in
      let entry = column * outcome.entries / columns
      return Self.heat(outcome.knew[entry * nodes + order[row * nodes / rows]], slowest)
    }
    if let partition = outcome.plan.partition { marks(partition, outcome, columns: columns, top: top) }
    let length = Int(outcome.written.last ?? 0)
    for tick in 0...4 {
      let x = Self.left + Self.plotWidth * tick / 4
      drawing.label(
        Panel.number(Double(length * tick / 4) / 1e6), x: x, y: top + Self.plotHeight + 18, anchor: "middle")
      let share = slowest * tick / 4
      let y = top + 20 + 30 * tick
      drawing.box(
        Self.left + Self.plotWidth + 20, y - 12, width: 24, height: 16,
        fill: Self.heat(UInt32(clamping: share), slowest))
      drawing.label("\(Panel.number(Double(share) / 1_000)) ms", x: Self.left + Self.plotWidth + 50, y: y, size: 12)
    }
    let y = top + 20 + 30 * 5
    drawing.box(Self.left + Self.plotWidth + 20, y - 12, width: 24, height: 16, fill: "black")
    drawing.label("never", x: Self.left + Self.plotWidth + 50, y: y, size: 12)
    drawing.label("nodes: \(nodes)", x: Self.left - 8, y: top + 12, size: 11, anchor: "end")
  }

  /// Marks the start and the end of the partition.
  private mutating func marks(
    _ partition: ConvergencePlan.Partition, _ outcome: ConvergenceOutcome, columns: Int, top: Int
  ) {
    let end = partition.startMicroseconds + partition.lengthMicroseconds
    for (time, name) in [(partition.startMicroseconds, "partition"), (end, "healed")] {
      guard let entry = outcome.written.firstIndex(where: { $0 >= time }) else { continue }
      let x = Self.left + Self.plotWidth * (entry * columns / outcome.entries) / columns
      drawing.line(x, top, x, top + Self.plotHeight, "black")
      drawing.box(x + 1, top + 3, width: 8 + 6 * name.count, height: 15, fill: "white")
      drawing.label(name, x: x + 4, y: top + 14, size: 11)
    }
  }

  /// From pale to dark.
  private static func heat(_ time: UInt32, _ slowest: Int) -> String {
    guard time != ConvergenceOutcome.never else { return "black" }
    let share = min(Self.shades, Int(time) * Self.shades / slowest) * 255 / Self.shades
    return "rgb(\(255 - share * 3 / 4),\(250 - share * 9 / 10),\(220 - share / 2))"
  }
}
