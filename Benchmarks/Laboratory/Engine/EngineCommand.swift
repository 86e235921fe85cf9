import ArgumentParser
import CommandSupport
import EngineBenchmark
import Experiments
import Primitives

extension BenchCommand {
  struct Engine: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "engine",
      abstract: "Measure the matching engine against a plain C++ book in the same run.",
      discussion: """
        Measures the throughput in four seeded order flows, and the latency of single operations in one of them.

        The engine uses the protocol version of a new cluster, keeps its undo log and tracks changed levels. Times are \
        CPU time of one thread unless stated otherwise. The engine and the C++ reference run alternately, and the \
        figures are medians.

        \(EngineBenchReport.fields.help)

        Examples:
          rialto bench engine
          rialto bench engine --quick --json

        Exit codes: 0 all results are repeatable, and equal to the reference's; 1 a result is not; 2 the benchmark \
        could not run.
        """)

    @OptionGroup var output: BenchOutput
    @Flag(help: "Measure less, and so less precisely.") var quick = false
    @Option(help: "Seed of the flows.") var seed: UInt64 = 1
    @Option(help: "Repetitions of what is timed; without it 5, with --quick 3.") var repetitions: Int?

    var runs: Int { repetitions ?? (quick ? 3 : 5) }

    func validate() throws { try require("--repetitions", repetitions, in: 1...1_000) }

    func run() async throws {
      try await output.report(seed: seed) {
        measure(prelude: quick ? 100_000 : FlowModel.preludeSteps, operations: quick ? 100_000 : 1_000_000)
      }
    }

    /// - Parameter prelude: the operations that fill the book before each flow's measured `operations`.
    func measure(prelude: Int, operations: Int) -> EngineBenchReport {
      func flow(_ shape: FlowShape) -> EngineFlow {
        FlowModel.flow(shape, seed: seed, preludeSteps: prelude, measuredSteps: operations)
      }
      let flows = FlowShape.allCases.map { shape in
        Output.note("flow: \(shape.rawValue), \(operations.grouped) operations, \(runs.counted("time"))")
        return ThroughputReport(measuring: flow(shape), repetitions: runs)
      }
      let latency = LatencyReport(measuring: flow(.normal), repetitions: quick ? 1 : min(3, runs))
      return EngineBenchReport(plan: self, flows: flows, latency: latency)
    }
  }
}
