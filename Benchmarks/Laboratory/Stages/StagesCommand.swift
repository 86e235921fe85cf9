import ArgumentParser
import CommandSupport
import Experiments
import Pipeline

extension BenchCommand {
  struct Stages: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "stages",
      abstract: "Measure the CPU time of each stage that an order passes through, and its lower bound.",
      discussion: """
        One seeded order flow passes through each stage in isolation, in batches of 1,000. The stages are: decoding a \
        client's request, encoding, hashing, signing, verifying, decoding, ordering, matching, releasing the undo log, \
        storing and sending. Right after each stage, the benchmark measures its lower bound (floor): the least time \
        that the machine needs for the same bytes. Times are CPU time of one thread (for storing: of the process), and \
        are medians of the repetitions. In the JSON, ps means picoseconds per operation.

        The sum counts each stage as often as three nodes run it for one order. It leaves out the event loop, system \
        calls for reading, the client protocol and order history.

        --history adds the cost of an order on one node, in the replica and in the log, at these lengths of history.

        \(CostReport.fields.help)

        Examples:
          rialto bench stages
          rialto bench stages --operations 200000 --history 100000,1000000 --json

        Exit codes: 0 done; 1 two computations of the same result disagree; 2 the benchmark could not run.
        """)

    @Option(help: "Operations of the flow.") var operations = 1_000_000
    @Option(help: "Which operations: paired, as in bench replicate, or random, as flow random makes them.")
    var flow = PipelineFlow.paired
    @Option(help: "Runs of each stage.") var repetitions = 3
    @Option(help: ArgumentHelp("Entries of history at which to measure.", valueName: "n,n…")) var history: String?
    @Option(help: "Seed of the flow.") var seed: UInt64 = 1
    @Option(help: "Directory on the disk to measure. (default: a temporary one)") var dir: String?
    @OptionGroup var output: BenchOutput

    static let historyMax: UInt64 = 1_000_000_000

    func validate() throws {
      try require("--operations", operations, in: 1...100_000_000)
      try require("--repetitions", repetitions, in: 1...100)
      _ = try sizes()
    }

    func sizes() throws -> [UInt64] {
      guard let history else { return [] }
      return try history.split(separator: ",", omittingEmptySubsequences: false).map { text in
        guard let size = UInt64(text), (1...Self.historyMax).contains(size) else {
          throw ValidationError("--history: '\(text)' is no number between 1 and 1,000,000,000.")
        }
        return size
      }
    }

    func run() async throws {
      try await output.report(seed: seed) {
        try await Scratch.using(dir) { path in
          try CostReport(
            measuring: operations, seed: seed, flow: flow, repetitions: repetitions, history: sizes(), directory: path,
            progress: Output.note)
        }
      }
    }
  }
}

extension PipelineFlow: ExpressibleByArgument {}
