import Experiments
import Formats
import Plots
import Primitives

/// The result of partitioning a cluster while both sides receive orders, and of healing it. Times count from the first
/// order.
struct PartitionOutcome: Sendable {
  struct Sample: Sendable {
    let milliseconds: Int
    /// The number of different book hashes. A node that did not answer counts as one more.
    let hashes: Int
    /// Whether every book had all accepted orders that were sent before the healing.
    var isComplete = false
    /// The orders that some book lacked, although they were accepted before the previous sample ended.
    var lacking = 0
  }

  /// The pause between two orders, one at each side, and the sample that follows them.
  static let stepMilliseconds = 200
  private static let columnsMax = 64

  /// The number of nodes on each side.
  let sides: [Int]
  var samples: [Sample] = []
  var cutMilliseconds = 0
  var healedMilliseconds = 0
  var writersDropped: UInt64?
  var sent = 0
  private(set) var accepted = 0
  private(set) var lost = 0
  private(set) var doubled = 0
  /// Why the books did not become equal and final after the last order.
  var disagreement: [String] = []

  init(sides: [Int]) { self.sides = sides }

  var nodes: Int { sides.reduce(0, +) }

  /// The time from the healing to one hash. Books are also equal for a moment while a dropped node has voided its
  /// orders and not yet resubmitted them, so only a complete sample counts.
  var oneHashMilliseconds: Int? {
    samples.first { $0.milliseconds > healedMilliseconds && $0.hashes == 1 && $0.isComplete }
      .map { $0.milliseconds - healedMilliseconds }
  }

  /// Looks for the accepted orders in the final books. Each order has one lot, and a price of its own.
  /// - Parameter books: the lots at each price, for each node.
  mutating func audit(accepted prices: [Int64], in books: [[Int64: Int]]) {
    accepted = prices.count
    lost = prices.count { price in books.contains { $0[price] == nil } }
    doubled = prices.count { price in books.contains { $0[price, default: 0] > 1 } }
  }

  var failures: [String] {
    var found = disagreement
    if oneHashMilliseconds == nil { found.append("the nodes did not reach one book hash with all accepted orders") }
    if lost > 0 { found.append("a final book lacks \(lost.counted("accepted order"))") }
    if doubled > 0 { found.append("a final book has \(doubled.counted("order")) more than once") }
    return found.map { "\(nodes) nodes, after the cut: \($0)" }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("nodes", "nodes") { $0.nodes }
    fields.detail("sides") { $0.sides }
    fields.detail("cut_ms") { $0.cutMilliseconds }
    fields.detail("healed_ms") { $0.healedMilliseconds }
    fields.add("writers_dropped", "writers dropped") { $0.writersDropped }
    fields.add("sent", "orders") { $0.sent }
    fields.add("accepted", "accepted") { $0.accepted }
    fields.add("lost", "lost") { $0.lost }
    fields.add("doubled", "duplicated") { $0.doubled }
    fields.add("one_hash_ms", "convergence after healing", DisplayUnit(name: "s", divisor: 1e3, decimals: 1)) {
      $0.oneHashMilliseconds
    }
    fields.detail("samples") {
      $0.samples.map { JSONLine(["at_ms": $0.milliseconds, "hashes": $0.hashes, "lacking": $0.lacking]) }
    }
  }

  // MARK: Plots

  private var title: String {
    "Different book hashes among \(nodes) nodes, partitioned into \(sides.map(String.init).joined(separator: " and "))"
  }

  /// The plot for a terminal, with a row for each count that occurs. A column shows the highest sample of its time.
  var lines: [String] {
    guard let first = samples.first, let end = samples.last?.milliseconds else { return [] }
    let width = Self.stepMilliseconds * (end / (Self.stepMilliseconds * Self.columnsMax) + 1)
    let heights = (0...end / width).map { column -> Int in
      let own = samples.filter { $0.milliseconds / width == column }.map(\.hashes).max()
      return own ?? (samples.last { $0.milliseconds / width < column } ?? first).hashes
    }
    let rows = Set(heights + [1]).sorted(by: >).map { count -> String in
      let bars = heights[...(heights.lastIndex { $0 >= count } ?? 0)].map { $0 >= count ? "█" : " " }
      return "\(count < 10 ? " " : "")\(count) │\(bars.joined())"
    }
    let (cut, healed) = (cutMilliseconds / width, healedMilliseconds / width)
    let axis = heights.indices.map { $0 == cut || $0 == healed ? "┬" : "─" }.joined()
    func spaces(_ count: Int) -> String { String(repeating: " ", count: max(1, count)) }
    let start = spaces(4 + cut) + "partition"
    return [title] + rows + [
      "   └\(axis) \(DisplayUnit.tenths.format(end / 100)) s", start + spaces(4 + healed - start.count) + "healed",
    ]
  }

  var panel: Panel {
    let points = samples.map { (x: Double($0.milliseconds) / 1e3, y: Double($0.hashes)) }
    let (cut, healed) = (Double(cutMilliseconds) / 1e3, Double(healedMilliseconds) / 1e3)
    let top = (points.map(\.y).max() ?? 0) + 2
    return Panel(
      title, x: "time while both sides receive orders, s", y: "different book hashes",
      [
        Panel.Series("tentative books", points: points),
        Panel.Series("partition", points: [(cut, 0), (cut, top), (healed, top), (healed, 0)]),
      ])
  }
}
