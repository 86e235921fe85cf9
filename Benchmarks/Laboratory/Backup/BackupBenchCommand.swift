import ArgumentParser
import CommandSupport
import Experiments
import Histories
import Load
import Measuring
import Primitives
import RialtoClient
import Server

extension BenchCommand {
  struct Backups: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "backup",
      abstract: "Measure what a backup costs a trading cluster, and how backups grow with history.",
      discussion: """
        Starts three node processes and sends --rate orders per second through all of them. After --seconds, periods \
        without a backup alternate with backups of one node. A backup's period lasts from its first byte to its last.

        The benchmark then backs up, verifies and restores two stored histories, of a tenth of --entries and of all \
        --entries. Each step runs the real command. Memory is that command's peak resident memory.

        Goals: a backup lowers the throughput and raises the median latency by at most 20 %. Ten times the history \
        takes at most twelve times as long, and at most 20 % more memory. A missed goal is a failure only with \
        --strict.

        \(BackupBenchReport.fields.help)

        Examples:
          rialto bench backup
          rialto bench backup --rate 2000 --entries 200000 --json

        Exit codes: 0 done; 1 an order got no final response, or the nodes disagree at the end; 2 the benchmark could \
        not run.
        """)

    @Option(help: "Orders per second.") var rate = 10_000
    @Option(help: "How long orders flow before the first backup.") var seconds = 20
    @Option(help: "Backups under load.") var rounds = 3
    @Option(help: "Entries of the larger history.") var entries = 5_000_000
    @Option(help: "Seed of the orders and histories.") var seed: UInt64 = 1
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--rate", rate, in: 1...20_000)
      try require("--seconds", seconds, in: 1...400_000 / rate)
      try require("--rounds", rounds, in: 1...5)
      try require("--entries", entries, in: 5_000...50_000_000)
    }

    func run() async throws { try await output.report(seed: seed, isStrict: strict) { try await measure() } }

    func measure() async throws -> BackupBenchReport {
      var report = try await Experiment(seed: seed).run(underLoad)
      for count in [entries / 10, entries] {
        let size = try await Experiment.cleaningUp {
          try await Scratch.using { try await measureHistory(of: count, in: $0) }
        }
        report.sizes.append(size)
      }
      return report
    }

    // MARK: Under load

    private func underLoad(_ cluster: BenchCluster) async throws -> BackupBenchReport {
      try await cluster.waitForMembers()
      var (without, during): ([Range<UInt64>], [Range<UInt64>]) = ([], [])
      let load = try await cluster.trade(rate, through: cluster.names, seed: seed) { _ in
        Output.note("sending \(rate.grouped) orders a second")
        try await Task.sleep(for: .seconds(seconds))
        for round in 1...rounds {
          Output.note("backup \(round) of \(rounds)")
          without.append(
            try await Timing.period { try await Task.sleep(for: .milliseconds(min(3_000, 500 * seconds))) })
          during.append(try await backUp(cluster))
        }
      }
      let times = load.times
      var report = BackupBenchReport(
        rate: rate, without: .init("no backup", times, without), during: .init("during a backup", times, during))
      let unanswered = times.unanswered(in: 0..<UInt64.max)
      if unanswered > 0 { report.failures.append("\(unanswered.counted("order")) got no final answer") }
      report.failures += try await cluster.disagreement()
      report.historyBehind = cluster.historyBehind
      return report
    }

    /// - Returns: the time in which the node sent it.
    private func backUp(_ cluster: BenchCluster) async throws -> Range<UInt64> {
      let file = cluster.nodes.directory.path + "/backup"
      let run = try await TimedCommand(["backup", file, "--force", "--json", "--to", "\(cluster.address("n1"))"])
      let end = Timing.wallMicroseconds()
      return min(try run.number("taken_ms") * 1_000, end - 1)..<end
    }

    // MARK: Sizes

    private func measureHistory(of count: Int, in scratch: String) async throws -> BackupBenchReport.Size {
      Output.note("a history of \(count.counted("entry"))")
      let (node, file) = (scratch + "/node", scratch + "/backup")
      // Both outlast the ten minutes for which the book remembers client order ids, so only their history differs.
      let shape = BuiltHistory.Shape(entries: count, entriesPerSecond: max(250, entries / 6_000), seed: seed)
      try await onThread {
        try OutputFile.write(GenesisFile.encode(BuiltHistory(shape, in: node).genesis), to: node + "/genesis.json")
      }
      let backup = try await TimedCommand(["backup", file, "--data", node, "--json"])
      return try await BackupBenchReport.Size(
        entries: backup.number("entries"), directoryBytes: DiskFigures.bytes(in: node),
        backupBytes: backup.number("bytes"), backup: backup, verify: TimedCommand(["verify", file, "--json"]),
        restore: TimedCommand(["restore", file, "--data", scratch + "/restored", "--json"]))
    }
  }
}

/// One successful run of `rialto` with `--json`.
struct TimedCommand: Sendable {
  let microseconds: UInt64
  let peakBytes: UInt64
  private let output: String

  init(_ arguments: [String]) async throws {
    let start = Timing.microseconds()
    let child = try BenchChild("rialto \(arguments[0])", executable: Program.rialto.path(), arguments)
    // The kernel's figure for a child that has ended includes the memory of its parent.
    var peak: UInt64 = 0
    while let bytes = try? ProcessFigures(child.pid).peakResidentBytes, bytes > 0 {
      peak = bytes
      try await Task.sleep(for: .milliseconds(5))
    }
    (microseconds, peakBytes) = (Timing.microseconds() - start, peak)
    output = try child.nextLine()
    try child.finish()
  }

  func number(_ key: String) throws -> UInt64 {
    guard let number = JSONTree(output)?[key].unsigned else {
      throw CommandError("a command printed no '\(key)': \(output)")
    }
    return number
  }
}
