import ArgumentParser
import CommandSupport
import Experiments
import Formats
import RialtoClient
import Scenarios
import Simulator

/// `rialto simulate --origins N`: a cluster that grows old.
extension SimulateCommand {
  func runAging(_ origins: Int) throws {
    try require("--origins", origins, in: AgingRun.originsAllowed)
    let result = AgingRun.run(origins: origins, seed: seed)
    if json {
      var line = JSONLine([
        "origins": result.origins, "views": result.views, "first_stop_bytes": result.first.stop,
        "first_kill_bytes": result.first.kill, "last_stop_bytes": result.last.stop, "last_kill_bytes": result.last.kill,
        "passed": result.failure == nil,
      ])
      if let failure = result.failure { line.add("failure", failure) }
      Output.result(line.text)
    } else {
      Output.result("\(result.origins.grouped) origins in \(result.views.grouped) views")
      for (name, bytes) in [("first", result.first), ("last", result.last)] {
        Output.result("\(name) restart: \(bytes.stop.grouped) bytes after a stop, \(bytes.kill.grouped) after a kill")
      }
    }
    guard let failure = result.failure else { return }
    Output.note("failed: \(failure)")
    throw ExitCode.notGood
  }
}
