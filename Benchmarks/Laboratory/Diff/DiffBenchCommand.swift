import ArgumentParser
import CommandSupport
import EventLog
import Experiments
import Foundation
import Histories
import Inspect
import Primitives

extension BenchCommand {
  struct Diff: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "diff",
      abstract: "Measure whether `diff` diagnoses an injected fault correctly, and at what cost.",
      discussion: """
        Builds a node's data directory with a long history: three members, every order type, published fills and \
        attestations, checkpoints, snapshots and history tables. For each kind of fault and each run, the benchmark \
        corrupts a copy at a random position and compares the copy with the original. The first difference and its \
        cause must match the fault.

        A comparison of directories computes every hash from the stored bytes, so its time grows with the history. The \
        number and the size of its requests grow only logarithmically. --scale shows both.

        With --running, two unconnected nodes run on such histories, and are compared over loopback. There are three \
        cases: equal histories, an altered entry, and a missing fill with its consequences. From 50,000 entries on, \
        the nodes answer from stored hashes, so the time does not grow with the history. A missed goal is then a \
        failure.

        With --live, the benchmark scores the verdict of the command `rialto diff` on real clusters. Each seed gives \
        two runs, each on a new cluster. One run has a fault: a partition, paused or dead nodes, a node that is \
        behind, a kind of `rialto cluster corrupt`, two at once, one that a majority shares, or lost data. Its verdict \
        must name the right nodes, cause, period, effect and next step. The other run is healthy, with a join, a \
        pause and a restart, and no verdict may call a node wrong. \
        \(2 * LiveFault.allCases.count) seeds give each fault to three nodes and to five.

        \(DiffBenchReport.fields.help)

        With --live. \(LiveDiffReport.fields.help)

        Examples:
          rialto bench diff --entries 1000000 --runs 100 --json
          rialto bench diff --entries 20000 --runs 3 --scale 10000,100000
          rialto bench diff --running --runs 5 --scale 10000,100000
          rialto bench diff --live --runs 10

        Exit codes: 0 every diagnosis was right; 1 a diagnosis was wrong, or the run was interrupted; 2 the benchmark \
        could not run.
        """)

    @Option(help: "Approximate number of entries in the history.") var entries = 1_000_000
    @Option(help: "Copies to damage for each kind, or seeds of --live; 100, with --running 5.") var runs: Int?
    @Flag(help: "Compare nodes that run on such histories, instead of directories.") var running = false
    @Flag(help: "Score the verdicts on real clusters with faults, and on healthy ones.") var live = false
    @Option(help: "With --live: nodes of a cluster. (default: 3 and 5 in turn)") var nodes: Int?
    @Option(help: ArgumentHelp("Also measure with histories of this many entries.", valueName: "n,n…"))
    var scale: String?
    @Option(help: "Seed of the faults; with --live, the first seed.") var seed: UInt64 = 1
    @OptionGroup var output: BenchOutput

    private var scales: [Int] { (scale ?? "").split(separator: ",").compactMap { Int($0) } }

    func validate() throws {
      try require("--entries", entries, in: 1_000...100_000_000)
      guard !(running && live) else { throw ValidationError("--running and --live measure two things: choose one.") }
      try require("--nodes", nodes, in: 3...16)
      try require("--runs", runs, in: 1...10_000)
      guard scales.count == (scale ?? "").split(separator: ",").count, scales.allSatisfy({ $0 >= 1_000 }) else {
        throw ValidationError("--scale takes numbers of entries with commas between them, 1,000 at least.")
      }
    }

    func review(_ options: inout OptionReview) {
      options.ignores("nodes", if: !live, "without --live")
      options.ignores("entries", "scale", if: live, "with --live")
    }

    func run() async throws {
      if live {
        return try await output.report(seed: seed, LiveDiffPlan(nodes: nodes, runs: runs ?? 100, seed: seed).run)
      }
      try await output.report(seed: seed) {
        try await Scratch.using { scratch in
          try await running
            ? RunningDiff(scratch: scratch, seed: seed, runs: runs ?? 5).run([entries] + scales)
            : DiffMeasurement(scratch: scratch, seed: seed).run(entries: entries, runs: runs ?? 100, scales: scales)
        }
      }
    }
  }
}

/// Corrupts copies of stored histories, and checks that `diff` locates the corruption.
struct DiffMeasurement {
  let scratch: String
  let seed: UInt64

  func run(entries: Int, runs: Int, scales: [Int]) async throws -> DiffBenchReport {
    var report = DiffBenchReport()
    let start = ContinuousClock.now
    let history = try build(entries, "n1")
    report.buildSeconds = (ContinuousClock.now - start) / .seconds(1)
    report.entries = history.entries
    report.fills = history.fills
    for kind in FileFault.Kind.allCases {
      Output.note("\(kind.rawValue), \(runs.counted("time"))")
      var row = DiffBenchReport.Row(kind: kind.rawValue)
      for run in 0..<runs { try await measure(kind, seed &+ UInt64(run), history, &row) }
      report.rows.append(row)
    }
    try? FileManager.default.removeItem(atPath: history.directory)
    for count in scales {
      Output.note("a history of \(count.grouped) entries")
      let history = try build(count, "scale")
      var row = DiffBenchReport.Row(kind: "\(count)", entries: history.entries)
      for kind in [FileFault.Kind.alterEntry, .skipFill] { try await measure(kind, seed, history, &row) }
      report.scale.append(row)
      try? FileManager.default.removeItem(atPath: history.directory)
    }
    return report
  }

  private func build(_ entries: Int, _ name: String) throws -> BuiltHistory {
    try BuiltHistory(Self.shape(entries, seed: seed), in: scratch + "/" + name)
  }

  static func shape(_ entries: Int, seed: UInt64) -> BuiltHistory.Shape {
    var shape = BuiltHistory.Shape(entries: entries, entriesPerSecond: max(250, entries / 400), seed: seed)
    shape.prices = 200
    // In a short history, too, there are two.
    shape.snapshotSeconds = entries < 100_000 ? 5 : 60
    return shape
  }

  private func measure(
    _ kind: FileFault.Kind, _ seed: UInt64, _ history: BuiltHistory, _ row: inout DiffBenchReport.Row
  ) async throws {
    let copy = scratch + "/copy"
    try? FileManager.default.removeItem(atPath: copy)
    try FileManager.default.copyItem(atPath: history.directory, toPath: copy)
    let key = kind == .equivocate ? history.keys[Int(seed % UInt64(history.keys.count))] : nil
    let fault = try FileFaults.put(kind, in: copy, seed: seed, key: key)
    let left = try DirectorySource(try NodeFile(history.directory), label: "left")
    let right = try DirectorySource(try NodeFile(copy), label: "right")
    let start = ContinuousClock.now
    let found = try await DivergenceSearch.run(left, right, signatures: NodeFile.signatures)
    row.add(found, milliseconds: Int(((ContinuousClock.now - start) / .milliseconds(1)).rounded()))
    guard let wrong = fault.disagreement(with: found) else { return }
    row.wrong.append(.init(kind: kind.rawValue, seed: seed, done: fault.text, found: wrong))
  }
}
