import ArgumentParser
import CommandSupport
import Experiments
import Formats
import Foundation

extension BenchCommand {
  struct All: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "all",
      abstract: "Run all benchmarks, one after the other, and write a report with charts.",
      discussion: """
        Each benchmark is a command that you can also run alone. The command is printed before it runs. The report \
        shows it with its workload. The output directory gets the report in README.md with SVG charts, and the output \
        of every command in results.json. With --only, new results replace those of the existing report, \
        and the rest stays.

        If a benchmark fails or times out, the report shows its error and the other benchmarks continue. results.json \
        is saved after each benchmark. Scripts/peers downloads the other systems (peers); missing peers are left out.

        The report begins with tables of throughput and latency. They show the medians of --rounds, in which this \
        binary, the binary of --before and the peers run alternately. Commands show the path of the earlier binary as \
        BEFORE. For --only, the parts of these tables are:
          market   the random market at peak throughput, plain and funded
          job      `rialto cluster run`, at peak and at sustained throughput
          steady   the market at 200, 3,000 and 30,000 orders per second
          distance the market with 1 and 20 ms between nodes
          signed   signed orders over HTTP
          tables   the highest rate at which order history lags by at most 1 s
          kept     the same for five minutes; needs some ten GB of disk, and
                   runs only with --only
          long     ten minutes at one rate: order history's lag, and memory;
                   needs some ten GB of disk, and runs only with --long or --only

        A whole run takes most of an hour, and some ten GB of disk. --quick takes minutes, and gives rougher figures. \
        Keep the machine otherwise idle. --from runs nothing, and rewrites the report from the results.json of an \
        earlier run. It also copies the charts that individual commands drew (--svg) from that file's directory.

        Fields of --json:
          good, seed, quick, command, machine, report
          later_commands        of runs with --only that measured parts of it again
          steps                 each: name, command, began (UTC), exit_code, seconds,
                                load_hundredths, error, version, result (what the
                                command printed; null if it printed nothing)

        Examples:
          rialto bench all --quick --out /tmp/report
          rialto bench all --out Report
          rialto bench all --before old/rialto --long 100000 --out Report
          rialto bench all --only real --only join --out Report
          rialto bench all --from Report/results.json --out Report

        Exit codes: 0 every benchmark that ran passed (with --from: every benchmark of the report); 1 a benchmark \
        failed; 2 the report could not be written.
        """)

    @Flag(help: "Measure less, and so less precisely.") var quick = false
    @Option(help: "Directory for the report; created if necessary.") var out = "rialto-report"
    @Option(help: "Seed of all random choices.") var seed: UInt64 = 1
    @Option(name: .customLong("only"), help: ArgumentHelp("Only this benchmark; once for each.", valueName: "name"))
    var only: [String] = []
    @Option(help: ArgumentHelp("An earlier rialto, measured alternately with this one.", valueName: "path"))
    var before: String?
    @Option(help: "Rounds for the throughput and latency tables. (default: 3; with --quick 1)") var rounds: Int?
    @Option(help: ArgumentHelp("End with ten minutes at this many orders per second.", valueName: "rate")) var long:
      Int?
    @Option(help: .peers) var peers: String?
    @Option(help: ArgumentHelp("Write the report from these results; run nothing.", valueName: "file"))
    var from: String?
    @Flag(help: "Print the results as one JSON object on one line.") var json = false

    func validate() throws {
      guard !out.isEmpty else { throw ValidationError("--out must name a directory.") }
      try require("--rounds", rounds, in: 1...ComparisonPlan.roundsMax)
      try require("--long", long, in: 1...100_000_000)
      try require(program: before, "--before")
      var names: [String] = []
      for step in plan(peers: []) where !names.contains(step.group) { names.append(step.group) }
      for name in only where !names.contains(name) {
        throw ValidationError("--only: '\(name)' is not one of \(names.joined(separator: ", ")).")
      }
      guard from == nil || only.isEmpty && !quick && peers == nil && seed == 1 && before == nil && rounds ?? long == nil
      else {
        throw ValidationError("--from runs nothing: give it only --out and --json.")
      }
    }

    func plan(peers: Set<String>) -> [BenchStep] {
      var comparison = ComparisonPlan(hasBefore: before != nil, longRate: long, hasKept: only.contains("kept"))
      comparison.rounds = rounds ?? (quick ? 1 : comparison.rounds)
      if only.contains("long") { comparison.longRate = long ?? ComparisonPlan.historyRate }
      return BenchStep.plan(isQuick: quick, seed: seed, peers: peers, comparison: comparison)
    }

    func review(_ options: inout OptionReview) {
      guard !only.isEmpty else { return }
      options.ignores("long", if: !only.contains("long"), "unless --only names long")
      let compares = only.contains(where: ComparisonPlan.groups.contains)
      options.ignores(
        "before", "rounds", if: !compares, "unless --only names a part of the throughput and latency tables")
    }

    func run() async throws {
      do {
        try FileManager.default.createDirectory(atPath: out, withIntermediateDirectories: true)
      } catch {
        throw CommandError("\(out) cannot be created", advice: "Give --out a writable directory.")
      }
      // Fails here rather than after the work.
      let readme = try OutputFile(out + "/README.md")
      let measured: AllReport
      var report: AllReport
      if let from {
        measured = try AllReport(file: from)
        report = measured
      } else {
        let new = AllReport(machine: .here(), command: commandLine, seed: seed, isQuick: quick, steps: [])
        let old = try existing(fitFor: new)
        func merged(_ measured: AllReport) -> AllReport {
          guard var report = old else { return measured }
          report.merge(measured)
          return report
        }
        // If this fails, so does the writing at the end, which reports it.
        measured = await measure(new) { try? OutputFile(out + "/results.json").commit(merged($0).resultsText) }
        report = merged(measured)
      }
      try bringPictures(&report)
      for file in report.files() {
        try (file.name == "README.md" ? readme : OutputFile(out + "/" + file.name)).commit(file.text)
      }
      if json { Output.result(report.json(path: out + "/README.md").text) } else { Output.result(out + "/README.md") }
      for step in measured.steps { if let error = step.error { Output.errorLine("\(step.name): \(error)") } }
      if !measured.steps.allSatisfy(\.isGood) { throw ExitCode.notGood }
    }

    /// The report that is there, if this run is to measure parts of it again.
    private func existing(fitFor new: AllReport) throws -> AllReport? {
      let path = out + "/results.json"
      guard !only.isEmpty, FileManager.default.fileExists(atPath: path) else { return nil }
      let old = try AllReport(file: path)
      guard old.isComparable(with: new) else {
        throw CommandError(
          "\(out) has a report of another machine, kernel or build, of another --seed, or differs in --quick",
          advice: "Name another --out, or leave out --only.")
      }
      return old
    }

    /// Commands drew theirs beside the results; those that are not there are not linked.
    private func bringPictures(_ report: inout AllReport) throws {
      let source = from.map { URL(fileURLWithPath: $0).deletingLastPathComponent().path } ?? out
      for name in report.steps.compactMap(\.picture) {
        guard let bytes = try? Files.read(source + "/" + name) else { continue }
        try OutputFile(out + "/" + name).commit(String(decoding: bytes, as: UTF8.self))
        report.pictures.insert(name)
      }
    }

    /// - Parameters:
    ///   - report: without steps.
    ///   - save: gets the report after each step.
    private func measure(_ report: AllReport, save: (AllReport) -> Void) async -> AllReport {
      let chosen = plan(peers: PeerKind.installed(in: peers)).filter { only.isEmpty || only.contains($0.group) }
      var report = report
      let runner = BenchStepRunner(directory: out, peers: peers, before: before)
      let signals = StopSignals { _ in runner.interrupt() }
      for (number, step) in chosen.enumerated() {
        Output.note("[\(number + 1) of \(chosen.count)] \(step.command)")
        let result = await runner.run(step)
        Output.note(
          "  \(result.seconds) s, load before it \(result.loadText)" + (result.error.map { ": \($0)" } ?? ""))
        report.steps.append(result)
        save(report)
      }
      signals.cancel()
      return report
    }

    /// As it can be typed anywhere: without the directory of this run.
    private var commandLine: String {
      var words = ["rialto", "bench", "all"]
      if quick { words.append("--quick") }
      if seed != 1 { words += ["--seed", "\(seed)"] }
      if before != nil { words += ["--before", BenchStep.beforeWord] }
      if let rounds { words += ["--rounds", "\(rounds)"] }
      if let long { words += ["--long", "\(long)"] }
      for name in only { words += ["--only", name] }
      return words.joined(separator: " ")
    }
  }
}
