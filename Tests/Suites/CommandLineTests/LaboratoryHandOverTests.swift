import TestSupport
import Testing

/// A copy of `rialto` beside a laboratory that is missing, out of date or right.
@Suite(.takesTurns) struct LaboratoryHandOverTests {
  private static let checkout = "my checkout/.build/release"

  @Test(arguments: [
    ("bin", "", "is missing", "Install the package"), ("bin", "lab 0.1.0", "the version", "Install the package"),
    (checkout, "", "is missing", "Build it in the checkout"),
    (checkout, "lab; touch -d '3 days ago' rialto-lab", "older sources", "Build it in the checkout"),
  ])
  func anUnusableLaboratoryIsRefused(folder: String, steps: String, reason: String, advice: String) async throws {
    let run = try await run("bench engine", in: folder, after: steps)
    #expect(run.code == 2 && run.output.isEmpty, "\(run)")
    #expect(run.errors.contains(reason) && run.errors.contains(advice), "\(run)")
  }

  /// The laboratory is older than `rialto`, but newer than the sources.
  @Test(arguments: ["bench engine --quick", "bench --help", "help simulate", "simulate --seed 7"])
  func theRightLaboratoryGetsTheArguments(line: String) async throws {
    let run = try await run(line, in: Self.checkout, after: "lab; touch -d yesterday rialto-lab")
    #expect(run.code == 0 && run.output == "lab: \(line)\n", "\(run)")
  }

  @Test(arguments: ["bench converge --nodes 3 --entries 5 --json", "bench --help", "help bench converge"])
  func convergeNeedsNoLaboratory(line: String) async throws {
    let run = try await run(line, in: "bin", after: "")
    #expect(run.code == 0 && run.output.contains("converge"), "\(run)")
  }

  @Test func aMisspeltBenchmarkAsksForNoBuild() async throws {
    let run = try await run("bench engin", in: Self.checkout, after: "")
    #expect(run.code == 2 && run.errors.contains("Similar: `rialto bench engine`"), "\(run)")
  }

  /// - Parameter steps: `lab [VERSION]` creates a laboratory that prints its arguments.
  private func run(_ line: String, in folder: String, after steps: String) async throws -> CommandOutcome {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let script = #"""
      set -e
      cd "$1" && mkdir -p "$2" 'my checkout/Sources/CommandLine/rialto'
      touch -d '2 days ago' 'my checkout/Sources/Changed.swift'
      cd "$2" && cp "$0" rialto
      lab() {
        version=${1:-$(./rialto --version)}
        printf '#!/bin/sh\n[ "$1" = --version ] && echo %s || echo "lab: $*"\n' "$version" >rialto-lab
        chmod +x rialto-lab
      }
      \#(steps)
      PATH=/nonexistent ./rialto \#(line)
      """#
    return try await shell(script, [directory.path, folder])
  }
}
