import Foundation
import TestSupport
import Testing

/// `Scripts/build` in a checkout with a fake compiler.
@Suite(.takesTurns) struct BuildScriptTests {
  @Test func theScriptsShareOneBuild() async throws {
    let steps = #"""
      cp "$2"/test Scripts && mkdir -p Tests/Fixtures/Golden && touch Tests/Fixtures/Golden/decode.py
      echo "echo 'Test run with 2 tests'" >run
      for ci in '' 1 optimised; do
        build "$ci"; RIALTO_CI=$ci Scripts/build rialto-lab >/dev/null; RIALTO_CI=$ci Scripts/test >/dev/null
        sed -nE 's/^build .*diagnostics (.*) --(product .*|build-tests) (.*)/\1 \3/p' calls | sort -u; rm calls
      done
      """#
    let (plain, strict) = ("-Xswiftc -enable-testing", "-Xswiftc -enable-testing -Xswiftc -warnings-as-errors")
    try await expect(steps, print: ["\(plain) commands,tests", "\(strict) commands,tests", "\(strict) tests"])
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

  /// The compiler lists two tests, and the file `run` stands for them. It appends its own arguments and the manifest's
  /// switch to the file `calls`.
  private func expect(_ steps: String, print lines: [String]) async throws {
    let folder = try TemporaryDirectory()
    let script = #"""
      set -e
      mkdir -p "$1/my checkout"/{Scripts,.ci,bin} && cd "$1/my checkout"
      cp "$2"/build Scripts
      ln -s /bin/true .ci/bootstrap
      cat >bin/swift <<'END'
      #!/bin/bash
      echo "$* $RIALTO_UNOPTIMISED" >>calls
      case ${!#} in
        list) printf 'A/a()\nB/b()\n' ;;
        --skip-build) source ./run ;;
        --show-bin-path) echo "$3/bin" ;;
      esac
      END
      chmod +x bin/swift && PATH=$PWD/bin:$PATH
      build() { RIALTO_CI=$1 Scripts/build >/dev/null; }
      \#(steps)
      """#
    let run = try await shell(script, [folder.path, Repository.url("Scripts").path])
    #expect(run.output == lines.map { $0 + "\n" }.joined(), "\(run)")
    withExtendedLifetime(folder) {}
  }
}
