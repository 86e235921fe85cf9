import Replica

/// Checks that every copy of a log is consistent with the author's own log.
///
/// - No node has more of a log on disk than the log's author has, unless the author's disk records that it may send
///   batches before it syncs them.
/// - No node rejects a batch, signature, heartbeat or address that an honest author has produced.
/// - A node whose disk is intact never reports that it has lost data, and no node stops permanently.
struct OwnLogChecker: Checker {
  let name = "own-log"

  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    // A sealed log ends for each when it hears of it; the others grow where they are written first.
    for member in world.views.newest.members {
      let author = world.node(of: member)
      if author === node || author.hasLostData { continue }
      let (stored, own) = (node.disk.end(of: member.origin), author.disk.end(of: member.origin))
      guard stored > own else { continue }
      // A node that is behind may still hold what a view has voided, and the author has cut off.
      let held = min(stored, world.views.newest.truncationPoint(of: member.origin) ?? .max)
      if held > own, author.ahead != member.origin {
        return "\(node.name) has \(held) entries of \(member.origin) on disk, \(author.name) itself has \(own)"
      }
    }
    return nil
  }

  mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String? {
    switch notice {
    case .fork(let origin, _, _) where world.isForked(origin): nil
    case .badBatch, .badSignature, .badWord, .badAddress, .fork:
      // There is no malice here, and nobody writes under a name whose log its disk has lost.
      "\(node.name) noticed: \(notice)"
    case .voidTailLost, .diskLost:
      node.hasLostData ? nil : "\(node.name), whose disk is intact, noticed: \(notice)"
    default: nil
    }
  }

  mutating func sample(_ world: Simulation) -> String? {
    for node in world.nodes {
      if case .out(let why) = node.condition { return "\(node.name) has stopped for good: \(why)" }
    }
    return nil
  }

  mutating func end(_ world: Simulation) -> String? { sample(world) }
}
