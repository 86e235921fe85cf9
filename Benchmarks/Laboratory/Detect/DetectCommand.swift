import ArgumentParser
import Commands
import Foundation
import Load
import Primitives
import RialtoClient

extension BenchCommand {
  enum Fault: String, CaseIterable, ExpressibleByArgument, Sendable {
    case kill
    case pause
  }

  struct Detect: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "detect",
      abstract: "Measure how soon a cluster detects a failed member, and that it drops no healthy one.",
      discussion: """
        Starts node processes on this machine and waits until all are members. Each round kills (kill -9) or stops \
        (SIGSTOP) one of them, drawn from the seed, while nobody trades. Once the others have dropped it, it returns \
        and writes again. Times come from the nodes' own records, which share one clock, so polling does not blur them.

        --overload then runs two busy threads for each processor, for that many seconds. No living member may be \
        dropped or sealed, during the overload or in a round. `rialto bench sick` measures faults under load.

        Goals, for the median round: the first node notices within 1.5 s, and all know within 2 s. A missed goal is \
        shown, but is a failure only with --strict, since another machine may be slower.

        \(DetectReport.fields.help)

        Examples:
          rialto bench detect --nodes 25 --json
          rialto bench detect --nodes 5 --rounds 3 --fault pause
          rialto bench detect --nodes 25 --overload 600

        Exit codes: 0 done, and no living member was dropped or sealed; 1 one was, a round did not end, or the run \
        was interrupted; 2 could not.
        """)

    @Option(help: "Nodes to run.") var nodes = 25
    @Option(help: "Rounds.") var rounds = 5
    @Option(help: "The fault to inject into the victim: kill or pause.") var fault: Fault = .kill
    @Option(help: "Seconds of overload after the rounds.") var overload = 0
    @Option(help: "Seed of the victims.") var seed: UInt64 = 1
    @Option(help: BenchCluster.directoryHelp) var dir: String?
    @Flag(help: BenchCluster.strictHelp) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      guard (3...64).contains(nodes) else {
        throw ValidationError("--nodes must be between 3 and 64: a cluster of two cannot continue after a failure.")
      }
      try require("--rounds", rounds, in: 0...1_000)
      try require("--overload", overload, in: 0...86_400)
      guard rounds > 0 || overload > 0 else { throw ValidationError("No round and no overload: nothing to measure.") }
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        try await BenchCluster.run(nodes: nodes, seed: seed, directory: dir) { cluster, watch in
          try await DetectRun(plan: self, cluster: cluster, watch: watch).run()
        }
      }
    }
  }
}

/// The rounds on a cluster that runs.
struct DetectRun {
  /// The wait after all are members again, so that no node counts as new.
  static let settleMilliseconds = 2_500
  static let pollMilliseconds = 200

  let plan: BenchCommand.Detect
  let cluster: LocalCluster
  let watch: ClusterWatch

  func run() async throws -> DetectReport {
    var report = DetectReport(plan: plan)
    try await settle()
    var generator = SeededGenerator(seed: plan.seed)
    for number in 0..<plan.rounds {
      let names = cluster.names
      let victim = names[Int(generator.below(UInt64(names.count)))]
      let round = try await round(victim, &report)
      report.rounds.append(round)
      Output.note("round \(number + 1) of \(plan.rounds): \(round.text)")
      if round.knownMicroseconds == nil { return report }
      if number + 1 < plan.rounds || plan.overload > 0 { try await bringBack(victim) }
    }
    if plan.overload > 0 { try await overload(&report) }
    return report
  }

  private func settle() async throws {
    try await watch.waitForMembers()
    try await Task.sleep(for: .milliseconds(Self.settleMilliseconds))
  }

  private func round(_ victim: String, _ report: inout DetectReport) async throws -> DetectReport.Round {
    guard let origin = try await watch.status(victim)?.origin else { throw CommandError("\(victim) is no member") }
    let others = cluster.names.filter { $0 != victim }
    // Read the clock first: `kill` waits for the process to end.
    let start = Timing.wallMicroseconds()
    switch plan.fault {
    case .kill: cluster.kill(victim)
    case .pause: cluster.signal(victim, SIGSTOP)
    }
    await watch.forget(victim)
    var round = DetectReport.Round(victim: victim)
    let deadline = ContinuousClock.now + .seconds(BenchCluster.patienceSeconds)
    repeat {
      try await Task.sleep(for: .milliseconds(Self.pollMilliseconds))
      let statuses = try await watch.statuses(others).map(\.status)
      round.take(statuses, of: origin, since: start, nodes: others.count)
    } while round.knownMicroseconds == nil && ContinuousClock.now < deadline
    report.roundsSealed += round.alsoRemoved.count + round.alsoDropped.count
    return round
  }

  private func bringBack(_ victim: String) async throws {
    switch plan.fault {
    case .kill: try await cluster.restart(victim)
    case .pause: cluster.signal(victim, SIGCONT)
    }
    try await settle()
  }

  // MARK: Overload

  private func overload(_ report: inout DetectReport) async throws {
    let names = cluster.names
    let before = try await watch.statuses(names)
    let start = Timing.wallMicroseconds()
    let threads = 2 * ProcessInfo.processInfo.activeProcessorCount
    report.overloadThreads = threads
    let load = BusyLoops(threads)
    defer { load.stop() }
    Output.note("overload: \(threads.counted("busy thread")) for \(plan.overload) s")
    var removed: Set<UInt32> = []
    var suspicions: Set<NodeEvent> = []
    let begun = ContinuousClock.now
    var nextNote = begun + .seconds(10)
    while ContinuousClock.now < begun + .seconds(plan.overload) {
      try await Task.sleep(for: .milliseconds(1_000))
      let answers = try await watch.statuses(names)
      for (_, status) in answers {
        for event in status.events where event.at >= start {
          if event.kind == .removed, let origin = event.origin { removed.insert(origin) }
          if event.kind == .suspected { suspicions.insert(event) }
        }
      }
      guard ContinuousClock.now >= nextNote else { continue }
      nextNote += .seconds(10)
      let seconds = (ContinuousClock.now - begun).components.seconds
      let dropped = ClusterWatch.writersDropped(from: before, to: answers) ?? 0
      Output.note("overload: \(seconds) s, \(suspicions.count) suspicions, \(dropped) dropped")
    }
    load.stop()
    // Nodes keep only their newest events, but they count every view change.
    try await Task.sleep(for: .milliseconds(Self.settleMilliseconds))
    let after = try await watch.statuses(names)
    var sealed = max(removed.count, Int(ClusterWatch.writersDropped(from: before, to: after) ?? 0))
    if sealed == 0 {
      for (name, status) in after {
        let old = before.first { $0.name == name }?.status
        if status.viewChanges != old?.viewChanges { sealed = max(sealed, 1) }
      }
    }
    if after.count < names.count { report.unanswered = names.count - after.count }
    report.overloadSealed = sealed
    report.overloadSuspicions = suspicions.count
  }
}
