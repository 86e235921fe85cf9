import Foundation
import TestSupport
import Testing

/// `Scripts/build` in a checkout whose compiler only copies programs.
@Suite(.takesTurns) struct BuildScriptTests {
  @Test func theLaboratoryIsBuiltAtItsFirstUseAndAfterAChange() async throws {
    let steps = """
      build 1; rialto bench first
      build 1; rialto bench second
      touch -d yesterday bin/rialto-lab broken
      build optimised; rialto bench stale || echo "exit $?"
      rm broken; rialto bench third
      """
    try await expect(
      steps, print: ["rialto-lab 1", "bench first", "bench second", "exit 2", "rialto-lab optimised", "bench third"])
  }

  @Test func convergeBuildsOnlyItsOwnProgramAndOnlyOnce() async throws {
    let steps = """
      build 1; rialto bench converge first
      build 1; rialto bench converge second
      touch -d yesterday bin/rialto-converge broken
      build optimised; rialto bench converge stale || echo "exit $?"
      rm broken; rialto bench converge third
      rialto bench other
      """
    let lines = [
      "rialto-converge 1", "bench converge first", "bench converge second", "exit 2", "rialto-converge optimised",
      "bench converge third", "rialto-lab optimised", "bench other",
    ]
    try await expect(steps, print: lines)
  }

  @Test(arguments: [
    ("echo 'Test run with 1 test in 1 suite'; echo 'Test run with 1 test in 1 suite'", "2 tests passed"),
    (#"echo '➜ Test a() skipped: "why"'; echo 'Test run with 2 tests'"#, "1 tests passed"),
    ("echo '➜ Test a() skipped.'; echo 'Test run with 2 tests'", "exit 1"),
    ("echo 'Test run with 1 test'", "exit 1"), ("echo 'Test run with 2 tests'; exit 1", "exit 1"),
  ])
  func theTestsPassOnlyIfEachRanOrSaidWhyNot(run: String, result: String) async throws {
    let steps = """
      cp "$2"/test Scripts && mkdir -p Tests/Fixtures/Golden && touch Tests/Fixtures/Golden/decode.py
      cat >run <<'END'
      \(run)
      END
      { Scripts/test || echo "exit $?"; } | tail -n 1 | sed 's/ in .*//'
      """
    try await expect(steps, print: [result])
  }

  /// SwiftPM's default is colour in a terminal only, and it compiles every module again when that setting changes.
  @Test func noCallOfSwiftDependsOnWhetherItPrintsToATerminal() async throws {
    let steps = """
      cp "$2"/test Scripts && mkdir -p Tests/Fixtures/Golden && touch Tests/Fixtures/Golden/decode.py
      echo "echo 'Test run with 2 tests'" >run
      build 1; Scripts/test >/dev/null
      cut -d' ' -f1 calls | sort -u
      sed '/ --no-color-diagnostics /d' calls
      """
    try await expect(steps, print: ["build", "test"])
  }

  /// The compiler prints each program of the laboratory that it builds, and those programs print their arguments.
  /// It lists two tests, and the file `run` stands for them. It appends its own arguments to the file `calls`.
  private func expect(_ steps: String, print lines: [String]) async throws {
    let folder = try TemporaryDirectory()
    let script = #"""
      set -e
      mkdir -p "$1/my checkout"/{Scripts,Sources,Benchmarks,Tests/Models/Oracle,bin} && cd "$1/my checkout"
      cp "$2"/build Scripts && cp "$0" bin/rialto
      ln -s /bin/true Scripts/bootstrap && touch Package.swift
      cat >bin/swift <<'END'
      #!/bin/bash
      echo "$*" >>calls
      case ${!#} in
        list) printf 'A/a()\nB/b()\n' ;;
        --skip-build) source ./run ;;
        --show-bin-path) echo "$3/bin" ;;
        rialto-*) [[ ! -e broken ]] && cp /bin/echo "bin/${!#}" && echo "${!#} $RIALTO_CI" >&3 ;;
      esac
      END
      chmod +x bin/swift && PATH=$PWD/bin:$PATH && exec 3>&1
      build() { RIALTO_CI=$1 Scripts/build >/dev/null; }
      \#(steps)
      """#
    let run = try await shell(script, [folder.path, Repository.url("Scripts").path])
    #expect(run.output == lines.map { $0 + "\n" }.joined(), "\(run)")
    withExtendedLifetime(folder) {}
  }
}
