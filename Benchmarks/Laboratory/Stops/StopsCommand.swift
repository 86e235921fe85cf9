import ArgumentParser
import CommandSupport
import EngineBenchmark
import Experiments
import Measuring
import Primitives

extension BenchCommand {
  enum StopsPart: String, CaseIterable, ExpressibleByArgument, Sendable {
    case engine, nodes
  }

  struct Stops: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "stops",
      abstract: "Measure what many stops cost while they wait, and when they trigger.",
      discussion: """
        The part 'engine' times trades while the price rises, in three books: without trailing stops, with a hundredth \
        of --stops, and with all --stops. Half of the stops are sells and half are buys. Each stop has its own extreme \
        (the best price that it has seen) and a random distance, and none is triggered. The price first rises through \
        the extremes of the sells, and then beyond them. Times are CPU time of one thread.

        The part 'nodes' starts three node processes, and places --stops sell stops of --accounts accounts in a \
        funded instrument. One order then triggers them all, and they trade. Meanwhile another client sends \
        \(CascadeRun.rate) orders a second to all nodes, in another instrument.

        \(StopsReport.fields.help)

        Examples:
          rialto bench stops
          rialto bench stops --skip engine --stops 20000 --trailing 100 --json

        Exit codes: 0 done; 1 a writer was dropped, the view changed, a result is wrong, or the run was interrupted; 2 \
        the benchmark could not run.
        """)

    @Option(help: "Stops that wait.") var stops = 100_000
    @Option(help: "Engine: trades in each of the two stretches.") var trades = 100_000
    @Option(help: "Engine: runs of each measurement.") var repetitions = 3
    @Option(help: "Nodes: accounts that share the stops.") var accounts = 1_000
    @Option(help: ArgumentHelp("Nodes: the share of the stops that trail.", valueName: "percent")) var trailing = 50
    @Option(help: ArgumentHelp("Leave a part out.", valueName: "part")) var skip: StopsPart?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Option(help: .program) var program: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--stops", stops, in: 100...min(1_000_000, TrailingMeasurement.stopsMax))
      try require("--trades", trades, in: 1...TrailingMeasurement.tradesMax)
      try require("--repetitions", repetitions, in: 1...100)
      try require("--accounts", accounts, in: 1...CascadeRun.accountsMax)
      try require("--trailing", trailing, in: 0...100)
      try require(program: program, "--program")
    }

    func review(_ options: inout OptionReview) {
      options.ignores("trades", "repetitions", if: skip == .engine, "with --skip engine")
      options.ignores("accounts", "trailing", "dir", "program", if: skip == .nodes, "with --skip nodes")
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        var report = StopsReport()
        if skip != .engine { report.books = measureEngine(progress: Output.note) }
        guard skip != .nodes else { return report }
        let run = CascadeRun(stops: stops, accounts: min(accounts, stops), trailingPercent: trailing, seed: seed)
        report.cascade = try await Experiment(seed: seed, directory: dir, program: program).run(run.measure)
        return report
      }
    }

    func measureEngine(progress: (String) -> Void) -> [TrailingReport] {
      [0, stops / 100, stops].map { count in
        progress("trades beside \(count.counted("trailing stop"))")
        return TrailingMeasurement.measure(stops: count, trades: trades, repetitions: repetitions, seed: seed)
      }
    }
  }
}
