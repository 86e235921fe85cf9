import Foundation
import TestSupport
import Testing

@Suite("rialto bench soak", .takesTurns)
struct SoakTests {
  @Test(
    "a planted fault fails the run, which keeps its logs", .needsOptimisedCode,
    arguments: [
      ("rollback", ["lost", "changed"]), ("deposit", ["unasked", "balance", "statement"]), ("price", ["statement"]),
    ])
  func planted(fault: String, rules: [String]) async throws {
    let directory = try TemporaryDirectory()
    let script = #"TMPDIR=$1 "$0" bench soak --seconds 2 --rate 200 --plant "$2" --json"#
    let outcome = try await shell(script, [directory.path, fault])
    try #require(outcome.code == 1, "\(outcome)")
    let failures = try #require(outcome.json()["failures"] as? [String])
    for rule in rules { #expect(failures.contains { $0.hasPrefix(rule + ": ") }, "\(rule) in \(failures)") }
    let kept = try #require(outcome.errors.firstMatch(of: /logs are in (\S+)/)?.1)
    #expect(FileManager.default.fileExists(atPath: kept + "/logs/n3-1.log"), "\(directory.path)")
  }
}
