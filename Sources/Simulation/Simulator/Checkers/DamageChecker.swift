import Gossip
import Primitives
import Replica

/// Checks that nodes detect and repair injected corruption.
///
/// - A node itself detects a flipped bit in its book within the scrubber's interval, plus one second. It detects
///   corrupted log rows within 12 s. Time does not count against a node that is paused or slowed.
/// - From one second after it has detected a corrupted book, the node accepts no orders and sends no book hash until it
///   has repaired the book.
/// - No node reports corruption that was not injected, either in itself or in another node.
/// - A finding's last clean check is not later than the damage.
/// - At the end of the run, no finding is open, and all corrupted rows that a node has detected are repaired.
struct DamageChecker: Checker {
  let name = "damage"
  let hearsMessages = true
  /// Beyond the interval: what changes is looked at the next time, and what is hashed already takes attestations.
  private static let slackMicroseconds: UInt64 = 1_000_000
  /// A whole pass over a simulated log, and what a process may be paused meanwhile.
  private static let logMicroseconds: UInt64 = 12_000_000
  /// After that, what was damaged is gone from the book, or other checkers see it.
  private static let goneMicroseconds: UInt64 = 6_000_000
  /// An order that a node accepted before it found the damage may be acknowledged up to this long afterwards.
  private static let commitMicroseconds: UInt64 = 1_000_000

  /// A start does not read the rows that a snapshot covers, so their damage must be found again.
  mutating func started(_ node: SimulatedNode, _ world: Simulation) {
    for index in node.damagedRows.indices { node.damagedRows[index] = (world.now, node.damagedRows[index].rows, false) }
  }

  /// Leaves what is damaged still.
  private func forgetRepaired(_ node: SimulatedNode, _ world: Simulation) {
    guard !node.damagedRows.isEmpty, let process = node.process else { return }
    node.damagedRows.removeAll { damage in
      // A view may have sealed the log below the row: it is void with all that followed, and nothing is left to find.
      node.disk.end(of: damage.rows.origin) < damage.rows.first
        || node.disk.isIntact(damage.rows, chainStart: process.replica.chainStart(of: damage.rows.origin))
    }
  }

  mutating func sample(_ world: Simulation) -> String? {
    for node in world.nodes {
      forgetRepaired(node, world)
      if let damage = node.damagedRows.first(where: { !$0.isFound }), node.process != nil, node.pauses == 0,
        node.slowness == 0, world.now > damage.at + Self.logMicroseconds
      {
        return
          "\(node.name) has had damaged rows \(damage.rows.origin)-\(damage.rows.first) to \(damage.rows.last) for "
          + "\((world.now - damage.at) / 1_000) ms"
      }
      guard var damage = node.damage, damage.foundAt == nil, let process = node.process else { continue }
      guard node.pauses == 0, node.slowness == 0, process.replica.healthState.serves else { continue }
      damage.awakeMicroseconds += Simulation.sampleMicroseconds
      node.damage = damage
      let interval = world.profile.scrubMicroseconds + Self.slackMicroseconds
      if damage.kind != .skippedFill, damage.awakeMicroseconds > interval {
        let raw = process.replica.withBook { $0.recomputedBookHash() }
        if raw != process.replica.bookHash() {
          return "\(node.name) has had a flipped bit in its book for \(damage.awakeMicroseconds / 1_000) ms: "
            + "\(damage.text); it is \(process.replica.healthState), \(process.replica.scrubProgress.passes) passes"
        }
      }
      // A fill that is to be left out may be long in coming.
      if damage.kind != .skippedFill, damage.awakeMicroseconds > interval + Self.goneMicroseconds { node.damage = nil }
    }
    return nil
  }

  mutating func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard let process = node.process, !process.replica.healthState.serves else { return nil }
    if case .digest(let digest) = message, digest.bookHash != nil,
      world.now > (node.damage?.foundAt ?? 0) + Self.commitMicroseconds
    {
      return "\(node.name) sends its book hash while it is \(process.replica.healthState)"
    }
    return nil
  }

  mutating func followed(_ entries: [Acknowledged], _ node: SimulatedNode, _ world: Simulation) {
    guard let found = node.damage?.foundAt, world.now > found + Self.commitMicroseconds else { return }
    served = "\(node.name) takes orders, \((world.now - found) / 1_000) ms after it found that its book is wrong"
  }
  private var served: String?

  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? { served }

  mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard case .finding(let finding) = notice else { return nil }
    switch finding.cause {
    case .bookDamage, .contradicted, .replayDiffers:
      guard node.wasDamaged else { return "\(node.name) has a sound book but reports: \(finding)" }
      return node.damage?.beganAt.flatMap { lateCheck(in: finding, damagedAt: $0, node) }
    // `LostDataChecker` judges it.
    case .lostData: return nil
    case .wrongAttestation where finding.origin.map { world.isFalse($0) } == true: return nil
    case .wrongAttestation, .wrongDigest:
      let accused = finding.origin.flatMap { world.machine(of: $0) }
      return accused.map { world.nodes[$0].wasDamaged } == true
        ? nil : "\(node.name) reports a false finding: \(finding)"
    case .logDamage:
      let hit = node.damagedRows.first {
        !$0.isFound && $0.rows.origin == finding.entry.origin && $0.rows.first == finding.entry.sequence
      }
      if finding.state == .noticed, let late = hit.flatMap({ lateCheck(in: finding, damagedAt: $0.at, node) }) {
        return late
      }
      for index in node.damagedRows.indices where node.damagedRows[index].rows.origin == finding.entry.origin {
        find(index, from: finding.entry.sequence, node)
      }
      return node.hasDamage ? nil : "\(node.name) reports a false finding: \(finding)"
    case .equivocation:
      return finding.origin.map { world.isForked($0) } == true
        ? nil : "\(node.name) reports a false finding: \(finding)"
    }
  }

  private func lateCheck(in finding: Finding, damagedAt time: UInt64, _ node: SimulatedNode) -> String? {
    let damaged = node.clock.read(time).wallMilliseconds
    guard let clean = finding.cleanMilliseconds, clean > damaged else { return nil }
    return "\(node.name) calls itself clean \(clean - damaged) ms after it was damaged: \(finding)"
  }

  /// The damage may have come when the scrubber was in the middle of it: what lies before, its next pass finds.
  private func find(_ index: Int, from sequence: UInt64, _ node: SimulatedNode) {
    var rest = node.damagedRows[index]
    guard !rest.isFound, sequence <= rest.rows.last else { return }
    node.damagedRows[index].isFound = true
    guard rest.rows.first < sequence else { return }
    node.damagedRows[index].rows.first = sequence
    rest.rows.last = sequence - 1
    node.damagedRows.append(rest)
  }

  mutating func end(_ world: Simulation) -> String? {
    for node in world.nodes {
      guard let replica = node.process?.replica.findings else { continue }
      for finding in replica.findings where finding.state.isOpen {
        return "\(node.name) ends with \(finding)"
      }
      forgetRepaired(node, world)
      if let damage = node.damagedRows.first(where: \.isFound)?.rows {
        return
          "\(node.name) ends with damaged rows \(damage.origin)-\(damage.first) to \(damage.last), but reports "
          + "them as repaired"
      }
    }
    return nil
  }
}
