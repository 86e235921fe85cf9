import Membership
import OrderBook
import Primitives
import Replica

/// Checks that no node logs an entry while any member runs a release that could not decode that entry.
///
/// All simulated nodes share one decoder, so a simulated older node would not notice such an entry by itself.
struct VersionsChecker: Checker {
  let name = "versions"
  /// The last entry of each machine's own log that was read.
  private var read: [Dot]

  init(nodes: Int) { read = Array(repeating: .none, count: nodes) }

  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    guard (Rules.minimum ..< .newest).contains(world.profile.rules), let process = node.process,
      let me = process.replica.member
    else { return nil }
    let members = world.views.newest.members.lazy.map(world.node)
    func rules(_ node: SimulatedNode) -> Rules { node.process?.rulesMax ?? node.rulesMax }
    guard let older = members.min(by: { rules($0) < rules($1) }), rules(older) < .newest else { return nil }
    if read[node.index].origin != me { read[node.index] = Dot(origin: me, sequence: 0) }
    while read[node.index].sequence < node.disk.end(of: me) {
      read[node.index].sequence += 1
      guard let command = process.replica.entry(read[node.index])?.command,
        command.neededVersion > rules(older).rawValue
      else { continue }
      return "\(read[node.index]) is \(command), which the member \(older.name) cannot read"
    }
    return nil
  }
}
