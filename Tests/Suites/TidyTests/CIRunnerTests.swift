import Foundation
import TestSupport
import Testing

/// How `.ci/run` selects its parts and evaluates their results, tested with fake parts.
@Suite("The CI runner", .takesTurns)
struct CIRunnerTests {
  /// Runs bash in the root of the repository. Nothing gets idle priority: beside other tests it would hardly run.
  private func bash(_ script: String) throws -> (code: Int32, output: String) {
    let (process, pipe) = (Process(), Pipe())
    process.executableURL = URL(fileURLWithPath: "/bin/bash")
    process.arguments = ["-c", "cd \"$(dirname \"$0\")/../../..\"\nchrt() { true; }\n" + script, #filePath]
    process.standardOutput = pipe
    process.standardError = pipe
    try process.run()
    let output = String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    process.waitUntilExit()
    return (process.terminationStatus, output)
  }

  /// Runs a list of three parts. `b` does `work`, after `a` has named something that the machine lacks.
  private func run(
    _ arguments: String, work: String = "true", inBackground: Bool = false
  ) throws -> (code: Int32, output: String) {
    try bash(
      """
      source .ci/runner
      part a default first; part b default second; part c --all third
      part_a() { echo ran:a; .ci/lacks wings; }
      part_b() { true; }
      \(inBackground ? "background" : "part")_b() { echo ran:b; \(work); }
      part_c() { echo ran:c; }
      SECONDS=1000000
      run_parts \(arguments)
      """)
  }

  @Test(
    "only the arguments choose the parts",
    arguments: [
      ("", "ab", 0), ("--all", "abc", 0), ("c b", "cb", 0), ("--list", "", 0), ("b typo", "", 2), ("--all b", "", 2),
      ("''", "", 2), ("a b", "ab", 2),
    ] as [(String, String, Int32)])
  func chooses(arguments: String, parts: String, code: Int32) throws {
    let result = try run(arguments)
    #expect(result.output.matches(of: /ran:(\w)/).map { String($0.1) }.joined() == parts)
    #expect(result.code == code)
  }

  @Test(
    "a part that does not pass fails the run, unless it names what the machine lacks",
    arguments: [
      ("true", "passed"),
      ("false; true", "FAILED with exit code 1"),
      ("false | true", "FAILED with exit code 1"),
      ("x=$(false; true)", "FAILED with exit code 1"),
      ("exit 2", "FAILED with exit code 2"),
      ("Scripts/absent", "FAILED with exit code 127"),
      (".ci/lacks ''", "FAILED with exit code 1"),
      (".ci/lacks root; false", "not run; this machine lacks root"),
      (".ci/lacks --continue x; .ci/lacks --continue y", "passed; this machine lacks x; y"),
      (".ci/lacks --continue x; exit 2", "FAILED with exit code 2; this machine lacks x"),
      (".ci/lacks x || exit 1", "FAILED with exit code 1; this machine lacks x"),
    ], [false, true])
  func judges(_ example: (String, String), inBackground: Bool) throws {
    let (work, verdict) = example
    let result = try run("--all", work: work, inBackground: inBackground)
    let summary = try #require(result.output.components(separatedBy: "== summary").last)
    let lines = summary.matches(of: /\n(\w) +\d+ s  (.*)/).map { "\($0.1): \($0.2)" }
    let later = inBackground ? ["c: passed", "b: \(verdict)"] : ["b: \(verdict)", "c: passed"]
    #expect(lines == ["a: not run; this machine lacks wings"] + later)
    #expect(result.code == (verdict.hasPrefix("FAILED") ? 1 : 0))
  }

  @Test("a part that is named does its background work before the next one")
  func named() throws {
    let result = try run("b c", work: "false", inBackground: true)
    #expect(result.output.matches(of: /\nran:(\w)/).map { String($0.1) } == ["b", "c"])
    #expect(result.code == 1)
  }

  @Test("the run ends with the last lines of each part that failed", arguments: [false, true])
  func repeatsCauses(inBackground: Bool) throws {
    let result = try run("--all", work: "seq 100; echo the cause >&2; false", inBackground: inBackground)
    #expect(result.output.hasSuffix("  b: 100\n  b: the cause\nFAILED. To repeat: .ci/run b\n"))
    #expect(!result.output.contains("  b: 1\n") && !result.output.contains("  c: "))
  }

  @Test("background work runs in order beside later parts, which can wait for it")
  func overlaps() throws {
    let result = try bash(
      """
      source .ci/runner
      part a default first; part b default second; part c default third
      part_a() { mkfifo "$scratch/pipe"; }
      background_a() { timeout 120 cat "$scratch/pipe" >"$scratch/a"; }
      part_b() { true; }
      background_b() { cp "$scratch/a" "$scratch/b"; }
      part_c() { timeout 120 tee "$scratch/pipe" <<<word; await_background; grep word "$scratch/b"; }
      run_parts
      """)
    #expect(result.code == 0, "\(result.output)")
  }

  @Test("the real list names every part that is defined, and the essential ones run by default")
  func list() throws {
    let rows = try bash(".ci/run --list").output.split(separator: "\n").map { $0.split(separator: " ") }
    let defined = try bash("cat .ci/run").output.matches(of: /\npart_(\w+)\(\)/).map { $0.1 }
    #expect(rows.map { $0[0] }.sorted() == defined.sorted())
    let inBackground = try bash("cat .ci/run").output.matches(of: /\nbackground_(\w+)\(\)/).map { $0.1 }
    #expect(Set(inBackground).isSubset(of: defined))
    let defaults = Set(rows.filter { $0[1] == "default" }.map { String($0[0]) })
    #expect(defaults.isSuperset(of: ["tests", "lint", "nodes", "models", "regressions", "dependent"]))
  }
}
