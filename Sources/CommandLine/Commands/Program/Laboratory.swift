import ArgumentParser
import CommandSupport
import Glibc

/// A command that `rialto-lab` implements. Running it replaces this process with `rialto-lab`, with the same arguments.
protocol LaboratoryCommand: ParsableCommand {}

extension LaboratoryCommand {
  func run() throws { try Self.handOver() }

  static func handOver() throws {
    let path = try Program.laboratory.path()
    // As they were typed. The name stays the one that usage texts show.
    let words = [Program.rialto.rawValue] + CommandLine.arguments.dropFirst()
    var pointers = words.map { strdup($0) } + [nil]
    execv(path, &pointers)
    throw Files.failure("cannot run \(path)")
  }
}

enum LaboratoryCommands {
  struct Bench: LaboratoryCommand {
    static let configuration = CommandConfiguration(
      commandName: "bench", abstract: "Benchmark parts of Rialto on this machine (runs rialto-lab).")
    @Argument(parsing: .captureForPassthrough) var arguments: [String] = []
  }

  struct Simulate: LaboratoryCommand {
    static let configuration = CommandConfiguration(
      commandName: "simulate",
      abstract: "Simulate whole clusters in virtual time, with injected faults (runs rialto-lab).")
    @Argument(parsing: .captureForPassthrough) var arguments: [String] = []
  }

  struct Maelstrom: LaboratoryCommand {
    static let configuration = CommandConfiguration(
      commandName: "maelstrom", abstract: "Run the gossip core as a node of a Maelstrom test (runs rialto-lab).")
    @Argument(parsing: .captureForPassthrough) var arguments: [String] = []
  }
}
