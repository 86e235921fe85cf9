import Primitives

/// The links between nodes. Each works in both directions.
public enum Topology: Hashable, Sendable, CustomStringConvertible {
  /// Everybody with everybody.
  case full
  case ring
  /// A rectangle, as square as the count allows; neighbours left, right, above, below.
  case grid
  /// Each node chooses at least this many links. A ring through all nodes in random order keeps the graph connected.
  case random(Int)
  /// A tree in which each node has so many children.
  case tree(Int)

  /// `full`, `ring`, `grid`, `random-8`, `tree-3`.
  public init?(_ text: String) {
    let parts = text.split(separator: "-", omittingEmptySubsequences: false)
    let count = parts.count == 2 ? Int(parts[1]) : nil
    switch (parts.first, count) {
    case ("full", nil) where parts.count == 1: self = .full
    case ("ring", nil) where parts.count == 1: self = .ring
    case ("grid", nil) where parts.count == 1: self = .grid
    case ("random", .some(2...64)): self = .random(count ?? 0)
    case ("tree", .some(1...64)): self = .tree(count ?? 0)
    default: return nil
    }
  }

  public var description: String {
    switch self {
    case .full: "full"
    case .ring: "ring"
    case .grid: "grid"
    case .random(let links): "random-\(links)"
    case .tree(let children): "tree-\(children)"
    }
  }

  /// Neighbours of each of `count` nodes, ascending.
  package func neighbours(count: Int, _ generator: inout SeededGenerator) -> [[Int]] {
    var found = [[Int]](repeating: [], count: count)
    func link(_ left: Int, _ right: Int) {
      guard left != right, !found[left].contains(right) else { return }
      found[left].append(right)
      found[right].append(left)
    }
    switch self {
    case .full: return (0..<count).map { node in (0..<count).filter { $0 != node } }
    case .ring: for node in 0..<count { link(node, (node + 1) % count) }
    case .grid:
      var width = 1
      while width * width < count { width += 1 }
      for node in 0..<count {
        if (node + 1) % width != 0, node + 1 < count { link(node, node + 1) }
        if node + width < count { link(node, node + width) }
      }
    case .random(let links):
      var order = Array(0..<count)
      for index in stride(from: count - 1, to: 0, by: -1) {
        order.swapAt(index, Int(generator.below(UInt64(index + 1))))
      }
      for index in 0..<count { link(order[index], order[(index + 1) % count]) }
      for node in 0..<count {
        while found[node].count < min(links, count - 1) { link(node, Int(generator.below(UInt64(count)))) }
      }
    case .tree(let children): for node in 1..<max(1, count) { link(node, (node - 1) / children) }
    }
    return found.map { $0.sorted() }
  }
}
