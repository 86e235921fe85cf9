import ArgumentParser
import CommandSupport
import EngineBenchmark
import Experiments
import Glibc

extension BenchCommand {
  /// The parts of `bench engine`.
  enum EnginePart: String, CaseIterable, ExpressibleByArgument {
    case flows
    case latency
    case scale
    case hash
    case instructions
  }

  struct Engine: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "engine",
      abstract: "Measure the matching engine against a plain C++ book in the same run.",
      discussion: """
        Parts, each of which --skip leaves out:
          flows         operations per second in four seeded order flows
          latency       time of single operations
          scale         memory of a resting order; cost of an operation among
                        10,000 to 10,000,000 of them
          hash          the book hash after 1,000 changes among a million orders
          instructions  instructions and memory allocations of an operation,
                        counted by valgrind if it is there

        The engine uses the protocol version of a new cluster, keeps its undo log and tracks changed levels. Times are \
        CPU time of one thread unless stated otherwise. The engine and the C++ reference run alternately, and the \
        figures are medians. A whole run takes one or two minutes and up to 2 GB of memory. --quick takes less of \
        both, uses smaller books and gives rougher figures.

        A workload file has the format of flash1-dev/matching-engine-benchmark.

        Examples:
          rialto bench engine
          rialto bench engine --quick --skip scale --skip hash
          rialto bench engine --workload orders_normal_s23_n1000000.bin --json

        Exit codes: 0 all results are correct (repeatable, equal to the reference's and to the recomputed hash, and \
        without allocations); 1 a result is not; 2 the benchmark could not run.
        """)

    @OptionGroup var output: BenchOutput
    @Flag(help: "Measure less, and so less precisely.") var quick = false
    @Option(help: "Seed of the flows and of the books.") var seed: UInt64 = 1
    @Option(
      name: .customLong("workload"),
      help: ArgumentHelp("Measure the flow of this file too; once for each file.", valueName: "file"))
    var workloads: [String] = []
    @Option(help: "Repetitions of what is timed; without it 5, with --quick 3.") var repetitions: Int?
    @Option(
      name: .customLong("skip"),
      help: ArgumentHelp("Leave a part out (\(partNames)); once for each part.", valueName: "part"))
    var skipped: [EnginePart] = []

    static let partNames = EnginePart.allCases.map(\.rawValue).joined(separator: ", ")

    func validate() throws { try require("--repetitions", repetitions, in: 1...1_000) }

    func run() async throws {
      // Writing to a child that has ended must fail with an error, not a signal.
      signal(SIGPIPE, SIG_IGN)
      var plan = EngineBenchPlan(seed: seed, repetitions: repetitions ?? (quick ? 3 : 5))
      plan.workloads = workloads
      plan.parts = EnginePart.allCases.filter { !skipped.contains($0) }
      if quick { plan.makeQuick() }
      try await output.report(seed: seed, inputs: workloads) { try EngineBenchRun(plan: plan).run() }
    }
  }

  /// The child processes of `bench engine`, which isolate a measurement.
  struct EngineChild: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "engine-child", abstract: "A process of `bench engine`.", shouldDisplay: false,
      subcommands: [Scale.self, Instructions.self])

    /// Runs such a process and ends it, if that is what the arguments ask for: first of all, on the main thread.
    ///
    /// As a command among others it would run while the main thread waits in libdispatch, as it does below any `async`
    /// main: valgrind cannot run that before version 3.20.
    static func runIfAsked() {
      let arguments = CommandLine.arguments.dropFirst()
      guard arguments.starts(with: ["bench", "engine-child"]) else { return }
      main(Array(arguments.dropFirst(2)))
      exit(withError: nil)
    }

    /// Fills a book, and then runs one round for each line on stdin, until stdin is closed.
    struct Scale: ParsableCommand {
      @Option var orders: Int
      @Option var operations: Int
      @Option var rounds: Int
      @Option var seed: UInt64

      func validate() throws {
        guard (1...ScaleMeasurement.ordersMax).contains(orders), (1...100_000_000).contains(operations),
          (1...1_000).contains(rounds)
        else { throw ValidationError("out of range") }
      }

      func run() throws {
        var measurement = ScaleMeasurement(orders: orders, roundOperations: operations, rounds: rounds, seed: seed)
        var scale = EngineBenchReport.Scale(
          orders: orders, residentBytes: measurement.residentBytes, peakBytes: measurement.peakBytes,
          operations: measurement.roundOperations)
        Output.result("ready")
        while readLine() != nil, scale.nanoseconds.count < rounds {
          scale.nanoseconds.append(measurement.round())
          Output.result("ready")
        }
        (scale.restingOrders, scale.bookHash) = (measurement.restingOrders, measurement.bookHash().description)
        try BenchChild.print(result: scale)
      }
    }

    /// Runs a flow for a profiler.
    struct Instructions: ParsableCommand {
      @Option var flow: String
      @Option var prelude: Int
      @Option var operations: Int
      @Option var seed: UInt64

      func validate() throws {
        guard FlowShape(rawValue: flow) != nil, (0...100_000_000).contains(prelude),
          (1...100_000_000).contains(operations)
        else { throw ValidationError("out of range") }
      }

      func run() throws {
        guard let shape = FlowShape(rawValue: flow) else { return }
        let hash = ProfiledRun.run(FlowModel.flow(shape, seed: seed, preludeSteps: prelude, measuredSteps: operations))
        try BenchChild.print(result: hash.description)
      }
    }
  }
}
