import EventLog
import OrderBook
import Primitives
import Replica

/// Checks that an accepted command is never lost while the disk of the node that accepted it is intact.
///
/// The command must be on that disk when the node acknowledges it, and after every restart. At the end of the run,
/// every running node must have it, and its author's log must hold exactly what the client sent. Void entries are
/// exempt: `ResubmissionChecker` covers them.
struct DurabilityChecker: Checker {
  let name = "durability"
  /// How far the acknowledged entries of each origin were compared with its own disk.
  private var compared: [Int]

  init(nodes: Int) { compared = Array(repeating: 0, count: nodes) }

  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    guard !node.hasLostData else { return nil }
    let acknowledged = world.acknowledged[node.index]
    guard compared[node.index] < acknowledged.count else { return nil }
    for entry in acknowledged[compared[node.index]...] where !world.views.isVoid(entry.dot) {
      let held = node.disk.end(of: entry.dot.origin)
      guard entry.dot.sequence > held, !node.disk.hasVoid(entry.dot) else { continue }
      return "\(entry.dot) was acknowledged to a client, \(node.name) has \(held) entries of its own on disk"
    }
    compared[node.index] = acknowledged.count
    return nil
  }

  mutating func started(_ node: SimulatedNode, _ world: Simulation) { compared[node.index] = 0 }

  mutating func end(_ world: Simulation) -> String? {
    for (machine, all) in world.acknowledged.enumerated() {
      // Entries that only a lost disk had are not guaranteed. Void entries are resubmitted under other entry ids.
      let author = world.nodes[machine]
      if author.hasLostData || author.process == nil { continue }
      let entries = all.filter { !world.views.isVoid($0.dot) }
      for node in world.nodes {
        guard let vector = node.process?.replica.status.vector else { continue }
        for entry in entries where entry.dot.sequence > vector[entry.dot.origin] {
          return "\(entry.dot) was acknowledged, \(node.name) ends with \(vector[entry.dot.origin]) entries of its log"
        }
      }
      for entry in entries {
        guard let found = author.process?.replica.entry(entry.dot) else { continue }
        var sent = entry.command
        // The node adds the timestamp.
        if case .cancelAll(var all) = sent {
          all.firstStamp = entry.stamp
          sent = .cancelAll(all)
        }
        if found.stamp != entry.stamp || found.payload != .command(sent) {
          return "\(entry.dot) was acknowledged as \(entry.command), the log has \(found.payload)"
        }
      }
    }
    return nil
  }
}
