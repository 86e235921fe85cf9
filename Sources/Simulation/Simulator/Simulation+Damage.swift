import OrderBook
import Primitives
import Replica

/// Tracks the corruption of a node's book, from its injection until the node serves a correct book again.
struct SimulatedDamage {
  let kind: FaultKind
  /// When the book became wrong; nil while a fill is still to be left out.
  var beganAt: UInt64?
  /// For how long the process has run well since: only then can it find anything.
  var awakeMicroseconds: UInt64 = 0
  /// Describes the damage.
  var text = ""
  /// When it stopped to serve.
  var foundAt: UInt64?
  /// Its final runs now come from the rebuilt book.
  var isReplaced = false
}

extension SimulatedNode {
  /// Its final runs come from a damaged book or a forked log.
  var tellsLies: Bool { isLiar || damage.map { !$0.isReplaced } ?? false }
}

/// Memory fails, and nodes look after themselves.
extension Simulation {
  /// To read a piece of a log.
  static let readMicroseconds: UInt64 = 500

  /// - Returns: false if there is nothing to damage.
  func damage(_ node: SimulatedNode, _ fault: Fault) -> Bool {
    // One damage of a node at a time, so that it is known what is found.
    guard let process = node.process, node.damage == nil, process.replica.healthState == .sound,
      process.runtime.isDiskIdle, node.pauses == 0, process.replica.status.restingOrders > 0
    else { return false }
    node.damage = SimulatedDamage(kind: fault.kind, beganAt: fault.kind == .skippedFill ? nil : now)
    node.wasDamaged = true
    if fault.kind == .flippedState {
      node.damage?.text = flipState(of: process, seed: fault.detail)
    } else {
      give(.inject(fault.kind == .skippedFill ? .skipFill : .flipBookBit(seed: fault.detail)), to: node, process)
    }
    return true
  }

  /// Half of the flips hit an instrument: every book has one, and its terms decide the most outcomes.
  private func flipState(of process: SimulatedProcess, seed: UInt64) -> String {
    let kind = seed % 2 == 0 ? .instrument : StateFlip.allCases[Int(seed / 2 % UInt64(StateFlip.allCases.count))]
    let text = process.replica.flip(kind, seed: seed) ?? process.replica.flip(.instrument, seed: seed) ?? ""
    process.node.timeline.note(.said("injected fault: \(text)"), at: now)
    return text
  }

  /// - Returns: false if it is no member, or somebody else is a liar already: one at a time is what can be borne.
  func equivocate(_ node: SimulatedNode) -> Bool {
    guard let process = node.process, let me = process.replica.member, !node.forkedOrigins.contains(me),
      mayLoseDisk(node.index),
      nodes.allSatisfy({ other in
        other === node || !other.forkedOrigins.contains { views.newest.contains($0) }
      })
    else { return false }
    node.forkedOrigins.append(me)
    node.isLiar = true
    // From here on its log may differ from the copies that others hold.
    node.hasLostData = true
    node.hasDamage = true
    node.weakToken = node.token
    give(.inject(.equivocate), to: node, process)
    return true
  }

  /// Its book and its log are right: nobody may stop for what it says, itself neither.
  /// - Returns: false if it is no member.
  func lie(_ node: SimulatedNode) -> Bool {
    guard let process = node.process, process.replica.member != nil, process.replica.healthState == .sound else {
      return false
    }
    node.hasLied = true
    give(.inject(.lieInAttestation), to: node, process)
    return true
  }

  /// Whether an origin is of a machine that has attested what is not so.
  func isFalse(_ origin: OriginIndex) -> Bool { machine(of: origin).map { nodes[$0].hasLied } == true }

  /// Whether an author has signed two logs.
  func isForked(_ origin: OriginIndex) -> Bool { nodes.contains { $0.forkedOrigins.contains(origin) } }

  /// After each step of a process.
  func watchHealth(_ node: SimulatedNode) {
    guard let health = node.process?.replica.healthState, health != node.health else { return }
    let before = node.health
    node.health = health
    node.timeline.note(.said("is \(health)"), at: now)
    if before.serves, !health.serves, node.damage?.foundAt == nil { node.damage?.foundAt = now }
    if !before.serves, health.serves, node.damage?.foundAt != nil { node.damage = nil }
  }

  /// Reads what a process wants of its own disk, once that can be read.
  func readLog(_ reading: LogReading, _ node: SimulatedNode, _ process: SimulatedProcess) {
    guard !node.disk.isUnreadable else {
      return schedule(.logRead(node: node.index, boot: process.boot, reading), after: 100_000)
    }
    process.runtime.read(reading)
    process.runtime.endTurn()
  }
}

/// Rows of a log that are damaged while a process runs.
extension Simulation {
  func damageRows(_ node: SimulatedNode, _ fault: Fault) -> Bool {
    guard node.process != nil, node.damagedRows.isEmpty, mayLoseDisk(fault.node) else { return false }
    let damages = node.disk.damageRows(fault.detail)
    guard !damages.isEmpty else { return false }
    // If it restarts before it finds the damage, it has lost entries that it acknowledged.
    node.weakToken = node.token
    node.hasDamage = true
    for damage in damages {
      if machine(of: damage.origin) == fault.node { node.hasLostData = true }
      node.damagedRows.append((at: now, rows: damage, isFound: false))
      node.timeline.note(.said("rows \(damage.origin)-\(damage.first) to \(damage.last) are damaged"), at: now)
    }
    return true
  }
}
