import ArgumentParser
import Primitives

/// `rialto bench`: figures of this machine, each with the result that it came from.
struct BenchCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bench",
    abstract: "Measure parts of Rialto on this machine.",
    subcommands: [
      All.self, Engine.self, Funds.self, Stages.self, Converge.self, Detect.self, Sick.self, Join.self, Latency.self,
      Replicate.self, HTTP.self, Diff.self, Backups.self, EngineChild.self, ReplicateChild.self,
    ])
}

/// Validates the value of an option, if it was given.
func require(_ option: String, _ value: Int?, in range: ClosedRange<Int>) throws {
  guard let value, !range.contains(value) else { return }
  throw ValidationError("\(option) must be between \(range.lowerBound.grouped) and \(range.upperBound.grouped).")
}
