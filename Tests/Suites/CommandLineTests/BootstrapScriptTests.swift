import Foundation
import TestSupport
import Testing

/// `.ci/bootstrap` on a machine with a toolchain and nothing else: no apt-get, pkg-config or Python.
@Suite(.takesTurns) struct BootstrapScriptTests {
  @Test(arguments: [
    "", "lacks=map", "version='Swift 7'", "rm bin/clang",
    "lacks=sodium.h PKG_CONFIG_PATH=/none:$PWD; touch libsodium.pc",
  ])
  func aMachineThatCouldBuildIsNotStopped(machine: String) async throws {
    let run = try await bootstrap(on: machine)
    #expect(run.code == 0 && run.errors.isEmpty, "\(run)")
  }

  @Test(arguments: [
    ("lacks=sodium.h", "libsodium-dev"), ("lacks=zip.h", "libzip-dev"), ("lacks=map purpose=laboratory", "g++"),
    ("purpose=tests", "python3 openssl curl"),
    ("version='Swift version 6.1.2'", "too old"), ("rm bin/swift", "no Swift toolchain"),
  ])
  func whatIsMissingIsNamed(machine: String, words: String) async throws {
    let run = try await bootstrap(on: machine)
    #expect(run.code == 2 && run.errors.contains(words), "\(run)")
  }

  private func bootstrap(on machine: String) async throws -> CommandOutcome {
    let folder = try TemporaryDirectory()
    defer { withExtendedLifetime(folder) {} }
    let script = #"""
      set -ae
      cd "$1" && mkdir bin && ln -s "$(command -v head)" bin
      printf '#!/bin/bash\n%s\n' 'echo "$version"' >bin/swift
      printf '#!/bin/bash\n%s\n' 'read -r line; [[ $line != *"<$lacks>" ]]' >bin/clang
      chmod +x bin/swift bin/clang
      version='Swift version 6.4' lacks= purpose= CC= PKG_CONFIG_PATH=
      \#(machine)
      PATH=$PWD/bin exec /bin/bash "$2" $purpose
      """#
    return try await shell(script, [folder.path, Repository.url(".ci/bootstrap").path])
  }
}
