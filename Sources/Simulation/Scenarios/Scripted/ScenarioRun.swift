import Grammar
import OrderBook
import Replica
import Simulator

/// Runs a scenario on one simulated cluster, with all checkers. The only clients and faults are those of the script.
///
/// ```swift
/// let result = try ScenarioRun.run(text)
/// for line in result.transcript { print(line) }
/// if let failure = result.failure { … }
/// ```
///
/// After the last step, all faults end and all nodes must agree, as in any simulation. The transcript omits that phase.
/// The same text and seed give the same transcript in every process.
package struct ScenarioRun {
  package struct Result: Equatable, Sendable {
    /// The script, with what happened below each step, indented: a node, or several that said the same within 20 ms,
    /// and virtual time since the script's time 0.
    package var transcript: [String]
    /// The first thing that was not as it must be: an expectation, with its line, or what a checker saw; nil if all
    /// was.
    package var failure: String?
  }

  /// How long the cluster may take to start.
  private static let startSecondsMax: UInt64 = 20
  /// Longer than any scenario.
  private static let forever: UInt64 = 1 << 50
  /// How long a step waits for its condition, and how often it looks; in microseconds.
  private static let conditionMax: UInt64 = 20_000_000
  private static let conditionStep: UInt64 = 50

  let scenario: Scenario
  let simulation: Simulation
  let recorder: ScenarioRecorder
  private var start: UInt64 = 0
  private var failure: String?
  /// Faults that last, the first to end first.
  private var lasting: [(end: UInt64, text: String, fault: Scenario.ScenarioFault)] = []
  /// Orders, lists, replacements and transfers. The first under each id counts.
  var sent: [(sending: Sending, submission: Int)] = []
  var symbols: [(symbol: Symbol, submission: Int)] = []

  /// Runs a script to its end.
  /// - Parameter defect: planted by tests that show that the scenario notices it.
  /// - Throws: what is wrong with the text; a run itself does not throw.
  package static func run(_ text: String, defect: Defect? = nil) throws(ScenarioError) -> Result {
    var run = ScenarioRun(try Scenario(text), defect)
    return run.result()
  }

  private init(_ scenario: Scenario, _ defect: Defect?) {
    self.scenario = scenario
    var profile = scenario.settings
    // The network is reliable until the cluster has started.
    (profile.lossPerMille, profile.duplicatePerMille) = (0, 0)
    recorder = ScenarioRecorder(nodes: profile.nodes, spares: profile.spares)
    let checkers = Checkers.all(nodes: profile.machines) + [recorder]
    simulation = Simulation(seed: scenario.seed, profile: profile, defect: defect, checkers: checkers)
    recorder.world = simulation
    simulation.recorder = recorder
    for node in simulation.nodes {
      node.timeline.listener = { [unowned node, recorder] in recorder.noted($0, node) }
    }
  }

  // MARK: Running

  private mutating func result() -> Result {
    var written = 0
    if warmUp() {
      for step in scenario.steps {
        advance(to: start + step.at)
        guard simulation.violation == nil else { break }
        for line in scenario.lines[written..<step.line] { recorder.echo(line) }
        written = step.line
        if comes(step) { perform(step) }
      }
      if simulation.violation == nil { for line in scenario.lines[written...] { recorder.echo(line) } }
      recorder.end()
      if simulation.violation == nil { simulation.run() }
      if let violation = simulation.violation { fail("\(violation)") }
    }
    return Result(transcript: recorder.transcript, failure: failure)
  }

  /// Starts the cluster; the script's time begins with a whole second.
  private mutating func warmUp() -> Bool {
    for second in 1...Self.startSecondsMax {
      simulation.advance(until: second * 1_000_000)
      guard simulation.violation == nil else { break }
      let members = simulation.nodes.prefix(scenario.settings.nodes)
      let isReady = members.allSatisfy { node in
        guard let process = node.process else { return false }
        let isLinked = members.indices.allSatisfy { $0 == node.index || process.isLinked(to: $0) }
        return isLinked && process.replica.isReady && process.replica.isAtRest
      }
      guard isReady else { continue }
      start = simulation.now
      simulation.profile.lossPerMille = scenario.settings.lossPerMille
      simulation.profile.duplicatePerMille = scenario.settings.duplicatePerMille
      recorder.begin()
      return true
    }
    fail(simulation.violation.map { "\($0)" } ?? "the cluster did not start within \(Self.startSecondsMax) s")
    return false
  }

  /// Lets time pass, and ends the faults that end meanwhile.
  private mutating func advance(to time: UInt64) {
    while let first = lasting.first, first.end <= time {
      simulation.advance(until: first.end)
      lasting.removeFirst()
      end(first.fault, first.text)
    }
    simulation.advance(until: time)
  }

  /// - Returns: false if what the step waits for does not come.
  private mutating func comes(_ step: Scenario.Step) -> Bool {
    guard let condition = step.condition else { return true }
    let end = simulation.now + Self.conditionMax
    while simulation.violation == nil {
      guard let missing = contradiction(to: condition) else { return true }
      guard simulation.now < end else {
        fail(step, "timed out waiting: \(missing)")
        return false
      }
      advance(to: simulation.now + Self.conditionStep)
    }
    return false
  }

  private mutating func fail(_ text: String) { failure = failure ?? text }

  /// Something is not as the script says.
  mutating func fail(_ step: Scenario.Step, _ text: String) {
    recorder.write("not so: \(text)")
    fail("line \(step.line), ‘\(step.text)’: \(text)")
  }

  private mutating func perform(_ step: Scenario.Step) {
    switch step.action {
    case .request(let node, let request): send(request, to: node, step)
    case .fault(let fault): begin(fault, step)
    case .start(let node):
      simulation.nodes[node].isWanted = true
      simulation.scheduleStart(of: node, after: 0)
    case .heal:
      let faults = lasting
      lasting.removeAll()
      for fault in faults { end(fault.fault, nil) }
      for node in simulation.nodes where node.condition == .down && node.boots > 0 {
        node.isWanted = true
        simulation.scheduleStart(of: node.index, after: 0)
      }
    case .expect(let expectation): if let text = contradiction(to: expectation) { fail(step, text) }
    }
  }

  // MARK: Faults

  private mutating func begin(_ fault: Scenario.ScenarioFault, _ step: Scenario.Step) {
    let happened = simulation.faultCounts
    switch fault.kind {
    case .loss(let perMille):
      // A stream sends again until it arrives.
      simulation.profile.lossPerMille = perMille
    case .duplicates(let perMille): simulation.profile.duplicatePerMille = perMille
    case .cut(let senders, let receivers):
      for from in senders { for to in receivers { simulation.network.cut(from: from, to: to) } }
    case .flippedBit(let dot):
      guard let choice = simulation.nodes[fault.node].disk.choice(of: dot) else {
        return fail(step, "no such entry is on that disk")
      }
      simulation.begin(worldFault(.flippedBit, fault, detail: choice), 0)
      guard simulation.faultCounts != happened else {
        return fail(step, "it cannot happen now: a majority would lose what it has promised")
      }
    case .world(let kind):
      simulation.begin(worldFault(kind, fault, detail: fault.detail), 0)
      guard simulation.faultCounts != happened else {
        return fail(step, "it cannot happen now: the node does not run, or a majority would lose what it has promised")
      }
      let node = simulation.nodes[fault.node]
      if kind == .slow { node.slowness = fault.slowness ?? 0 }
      if kind == .slowDisk { node.disk.slowness = fault.slowness ?? 0 }
    }
    guard fault.lasts else { return }
    let end = fault.duration.map { simulation.now + $0 } ?? Self.forever
    let index = lasting.firstIndex { $0.end > end } ?? lasting.count
    lasting.insert((end, step.text, fault), at: index)
  }

  /// Converts a scripted fault into the simulator's form. The scenario, not the simulator, ends a lasting fault.
  private func worldFault(_ kind: FaultKind, _ fault: Scenario.ScenarioFault, detail: UInt64) -> Fault {
    let duration = fault.lasts ? Self.forever : fault.duration ?? Self.forever
    return Fault(kind: kind, at: simulation.now, microseconds: duration, node: fault.node, detail: detail)
  }

  private mutating func end(_ fault: Scenario.ScenarioFault, _ text: String?) {
    if let text { recorder.write("over: \(text)") }
    switch fault.kind {
    case .loss: simulation.profile.lossPerMille = scenario.settings.lossPerMille
    case .duplicates: simulation.profile.duplicatePerMille = scenario.settings.duplicatePerMille
    case .cut(let senders, let receivers):
      for from in senders { for to in receivers { simulation.network.restore(from: from, to: to) } }
      simulation.releaseStalled()
    case .flippedBit: break
    case .world(let kind): simulation.end(worldFault(kind, fault, detail: fault.detail))
    }
  }
}

extension Scenario.ScenarioFault {
  /// Whether it holds until something ends it; else it happens at once, and its time is when a node starts again.
  fileprivate var lasts: Bool {
    switch kind {
    case .loss, .duplicates, .cut: true
    case .flippedBit: false
    case .world(let kind): kind.lasts
    }
  }
}
