import Foundation
import TestSupport
import Testing

/// `Scripts/build` in a checkout whose compiler only copies programs.
@Suite struct BuildScriptTests {
  @Test func theLaboratoryIsBuiltAtItsFirstUseAndAfterAChange() async throws {
    let steps = """
      build quick; rialto bench first
      build quick; rialto bench second
      touch -d yesterday bin/rialto-lab broken
      build all; rialto bench stale || echo "exit $?"
      rm broken; rialto bench third
      """
    try await expect(
      steps, print: ["rialto-lab quick", "bench first", "bench second", "exit 2", "rialto-lab all", "bench third"])
  }

  @Test func convergeBuildsOnlyItsOwnProgramAndOnlyOnce() async throws {
    let steps = """
      build quick; rialto bench converge first
      build quick; rialto bench converge second
      touch -d yesterday bin/rialto-converge broken
      build all; rialto bench converge stale || echo "exit $?"
      rm broken; rialto bench converge third
      rialto bench other
      """
    let lines = [
      "rialto-converge quick", "bench converge first", "bench converge second", "exit 2", "rialto-converge all",
      "bench converge third", "rialto-lab all", "bench other",
    ]
    try await expect(steps, print: lines)
  }

  /// The compiler prints each program of the laboratory that it builds, and those programs print their arguments.
  private func expect(_ steps: String, print lines: [String]) async throws {
    let folder = try TemporaryDirectory()
    let script = #"""
      set -e
      mkdir -p "$1/my checkout"/{Scripts,Sources,Benchmarks,Tests/Models/Oracle,bin} && cd "$1/my checkout"
      cp "$2" Scripts/build && cp "$0" bin/rialto && ln -s /bin/true Scripts/bootstrap && touch Package.swift
      cat >bin/swift <<'END'
      #!/bin/bash
      case ${!#} in
        --show-bin-path) echo "$3/bin" ;;
        rialto-*) [[ ! -e broken ]] && cp /bin/echo "bin/${!#}" && echo "${!#} $RIALTO_TESTS" >&3 ;;
      esac
      END
      chmod +x bin/swift && PATH=$PWD/bin:$PATH && exec 3>&1
      build() { RIALTO_TESTS=$1 Scripts/build >/dev/null; }
      \#(steps)
      """#
    let build = Repository.url("Scripts/build").path
    let run = try await shell(script, [folder.path, build])
    #expect(run.output == lines.map { $0 + "\n" }.joined(), "\(run)")
    withExtendedLifetime(folder) {}
  }
}
