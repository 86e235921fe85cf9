import EventLog
import Membership
import Primitives
import Replica

/// Checks that view changes are safe.
///
/// - All nodes agree on the value of each view number. (`WorldViews` compares the values.)
/// - No node returns to an earlier view, unless its disk was wiped.
/// - A view's floor is never below the floor of the previous view.
/// - No view makes a final entry void.
/// - A view that admits a new or returning writer has a floor at or above every timestamp that was final before.
/// - That writer accepts no orders until it has applied as many entries as were final before the view.
struct ViewsChecker: Checker {
  let name = "views"
  /// Each node's present view, as its disk and its process have it.
  private var entered: [UInt64]
  private var wasWiped: [Bool]
  /// The newest view that any node has entered.
  private var newest: UInt64 = 0
  /// Final entries of origins, the highest of each by place.
  private var finals: [UInt64] = []
  /// How many there were when a view was first entered, by its number.
  private var finalsBefore: [UInt64: UInt64] = [:]
  /// The newest timestamp that was ever final.
  private var final = Stamp.zero

  init(nodes: Int) {
    entered = Array(repeating: 0, count: nodes)
    wasWiped = Array(repeating: false, count: nodes)
  }

  mutating func started(_ node: SimulatedNode, _ world: Simulation) {
    if wasWiped[node.index] { entered[node.index] = 0 }
    wasWiped[node.index] = false
  }

  mutating func faultBegan(_ fault: Fault, _ world: Simulation) {
    if fault.kind == .wipedDisk { wasWiped[fault.node] = true }
  }

  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    guard let process = node.process else { return nil }
    let value = process.replica.viewValue
    guard value.number != entered[node.index] else { return nil }
    guard value.number > entered[node.index] else {
      return "\(node.name) went from view \(entered[node.index]) back to \(value.number)"
    }
    entered[node.index] = value.number
    for (index, sequence) in finals.enumerated() where index < value.base.count {
      let origin = OriginIndex(UInt32(index))
      // A node that is behind may enter a view whose closed logs have reopened since.
      guard value.isSealed(origin) || value.number == world.views.newest.number else { continue }
      if let truncation = value.truncationPoint(of: origin), truncation < sequence {
        return "view \(value.number) ends the log of \(index) at \(truncation), \(sequence) entries of it are final"
      }
    }
    if value.rules > process.rulesMax { return "\(node.name) has entered view \(value.number), whose rules it lacks" }
    let earlier = finalsBefore[value.number] ?? finals.reduce(0, +)
    finalsBefore[value.number] = earlier
    let before = value.number > 0 ? world.views.values[value.number - 1] : nil
    let opened = before.map(value.opened) ?? []
    if let me = process.replica.member, opened.contains(me) {
      let status = process.replica.status
      if status.isReady, status.applied < earlier {
        return "\(node.name) takes orders with \(status.applied) of \(earlier) final entries in its book"
      }
    }
    let isFirst = value.number > newest
    newest = max(newest, value.number)
    guard isFirst, let before else { return nil }
    if value.floor < before.floor {
      return "view \(value.number) has the floor \(value.floor), that of the view before is \(before.floor)"
    }
    if value.origins.count > before.origins.count || !opened.isEmpty, value.floor < final {
      return "view \(value.number) admits a writer at floor \(value.floor), \(final) is final"
    }
    return nil
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    let index = item.dot.origin.int
    while finals.count <= index { finals.append(0) }
    finals[index] = max(finals[index], item.dot.sequence)
    // A sole member makes more final in the very step in which it enters its view.
    if (node.process?.replica.viewValue.number ?? 0) <= newest { final = max(final, item.entry.stamp) }
    if world.views.isVoid(item.dot) { return "\(item.dot) is final at \(node.name), and void" }
    return nil
  }
}
