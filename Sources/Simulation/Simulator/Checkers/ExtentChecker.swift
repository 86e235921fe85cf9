import Replica

/// Checks that no node's `FinalExtent` omits an entry that is final at another node.
///
/// Such an omission tells a node that a majority of the disks was set back to older copies. So it must never appear
/// under faults that leave a majority of the disks intact.
struct ExtentChecker: Checker {
  let name = "extent"

  mutating func sample(_ world: Simulation) -> String? {
    let extents = world.nodes.compactMap { node in node.process?.replica.finalExtent.map { (node.name, $0) } }
    for (name, extent) in extents {
      guard let other = extents.first(where: { extent.omits($0.1) }) else { continue }
      return "\(name) has \(extent), which omits final entries of \(other.0): \(other.1)"
    }
    return nil
  }
}
