import Membership
import Primitives
import Replica

/// Checks that the set of members changes only for a valid reason. A crash, a stop or a pause is not such a reason by
/// itself.
///
/// - A node joins only while it holds the join mutex.
/// - A member is removed only if it has asked to leave, has signed two versions of its log, has written nothing since
///   it joined, or has long been unreachable. An unreachable member is removed only if enough other members remain.
/// - The protocol version never decreases, and increases only when all members support the new version.
///
/// The first two rules apply from protocol version 2 on.
struct MembersChecker: Checker {
  let name = "members"
  /// Samples are a tenth of a second apart, and a slow process hears late.
  private static let slackMicroseconds: UInt64 = 500_000

  private struct Member {
    var hasAskedToLeave = false
    /// Some node has not heard it for as long as a removal takes.
    var wasSilent = false
    /// It has joined, and has written nothing that a view names.
    var isNew = false
  }

  /// By machine, since its last join.
  private var members: [Member]

  init(nodes: Int) { members = Array(repeating: Member(), count: nodes) }

  mutating func sample(_ world: Simulation) -> String? {
    let silence = world.profile.removeAfterMicroseconds - Self.slackMicroseconds
    guard world.now >= silence else { return nil }
    for member in world.views.newest.members {
      let node = world.node(of: member)
      let isUnheard = world.nodes.contains { other in
        other !== node && other.process.map { world.now >= $0.lastHeard[node.index] + silence } == true
      }
      // A node that has lost its disk is heard, but not as this member.
      let isNameless = node.process.map { $0.replica.member == nil } == true
      if isUnheard || isNameless { members[node.index].wasSilent = true }
    }
    return nil
  }

  mutating func faultBegan(_ fault: Fault, _ world: Simulation) {
    if fault.kind == .leave { members[fault.node].hasAskedToLeave = true }
  }

  mutating func decided(_ value: ViewValue, after before: ViewValue, _ world: Simulation) -> String? {
    if value.rules < before.rules { return "view \(value.number) has older rules than the view before" }
    if let old = value.members.map(world.node).first(where: { $0.rulesMax < value.rules }) {
      return "view \(value.number) has rules that its member \(old.name) does not know"
    }
    for member in value.members {
      let node = world.node(of: member)
      if !before.members.contains(where: { world.node(of: $0) === node }) {
        guard value.origins[member.origin.int].leaseRound > 0 || before.rules == .first else {
          return "view \(value.number) admits \(node.name) without the join mutex"
        }
        members[node.index] = Member(hasAskedToLeave: node.process?.isLeaving == true, isNew: true)
      }
    }
    for member in before.members where before.rules > .first {
      let node = world.node(of: member)
      if before.base[member.origin.int].sequence > 0 { members[node.index].isNew = false }
      guard !value.members.contains(where: { world.node(of: $0) === node }) else { continue }
      let known = members[node.index]
      if known.hasAskedToLeave || known.isNew || world.isForked(member.origin) { continue }
      guard known.wasSilent else { return "view \(value.number) removes \(node.name) without a reason" }
      let least = world.profile.membersMin ?? max(3, world.profile.nodes)
      if value.members.count < least {
        return "view \(value.number) removes \(node.name) for its silence, and leaves fewer than \(least) members"
      }
    }
    return nil
  }
}
