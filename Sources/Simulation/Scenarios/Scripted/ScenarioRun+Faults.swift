import ScenarioLanguage
import Simulator

/// The faults of a script begin and end. The scenario, not the simulator, ends a lasting fault.
extension ScenarioRun {
  /// How long `corrupt` waits for a moment between two commits.
  private static let idleDiskMicrosecondsMax: UInt64 = 1_000_000

  mutating func begin(_ fault: Scenario.ScenarioFault, _ step: Scenario.Step) {
    if let obstacle = inject(fault) { return fail(step, obstacle) }
    let watch = meter.open(step, node: fault.node, simulation)
    guard !fault.isInstant else { return meter.close(watch, simulation) }
    let end = fault.duration.map { simulation.now + $0 } ?? Self.forever
    let index = openFaults.firstIndex { $0.end > end } ?? openFaults.count
    openFaults.insert(OpenFault(end: end, text: step.text, fault: fault, watch: watch), at: index)
  }

  /// - Returns: why the fault cannot happen; nil if it has happened.
  private mutating func inject(_ fault: Scenario.ScenarioFault) -> String? {
    let node = simulation.nodes[fault.node ?? 0]
    switch fault.kind {
    // A stream sends again until it arrives.
    case .loss(let perMille): simulation.profile.lossPerMille = perMille
    case .duplicates(let perMille): simulation.profile.duplicatePerMille = perMille
    case .cut(let senders, let receivers):
      for from in senders { for to in receivers { simulation.network.cut(from: from, to: to) } }
    case .flippedBit(let dot):
      guard let choice = node.disk.choice(of: dot) else { return "no such entry is on that disk" }
      guard happens(fault, detail: choice) else {
        return "it cannot happen now: a majority would lose what it has promised"
      }
    case .corrupt:
      let end = simulation.now + Self.idleDiskMicrosecondsMax
      while !happens(fault, detail: scenario.settings.seed) {
        guard simulation.violation == nil, simulation.now < end else {
          return "it cannot happen now: the node must run, with a sound book that has a resting order"
        }
        advance(to: simulation.now + Self.conditionStep)
      }
    default:
      guard happens(fault) else {
        return "it cannot happen now: the node does not run, or a majority would lose what it has promised"
      }
      if case .slow(let microseconds) = fault.kind { node.slowness = microseconds }
      if case .slowDisk(let microseconds) = fault.kind { node.disk.slowness = microseconds }
    }
    return nil
  }

  /// Asks the simulator for a fault, which it may refuse.
  private func happens(_ fault: Scenario.ScenarioFault, detail: UInt64 = 0) -> Bool {
    let before = simulation.faultCounts
    if let simulated = fault.simulated(at: simulation.now, detail: detail) { simulation.begin(simulated, 0) }
    return simulation.faultCounts != before
  }

  /// - Parameter isDue: its own time is over; otherwise a step ends it.
  func end(_ open: OpenFault, isDue: Bool) {
    defer { meter.close(open.watch, simulation) }
    guard open.fault.lasts else { return }
    if isDue { recorder.write("over: \(open.text)") }
    switch open.fault.kind {
    case .loss: simulation.profile.lossPerMille = scenario.settings.lossPerMille
    case .duplicates: simulation.profile.duplicatePerMille = scenario.settings.duplicatePerMille
    case .cut(let senders, let receivers):
      for from in senders { for to in receivers { simulation.network.restore(from: from, to: to) } }
      simulation.releaseStalled()
    default: if let simulated = open.fault.simulated(at: simulation.now, detail: 0) { simulation.end(simulated) }
    }
  }

  /// Ends the open faults that pass a test.
  /// - Returns: their number.
  @discardableResult mutating func endFaults(where isEnded: (Scenario.ScenarioFault) -> Bool) -> Int {
    let ended = openFaults.filter { isEnded($0.fault) }
    openFaults.removeAll { isEnded($0.fault) }
    for open in ended { end(open, isDue: false) }
    return ended.count
  }

  mutating func heal() {
    endFaults { _ in true }
    for node in simulation.nodes where node.condition == .down && node.boots > 0 {
      node.isWanted = true
      simulation.scheduleStart(of: node.index, after: 0)
    }
  }

  mutating func startNode(_ index: Int, _ step: Scenario.Step) {
    let node = simulation.nodes[index]
    node.isWanted = true
    simulation.scheduleStart(of: index, after: 0)
    if node.boots == 0 { meter.close(meter.open(step, node: index, simulation), simulation) }
    endFaults { !$0.lasts && $0.node == index }
  }

  mutating func restartNode(_ index: Int, _ step: Scenario.Step) {
    let node = simulation.nodes[index]
    guard node.process != nil else { return startNode(index, step) }
    endFaults { $0.node == index && ($0.kind == .pause || !$0.lasts) }
    simulation.restart(node, after: 0)
    meter.close(meter.open(step, node: index, simulation), simulation)
  }
}

extension Scenario.ScenarioFault {
  /// Whether it holds until something ends it; else it happens at once, and its time is when a node starts again.
  fileprivate var lasts: Bool { simulated(at: 0, detail: 0)?.kind.lasts ?? true }

  /// The simulator's form of the fault; nil if the scenario changes the network itself.
  /// - Parameter detail: chooses the bit that flips.
  fileprivate func simulated(at now: UInt64, detail: UInt64) -> Fault? {
    func fault(_ kind: FaultKind, node: Int? = nil, detail: UInt64 = 0) -> Fault {
      let microseconds = kind.lasts ? ScenarioRun.forever : duration ?? ScenarioRun.forever
      return Fault(kind: kind, at: now, microseconds: microseconds, node: node ?? self.node ?? 0, detail: detail)
    }
    switch kind {
    case .cut, .loss, .duplicates: return nil
    case .partition(let side, _):
      var mask: UInt64 = 0
      for node in side { mask |= 1 << UInt64(node) }
      return fault(.partition, detail: mask)
    case .cutLink(let one, let other): return fault(.cutLink, node: one, detail: UInt64(other))
    case .reset(let one, let other): return fault(.reset, node: one, detail: UInt64(other))
    case .kill: return fault(.crash)
    case .stop: return fault(.stop)
    case .pause: return fault(.pause)
    case .leave: return fault(.leave)
    case .upgrade: return fault(.upgrade)
    case .powerLoss: return fault(.powerLoss)
    case .restore: return fault(.restore)
    case .wipe: return fault(.wipedDisk)
    case .failedSync: return fault(.failedSync)
    case .fullDisk: return fault(.fullDisk)
    case .readError: return fault(.readError)
    case .corrupt: return fault(.flippedBook, detail: detail)
    case .flippedBit: return fault(.flippedBit, detail: detail)
    case .slow: return fault(.slow)
    case .slowDisk: return fault(.slowDisk)
    case .clockAhead(let milliseconds): return fault(.clockAhead, detail: milliseconds)
    case .clockBack(let milliseconds): return fault(.clockBack, detail: milliseconds)
    }
  }
}
