import ArgumentParser
import Commands
import ConvergeBenchmark

/// `rialto bench converge` alone. A checkout runs it until `rialto-lab` is built, which takes much longer.
struct RialtoConverge: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rialto", version: Rialto.configuration.version, subcommands: [Bench.self])

  struct Bench: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "bench", subcommands: [ConvergeCommand.self])
  }
}

RialtoConverge.runAsProgram()
