import Foundation
import TestSupport
import Testing

/// `Scripts/build` in a checkout whose compiler only copies programs.
@Suite struct BuildScriptTests {
  @Test func theLaboratoryIsBuiltAtItsFirstUseAndAfterAChange() async throws {
    let folder = try TemporaryDirectory()
    let script = #"""
      set -e
      mkdir -p "$1/my checkout"/{Scripts,Sources,Benchmarks,Tests/Models/Oracle,bin} && cd "$1/my checkout"
      cp "$2" Scripts/build && cp "$0" bin/rialto && ln -s /bin/true Scripts/bootstrap && touch Package.swift
      cat >bin/swift <<'END'
      #!/bin/bash
      case ${!#} in
        --show-bin-path) echo "$3/bin" ;;
        rialto-lab) [[ ! -e broken ]] && cp /bin/echo bin/rialto-lab && echo "built $RIALTO_TESTS" >&3 ;;
      esac
      END
      chmod +x bin/swift && PATH=$PWD/bin:$PATH && exec 3>&1
      build() { RIALTO_TESTS=$1 Scripts/build >/dev/null; }
      build quick; rialto bench first
      build quick; rialto bench second
      touch -d yesterday bin/rialto-lab broken
      build all; rialto bench stale || echo "exit $?"
      rm broken; rialto bench third
      """#
    let build = Repository.url("Scripts/build").path
    let run = try await shell(script, [folder.path, build])
    #expect(run.output == "built quick\nbench first\nbench second\nexit 2\nbuilt all\nbench third\n", "\(run)")
    withExtendedLifetime(folder) {}
  }
}
