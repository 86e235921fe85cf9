import ArgumentParser
import ConvergeBenchmark

/// `rialto bench`: the parent command of all benchmarks, which measure Rialto on this machine.
struct BenchCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bench",
    abstract: "Benchmark parts of Rialto on this machine.",
    subcommands: [
      All.self, Engine.self, ConvergeCommand.self, CompareBaselines.self, Scale.self, Sick.self, Join.self,
      Replicate.self, Soak.self, HTTP.self, Diff.self, TimeFeatures.self, ReplicateChild.self,
    ])
}
