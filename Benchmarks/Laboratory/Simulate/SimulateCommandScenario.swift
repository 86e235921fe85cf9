import ArgumentParser
import CommandSupport
import Formats
import Grammar
import RialtoClient
import Scenarios
import Simulator

/// `rialto simulate --scenario FILE`: a script instead of what a seed draws.
extension SimulateCommand {
  /// Runs the script, prints what happened, and says whether all was as it must be.
  func runScenario(_ path: String) throws {
    let text = try Files.readText(path)
    let result: ScenarioRun.Result
    do throws(ScenarioError) {
      result = try ScenarioRun.run(text)
    } catch {
      throw CommandError(
        "\(path): \(error)", advice: "Scenarios in Tests/Fixtures/Scenarios show what can be written.")
    }
    for line in result.transcript { if json { Output.note(line) } else { Output.result(line) } }
    if let failure = result.failure { Output.note("failed: \(failure)") }
    if json {
      var line = JSONLine(["scenario": path, "passed": result.failure == nil])
      if let failure = result.failure { line.add("failure", failure) }
      Output.result(line.text)
    }
    if result.failure != nil { throw ExitCode.notGood }
  }
}
