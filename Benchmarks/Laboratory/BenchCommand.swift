import ArgumentParser
import ConvergeBenchmark

/// `rialto bench`: the parent command of all benchmarks, which measure Rialto on this machine.
struct BenchCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bench",
    abstract: "Measure parts of Rialto on this machine.",
    subcommands: [
      All.self, Engine.self, Funds.self, Stops.self, Stages.self, ConvergeCommand.self, Scale.self, Detect.self,
      Sick.self, Join.self, Latency.self, Replicate.self, Growth.self, Crowded.self, Soak.self, HTTP.self, Diff.self,
      Backups.self, Retention.self, EngineChild.self, ReplicateChild.self,
    ])
}
