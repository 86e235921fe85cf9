import Gossip
import Membership
import Primitives

/// Faults begin and end.
extension Simulation {
  package func begin(_ fault: Fault, _ index: Int) {
    guard !isHealing else { return }
    let node = nodes[fault.node]
    hash.mix(UInt64(index))
    switch fault.kind {
    case .partition, .oneWayPartition, .cutLink, .oneWayCut:
      for (from, to) in paths(cutBy: fault) { network.cut(from: from, to: to) }
    case .reset:
      if let connection = node.process?.links[Int(fault.detail)] {
        schedule(.closed(connection: connection.number, node: Int(fault.detail)), after: 0)
        close(connection, at: fault.node, "reset")
      }
    case .pause:
      node.pauses += 1
      node.timeline.note(.said("paused"), at: now)
    case .slow:
      node.slowness = 2_000 + fault.microseconds % 20_000
      setWritable(fault.node, false)
    case .crash:
      end(node, "killed")
      schedule(.start(node: node.index), after: fault.microseconds)
    case .stop: restart(node, after: fault.microseconds)
    case .upgrade:
      node.rulesMax = .newest
      restart(node, after: fault.microseconds)
    case .leave:
      guard let process = node.process else { return }
      process.isLeaving = true
      node.isWanted = false
      node.timeline.note(.said("asked to leave"), at: now)
      give(.leave, to: node, process)
    case .join:
      node.isWanted = true
      schedule(.start(node: node.index), after: 0)
    case .powerLoss:
      for node in nodes where node.isWanted {
        end(node, "killed with all others")
        schedule(.start(node: node.index), after: fault.microseconds / 2 + generator.below(fault.microseconds + 1))
      }
    case .clockAhead: node.clock.offsetMilliseconds += Int64(fault.detail)
    case .clockBack: node.clock.offsetMilliseconds -= Int64(fault.detail)
    case .clocksBack: setClocks(aheadBy: -Int64(fault.detail))
    case .slowDisk: node.disk.slowness = fault.microseconds / 50
    case .failedSync:
      node.disk.failsNextSync = true
      schedule(.start(node: node.index), after: fault.microseconds)
    case .fullDisk: node.disk.isFull = true
    case .readError:
      node.disk.isUnreadable = true
      // Half of them hit a start, the others a process that runs and is asked for what it has on disk only.
      if fault.microseconds % 2 == 0 {
        end(node, "killed")
        schedule(.start(node: node.index), after: 1_000)
      }
    case .flippedBit:
      guard mayLoseDisk(fault.node) else { return }
      end(node, "killed")
      node.weakToken = node.token
      if fault.detail >> 63 == 1, let number = node.disk.flipSnapshotBit(fault.detail) {
        node.timeline.note(.said("a bit of snapshot \(number) flips"), at: now)
        // If the log does not begin at its start, this may be all that there was.
        node.hasDamage = true
        node.hasLostData = true
      } else if let damage = node.disk.flipBit(fault.detail) {
        node.hasDamage = true
        // It can fetch the lost entries of others again, but not its own.
        if machine(of: OriginIndex(UInt32(damage.origin))) == fault.node { node.hasLostData = true }
        node.timeline.note(.said("a bit of origin \(damage.origin) at \(damage.sequence) flips"), at: now)
      }
      schedule(.start(node: node.index), after: fault.microseconds)
    case .damagedRow: guard damageRows(node, fault) else { return }
    case .flippedBook, .flippedState, .skippedFill: guard damage(node, fault) else { return }
    case .equivocation: guard equivocate(node) else { return }
    case .falseAttestation: guard lie(node) else { return }
    case .restore: guard restore(fault) else { return }
    case .wipedDisk:
      guard mayLoseDisk(fault.node) else { return }
      end(node, "killed, its disk wiped")
      node.wipedToken = node.token
      node.wipeDisk()
      node.hasLostData = true
      schedule(.start(node: node.index), after: fault.microseconds)
    }
    count(fault.kind)
    for index in checkers.indices { checkers[index].faultBegan(fault, self) }
    if fault.kind.lasts { schedule(.faultEnds(index), after: fault.microseconds) }
  }

  /// The one-way paths that a partition or a link failure takes down.
  private func paths(cutBy fault: Fault) -> [(from: Int, to: Int)] {
    var paths = [(from: fault.node, to: Int(fault.detail))]
    if fault.kind == .partition || fault.kind == .oneWayPartition {
      let others = nodes.indices.filter { !fault.isOnFirstSide($0) }
      paths = nodes.indices.filter(fault.isOnFirstSide).flatMap { from in others.map { (from, $0) } }
    }
    return fault.kind == .partition || fault.kind == .cutLink ? paths + paths.map { ($0.to, $0.from) } : paths
  }

  /// Sets all clocks together.
  func setClocks(aheadBy milliseconds: Int64) {
    clocksOffsetMilliseconds += milliseconds
    for node in nodes { node.clock.offsetMilliseconds += milliseconds }
  }

  /// Messages for a slow node wait in its peers' queues, so the peers get backpressure and stop pushing more.
  func setWritable(_ slow: Int, _ isWritable: Bool) {
    for node in nodes {
      guard let process = node.process, process.links[slow] != nil else { continue }
      give(.linkWritable(PeerIndex(UInt32(slow)), isWritable), to: node, process)
    }
  }

  package func end(_ fault: Fault) {
    guard !isHealing else { return }
    let node = nodes[fault.node]
    switch fault.kind {
    case .partition, .oneWayPartition, .cutLink, .oneWayCut:
      for (from, to) in paths(cutBy: fault) { network.restore(from: from, to: to) }
      releaseStalled()
    case .pause:
      node.pauses -= 1
      if node.pauses == 0 { resume(node) }
    case .slow:
      node.slowness = 0
      setWritable(fault.node, true)
    case .clockAhead: node.clock.offsetMilliseconds -= Int64(fault.detail)
    case .clockBack: node.clock.offsetMilliseconds += Int64(fault.detail)
    case .clocksBack: setClocks(aheadBy: Int64(fault.detail))
    case .slowDisk: node.disk.slowness = 0
    case .fullDisk:
      node.disk.isFull = false
      schedule(.start(node: node.index), after: 100_000)
    case .readError:
      node.disk.isUnreadable = false
      schedule(.start(node: node.index), after: 1_000)
    case .leave:
      // It comes back, as somebody else if it has left.
      end(node, "stopped before it had left")
      node.isWanted = true
      schedule(.start(node: node.index), after: 1_000)
    default: precondition(!fault.kind.lasts, "a fault that lasts has an end")
    }
  }

  /// A paused process handles everything that arrived meanwhile.
  package func resume(_ node: SimulatedNode) {
    node.timeline.note(.said("resumes"), at: now)
    for event in exchange(&node.parked, with: []) { schedule(event, after: 0) }
  }
}
