import Foundation
import Primitives
import TestSupport
import Testing

@testable import Pipeline

/// A benchmark that is not run rots: here it runs small, and what it computes is checked.
@Suite("Pipeline benchmark", .takesTurns)
struct PipelineTests {
  static let operations = 5_000

  private static func measure(
    _ operations: Int = operations, seed: UInt64, flow: PipelineFlow = .random
  ) throws -> CostReport {
    let scratch = try TemporaryDirectory()
    defer { withExtendedLifetime(scratch) {} }
    return try CostReport(measuring: operations, seed: seed, flow: flow, repetitions: 1, directory: scratch.path)
  }

  @Test("the rollback, the book hash and the step that keeps final entries are measured")
  func stages() throws {
    let report = try Self.measure(seed: 1)
    #expect(report.rollbackPicoseconds > 0 && report.hashingPicoseconds > 0 && report.keptStepPicoseconds > 0)
  }

  @Test("one seed gives one result, another seed another")
  func seeds() throws {
    let first = try Self.measure(seed: 7)
    let again = try Self.measure(seed: 7)
    let other = try Self.measure(seed: 8)
    #expect(first.bookHash == again.bookHash)
    #expect(first.chainHash == again.chainHash)
    #expect(first.fills == again.fills && first.restingOrders == again.restingOrders && first.bytes == again.bytes)
    #expect(first.bookHash != other.bookHash)
    #expect(first.bookHash != Hash256.zero && first.fills > 0 && first.restingOrders > 0)
  }

  @Test("sizes that do not fill a batch work", arguments: [1, 999, 1_000, 1_001])
  func oddSizes(operations: Int) throws {
    let report = try Self.measure(operations, seed: 1)
    #expect(report.batches == 1 + (operations + 999) / 1_000)
  }

  @Test(
    "every stage and its floor is measured, as often as it is asked for, and histories as long as asked for",
    .needsOptimisedCode,
    arguments: PipelineFlow.allCases)
  func costs(flow: PipelineFlow) throws {
    let scratch = try TemporaryDirectory()
    let directory = scratch.path
    let report = try CostReport(
      measuring: Self.operations, seed: 7, flow: flow, repetitions: 2, history: [10_000, 3_000], directory: directory)
    #expect(report.figures.map(\.stage) == CostStage.allCases)
    for figure in report.figures {
      #expect(figure.nanoseconds.count == 2 && figure.floorNanoseconds.count == 2)
      #expect(report.floorPicoseconds(figure.stage) > 0, "\(figure.stage)")
      if figure.stage != .order { #expect(report.picoseconds(figure.stage) > 0, "\(figure.stage)") }
    }
    #expect(report.history.map { $0.entries >= 3_000 } == [true, true])
    #expect(report.history[0].entries < 6_000 && report.history[1].entries >= 10_000)
    #expect(report.history.allSatisfy { $0.corePicoseconds > 0 && $0.storePicoseconds > 0 && $0.residentBytes > 0 })
    let core = try Self.measure(seed: 7, flow: flow)
    #expect(report.bookHash == core.bookHash && report.chainHash == core.chainHash)
    #expect(report.logEntries > UInt64(Self.operations) && report.stepPicoseconds > 0)
    #expect(report.bytes == core.bytes && report.batches == core.batches && report.journalRecords > Self.operations)
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory).isEmpty, "nothing is left behind")
  }

  @Test("a directory that cannot be written is an error that names it")
  func noDirectory() {
    #expect {
      _ = try CostReport(measuring: 10, seed: 1, flow: .paired, repetitions: 1, directory: "/proc/nowhere")
    } throws: { error in
      "\(error)".contains("/proc/nowhere")
    }
  }
}
