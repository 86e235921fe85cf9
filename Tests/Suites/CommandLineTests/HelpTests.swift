import ArgumentParser
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands

/// What `--help` and `help` print, in a terminal of any width.
@Suite(.takesTurns) struct HelpTests {
  @Test func everyHelpFitsEightyColumns() {
    let helps = HelpText.all(of: Rialto.self, wrapping: wrappingUsage)
    #expect(helps.count > 30)
    #expect(helps.flatMap(\.faults) == [])
  }

  @Test func commandsAreGroupedByAudience() {
    #expect(Rialto.configuration.subcommands.count == 33 && Rialto.configuration.ungroupedSubcommands.isEmpty)
    let headings = Rialto.helpMessage(columns: 80).split(separator: "\n").filter { $0.hasSuffix(" SUBCOMMANDS:") }
    #expect(headings.map { $0.prefix { $0 != " " } } == ["DEMO", "TRADER", "OPERATOR", "TROUBLESHOOTING", "DEVELOPER"])
  }

  // MARK: Names of commands

  @Test(
    arguments: [
      ("status --to a:1", false), ("order place sell 1", false), ("cluster --nodes 3", false), ("", false),
      ("simulate --seed 7", false), ("bench engine", false), ("order show", true), ("bench replicate", true),
      ("cluster", true), ("", true),
    ])
  func commandsAreFound(line: String, isWhole: Bool) throws {
    _ = try Rialto.command(named: Self.words(line), isWhole: isWhole)
  }

  @Test(
    arguments: [
      ("nonsense", false, "See `rialto --help`."), ("statu", false, "`rialto status`"),
      ("order plcae", false, "`rialto order place`"),
      ("cluster rnu", false, "`rialto cluster run`"), ("order nonsense", true, "See `rialto order --help`."),
      ("status nonsense", true, "See `rialto status --help`."),
    ])
  func similarCommandsAreNamed(line: String, isWhole: Bool, advice: String) throws {
    let error = #expect(throws: CommandError.self) {
      _ = try Rialto.command(named: Self.words(line), isWhole: isWhole)
    }
    #expect(error?.advice?.contains(advice) == true, "\(String(describing: error))")
  }

  @Test func helpKnowsEveryCommand() async throws {
    for arguments in [["help", "statu"], ["statu"], ["statu", "--help"]] {
      let unknown = try await rialto(arguments)
      #expect(unknown.code == 2 && unknown.output.isEmpty, "\(unknown)")
      #expect(unknown.errors.contains("there is no command") && unknown.errors.contains("Similar: "), "\(unknown)")
    }
  }

  private static func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }
}
