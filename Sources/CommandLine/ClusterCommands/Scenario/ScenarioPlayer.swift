import CommandSupport
import Foundation
import RialtoClient
import ScenarioLanguage
import Synchronization
import Workloads

/// Runs the steps of a scenario on real nodes, one after the other, and measures the recovery from each fault.
struct ScenarioPlayer {
  /// The beginning of a row of the result.
  private struct Onset {
    let row: ScenarioResult.Row
    let before: WatchedNodes.Reading
    let start: AwakeClock.Instant
  }

  private struct Fault {
    let kind: RealFault
    let onset: Onset
    /// Nil if a step or the scenario's end must end the fault.
    let end: AwakeClock.Instant?
    let sides: PartitionSides?
  }

  private struct Recovery: Sendable {
    var row: ScenarioResult.Row
    /// The void orders of the row have timestamps after the first of these, and up to the second.
    let after: Stamp
    var through: Stamp
    let sides: PartitionSides?
  }

  /// The simulator waits as long for the condition of a step.
  private static let conditionSecondsMax = 20
  /// Real nodes are not asked at one instant, so an expectation has this long to come true.
  private static let expectationSecondsMax = 1
  private static let stopSecondsMax = 10

  let requests: ScenarioRequests
  private let nodes: WatchedNodes
  private let flow: ClusterFlow
  /// The further arguments of the node of each name.
  private let arguments: @Sendable (String) -> [String]
  private let whole: Onset
  private var lasting: [Fault] = []
  private var hasCutLinks = false
  private var watches: [Task<Recovery, Never>] = []
  private var recoveries: [Recovery] = []
  private var failure: String?
  private(set) var kills = 0
  private(set) var hasFlipped = false
  private(set) var diagnosis: FlipDiagnosis?

  private var cluster: LocalCluster { nodes.cluster }

  init(_ nodes: WatchedNodes, flow: ClusterFlow, arguments: @escaping @Sendable (String) -> [String]) async {
    let before = await nodes.read()
    self.nodes = nodes
    self.flow = flow
    self.arguments = arguments
    requests = ScenarioRequests(nodes.cluster, instrument: flow.instrument)
    whole = Onset(row: ScenarioResult.Row(), before: before, start: AwakeClock().now)
  }

  // MARK: Steps

  /// Runs the steps, with their times counted from now, and ends the faults that have a duration.
  /// - Parameter isWanted: asked before each step; false skips the remaining steps.
  mutating func play(_ scenario: Scenario, while isWanted: () -> Bool = { true }) async throws {
    let start = AwakeClock().now
    for step in scenario.steps {
      try await advance(to: start + .microseconds(step.at))
      guard isWanted() else { break }
      if let condition = step.condition, let missing = try await wait(for: condition, Self.conditionSecondsMax) {
        fail(step, "timed out waiting: \(missing)")
        continue
      }
      note(step.text)
      if let text = try await perform(step, isLast: step.line == scenario.steps.last?.line) { fail(step, text) }
    }
    if let last = lasting.compactMap(\.end).max() { try await advance(to: last) }
  }

  /// Lets time pass, and ends the faults that end meanwhile.
  private mutating func advance(to time: AwakeClock.Instant) async throws {
    while let next = lasting.compactMap(\.end).min(), next <= time {
      try await Task.sleep(until: next, clock: AwakeClock())
      try await endFaults { $0.end == next }
    }
    try await Task.sleep(until: time, clock: AwakeClock())
  }

  /// - Returns: how the nodes still differ from the expectation after that time; nil once they do not.
  private mutating func wait(for expectation: Scenario.Expectation, _ seconds: Int) async throws -> String? {
    let deadline = AwakeClock().now + .seconds(seconds)
    while let text = await nodes.contradiction(to: expectation, symbol: requests.firstSymbol) {
      guard AwakeClock().now < deadline else { return text }
      try await advance(to: AwakeClock().now + .milliseconds(nodes.pollMilliseconds))
    }
    return nil
  }

  /// - Returns: why the step failed; nil if it did not.
  private mutating func perform(_ step: Scenario.Step, isLast: Bool) async throws -> String? {
    switch step.action {
    case .request(let node, let request):
      let name = Scenario.nodeName(node)
      return try await requests.send(request, line: step.line, to: name, isPresent: nodes.present.contains(name))
    case .expect(let expectation): return try await wait(for: expectation, Self.expectationSecondsMax)
    case .fault(let fault):
      guard let kind = RealFault(fault) else { preconditionFailure("the scenario was not checked for real nodes") }
      return try await begin(kind, step, microseconds: fault.duration, isLast: isLast)
    case .flow: flow.start()
    case .heal: try await endFaults { _ in true }
    case .resume(let node):
      let name = Scenario.nodeName(node)
      guard lasting.contains(where: { $0.kind == .pause(name) }) else { return "\(name) is not paused" }
      try await endFaults { $0.kind == .pause(name) }
    case .start(let node), .restart(let node):
      let name = Scenario.nodeName(node)
      guard let process = cluster.process(name) else { return try await begin(.join(name), step) }
      let wasRunning = process.isRunning
      if wasRunning, step.action == .start(node: node) { return nil }
      try await endFaults { $0.kind.victim == name }
      if wasRunning { return try await begin(.restart(name), step) }
    }
    return nil
  }

  private func note(_ text: String) { Output.note("at \(whole.start.duration(to: .now).short): \(text)") }

  private mutating func fail(_ step: Scenario.Step, _ text: String) {
    Output.note("not so: \(text)")
    failure = failure ?? "line \(step.line), ‘\(step.text)’: \(text)"
  }

  // MARK: Faults

  /// - Returns: why the fault cannot happen; nil if it has begun.
  private mutating func begin(
    _ kind: RealFault, _ step: Scenario.Step, microseconds: UInt64? = nil, isLast: Bool = false
  ) async throws -> String? {
    if let name = kind.victim, !nodes.present.contains(name) { return "\(name) is not running, or is paused" }
    let isAlone = isLast && nodes.isQuiet && !flow.isRunning
    // Also the last counts of a process that is about to end.
    let before = await nodes.read()
    let start = AwakeClock().now
    let row = ScenarioResult.Row(line: step.line, text: step.text, at: Self.span(whole.start, start))
    let onset = Onset(row: row, before: before, start: start)
    if let refusal = try await inject(kind, isAlone: isAlone) { return refusal }
    nodes.unsettled.add(1, ordering: .relaxed)
    guard kind.lasts else {
      // A diagnosis holds the repair back.
      let end = diagnosis == nil ? start : AwakeClock().now
      watch(onset, endedAt: end, isRepaired: repairTest(of: kind, since: before))
      return nil
    }
    var sides: PartitionSides?
    if case .fault(let fault) = step.action, case .partition = fault.kind, case .network(let groups, _) = kind,
      flow.instrument != nil
    {
      sides = PartitionSides(groups, at: await nodes.read(), of: flow.driver)
    }
    lasting.append(Fault(kind: kind, onset: onset, end: microseconds.map { start + .microseconds($0) }, sides: sides))
    return nil
  }

  /// - Parameter isAlone: nothing else happens from now on.
  /// - Returns: the node's refusal, if there is one.
  private mutating func inject(_ kind: RealFault, isAlone: Bool) async throws -> String? {
    switch kind {
    case .network:
      hasCutLinks = true
      try await enforceCuts(adding: [kind])
    case .down(let name, let ending):
      if ending == .leave, let refusal = try await LeaveRequest.leave(nodes.connections.client(name)) {
        return "\(name) could not leave: \(refusal.text)"
      }
      try await stop(name, ending)
    case .pause(let name):
      await nodes.noteAbsent(name)
      cluster.signal(name, SIGSTOP)
    case .corrupt(let name):
      hasFlipped = true
      do {
        let victim = try await nodes.connections.client(name)
        if isAlone, let other = nodes.present.first(where: { $0 != name }) {
          diagnosis = try await FlipDiagnosis(flipping: victim, comparedWith: nodes.connections.client(other))
        } else {
          Output.note("\(name): \(try await victim.inject(FlipDiagnosis.fault))")
        }
      } catch ClientError.requestRefused(let refusal) {
        return "\(name) refuses: \(refusal.text)"
      }
    case .restart(let name):
      try await stop(name, .stop)
      try await startAgain(name)
    case .join(let name):
      try await cluster.add(name, further: arguments(name))
      try await enforceCuts()
    }
    return nil
  }

  private mutating func stop(_ name: String, _ ending: RealFault.Ending) async throws {
    await nodes.noteAbsent(name)
    if ending == .stop { cluster.signal(name, SIGTERM) }
    if ending == .kill {
      kills += 1
    } else if let process = cluster.process(name) {
      _ = try await poll(seconds: Self.stopSecondsMax) { process.isRunning ? nil : true }
    }
    cluster.kill(name)
  }

  private func startAgain(_ name: String) async throws {
    try await cluster.restart(name, further: arguments(name))
    nodes.notePresent(name)
    try await enforceCuts()
  }

  /// Tells each node which links are cut now. A node forgets that when it restarts, and misses it while it is paused.
  private func enforceCuts(adding added: [RealFault] = []) async throws {
    guard hasCutLinks else { return }
    let plans = (lasting.map(\.kind) + added).compactMap { kind -> PartitionPlan? in
      guard case .network(let groups, let isOneWay) = kind else { return nil }
      return PartitionPlan(groups: groups, isOneWay: isOneWay)
    }
    func enforce() async throws {
      let clients = try await nodes.clients()
      try await cluster.directory.enforce(plans, at: clients.map { (name: $0.welcome.nodeName, client: $0) })
    }
    // A node that installs a snapshot closes its connections.
    do { try await enforce() } catch is ClientError { try await enforce() }
  }

  private mutating func endFaults(where isOver: (Fault) -> Bool) async throws {
    while let index = lasting.firstIndex(where: isOver) {
      let fault = lasting.remove(at: index)
      var sides = fault.sides
      if let begun = sides { sides = begun.ended(at: await nodes.read(), of: flow.driver) }
      let end = AwakeClock().now
      note("over: \(fault.onset.row.text)")
      if case .down(let name, _) = fault.kind {
        try await startAgain(name)
      } else {
        if case .pause(let name) = fault.kind {
          cluster.signal(name, SIGCONT)
          nodes.notePresent(name)
        }
        try await enforceCuts()
      }
      watch(fault.onset, endedAt: end, sides: sides)
    }
  }

  // MARK: Measuring

  private static func span(_ start: AwakeClock.Instant, _ end: AwakeClock.Instant) -> UInt64 {
    UInt64(clamping: start.duration(to: end).microseconds)
  }

  /// Measures in the background how long the nodes take to agree.
  private mutating func watch(
    _ onset: Onset, endedAt end: AwakeClock.Instant, sides: PartitionSides? = nil,
    isRepaired: @escaping @Sendable (WatchedNodes.Reading) -> Bool = { _ in true }
  ) {
    let (nodes, before, stamp) = (self.nodes, onset.before, WatchedNodes.stampOfNow)
    var row = onset.row
    row.lasted = Self.span(onset.start, end)
    let begun = Recovery(row: row, after: before.finalStamp, through: stamp, sides: sides)
    watches.append(
      Task {
        var recovery = begun
        var last = await nodes.agreement(through: stamp, and: isRepaired)
        if last == nil { last = await nodes.read() } else { recovery.row.agreedAfter = Self.span(end, .now) }
        recovery.row.counts = (last ?? before).counts.since(before.counts)
        recovery.through = WatchedNodes.stampOfNow
        nodes.unsettled.subtract(1, ordering: .relaxed)
        return recovery
      })
  }

  /// A node with a flipped bit looks sound until it notices the flip. It never does if the order leaves the book
  /// first, or if the node restarts.
  private func repairTest(
    of kind: RealFault, since earlier: WatchedNodes.Reading
  ) -> @Sendable (WatchedNodes.Reading) -> Bool {
    guard case .corrupt(let name) = kind, let before = earlier.status(of: name), let process = cluster.process(name)
    else { return { _ in true } }
    return { reading in
      guard process.isRunning, let now = reading.status(of: name) else { return true }
      return now.findingsOpen == 0
        && (now.findingsTotal > before.findingsTotal || now.scrubPasses > before.scrubPasses + 2)
    }
  }

  /// Waits for a limited time until the nodes have agreed after all faults that are over.
  mutating func awaitAgreement() async throws {
    let pending = watches
    watches = []
    let giveUp: @Sendable () -> Void = { for watch in pending { watch.cancel() } }
    let timer = Task {
      try await Task.sleep(for: .seconds(ClusterRun.agreementSecondsMax), clock: AwakeClock())
      giveUp()
    }
    defer { timer.cancel() }
    for watch in pending {
      let recovery = await withTaskCancellationHandler(operation: { await watch.value }, onCancel: giveUp)
      recoveries.append(recovery)
    }
    try Task.checkCancellation()
  }

  /// Ends the remaining faults, and waits until the nodes agree. Call it once, after the flow has ended.
  mutating func finish() async throws {
    let end = AwakeClock().now
    try await endFaults { _ in true }
    try await requests.awaitAnswers()
    nodes.unsettled.add(1, ordering: .relaxed)
    watch(whole, endedAt: end)
    try await awaitAgreement()
    diagnosis = try await diagnosis?.afterRepair()
  }

  /// The last partition, if there was a flow.
  var partition: PartitionSides? {
    recoveries.last { $0.sides != nil }.flatMap { $0.sides?.timed(by: $0.row) }
  }

  /// - Parameter voidStamps: the timestamps of all void orders.
  func result(voidStamps: [Stamp]) -> ScenarioResult {
    var rows = recoveries.map { recovery -> ScenarioResult.Row in
      var row = recovery.row
      row.counts.voidOrders = UInt64(voidStamps.count { $0 > recovery.after && $0 <= recovery.through })
      return row
    }
    let late = rows.first { $0.agreedAfter == nil }.map { "the nodes did not agree after ‘\($0.text)’" }
    let wholeRun = rows.popLast()
    return ScenarioResult(faults: rows.sorted { $0.at < $1.at }, wholeRun: wholeRun, failure: failure ?? late)
  }
}
