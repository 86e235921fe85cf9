import Membership
import Replica

/// Checks that any quorum can finalise entries.
///
/// If more than half of the members have run without faults and have been directly connected to each other for 5 s,
/// then none of them has a tentative entry that is more than 2 s old. The other members may do anything, and views may
/// change. The check needs correct clocks in the quorum, a network without loss, and protocol version 2 or later.
///
/// Rule 26 of `docs/internals/views.md` is the exception: if a writer has signed two versions of its log, the choice
/// between them may need all other members.
struct MajorityChecker: Checker {
  let name = "majority"
  /// How long the majority must have been together: it waits 3 s for a member that it has never heard.
  private static let togetherMicroseconds: UInt64 = 5_000_000

  /// Since when two machines have run well with a link between them; the diagonal is for one alone.
  private var since: [[UInt64]]
  private var clocksOffset: Int64 = 0
  /// The largest majority of late, and when it last held: those whom a removal makes a majority were none before.
  private var needed: (count: Int, at: UInt64) = (0, 0)

  init(nodes: Int) { since = Array(repeating: Array(repeating: 0, count: nodes), count: nodes) }

  mutating func sample(_ world: Simulation) -> String? {
    // A fresh timestamp looks old when time jumps.
    let applies =
      world.views.newest.rules > .first && world.isLossless && clocksOffset == world.clocksOffsetMilliseconds
    clocksOffset = world.clocksOffsetMilliseconds
    let view = world.views.newest.view
    let majority =
      view.writers.contains(where: world.isForked) ? max(view.majority, view.members.count - 1) : view.majority
    if majority >= needed.count || world.now >= needed.at + Self.togetherMicroseconds { needed = (majority, world.now) }
    var isWell = Array(repeating: false, count: since.count)
    for member in world.views.newest.members where applies && !world.isForked(member.origin) {
      let node = world.node(of: member)
      isWell[node.index] = node.runsWell && world.hasRightClock(node) && node.process?.replica.member != nil
    }
    for one in since.indices {
      for other in since.indices
      where !(isWell[one] && isWell[other] && (one == other || world.areLinked(one, other))) {
        since[one][other] = world.now
      }
    }
    for node in world.nodes where areTogether(node.index, node.index, world) {
      guard let text = world.overdueEntry(at: node) else { continue }
      var group = [node.index]
      for other in since.indices where other != node.index && group.allSatisfy({ areTogether($0, other, world) }) {
        group.append(other)
      }
      guard group.count >= needed.count else { continue }
      return "\(group.sorted().map { world.nodes[$0].name }.joined(separator: " ")) are a healthy majority, but \(text)"
    }
    return nil
  }

  private func areTogether(_ one: Int, _ other: Int, _ world: Simulation) -> Bool {
    world.now >= max(since[one][other], since[other][one]) + Self.togetherMicroseconds
  }

  mutating func started(_ node: SimulatedNode, _ world: Simulation) {
    for other in since.indices { since[node.index][other] = world.now }
  }
}
