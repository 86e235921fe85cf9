import ArgumentParser
import Commands
import EngineBenchmark
import Foundation

extension BenchCommand {
  struct All: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "all",
      abstract: "Run all benchmarks, one after the other, and write a report with pictures.",
      discussion: """
        Each benchmark is a command that can be typed by itself; it is printed before it runs, and stands in the \
        report with its workload, its result hash and the machine's load just before it. The report is README.md in \
        the directory, in Markdown, with SVG pictures and results.json beside it: what every command printed. With \
        --only, new results replace those in the report that is there, and the rest of it stays.

        A benchmark that fails, or takes too long, is a line of the report with its error; the others go on. Peers \
        come from Scripts/peers; those that are not there are left out, and named.

        A whole run takes a quarter of an hour, --quick about three minutes and gives rougher figures. Let the machine \
        do nothing else. --from writes the report again from the results.json of an earlier run, and runs nothing; \
        pictures that commands drew themselves are taken from beside it.

        Fields of --json:
          good, seed, quick, command, machine, report
          later_commands        of runs with --only that measured parts of it again
          steps                 each: name, command, began (UTC), exit_code, seconds,
                                load_hundredths, error, result (what the command
                                printed; null if it printed nothing)

        Examples:
          rialto bench all --quick --out /tmp/report
          rialto bench all --out Report
          rialto bench all --only real --only join --out Report
          rialto bench all --from Report/results.json --out Report

        Exit codes: 0 all that ran were good (with --from: all of the report); 1 one was not, or failed; 2 the report \
        could not be written.
        """)

    @Flag(help: "Measure less, and so less precisely.") var quick = false
    @Option(help: "Directory for the report; made if it is not there.") var out = "rialto-report"
    @Option(help: "Seed of everything that is drawn.") var seed: UInt64 = 1
    @Option(name: .customLong("only"), help: ArgumentHelp("Only this benchmark; once for each.", valueName: "name"))
    var only: [String] = []
    @Option(help: "Where Scripts/peers has put the programs. (default: rialto-peers in the user's cache directory)")
    var peers: String?
    @Option(help: ArgumentHelp("Write the report from these results; run nothing.", valueName: "file"))
    var from: String?
    @Flag(help: "Print the results as one JSON object on one line.") var json = false

    func validate() throws {
      guard !out.isEmpty else { throw ValidationError("--out must name a directory.") }
      let names = BenchStep.plan(isQuick: quick, seed: seed, peers: []).map(\.name)
      for name in only where !names.contains(name) {
        throw ValidationError("--only: '\(name)' is none of \(names.joined(separator: ", ")).")
      }
      guard from == nil || only.isEmpty && !quick && peers == nil && seed == 1 else {
        throw ValidationError("--from runs nothing: leave out --quick, --seed, --only and --peers.")
      }
    }

    func run() async throws {
      try await explaining {
        do {
          try FileManager.default.createDirectory(atPath: out, withIntermediateDirectories: true)
        } catch {
          throw CommandError("\(out) cannot be made", advice: "Give --out a directory that may be written.")
        }
        // Fails here rather than after the work.
        let readme = try AtomicFile(out + "/README.md")
        let measured: AllReport
        var report: AllReport
        if let from {
          measured = try AllReport(file: from)
          report = measured
        } else {
          let new = AllReport(machine: .here(), command: commandLine, seed: seed, isQuick: quick, steps: [])
          let old = try existing(fitFor: new)
          measured = await measure(new)
          report = old ?? measured
          if old != nil { report.take(measured) }
        }
        try bringPictures(&report)
        for file in report.files() where file.name != "README.md" { try write(Array(file.text.utf8), file.name) }
        try readme.write(Array(report.readme.utf8))
        try readme.commit()
        if json { Output.result(report.json(path: out + "/README.md").text) } else { Output.result(out + "/README.md") }
        for step in measured.steps { if let error = step.error { Output.errorLine("\(step.name): \(error)") } }
        if !measured.steps.allSatisfy(\.isGood) { throw ExitCode.notGood }
      }
    }

    private func write(_ bytes: [UInt8], _ name: String) throws {
      let file = try AtomicFile(out + "/" + name)
      try file.write(bytes)
      try file.commit()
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
        try write(bytes, name)
        report.pictures.insert(name)
      }
    }

    /// - Parameter report: without steps.
    private func measure(_ report: AllReport) async -> AllReport {
      let programs = PeerSystemNames.present(peers)
      let all = BenchStep.plan(isQuick: quick, seed: seed, peers: programs)
      let chosen = all.filter { only.isEmpty || only.contains($0.name) }
      var report = report
      if !report.machine.isOptimised { Output.note("this is a debug build: its figures say nothing") }
      let runner = BenchStepRunner(directory: out, peers: peers)
      let signals = StopSignals { _ in runner.interrupt() }
      for (number, step) in chosen.enumerated() {
        Output.note("[\(number + 1) of \(chosen.count)] \(step.command)")
        let result = await runner.run(step)
        Output.note(
          "  \(result.seconds) s, load before it \(result.loadText)" + (result.error.map { ": \($0)" } ?? ""))
        report.steps.append(result)
      }
      signals.cancel()
      return report
    }

    /// As it can be typed anywhere: without the directory of this run.
    private var commandLine: String {
      var words = ["rialto", "bench", "all"]
      if quick { words.append("--quick") }
      if seed != 1 { words += ["--seed", "\(seed)"] }
      for name in only { words += ["--only", name] }
      return words.joined(separator: " ")
    }
  }
}

/// One command of `bench all`.
struct BenchStep: Hashable, Sendable {
  var name: String
  /// After `rialto`; files are relative to the report.
  var arguments: [String]
  /// It is ended after so long.
  var secondsMax: Int

  var command: String { "rialto " + arguments.joined(separator: " ") }

  /// - Parameter peers: systems that are there to be measured beside Rialto.
  static func plan(isQuick: Bool, seed: UInt64, peers: Set<String>) -> [BenchStep] {
    let longest = isQuick ? 300 : 900
    var steps: [BenchStep] = []
    func add(
      _ name: String, _ words: String, quick: String? = nil, onlyFull: Bool = false, of command: String = "bench"
    ) {
      if isQuick, onlyFull { return }
      let chosen = isQuick ? quick ?? words : words
      let arguments = [command] + chosen.split(separator: " ").map(String.init) + ["--seed", "\(seed)", "--json"]
      steps.append(BenchStep(name: name, arguments: arguments, secondsMax: longest))
    }
    // First, while the disk has nothing to do yet.
    let skipped = ["nats", "etcd"].filter { !peers.contains($0) }.map { " --skip \($0)" }.joined()
    add("latency", "latency --orders 2000" + skipped, quick: "latency --orders 200 --warm-up 100" + skipped)
    add("cluster", "run --nodes 3 --seconds 20", quick: "run --nodes 3 --seconds 3", of: "cluster")
    add("cluster-no-http", "run --nodes 3 --seconds 20 --no-http", onlyFull: true, of: "cluster")
    let beside = ["nats", "nats-synced", "redis", "etcd"].filter(peers.contains).map { " --peer \($0)" }.joined()
    add(
      "replicate", "replicate --nodes 3 --seconds 15 --no-drain" + beside,
      quick: "replicate --nodes 3 --seconds 3 --warm-up 1 --no-drain" + beside)
    add("reads", "replicate --nodes 3 --seconds 5 --reads 100 --no-drain", onlyFull: true)
    add("five", "replicate --nodes 5 --seconds 5 --no-drain", onlyFull: true)
    add("ten", "replicate --nodes 10 --seconds 5 --no-drain", onlyFull: true)
    add("audit", "replicate --nodes 3 --seconds 2 --warm-up 1 --no-latency", onlyFull: true)
    add("secure", "replicate --nodes 3 --seconds 5 --no-drain --no-latency --secure", onlyFull: true)
    let withoutNginx = peers.contains("nginx") ? "" : " --skip nginx"
    add(
      "http", "http --seconds 4 --rounds 2" + withoutNginx,
      quick: "http --seconds 1 --warm-up 1 --orders 200 --skip followers" + withoutNginx)
    add(
      "stages", "stages --history 100000,300000,1000000,3000000,10000000",
      quick: "stages --operations 200000 --repetitions 1 --history 100000,300000,1000000")
    add("engine", "engine", quick: "engine --quick --skip instructions --skip hash")
    add("spread", "converge --nodes 25,100,1000 --check --svg spread.svg")
    add("loss", "converge --nodes 100 --loss 0,1,5,20 --svg loss.svg")
    add("loss-by-size", "converge --nodes 25,1000 --loss 0,20", onlyFull: true)
    add("partition", "converge --nodes 50 --partition-start 1s --partition-length 1s --svg partition.svg")
    add("sizes", "converge --nodes 3..1000", quick: "converge --nodes 3..200 --entries 100")
    add("fanout", "converge --nodes 100 --fanout 1,2,3,4,6,8")
    add("latencies", "converge --nodes 100 --latency 1,5,10,20,33,50,100")
    add("rates", "converge --nodes 100 --rate 1,10,100,1000")
    add("topology", "converge --nodes 49 --topology full,random-4,grid,tree-3,ring")
    add("repair", "converge --nodes 3 --entries 10 --repair")
    add(
      "real", "converge --real --nodes 25 --svg real.svg",
      quick: "converge --real --nodes 25 --entries 50 --svg real.svg")
    add("detect", "detect --nodes 25 --rounds 3", quick: "detect --nodes 5 --rounds 1")
    add(
      "join", "join --entries 100000 --skip storm",
      quick: "join --entries 1000 --rounds 1 --skip storm --skip lease --skip decided")
    add("join-short", "join --entries 1000 --skip storm --skip lease --skip decided", onlyFull: true)
    add(
      "diff", "diff --entries 100000 --runs 10 --scale 10000,30000,100000,300000,1000000",
      quick: "diff --entries 20000 --runs 2 --scale 10000,30000,100000")
    return steps
  }
}

/// What came of one command.
struct BenchStepResult: Sendable {
  var name: String
  var command: String
  /// ISO 8601, UTC; nil if it never began, or nobody took note.
  var began: String?
  /// nil if it did not end by itself.
  var exitCode: Int?
  var seconds: Int
  /// Of one minute, just before it, in hundredths.
  var loadHundredths: Int
  /// Why it is not good, in one line; nil if it is.
  var error: String?
  /// The last line that it printed; empty if there is none.
  var output: String

  var isGood: Bool { error == nil }
  /// Then it says nothing about what it was to measure.
  var isInterrupted: Bool { error?.hasSuffix(BenchStepRunner.interrupted) == true }

  /// The picture that the command drew itself, beside the report; nil if it draws none.
  var picture: String? {
    let words = command.split(separator: " ")
    guard let option = words.firstIndex(of: "--svg"), option + 1 < words.count else { return nil }
    let name = words[option + 1]
    return name.contains("/") ? nil : String(name)
  }

  var loadText: String { Self.hundredths(loadHundredths) }

  static func hundredths(_ value: Int) -> String {
    "\(value / 100)." + (value % 100 < 10 ? "0" : "") + "\(value % 100)"
  }
}
