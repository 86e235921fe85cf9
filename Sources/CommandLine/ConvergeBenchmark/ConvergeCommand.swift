import ArgumentParser
import CommandSupport
import Convergence
import Experiments
import Glibc
import Gossip
import Primitives

/// `rialto bench converge`. Unlike the other benchmarks, it is part of `rialto`.
package struct ConvergeCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "converge",
    abstract: "Measure how fast gossip propagates entries, among up to 2,000 simulated nodes or 25 processes.",
    discussion: """
      Comma-separated lists are swept in every combination; a..b means a, twice that, and so on up to b. Each \
      combination is called a point. A point has N nodes, of which --members write and the others only follow. Each \
      entry is a batch of a few orders. Every node runs the real gossip code, with its logs, announcements, requests \
      and digests. There is no order book. There are no heartbeats either: only members exchange heartbeats, and bench \
      scale measures them.

      A round is one gossip interval (--round-milliseconds). An announced payload takes three one-way trips, which is \
      about one round by default. Bytes count whole frames, and are compared with the minimum: one copy of each \
      payload for every node but its author. First every member writes --warm-up batches, so that the broadcast trees \
      form and the nodes estimate the loss rate. The network and the clock are simulated, so the same arguments give \
      the same result on every machine. --svg draws curves, and heat maps of when each node received each entry. With \
      several seeds, it draws the means of each sweep instead, with error bars. docs/reference/columns.md defines the \
      columns of --csv.

      With --real, each node is a member process on loopback that fsyncs its log. The operating system picks the \
      ports. Orders go to random nodes. Afterwards, the nodes' own records show when each node received an entry, and \
      when the entry became final there. The nodes share one clock, and times are rounded up to whole milliseconds. \
      The result hash covers the orders and which nodes hold them, but no times.

      The benchmark then partitions the cluster into two halves for four seconds, while both sides receive orders, and \
      heals the partition. A plot shows the number of different book hashes over time. Every accepted order must be in \
      every final book. Finally, the same number of Serf agents propagate the same number of events. Serf comes from \
      Scripts/peers or the PATH; if it is missing, the report says so.

      The nodes have default settings, except with --partition-length. That option measures gossip across a partition \
      of at most one second. The nodes then run with --drop-after 1m, and the four-second partition and Serf are \
      skipped.

      Examples:
        rialto bench converge --real --nodes 5
        rialto bench converge --real --before old/rialto --skip cut --skip serf
        rialto bench converge --real --nodes 25 --check --svg real.svg
        rialto bench converge --nodes 25,100,1000
        rialto bench converge --nodes 25 --loss 0,5,20 --seed 1..10 --svg loss.svg
        rialto bench converge --nodes 3..100 --topology full,ring,grid,tree-3 \\
          --csv points.csv
        rialto bench converge --nodes 50 --partition-start 1s \\
          --partition-length 2s --json

      Exit codes: 0 every entry reached every node; 1 an entry did not, the partition lost an order or left different \
      books, or --check found a missed goal; 2 the benchmark could not run.
      """)

  static let pointsMax = 200
  static let roundsDefault = 3

  @Flag(help: "Processes on loopback, at most 25 of them, instead of a simulation.") var real = false
  @Option(help: "Nodes: a list, or a..b. (default: 25,100; with --real, 25)") var nodes: String?
  @Option(help: "A node gossips with twice this many random peers: a list.") var fanout = "3"
  @Option(help: "Frames lost, in percent: a list.") var loss = "0"
  @Option(help: "One-way network delay in milliseconds: a list.") var latency = "33"
  @Option(help: "Batches per second, of all members together: a list. (default: 100; with --real, 10)")
  var rate: String?
  @Option(help: "Links: a list of full, ring, grid, random-K and tree-K.") var topology = "full"
  @Option(help: "Members among the nodes, at most; only they write.") var members = 25
  @Option(help: "Batches to measure.") var entries = 300
  @Option(help: "Batches that each member writes first. (default: 8; with --real, 2)") var warmUp: Int?
  @Option(help: "Approximate size of a batch on the wire, in bytes.") var batchBytes = 256
  @Option(help: "Percent by which the network delay varies.") var jitter: UInt64 = 0
  @Option(help: "Milliseconds between two digests with a random peer: the length of a round.")
  var roundMilliseconds: UInt64 = 100
  @Option(help: "Milliseconds for which payloads to the same peer are buffered.") var pushMilliseconds: UInt64 = 0
  @Option(help: "Milliseconds for which announcements to the same peer are buffered.")
  var announceMilliseconds: UInt64 = 50
  @Option(
    help: "When the network partition starts, after the first measured batch; with --partition-length.",
    transform: TimeSpan.parse)
  var partitionStart: TimeSpan?
  @Option(help: "How long the network partition lasts.", transform: TimeSpan.parse) var partitionLength: TimeSpan?
  @Option(help: .seeds) var seed: Seeds = 1
  @Flag(
    help: ArgumentHelp(
      "Measure anti-entropy as well: repairing 1, 1,000 and 1,000,000 entries, and a round without differences; "
        + "simulated, with links of unlimited bandwidth and no time for CPU or disk."))
  var repair = false
  @Flag(help: "Fail if a point misses one of its goals.") var check = false
  @Option(
    name: .customLong("skip"), help: ArgumentHelp("With --real: leave a part out; once for each.", valueName: "part"))
  var skipped: [Part] = []
  @Option(help: ArgumentHelp("With --real: an earlier rialto, measured alternately with this one.", valueName: "path"))
  var before: String?
  @Option(help: "With --before: runs of each program. (default: \(roundsDefault))") var rounds: Int?
  @Option(help: .peers) var peers: String?
  @OptionGroup var output: BenchOutput

  package init() {}

  package func validate() throws {
    guard (partitionStart == nil) == (partitionLength == nil) else {
      throw ValidationError("--partition-start and --partition-length go together.")
    }
    try require("--entries", entries, in: 1...100_000)
    try require("--warm-up", warmUp, in: 0...1_000)
    try require("--batch-bytes", batchBytes, in: 100...100_000)
    try require("--members", members, in: 1...Limits.membersMax)
    try require("--jitter", jitter, in: 0...100)
    guard (1...10_000).contains(roundMilliseconds), pushMilliseconds <= 10_000, announceMilliseconds <= 10_000 else {
      throw ValidationError("Milliseconds must be at most 10,000, and at least 1 for a round.")
    }
    guard real || skipped.isEmpty && before == nil && peers == nil else {
      throw ValidationError("--skip, --before and --peers apply to processes: add --real.")
    }
    guard rounds == nil || before != nil else { throw ValidationError("--rounds needs --before.") }
    try require("--rounds", rounds, in: 1...100)
    try require(program: before, "--before")
    if real { try validateReal() }
    let plans = try plans()
    guard !check || plans.contains(where: { $0.lossPerMillion == 0 }) else {
      throw ValidationError("--check compares loss with a run without loss: add 0 to --loss.")
    }
  }

  private func validateReal() throws {
    guard loss == "0", latency == "33", topology == "full", jitter == 0, members == 25, !repair else {
      throw ValidationError(
        "--loss, --latency, --topology, --jitter, --members and --repair apply to simulations; leave them out with "
          + "--real.")
    }
    let longest = TimeSpan(milliseconds: RealConvergence.partitionMicrosecondsMax / 1_000)
    guard (partitionLength ?? longest).milliseconds <= longest.milliseconds else {
      throw ValidationError("--partition-length is at most 1s with --real: a longer one changes the view.")
    }
    guard roundMilliseconds <= 1_000 else {
      throw ValidationError("--round-milliseconds is at most 1000 with --real.")
    }
  }

  package func run() async throws {
    signal(SIGPIPE, SIG_IGN)
    try await output.report(seeds: seed) { seed in
      var report = ConvergeReport(machine: .here(), command: Program.commandLine, seed: seed, isChecked: check)
      let plans = try plans(seed: seed)
      for (index, plan) in plans.enumerated() {
        let name = "\(index + 1) of \(plans.count): \(ConvergeReport.name(of: plan))"
        if real || !Output.isTerminal { Output.note(name) }
        if real {
          try await measureProcesses(plan, into: &report)
        } else {
          report.outcomes.append(simulate(plan, name))
        }
      }
      if repair { report.repairs = RepairMeasurement.sizes.map { RepairMeasurement.run(missing: $0, seed: seed) } }
      return report
    }
  }

  private func simulate(_ plan: ConvergencePlan, _ name: String) -> ConvergenceOutcome {
    var run = ConvergenceRun(plan: plan)
    let outcome = run.run { done, all in Output.progress("\(name): \(done * 100 / max(1, all)) %") }
    Output.progress("")
    return outcome
  }

  // MARK: Points

  /// Real nodes lose nothing, and time passes.
  private static let realWarmUp = 2

  /// Each value of each list with each of the others.
  func plans(seed: UInt64 = 1) throws -> [ConvergencePlan] {
    var base = ConvergencePlan()
    base.seed = seed
    base.isReal = real
    base.warmUp = warmUp ?? (real ? Self.realWarmUp : base.warmUp)
    base.batchBytes = batchBytes
    base.jitterPercent = jitter
    base.gossip.roundMicroseconds = roundMilliseconds * 1_000
    base.gossip.pushMicroseconds = pushMilliseconds * 1_000
    base.gossip.announceMicroseconds = announceMilliseconds * 1_000
    if let partitionStart, let partitionLength {
      base.partition = ConvergencePlan.Partition(
        startMicroseconds: partitionStart.milliseconds * 1_000,
        lengthMicroseconds: partitionLength.milliseconds * 1_000)
    }
    var plans = [base]
    let most = real ? RealConvergence.nodesMax : ConvergencePlan.nodesMax
    func sweep<Value>(_ values: [Value], _ set: (inout ConvergencePlan, Value) -> Void) {
      plans = plans.flatMap { plan in
        values.map { value in
          var plan = plan
          set(&plan, value)
          return plan
        }
      }
    }
    sweep(try Self.values("nodes", nodes ?? (real ? "25" : "25,100"), 2...most)) { plan, value in
      plan.nodes = value
      plan.members = min(members, value)
      plan.entries = entries
      if real { plan.latencyMicroseconds = 0 }
    }
    sweep(try Self.values("fanout", fanout, 1...64)) { $0.gossip.fanout = $1 }
    let losses = try loss.split(separator: ",").map { text in
      if let units = Self.perMillion(text) { return units }
      throw ValidationError("--loss: '\(text)' is not a percentage below 100 with at most four decimals.")
    }
    sweep(losses) { $0.lossPerMillion = $1 }
    if !real {
      sweep(try Self.values("latency", latency, 0...10_000)) { $0.latencyMicroseconds = UInt64($1) * 1_000 }
    }
    sweep(try Self.values("rate", rate ?? (real ? "10" : "100"), 1...100_000)) { $0.rate = $1 }
    let topologies = try topology.split(separator: ",").map { text in
      if let topology = Topology(String(text)) { return topology }
      throw ValidationError("--topology: '\(text)' is not one of full, ring, grid, random-K, tree-K.")
    }
    sweep(topologies) { $0.topology = $1 }
    guard (1...Self.pointsMax).contains(plans.count) else {
      throw ValidationError("\(plans.count) points, where 1 to \(Self.pointsMax) can be simulated.")
    }
    if let late = plans.first(where: { $0.lastsMicroseconds <= $0.partition?.startMicroseconds ?? 0 }) {
      throw ValidationError(
        "--partition-start: all is written after \(late.lastsMicroseconds / 1_000) ms; begin earlier, or measure "
          + "more --entries.")
    }
    return plans
  }

  /// `3,5,7` or `3..24`, which is 3, 6, 12, 24.
  package static func values(_ name: String, _ list: String, _ range: ClosedRange<Int>) throws -> [Int] {
    var values: [Int] = []
    for item in list.split(separator: ",", omittingEmptySubsequences: false) {
      let ends = item.split(separator: ".", omittingEmptySubsequences: false)
      if ends.count == 3, ends[1].isEmpty, var value = Int(ends[0]), let last = Int(ends[2]), value >= 1,
        value <= last,
        last <= range.upperBound
      {
        while value < last {
          values.append(value)
          value *= 2
        }
        values.append(last)
      } else if let value = Int(item) {
        values.append(value)
      } else {
        throw ValidationError("--\(name): '\(item)' is neither a number nor a..b.")
      }
    }
    guard values.allSatisfy(range.contains), values.count <= pointsMax else {
      throw ValidationError("--\(name) must be between \(range.lowerBound) and \(range.upperBound).")
    }
    return values
  }

  /// `20`, `0.5`: percent with up to four decimals.
  static func perMillion(_ text: some StringProtocol) -> UInt64? {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count <= 2, let whole = UInt64(parts[0]), whole < 100 else { return nil }
    guard parts.count == 2 else { return whole * 10_000 }
    guard (1...4).contains(parts[1].count),
      let fraction = UInt64(parts[1] + String(repeating: "0", count: 4 - parts[1].count))
    else { return nil }
    return whole * 10_000 + fraction
  }
}
