import ArgumentParser
import Commands

/// `rialto-lab`: the program with the simulator, fault injection, load generators and benchmarks. `rialto` delegates
/// these commands to it.
package struct RialtoLab: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    // The one that was typed: `rialto` lends its own.
    commandName: CommandLine.arguments.first?.split(separator: "/").last.map(String.init) ?? "rialto-lab",
    abstract: "Simulate, break and measure Rialto.",
    version: Rialto.configuration.version,
    groupedSubcommands: [
      CommandGroup(name: "Performance", subcommands: [BenchCommand.self]),
      CommandGroup(name: "Correctness", subcommands: [SimulateCommand.self, MaelstromCommand.self]),
    ])

  package init() {}

  package static func start() -> Never { runAsProgram() }
}
