import ArgumentParser
import Replica
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands
@testable import Directories

@Suite(.takesTurns) struct WriterOptionsTests {
  @Test func optionsReachTheNodesOfACluster() throws {
    let options = try WriterOptions.parse(["--drop-after", "120ms", "--remove-after", "1000d", "--members-min", "2"])
    let settings = try WriterOptions.parse(options.given.flatMap { [$0.key, $0.value] }).configuration
    #expect(settings.dropAfterMicroseconds == 120_000 && settings.membersMin == 2)
    #expect(settings.removeAfterMicroseconds == 1_000 * 86_400_000_000)
  }

  @Test func theHelpStatesTheDefaults() throws {
    let settings = try WriterOptions.parse([]).configuration
    #expect(settings.dropAfterMicroseconds == 50_000 && settings.removeAfterMicroseconds == 3_600_000_000)
    let help = NodeCommand.helpMessage(columns: 1_000)
    #expect(help.contains("(default: 50ms)") && help.contains("(default: 1h)"))
  }

  @Test(arguments: [
    ("--drop-after", "9ms"), ("--drop-after", "2m"), ("--drop-after", "50"), ("--remove-after", "999ms"),
    ("--remove-after", "1001d"), ("--members-min", "0"), ("--members-min", "100000"),
  ])
  func valuesOutOfRangeAreRefused(_ option: String, _ value: String) async throws {
    let run = try await rialto("node", "--data", "none", option, value)
    #expect(run.code == 2 && run.errors.contains(option), "\(run)")
  }
}
