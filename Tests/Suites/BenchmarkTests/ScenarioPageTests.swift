import Foundation
import ScenarioLanguage
import TestSupport
import Testing

/// docs/scenarios.md has the parser's whole grammar, and its examples run.
@Suite(.takesTurns) struct ScenarioPageTests {
  private static let path = "docs/scenarios.md"
  private static let stepSections = ["Steps", "Flows", "Faults", "Requests", "Expectations"]

  private func blocks(under heading: String) throws -> [[String]] {
    let blocks = ManualPage(path: Self.path, text: try Repository.text(of: Self.path)).blocks(under: heading)
    try #require(!blocks.isEmpty, "\(heading) has no code block")
    return blocks
  }

  /// Writes the files into a new directory, and simulates the scenario from outside it.
  private func simulate(
    _ scenario: [String], orders: [String] = [], _ options: String...
  ) async throws -> CommandOutcome {
    let folder = try TemporaryDirectory()
    defer { withExtendedLifetime(folder) {} }
    for (name, lines) in [("faults.scenario", scenario), ("orders.csv", orders)] {
      try lines.joined(separator: "\n").write(toFile: folder.path + "/" + name, atomically: true, encoding: .utf8)
    }
    return try await rialto(["simulate", "--scenario", folder.path + "/faults.scenario"] + options)
  }

  @Test func everyLineOfTheGrammarParses() throws {
    var texts = try blocks(under: "Settings").joined().map { "transport datagram\n" + $0 }
    for heading in Self.stepSections {
      for line in try blocks(under: heading).joined() {
        let step = line.hasPrefix("at ") ? line : "at 0s " + line
        texts.append("nodes 2\nspares 1\ntransport datagram\nat 0s n1 buy 1 @ 1 id a\n" + step)
      }
    }
    for text in texts { #expect(throws: Never.self, "\(text)") { try Scenario(text) } }
  }

  @Test func everyWordOfTheParserIsOnThePage() throws {
    let folder = "Sources/Flows/ScenarioLanguage"
    let names = try FileManager.default.contentsOfDirectory(atPath: Repository.url(folder).path)
    var files = names.filter { $0.hasPrefix("ScenarioParsing") }.map { folder + "/" + $0 }
    files += ["Sources/Protocol/Grammar/ParsedOrder.swift", "Sources/Protocol/Grammar/ScenarioWords.swift"]
    var keywords = Set(Scenario.SettingName.allCases.map(\.rawValue))
    for file in files {
      for match in try Repository.text(of: file).matches(of: #/"([a-z][a-z\-]*)"/#) { keywords.insert(String(match.1)) }
    }
    // Only words in code count. The first letter of a node's name is no word.
    let parts = try Repository.text(of: Self.path).components(separatedBy: "`")
    let code = parts.indices.filter { $0 % 2 == 1 }.map { parts[$0] }.joined(separator: " ")
    let words = Set(code.split(whereSeparator: { !$0.isLetter && $0 != "-" }).map { String($0) } + ["n"])
    #expect(keywords.count > 100)
    #expect(keywords.subtracting(words).sorted() == [])
  }

  @Test(.needsOptimisedCode) func theFirstExamplePrintsItsTable() async throws {
    let example = try blocks(under: "A first scenario")
    let outcome = try await simulate(example[0])
    #expect(outcome.code == 0, "\(outcome)")
    // The figures change with the protocol, but the rows do not.
    let printed = outcome.output.split(separator: "\n").map { String($0).components(separatedBy: "  ")[0] }
    let shown = example[1].dropFirst().map { $0.components(separatedBy: "  ")[0] }
    #expect(printed == shown)
  }

  @Test func anOwnFileRunsAndEveryFieldIsDefined() async throws {
    let example = try blocks(under: "Your own orders")
    let outcome = try await simulate(example[1], orders: example[0], "--json")
    #expect(outcome.code == 0, "\(outcome)")
    let json = try outcome.json()
    let flow = try #require(json["flow"] as? [String: Int])
    #expect(json["passed"] as? Bool == true && flow == ["accepted": example[0].count - 1, "not_accepted": 0])
    let rows = try #require(json["faults"] as? [[String: Any]])
    let row = try #require(rows.first)
    let page = try Repository.text(of: Self.path)
    for key in Array(json.keys) + Array(row.keys) + Array(flow.keys) { #expect(page.contains("`\(key)`"), "\(key)") }
  }

  @Test func theExampleWithExpectationsPassesAndShowsItsTranscript() async throws {
    let script = try blocks(under: "Single orders")[0]
    let outcome = try await simulate(script, "--verbose")
    #expect(outcome.code == 0 && outcome.output.contains(" corrects "), "\(outcome)")
    let failed = try await simulate(script + ["at 9s expect n1 is down"])
    #expect(failed.code == 1 && failed.output.hasSuffix("‘expect n1 is down’: n1 runs\n"), "\(failed)")
    #expect(!failed.output.contains(" corrects "))
  }

  @Test func aPipedScenarioFindsItsFlowInTheWorkingDirectory() async throws {
    let folder = try TemporaryDirectory()
    let script = """
      cd "$1" && "$0" flow random --count 9 --out o.csv && echo 'at 0s flow o.csv' | "$0" simulate --scenario -
      """
    let outcome = try await shell(script, [folder.path])
    #expect(outcome.code == 0 && outcome.output.contains("flow: 9 operations accepted"), "\(outcome) in \(folder.path)")
  }

  @Test(arguments: [
    ("at 0s flow gone.csv", "gone.csv"), ("at 0s flow orders.csv", "orders.csv:2"), ("nodes 3", "has no step"),
    ("at 0s flow random for 1s\nat 1s n1 defines BTC-USD", "line 2: the flow defines BTC-USD already"),
    ("at 1s explode n1", "faults.scenario: line 1: expected"),
  ])
  func badFilesAreRefusedBeforeTheRun(text: String, message: String) async throws {
    let outcome = try await simulate([text], orders: ["op,id,side,price,qty", "L,1,B,ten,1"])
    #expect(outcome.code == 2 && outcome.output.isEmpty && outcome.errors.contains(message), "\(outcome)")
  }
}
