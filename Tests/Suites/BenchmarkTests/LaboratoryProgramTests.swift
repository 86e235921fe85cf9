import Foundation
import Histories
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands
@testable import Laboratory

/// `rialto` hands the laboratory's commands over to `rialto-lab`.
@Suite(.takesTurns) struct LaboratoryProgramTests {
  @Test func everyHelpFitsEightyColumns() {
    let helps = HelpText.all(of: RialtoLab.self, wrapping: wrappingUsage)
    #expect(helps.count > 10)
    #expect(helps.flatMap(\.faults) == [])
  }

  @Test func rialtoKnowsTheNamesOfAllBenchmarks() {
    let shown = BenchCommand.configuration.subcommands.map { $0.configuration }.filter(\.shouldDisplay)
    #expect(shown.compactMap(\.commandName).filter { $0 != "converge" } == LaboratoryCommands.Bench.laboratoryNames)
  }

  @Test func theCommandsOfEveryPageExist() throws {
    let commands = try ManualPage.all().flatMap(\.commands).filter(\.needsLaboratory)
    // These pages give whole commands in their sentences and tables too.
    let whole: Set = ["README.md", "docs/convergence.md"]
    #expect(whole.isSubset(of: commands.map(\.page)))
    let faults = commands.compactMap { $0.fault(in: RialtoLab.self, isWhole: $0.isInBlock || whole.contains($0.page)) }
    #expect(faults == [])
  }

  @Test func helpKnowsEveryCommand() async throws {
    let known = try await rialto(["help", "bench", "replicate"])
    #expect(known.code == 0 && known.output.contains("--window"), "\(known)")
    let unknown = try await rialto(["help", "bench", "replicat"])
    #expect(unknown.code == 2 && unknown.output.isEmpty, "\(unknown)")
    #expect(unknown.errors.contains("there is no command") && unknown.errors.contains("Similar: "), "\(unknown)")
  }

  /// The measurements, small: directories, and nodes that run on long histories.
  @Test(arguments: [false, true].inDebugOnly(1)) func benchDiffRunsSmall(_ isRunning: Bool) async throws {
    let arguments = ["bench", "diff", "--entries", "6000", "--runs", "2", "--scale", "3000", "--json"]
    let said = try await rialto(arguments + (isRunning ? ["--running"] : []))
    let line = try said.json()
    // How long it takes on a busy machine is nobody's fault.
    #expect(said.code == 0 || isRunning && said.code == 1, "\(said.errors)")
    #expect((line["wrong"] as? [Any])?.isEmpty == true, "\(said.output)")
    let kinds = try #require(line["kinds"] as? [[String: Any]])
    #expect(kinds.count == (isRunning ? 2 * BuiltHistory.Twist.allCases.count : FileFault.Kind.allCases.count))
    #expect(kinds.allSatisfy { $0["right"] as? Int == 2 }, "\(said.output)")
    let goals = try #require(line["goals"] as? [[String: Any]]).filter { $0["name"] as? String != "milliseconds" }
    #expect(goals.count == 2 && goals.allSatisfy { $0["met"] as? Bool == true }, "\(said.output)")
  }
}
