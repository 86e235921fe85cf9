import Replica

/// No fault that leaves a majority of the disks makes a node think that a majority was set back.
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
