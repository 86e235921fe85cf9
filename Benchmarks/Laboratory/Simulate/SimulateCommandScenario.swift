import ArgumentParser
import ClusterCommands
import CommandSupport
import Formats
import ScenarioLanguage
import Scenarios

/// `rialto simulate --scenario FILE`: a script instead of what a seed draws.
extension SimulateCommand {
  /// Runs the script, and prints its result. With `--verbose`, the transcript comes first.
  func runScenario(_ path: String) throws {
    let file = try ScenarioFile(path: path)
    let result = ScenarioRun.run(file.scenario, flow: file.flow, keepsTranscript: verbose)
    for line in result.transcript { if json { Output.note(line) } else { Output.result(line) } }
    if json {
      var line = JSONLine()
      result.measured.add(to: &line, name: path)
      Output.result(line.text)
    } else {
      if verbose { Output.result("") }
      result.measured.lines.forEach(Output.result)
    }
    guard let failure = result.failure else { return }
    if json { Output.note("failed: \(failure)") }
    if !verbose { Output.note("--verbose prints what happened after each step") }
    throw ExitCode.notGood
  }
}
