import CommandSupport
import RialtoClient
import ScenarioLanguage

/// A fault of a scenario, in the form that real processes can take.
enum RealFault: Equatable, Sendable {
  enum Ending: Sendable { case kill, stop, leave }

  case network(groups: [[String]], isOneWay: Bool)
  case down(String, Ending)
  case pause(String)
  case corrupt(String)
  case restart(String)
  case join(String)

  /// Nil if only the simulator can inject the fault.
  init?(_ fault: Scenario.ScenarioFault) {
    let name = Scenario.nodeName(fault.node ?? 0)
    func names(_ groups: [Int]...) -> [[String]] { groups.map { $0.map(Scenario.nodeName) } }
    switch fault.kind {
    case .partition(let one, let other): self = .network(groups: names(one, other), isOneWay: false)
    case .cut(let senders, let receivers): self = .network(groups: names(senders, receivers), isOneWay: true)
    case .cutLink(let one, let other): self = .network(groups: names([one], [other]), isOneWay: false)
    case .kill: self = .down(name, .kill)
    case .stop: self = .down(name, .stop)
    case .leave: self = .down(name, .leave)
    case .pause: self = .pause(name)
    case .corrupt: self = .corrupt(name)
    case .reset, .loss, .duplicates, .upgrade, .powerLoss, .restore, .wipe, .slow, .slowDisk, .clockAhead, .clockBack,
      .failedSync, .fullDisk, .readError, .flippedBit:
      return nil
    }
  }

  /// Whether the fault holds until something ends it.
  var lasts: Bool {
    switch self {
    case .network, .down, .pause: true
    case .corrupt, .restart, .join: false
    }
  }

  /// The node that must be running when the fault begins.
  var victim: String? {
    switch self {
    case .down(let name, _), .pause(let name), .corrupt(let name), .restart(let name): name
    case .network, .join: nil
    }
  }
}

extension Scenario {
  static func nodeName(_ node: Int) -> String { "n\(node + 1)" }

  /// The flow's file, as the scenario names it.
  var flowPath: String? {
    guard let flow, case .file(let path, _) = flow.source else { return nil }
    return path
  }

  /// The options of `rialto node` that this scenario needs, and their values.
  var nodeOptions: [String: String] {
    let options: [String: String?] = [
      "--drop-after": settings.dropAfterMicroseconds.map { "\($0 / 1_000)ms" },
      "--remove-after": settings.removeAfterMicroseconds.map { "\($0 / 1_000)ms" },
    ]
    return options.compactMapValues { $0 }
  }

  /// Each line that real nodes cannot run, with the reason.
  fileprivate var linesForSimulator: [String] {
    let ofSettings = given.compactMap { setting in
      obstacle(to: setting.name).map { "line \(setting.line), ‘\(setting.text)’: \($0)" }
    }
    return ofSettings
      + steps.compactMap { step in obstacle(to: step).map { "line \(step.line), ‘\(step.text)’: \($0)" } }
  }

  private func obstacle(to setting: SettingName) -> String? {
    switch setting {
    case .nodes, .spares, .seed: return nil
    case .fanout: return settings.fanout > 0 ? nil : "the fanout must be at least 1"
    case .latency:
      return settings.latency?.lowerBound == settings.latency?.upperBound ? nil : "give one latency, not a range"
    case .dropAfter, .removeAfter:
      let microseconds = setting == .dropAfter ? settings.dropAfterMicroseconds : settings.removeAfterMicroseconds
      return (microseconds ?? 0) % 1_000 == 0 ? nil : "give whole milliseconds"
    case .sync, .transport, .loss, .duplicates, .rules, .steps, .snapshots: return "only the simulator has this setting"
    }
  }

  private func obstacle(to step: Step) -> String? {
    let unchecked = "only the simulator can check this"
    if step.condition?.canBeCheckedByClients == false { return unchecked }
    switch step.action {
    case .request, .start, .restart, .resume, .heal: return nil
    case .expect(let expectation): return expectation.canBeCheckedByClients ? nil : unchecked
    case .fault(let fault): return RealFault(fault) == nil ? "only the simulator can inject this fault" : nil
    case .flow(let flow): return flow.nodes.allSatisfy { $0 < settings.nodes } ? nil : "a spare node takes no flow"
    }
  }
}

extension ScenarioFile {
  private static let quotedLinesMax = 10

  /// - Throws: `CommandError` that names the lines which real nodes cannot run.
  func checkForRealNodes() throws {
    let lines = scenario.linesForSimulator
    guard !lines.isEmpty else { return }
    throw CommandError(
      "real nodes cannot run \(lines.count.counted("line")) of \(name):",
      quoted: Array(lines.prefix(Self.quotedLinesMax)),
      advice: "Change the file, or run it with `rialto simulate --scenario`. See docs/scenarios.md#on-real-nodes.")
  }
}
