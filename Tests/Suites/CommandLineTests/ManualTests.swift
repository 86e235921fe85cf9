import Commands
import TestSupport
import Testing

/// The example commands on all pages of the manual. `LaboratoryProgramTests` checks the commands of `rialto-lab`, and
/// `TidyTests` checks the links.
@Suite(.takesTurns) struct ManualTests {
  @Test func everyCommandParsesAndEveryScriptExists() throws {
    let pages = try ManualPage.all()
    let commands = pages.flatMap(\.commands)
    #expect(commands.filter(\.isInBlock).count > 80)
    #expect(Self.faults(of: commands) == [])
    for page in pages { #expect(page.missingScripts == [], "\(page.path)") }
  }

  @Test(arguments: [
    "Run `rialto order plcae`.", "Run `rialto status\n--clusters`.", "Run `Scripts/gone`.", "Run `.ci/gone`.",
    "```sh\nsudo rialto restore\n```", "```\n$ sleep 3; rialto book --depth many\n```",
    "```sh\nA=1 rialto status \\\n  --gone\n```", "```sh\necho $(rialto kye n1)\n```",
    "```sh\nkubectl exec rialto-0 -- rialto statu\n```",
  ])
  func aMistakeIsFound(_ text: String) {
    let page = ManualPage(path: "a.md", text: text)
    #expect(Self.faults(of: page.commands).count + page.missingScripts.count == 1)
  }

  private static func faults(of commands: [ManualCommand]) -> [String] {
    commands.filter { !$0.needsLaboratory }.compactMap { $0.fault(in: Rialto.self, isWhole: $0.isInBlock) }
  }
}
