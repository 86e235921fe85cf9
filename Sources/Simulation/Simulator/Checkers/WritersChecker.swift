import EventLog
import Gossip
import Membership
import Primitives

/// Checks the rules for dropping and readmitting writers.
///
/// - In every view, the writers are a majority of the members.
/// - The end of a closed log never moves while the log is closed.
/// - A closed log reopens only if its origin is not spent, and its new entries have timestamps above the view's floor.
/// - No writer is dropped in a run without faults.
struct WritersChecker: Checker {
  let name = "writers"
  let hearsMessages = true
  /// In a slower or noisier world a healthy writer may look like a laggard.
  private static let calmMicrosecondsMax: UInt64 = 100_000
  private static let calmSkewMillisecondsMax: UInt64 = 400

  /// Origins that a start has found in the record `ahead`. Looked up only.
  private var spent: Set<OriginIndex> = []
  /// Where each log was opened last, and at which floor. Looked up only.
  private var openings: [OriginIndex: (after: UInt64, floor: Stamp)] = [:]

  mutating func started(_ node: SimulatedNode, _ world: Simulation) {
    if let origin = node.ahead { spent.insert(origin) }
  }

  mutating func decided(_ value: ViewValue, after before: ViewValue, _ world: Simulation) -> String? {
    let writers = value.members.count { value.isWriter($0.origin) }
    guard writers >= (value.rules == .first ? value.members.count : value.view.majority) else {
      return "view \(value.number) has \(writers.counted("writer")) of \(value.members.count) members"
    }
    for origin in before.members.map(\.origin) {
      guard let truncation = before.truncationPoint(of: origin) else { continue }
      if value.base[origin.int].sequence != truncation {
        return "view \(value.number) moves the end of the closed log \(origin) from \(truncation)"
      }
      guard value.isWriter(origin), let holder = world.nodes.first(where: { $0.disk.hasHad(origin, past: truncation) })
      else { continue }
      return
        "view \(value.number) reopens log \(origin) at \(truncation), but \(holder.name) has had later entries of it"
    }
    for origin in value.opened(since: before) { openings[origin] = (value.base[origin.int].sequence, value.floor) }
    guard isCalm(world), let dropped = value.dropped(since: before).first else { return nil }
    return "view \(value.number) drops writer \(dropped), although there was no fault"
  }

  private func isCalm(_ world: Simulation) -> Bool {
    let profile = world.profile
    return world.faultCounts.isEmpty && world.recorder == nil && !profile.returnsInPart && !profile.isUpgraded
      && profile.lossPerMille == 0 && profile.tailPerMille == 0
      && profile.latencyMax + profile.syncMax <= Self.calmMicrosecondsMax
      && profile.skewMilliseconds <= Self.calmSkewMillisecondsMax
  }

  mutating func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard let own = MemberClaims(message, from: node, world), !own.beats.isEmpty, let origin = own.speaker else {
      return nil
    }
    if !spent.isEmpty, spent.contains(origin) { return "\(node.name) beats as \(origin), which is spent" }
    guard own.view == world.views.newest.number, !world.views.newest.isWriter(origin) else { return nil }
    return "\(node.name) beats in view \(own.view), of which it is no writer"
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard let opening = openings[item.dot.origin], item.dot.sequence > opening.after,
      item.entry.stamp <= opening.floor
    else { return nil }
    return "\(item.dot) has the timestamp \(item.entry.stamp), but its log was opened at the floor \(opening.floor)"
  }
}

extension SimulatedDisk {
  /// Whether it holds, or has set aside, an entry of a log past a sequence.
  fileprivate func hasHad(_ origin: OriginIndex, past sequence: UInt64) -> Bool {
    end(of: origin) > sequence || void.contains { $0.origin == Int64(origin.value) && $0.lastSequence > sequence }
  }
}
