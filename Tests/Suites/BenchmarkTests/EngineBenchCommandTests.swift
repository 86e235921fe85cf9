import Formats
import RialtoClient
import TestSupport
import Testing

@testable import EngineBenchmark
@testable import Experiments
@testable import Laboratory

@Suite("rialto bench engine", .takesTurns)
struct EngineBenchCommandTests {
  @Test("a small run measures every flow, and a reference that differs is a failure")
  func run() throws {
    var report = try BenchCommand.Engine.parse(["--repetitions", "1"]).measure(prelude: 1_000, operations: 3_000)
    #expect(report.failures.isEmpty && report.flows.map(\.name) == FlowShape.allCases.map(\.rawValue))
    for flow in report.flows { #expect(report.lines.contains { $0.hasPrefix(flow.name) }) }
    #expect(report.lines.contains { $0.hasPrefix("all checks passed") && $0.hasSuffix(" yes") })
    #expect(report.lines.allSatisfy { $0.count <= 120 })
    let result = try #require(JSONTree(report.json.text))
    #expect(result["good"].integer == 1 && result["flows"].items.count == 4)
    #expect(result["latency"]["operations"].integer == 3_000)
    report.flows[0].referenceOutcome?.tradedLots += 1
    #expect(report.failures.count == 1 && !report.isGood)
  }

  @Test("arguments that make no sense are refused")
  func arguments() throws {
    let command = try BenchCommand.Engine.parse(["--quick", "--seed", "9"])
    #expect(command.quick && command.seed == 9 && command.runs == 3)
    for wrong in [["--repetitions", "0"], ["--seed", "-1"], ["x"]] {
      #expect(throws: (any Error).self) { try BenchCommand.Engine.parse(wrong) }
    }
  }
}
