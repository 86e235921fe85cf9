import ArgumentParser
import CommandSupport
import Flow
import Grammar
import Primitives
import ScenarioLanguage
import TraderCommands

/// A scenario with the operations of its flow. Both are checked before anything runs.
package struct ScenarioFile: Sendable {
  /// The path, or the name of a built-in scenario.
  package let name: String
  package let scenario: Scenario
  package let flow: ScenarioFlow?

  package init(path: String, nodesMax: Int = Scenario.nodesMax) throws {
    try self.init(name: path, text: try Files.readText(path), nodesMax: nodesMax)
  }

  package init(name: String, text: String, nodesMax: Int = Scenario.nodesMax) throws {
    let scenario: Scenario
    do throws(ScenarioError) {
      scenario = try Scenario(text, nodesMax: nodesMax)
    } catch {
      throw CommandError("\(name): \(error)", advice: "docs/scenarios.md has the grammar.")
    }
    guard !scenario.steps.isEmpty else {
      throw CommandError("\(name) has no step", advice: "Add a line such as `at 0s flow random for 5s`.")
    }
    let flow = try scenario.flow.map { try Self.load($0, seed: scenario.settings.seed, beside: name) }
    for step in scenario.steps {
      guard case .request(_, .define(let defined)) = step.action, defined.symbol == flow?.instrument.symbol else {
        continue
      }
      throw CommandError(
        "\(name): line \(step.line): the flow defines \(defined.symbol) already",
        advice: "Delete that line, or define another symbol.")
    }
    self.name = name
    self.scenario = scenario
    self.flow = flow
  }

  /// - Parameter scenarioPath: a relative path of a flow file starts at the folder of this file.
  private static func load(
    _ flow: Scenario.OrderFlow, seed: UInt64, beside scenarioPath: String
  ) throws -> ScenarioFlow {
    switch flow.source {
    case .generated(let mix, let microseconds):
      return ScenarioFlow(
        instrument: try FlowUnits().instrument(), seed: seed, mix: mix, microseconds: microseconds,
        ratePerSecond: flow.ratePerSecond)
    case .file(let name, let options):
      // A shell passes `<(…)` as a file below /dev.
      let isBeside = !scenarioPath.hasPrefix("/dev/") && !name.hasPrefix("/") && name != "-"
      let folder = scenarioPath.lastIndex(of: "/").map { String(scenarioPath[...$0]) } ?? ""
      let path = isBeside ? folder + name : name
      let content = try FlowFileOptions.parse(options).readToSend(path, account: ScenarioFlow.account)
      guard content.operations.count <= ScenarioFlow.operationsMax else {
        throw CommandError(
          "\(path) has \(content.operations.count.counted("operation")), and a scenario sends at most "
            + ScenarioFlow.operationsMax.grouped,
          advice: "Use the first part of the file.")
      }
      return ScenarioFlow(instrument: try content.units.instrument(), operations: content.operations)
    }
  }
}
