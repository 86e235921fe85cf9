import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory

@Suite("rialto bench scale", .takesTurns)
struct ScaleTests {
  @Test("only the victim is dropped, and it returns", arguments: ["crash", "pause"])
  func fault(_ kind: String) async throws {
    let outcome = try await rialto(
      "bench", "scale", "--members", "7", "--rate", "50", "--seconds", "1", "--fault", kind, "--json")
    try #require(outcome.code == 0, "\(outcome)")
    let result = try #require(JSONTree(outcome.output))
    let size = try #require(result["sizes"].items.first)
    // An order is final after a round trip at the earliest.
    #expect(size["final_p50_us"].integer ?? 0 > 800)
    #expect(size["book_hash"].text?.count == 64)
    let fault = try #require(result["faults"].items.first)
    #expect(fault["dropped"].text == fault["victim"].text)
    #expect(fault["view_changes"].integer == 2)
  }

  @Test func framesMayGrowAsTheLogarithm() {
    #expect(ScaleReport.growthFailures([(8, 300), (32, 500), (128, 700)]).isEmpty)
    #expect(ScaleReport.growthFailures([(8, 300), (32, 501), (128, 700)]).count == 1)
  }

  @Test(arguments: [
    ["--members", "129"], ["--rate", "0"], ["--seconds", "600"], ["--delay-us", "1,200001"], ["--seed", "2..1"],
    ["--rate", "1..1000", "--delay-us", "1..1000"],
  ])
  func refuses(_ options: [String]) {
    #expect(throws: (any Error).self) { try BenchCommand.parseAsRoot(["scale"] + options) }
  }
}
