import TestSupport
import Testing

/// A command fails if it cannot write its result.
@Suite("Lost results", .takesTurns, .endsIfItHangs)
struct LostResultTests {
  private static let message = "error: cannot write stdout: No space left on device\n"

  /// Runs `rialto` with its results going to a full device.
  private static func lost(_ arguments: [String]) async throws -> CommandOutcome {
    try await shell("exec \"$0\" \"$@\" >/dev/full", arguments)
  }

  @Test(
    "help, version and what needs no node",
    arguments: ["--version", "--help", "order place --help", "replay --help"])
  func withoutNode(line: String) async throws {
    let arguments = line.split(separator: " ").map(String.init)
    let whole = try await rialto(arguments)
    let lost = try await Self.lost(arguments)
    #expect(whole.code == 0 && !whole.output.isEmpty)
    #expect(lost.code == 2 && lost.errors.hasSuffix(Self.message), "\(line): \(lost)")
  }

  @Test func ofNodes() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let address = try cluster.address("n1").description
      let lines = [
        "instrument define BTC-USD", "instrument list", "order place buy 1 --price 10 --json",
        "order place buy 1 --price 10", "order show", "book", "book --json", "status --json", "trades", "findings",
        "order cancel-all", "flow random --count 3",
      ]
      for line in lines {
        let run = try await Self.lost(line.split(separator: " ").map(String.init) + ["--to", address])
        #expect(run.code == 2 && run.errors.contains(Self.message), "\(line): \(run)")
        #expect(run.errors.components(separatedBy: "cannot write stdout").count == 2, "said once")
      }
    }
  }
}
