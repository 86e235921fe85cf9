import Membership
import Replica

/// Checks that a node reports lost data if it has lost some, and only then.
///
/// - A node with a wiped disk that takes the place of its former self has such a finding.
/// - A node whose disk was never wiped or damaged has none: not after a crash, a join, a removal or a restore.
struct LostDataChecker: Checker {
  let name = "lost-data"
  /// The machines whose current disks must have a finding.
  private var owing: [Int] = []

  mutating func faultBegan(_ fault: Fault, _ world: Simulation) {
    if fault.kind == .wipedDisk { owing.removeAll { $0 == fault.node } }
  }

  mutating func decided(_ value: ViewValue, after before: ViewValue, _ world: Simulation) -> String? {
    for node in world.nodes where before.members.contains(where: { $0.token == node.wipedToken }) {
      if value.members.contains(where: { $0.token == node.token }) { owing.append(node.index) }
    }
    return nil
  }

  mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard case .finding(let finding) = notice, finding.cause == .lostData else { return nil }
    return node.wipedToken != nil || node.hasDamage ? nil : "\(node.name), whose disk is intact, reports: \(finding)"
  }

  mutating func end(_ world: Simulation) -> String? {
    for node in owing.map({ world.nodes[$0] }) {
      guard let findings = node.process?.replica.findings.findings else { continue }
      if !findings.contains(where: { $0.cause == .lostData }) { return "\(node.name) hides the loss of its disk" }
    }
    return nil
  }
}
