import ArgumentParser
import CommandSupport
import Experiments
import Foundation
import Load
import Measuring
import Primitives
import RialtoClient

extension BenchCommand {
  enum Fault: String, CaseIterable, ExpressibleByArgument, Sendable {
    case kill
    case pause
  }

  struct Detect: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "detect",
      abstract: "Measure how soon a cluster detects a failed member, and that it drops no healthy one.",
      discussion: """
        Starts node processes on this machine and waits until all are members. Each round kills (kill -9) or pauses \
        (SIGSTOP) one node, chosen by the seed, while nobody trades. Once the other nodes have dropped it as a writer, \
        the node returns and writes again. Times come from the nodes' own records, which share one clock, so the \
        polling interval does not affect them.

        --overload then runs two busy threads for each processor, for that many seconds. No healthy member may be \
        dropped or sealed, during the overload or in a round. `rialto bench sick` measures faults under load.

        Goals, for the median round: the first node suspects the failure within 1.5 s, and all nodes have dropped the \
        member within 2 s. A missed goal is shown, but is a failure only with --strict, since another machine may be \
        slower.

        \(DetectReport.fields.help)

        Examples:
          rialto bench detect --nodes 25 --json
          rialto bench detect --nodes 5 --rounds 3 --fault pause
          rialto bench detect --nodes 25 --overload 600

        Exit codes: 0 done, and no healthy member was dropped or sealed; 1 one was, a round did not end, or the run \
        was interrupted; 2 the benchmark could not run.
        """)

    @Option(help: "Nodes to run.") var nodes = 25
    @Option(help: "Rounds.") var rounds = 5
    @Option(help: "The fault to inject into the victim: kill or pause.") var fault: Fault = .kill
    @Option(help: "Seconds of overload after the rounds.") var overload = 0
    @Option(help: "Seed of the victims.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      guard (3...64).contains(nodes) else {
        throw ValidationError("--nodes must be between 3 and 64: a cluster of two cannot continue after a failure.")
      }
      try require("--rounds", rounds, in: 0...1_000)
      try require("--overload", overload, in: 0...86_400)
      guard rounds > 0 || overload > 0 else { throw ValidationError("No round and no overload: nothing to measure.") }
    }

    func review(_ options: inout OptionReview) {
      options.ignores("fault", if: rounds == 0, "with --rounds 0")
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        try await Experiment(nodes: nodes, seed: seed, directory: dir, hasFaults: true).run(measure)
      }
    }
  }
}

/// Faults of random members of an idle cluster, and then an overload.
extension BenchCommand.Detect {
  private static let pollMilliseconds = 200

  private var sickness: Sickness { fault == .kill ? .kill : .stop }

  private func measure(_ cluster: BenchCluster) async throws -> DetectReport {
    var report = DetectReport(plan: self)
    var generator = SeededGenerator(seed: seed)
    try await cluster.settle()
    for number in 0..<rounds {
      let victim = cluster.names[Int(generator.below(UInt64(nodes)))]
      let round = try await round(victim, cluster)
      report.rounds.append(round)
      report.roundsSealed += round.alsoRemoved.count + round.alsoDropped.count
      Output.note("round \(number + 1) of \(rounds): \(round.text)")
      guard round.knownMicroseconds != nil, number + 1 < rounds || overload > 0 else { return report }
      try await cluster.heal(sickness, of: victim)
      try await cluster.settle()
    }
    try await measureOverload(cluster, &report)
    return report
  }

  private func round(_ victim: String, _ cluster: BenchCluster) async throws -> DetectReport.Round {
    guard let origin = try await cluster.status(victim)?.origin else { throw CommandError("\(victim) is no member") }
    let others = cluster.names.filter { $0 != victim }
    let start = Timing.wallMicroseconds()
    try await cluster.inflict(sickness, on: victim)
    var round = DetectReport.Round(victim: victim)
    let deadline = ContinuousClock.now + .seconds(BenchCluster.patienceSeconds)
    repeat {
      try await Task.sleep(for: .milliseconds(Self.pollMilliseconds))
      round.take(try await cluster.statuses(others), of: origin, since: start, nodes: others.count)
    } while round.knownMicroseconds == nil && ContinuousClock.now < deadline
    return round
  }

  private func measureOverload(_ cluster: BenchCluster, _ report: inout DetectReport) async throws {
    let before = try await cluster.statuses()
    let start = Timing.wallMicroseconds()
    let threads = 2 * ProcessInfo.processInfo.activeProcessorCount
    report.overloadThreads = threads
    let load = BusyLoops(threads)
    defer { load.stop() }
    Output.note("overload: \(threads.counted("busy thread")) for \(overload) s")
    var removed: Set<UInt32> = []
    var suspicions: Set<NodeEvent> = []
    let begun = ContinuousClock.now
    var nextNote = begun + .seconds(10)
    while ContinuousClock.now < begun + .seconds(overload) {
      try await Task.sleep(for: .milliseconds(1_000))
      let answers = try await cluster.statuses()
      for event in answers.flatMap(\.events) where event.at >= start {
        if event.kind == .removed, let origin = event.origin { removed.insert(origin) }
        if event.kind == .suspected { suspicions.insert(event) }
      }
      guard ContinuousClock.now >= nextNote else { continue }
      nextNote += .seconds(10)
      let seconds = (ContinuousClock.now - begun).components.seconds
      let dropped = BenchCluster.writersDropped(from: before, to: answers) ?? 0
      Output.note("overload: \(seconds) s, \(suspicions.count) suspicions, \(dropped) dropped")
    }
    load.stop()
    // Nodes keep only their newest events, but they count every view change.
    try await Task.sleep(for: BenchCluster.settleTime)
    let after = try await cluster.statuses()
    let dropped = Int(BenchCluster.writersDropped(from: before, to: after) ?? 0)
    let hasChanged = after.contains { new in new.viewChanges != before.first { $0.name == new.name }?.viewChanges }
    report.overloadSealed = max(removed.count, dropped, hasChanged ? 1 : 0)
    report.unanswered = nodes - after.count
    report.overloadSuspicions = suspicions.count
  }
}
