import Grammar
import OrderBook
import Primitives
import Replica
import ScenarioLanguage
import Simulator

/// Runs a scenario on one simulated cluster, with all checkers. The only clients and faults are those of the script.
///
/// The scenario ends after its last step, its flow and its timed faults. Then all other faults end, and all nodes must
/// agree, as in any simulation. The same text and flow give the same result in every process.
package struct ScenarioRun {
  package struct Result: Equatable, Sendable {
    /// The script, with what happened below each step, indented: a node, or several that said the same within 20 ms,
    /// and virtual time since the script's time 0. It ends with the last step, or with the flow.
    package var transcript: [String]
    package var measured: ScenarioResult

    package var failure: String? { measured.failure }
  }

  /// A fault that has begun, and has not ended.
  struct OpenFault {
    var end: UInt64
    var text: String
    var fault: Scenario.ScenarioFault
    /// Its number at the meter.
    var watch: Int
  }

  /// How long the cluster may take to start.
  private static let startSecondsMax: UInt64 = 20
  /// Longer than any scenario.
  static let forever: UInt64 = 1 << 50
  /// How long a step waits for its condition, and how often it looks; in microseconds.
  private static let conditionMax: UInt64 = 20_000_000
  static let conditionStep: UInt64 = 50
  /// How long the end of a scenario waits for a flow that makes no progress, and then for agreement.
  private static let patienceMicroseconds: UInt64 = 40_000_000

  let scenario: Scenario
  let simulation: Simulation
  let recorder: ScenarioRecorder
  let meter: ScenarioMeter
  private let flow: ScenarioFlow?
  private var start: UInt64 = 0
  private var failure: String?
  /// The first to end comes first.
  var openFaults: [OpenFault] = []

  /// Runs a script that has no flow.
  /// - Parameter defect: planted by tests that show that the scenario notices it.
  /// - Throws: what is wrong with the text; a run itself does not throw.
  package static func run(_ text: String, defect: Defect? = nil) throws(ScenarioError) -> Result {
    var run = ScenarioRun(try Scenario(text), nil, defect)
    return run.result(keepsTranscript: true)
  }

  /// - Parameter flow: the operations of the scenario's flow, if it has one.
  package static func run(_ scenario: Scenario, flow: ScenarioFlow?, keepsTranscript: Bool) -> Result {
    var run = ScenarioRun(scenario, flow, nil)
    return run.result(keepsTranscript: keepsTranscript)
  }

  private init(_ scenario: Scenario, _ flow: ScenarioFlow?, _ defect: Defect?) {
    precondition((scenario.flow == nil) == (flow == nil), "a flow comes with its operations")
    let profile = SimulationProfile(scenario.settings)
    let recorder = ScenarioRecorder(nodes: profile.nodes, spares: profile.spares)
    let meter = ScenarioMeter()
    let checkers: [any Checker] = Checkers.all(nodes: profile.machines) + [recorder, meter]
    self.scenario = scenario
    self.flow = flow
    self.recorder = recorder
    self.meter = meter
    simulation = Simulation(seed: scenario.settings.seed, profile: profile, defect: defect, checkers: checkers)
    recorder.world = simulation
    simulation.recorder = recorder
    for node in simulation.nodes {
      node.timeline.listener = { [unowned node] what in
        if case .sent(_, _, let bytes) = what { meter.countMessage(bodyBytes: bytes) }
        recorder.noted(what, node)
      }
    }
  }

  // MARK: Running

  private mutating func result(keepsTranscript: Bool) -> Result {
    if warmUp() {
      if keepsTranscript { recorder.begin() }
      performSteps()
      if flow == nil { recorder.end() }
      awaitEnd()
      recorder.end()
      if simulation.violation == nil { finish() }
      if let violation = simulation.violation { fail("\(violation)") }
    }
    var measured = meter.result(simulation)
    if let flow {
      let accepted = recorder.flow?.accepted ?? 0
      let rest = flow.operations.count - accepted
      measured.flow = ScenarioResult.FlowCounts(accepted: accepted, unaccepted: rest)
      if rest > 0 { fail("no node accepted \(rest.counted("operation")) of the flow") }
    }
    measured.failure = failure
    return Result(transcript: keepsTranscript ? recorder.transcript : [], measured: measured)
  }

  /// Starts the cluster, and defines the flow's instrument. The script's time begins with a whole second.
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
      if let instrument = flow?.instrument {
        guard !simulation.clients.instrument.isNone else {
          let submission = simulation.clients.add([.instrument(instrument)], client: 0, node: 0, isRepeatable: false)
          simulation.scheduleRequest(submission, at: 0)
          continue
        }
        recorder.client.noteFlowInstrument(instrument.symbol, at: simulation.clients.instrument)
      }
      start = simulation.now
      // The network was reliable until the cluster had started.
      simulation.profile.lossPerMille = scenario.settings.lossPerMille
      simulation.profile.duplicatePerMille = scenario.settings.duplicatePerMille
      meter.openRun(simulation)
      return true
    }
    fail(simulation.violation.map { "\($0)" } ?? "the cluster did not start within \(Self.startSecondsMax) s")
    return false
  }

  private mutating func performSteps() {
    var written = 0
    for step in scenario.steps {
      advance(to: start + step.at)
      guard simulation.violation == nil else { return }
      for line in scenario.lines[written..<step.line] { recorder.echo(line) }
      written = step.line
      if comes(step) { perform(step) }
    }
    if simulation.violation == nil { for line in scenario.lines[written...] { recorder.echo(line) } }
  }

  /// Waits until the timed faults are over, and the flow is sent or stuck.
  private mutating func awaitEnd() {
    if let last = openFaults.last(where: { $0.end < Self.forever }) { advance(to: last.end) }
    guard let sender = recorder.flow else { return }
    var progress = (accepted: sender.accepted, at: simulation.now)
    while simulation.violation == nil, !sender.isDone, simulation.now < progress.at + Self.patienceMicroseconds {
      advance(to: sender.nextMicroseconds)
      if sender.accepted != progress.accepted { progress = (sender.accepted, simulation.now) }
    }
  }

  /// Ends the remaining faults, and waits for agreement. The flow sends nothing more.
  private mutating func finish() {
    heal()
    meter.closeRun(simulation)
    let end = simulation.now + Self.patienceMicroseconds
    while simulation.violation == nil, meter.awaitsAgreement, simulation.now < end {
      simulation.advance(until: simulation.now + 1_000)
    }
    if simulation.violation == nil { simulation.run() }
  }

  /// Lets time pass. Meanwhile it sends the flow, and ends the faults whose time is over.
  mutating func advance(to time: UInt64) {
    while simulation.violation == nil {
      let faultEnd = openFaults.first?.end ?? .max
      let next = min(faultEnd, recorder.flow?.nextMicroseconds ?? .max)
      simulation.advance(until: min(next, time))
      guard next <= time, simulation.violation == nil else { return }
      if next == faultEnd {
        let first = openFaults.removeFirst()
        end(first, isDue: true)
      } else {
        recorder.flow?.send(simulation, isFinal: recorder.isFinal)
      }
    }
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
    case .flow(let plan):
      guard let flow else { return }
      recorder.flow = SimulatedFlow(flow, plan, instrument: simulation.clients.instrument, simulation)
    case .fault(let fault): begin(fault, step)
    case .start(let node): startNode(node, step)
    case .restart(let node): restartNode(node, step)
    case .resume(let node):
      let pauses = endFaults { $0.kind == .pause && $0.node == node }
      if pauses == 0 { fail(step, "n\(node + 1) is not paused") }
    case .heal: heal()
    case .expect(let expectation): if let text = contradiction(to: expectation) { fail(step, text) }
    }
  }

  private mutating func send(_ request: Scenario.Request, to node: Int, _ step: Scenario.Step) {
    let sending: ScenarioClient.Sending
    do {
      sending = try recorder.client.sending(request, nowMilliseconds: simulation.wallMilliseconds)
    } catch {
      return fail(step, error.text)
    }
    let submission = simulation.clients.add(sending.commands, client: 0, node: node, isRepeatable: false)
    simulation.clients.submissions[submission].after = sending.after
    recorder.client.noteSent(request, sending, as: submission)
    recorder.ask(submission, sending.text, labels: sending.labels)
    if simulation.nodes[node].process == nil {
      recorder.write(simulation.nodes[node], "does not run: \(sending.text) is lost")
    }
    simulation.scheduleRequest(submission, at: node)
  }
}

extension SimulationProfile {
  /// A profile in which only the script sends commands and causes faults.
  fileprivate init(_ settings: Scenario.Settings) {
    self.init()
    (nodes, spares, fanout) = (settings.nodes, settings.spares, settings.fanout)
    (seconds, commandsMax) = (0, 0)
    let (latency, sync) = (settings.latency ?? 1_000...1_000, settings.sync ?? 500...500)
    (latencyMin, latencyMax) = (latency.lowerBound, latency.upperBound)
    (syncMin, syncMax) = (sync.lowerBound, sync.upperBound)
    transport = settings.isDatagram ? .datagram : .stream
    rules = settings.rules ?? rules
    stepsMax = settings.stepsMax ?? stepsMax
    dropAfterMicroseconds = settings.dropAfterMicroseconds ?? dropAfterMicroseconds
    removeAfterMicroseconds = settings.removeAfterMicroseconds ?? removeAfterMicroseconds
    guard let interval = settings.snapshotSeconds else { return }
    snapshotSeconds = interval
    (retainedEntries, retainedBatches) = (0, 1)
  }
}
