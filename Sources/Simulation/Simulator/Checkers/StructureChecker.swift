import Replica

/// Checks the matching engine's internal invariants, including in tentative states: no book is crossed, no level is
/// empty, and all sums are right.
///
/// Each sample checks one node. The engine's `checkInvariants` stops the process on a violation, so this checker only
/// has to call it.
struct StructureChecker: Checker {
  let name = "structure"
  private var samples = 0

  mutating func sample(_ world: Simulation) -> String? {
    samples += 1
    // It walks the whole book: one node each time.
    let node = world.nodes[samples % world.nodes.count]
    guard node.damage == nil, node.process?.replica.healthState.serves == true else { return nil }
    node.process?.replica.withBook { $0.checkInvariants() }
    return nil
  }
}
