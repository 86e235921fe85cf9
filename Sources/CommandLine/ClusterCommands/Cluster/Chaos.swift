import ArgumentParser
import CommandSupport
import ScenarioLanguage
import Workloads

/// The values of `cluster run --chaos`: built-in scenarios, whose order flow comes from the options.
enum Chaos: String, CaseIterable, ExpressibleByArgument {
  case kill, partition, corrupt

  /// The flow that a fault gets by default: short and slow, since it is there to be read. Nil keeps the usual flow.
  var flowDefaults: (seconds: Int, rate: Int)? {
    switch self {
    case .kill: nil
    case .partition: (6, 500)
    case .corrupt: (2, 500)
    }
  }

  /// The scenario for a flow with this plan. That of `kill` is for one node; `turn` counts the kills so far.
  /// - Parameter awaitsDrop: a partition lasts until the majority has dropped the minority, even on a busy machine.
  func scenario(_ plan: ClusterFlow.Plan, turn: Int = 0, awaitsDrop: Bool = true) throws -> Scenario {
    let names = plan.nodes
    var lines = ["nodes \(names.count)"]
    switch self {
    case .kill: lines.append("at 1500ms kill \(names[turn % names.count]) for 700ms")
    case .corrupt: lines.append("at 0s corrupt n2")
    case .partition:
      let (third, split) = ((plan.length ?? .zero).microseconds / 3_000, names.count / 2 + 1)
      let (majority, minority) = (names[..<split].joined(separator: " "), names[split...].joined(separator: " "))
      lines.append("at \(third)ms partition \(majority) | \(minority)")
      lines.append("at \(2 * third)ms " + (awaitsDrop ? "once writers \(majority) then heal" : "heal"))
    }
    let text = lines.joined(separator: "\n")
    return try ScenarioFile(name: rawValue, text: text, nodesMax: ClusterDirectory.nodesMax).scenario
  }

  /// Runs the flow and the scenario: kills for as long as the flow runs, a partition within it, a bit flip after it.
  func play(_ flow: ClusterFlow, with player: inout ScenarioPlayer, awaitsDrop: Bool) async throws {
    let end = AwakeClock().now + (flow.plan.length ?? .zero)
    flow.start(isTimed: self != .partition)
    if self == .corrupt { _ = try await flow.end() }
    var turn = 0
    repeat {
      let scenario = try self.scenario(flow.plan, turn: turn, awaitsDrop: awaitsDrop)
      try await player.play(scenario) { self != .kill || flow.isRunning }
      try await player.awaitAgreement()
      turn += 1
    } while self == .kill && flow.isRunning
    guard self == .partition else { return }
    try await Task.sleep(until: end, clock: AwakeClock())
    flow.driver.stop()
  }

  /// - Parameter isPlain: the flow has only basic orders, and no money.
  func check(nodes: Int, isRandom: Bool, isPlain: Bool) throws {
    guard self != .kill else {
      if nodes < 2 { throw ValidationError("--chaos kill needs at least two nodes.") }
      return
    }
    guard nodes >= 3 else { throw ValidationError("--chaos \(rawValue) needs at least three nodes, for a majority.") }
    guard isRandom else { throw ValidationError("--chaos \(rawValue) needs a random flow: leave --flow out.") }
    guard isPlain || self == .partition else {
      throw ValidationError("--chaos corrupt needs plain orders: leave --mix and --funded out.")
    }
  }
}
