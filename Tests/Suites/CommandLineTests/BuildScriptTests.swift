import Foundation
import TestSupport
import Testing

/// `Scripts/build` in a checkout whose compiler only copies programs.
@Suite(.takesTurns) struct BuildScriptTests {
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

  @Test func filteredTestsUseTheBuildSystemThatBuiltThem() async throws {
    let steps = """
      cp "$2"/test Scripts && mkdir -p Tests/Fixtures/Golden && touch Tests/Fixtures/Golden/decode.py
      RIALTO_TESTS=quick Scripts/test --filter SomeTests
      """
    try await expect(steps, print: ["test SomeTests"])
  }

  @Test func progressCountsTheMissingModulesOfItsProductAndKeepsErrors() async throws {
    let steps = #"""
      mkdir -p host/release/Modules && touch host/release/Modules/Old.swiftmodule
      plan() { printf '"/%s.product/Objects.LinkFileList":\ntool\n%s\n' "$@" >>release.yaml; }
      plan other '"/Other.build/a.swift.o"'
      plan p '"/Old.build/a.swift.o","/A.build/a.swift.o","/A.build/b.swift.o","/B.build/a.swift.o","/C.build/a.c.o"'
      printf 'Building for production...\n[1/3] Compiling C a.c\n[2/4] Compiling A a.swift\nb.swift: error: no' |
        Scripts/progress host/release p | sed -E 's/ [0-9]+:[0-9]+ //'
      """#
    try await expect(steps, print: ["p 1 of 2 modules, compiled A", "b.swift: error: no"])
  }

  /// The compiler prints each program of the laboratory that it builds, and those programs print their arguments.
  /// Its default build system fails, as that of Swift 6.4 does.
  private func expect(_ steps: String, print lines: [String]) async throws {
    let folder = try TemporaryDirectory()
    let script = #"""
      set -e
      mkdir -p "$1/my checkout"/{Scripts,Sources,Benchmarks,Tests/Models/Oracle,bin} && cd "$1/my checkout"
      cp "$2"/{build,progress} Scripts && cp "$0" bin/rialto
      ln -s /bin/true Scripts/bootstrap && ln -s /bin/true bin/swiftc && touch Package.swift
      cat >bin/swift <<'END'
      #!/bin/bash
      [[ $* == *'--build-system native'* ]] || exit 1
      case ${!#} in
        SomeTests) echo "$1 ${!#}" ;;
        --show-bin-path) echo "$3/bin" ;;
        rialto-*) [[ ! -e broken ]] && cp /bin/echo "bin/${!#}" && echo "${!#} $RIALTO_TESTS" >&3 ;;
      esac
      END
      chmod +x bin/swift && PATH=$PWD/bin:$PATH && exec 3>&1
      build() { RIALTO_TESTS=$1 Scripts/build >/dev/null; }
      \#(steps)
      """#
    let run = try await shell(script, [folder.path, Repository.url("Scripts").path])
    #expect(run.output == lines.map { $0 + "\n" }.joined(), "\(run)")
    withExtendedLifetime(folder) {}
  }
}
