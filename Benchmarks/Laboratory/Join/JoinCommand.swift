import ArgumentParser
import CommandSupport
import Experiments
import Flow
import Load
import Measuring
import OperatorCommands
import OrderBook
import Primitives
import RialtoClient
import Server
import Workloads

extension BenchCommand {
  enum JoinPart: String, CaseIterable, ExpressibleByArgument, Sendable {
    case lease
    case decided
    case storm
  }

  struct Join: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "join",
      abstract: "Measure how soon a new node becomes a member, and the cost to the others.",
      discussion: """
        Starts node processes on this machine, fills their log, and sends a steady order flow. Then it runs these \
        parts in order; --skip leaves out any but the first:
          joins     a new node starts, becomes a member and leaves, --rounds times
          lease     a joiner kills itself as soon as it holds the join mutex; then
                    another one joins
          decided   a joiner kills itself as soon as it knows that it is a member,
                    before it has sent anything
          storm     in each of --storm steps a member is killed, or stopped until it
                    is dropped, and returns, while one or two others join, or die
                    joining. The joins that members saw must equal the leases that
                    made a member, both as joiners counted their votes and as the
                    views record them. The lease of a joiner that died with the
                    mutex made no member.

        Join times and pauses come from the nodes' own records. A pause is a time in which entries waited at a member \
        and none became final; pauses under 20 ms count as 0. Latencies are those of the order flow.

        Goals: a node joins within 1 s (median), and meanwhile every order is accepted within 100 ms. A joiner that \
        crashes while it holds the join mutex delays the next joiner by at most 2 s. A joiner that crashes as a member \
        pauses finality for at most 1 s. A missed goal is shown, but is a failure only with --strict.

        \(JoinReport.fields.help)

        Examples:
          rialto bench join --entries 100000 --nodes 5 --json
          rialto bench join --entries 1000 --rounds 1 --skip storm

        Exit codes: 0 done; 1 a step timed out after a minute, leases were counted wrongly, the nodes do not hold the \
        same book at the end, or the run was interrupted; 2 the benchmark could not run.
        """)

    @Option(help: "Nodes to start with.") var nodes = 5
    @Option(help: "Entries in the log before the first one joins.") var entries = 100_000
    @Option(help: "Orders per second to all nodes together, all the while.") var rate = 500
    @Option(help: "Plain joins.") var rounds = 3
    @Option(help: "Steps of the storm.") var storm = 4
    @Option(
      name: .customLong("skip"),
      help: ArgumentHelp("Leave a part out: lease, decided or storm; once for each.", valueName: "part"))
    var skipped: [JoinPart] = []
    @Option(help: "Seed of the flow and of the storm.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--nodes", nodes, in: 3...32)
      try require("--entries", entries, in: 0...10_000_000)
      try require("--rate", rate, in: 1...50_000)
      try require("--rounds", rounds, in: 1...100)
      try require("--storm", storm, in: 1...100)
    }

    func review(_ options: inout OptionReview) {
      options.ignores("storm", if: skipped.contains(.storm), "with --skip storm")
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        try await Experiment(nodes: nodes, seed: seed, directory: dir, hasFaults: true).run(measure)
      }
    }

    private func measure(_ cluster: BenchCluster) async throws -> JoinReport {
      var report = JoinReport(plan: self)
      try await cluster.settle()
      let instrument = try await cluster.instrument().dot
      try await cluster.askAll { try await fill(cluster, instrument, $0) }
      report.entriesHeld = try await cluster.status(cluster.names[0])?.entries ?? 0
      Output.note("\(report.entriesHeld.grouped) entries; \(rate) orders a second from here on")
      let load = try await cluster.trade(rate, through: JoinRun.traders, seed: seed, awaited: .accepted) { load in
        try await JoinRun(plan: self, cluster: cluster, load: load).measure(&report)
        report.historyBehind = try await cluster.statuses().map(\.auditLag).max()
      }
      report.mishaps = try await cluster.disagreement()
      (report.orders, report.unanswered) = load.counts
      return report
    }

    /// Operations a second while the log is filled: fast, and not so fast that much more is written than asked for.
    private static let fillPerSecond = 20_000

    private func fill(_ cluster: BenchCluster, _ instrument: Dot, _ clients: [RialtoClient]) async throws {
      var settings = FlowDriver.Settings(instrument: instrument, account: BenchCluster.account)
      settings.ratePerSecond = Self.fillPerSecond
      let nodes = zip(cluster.names, clients).map { FlowNode(name: $0, client: $1) }
      let driver = FlowDriver(nodes: nodes, settings: settings)
      let flow = RandomFlow(seed: seed, configuration: RandomFlow.Configuration(firstID: 1, mix: .basic))
      let filling = Task { await driver.run(FlowSource(flow)) }
      defer { driver.stop() }
      let seconds = BenchCluster.patienceSeconds + entries / 1_000
      try await wait(for: "\(entries) entries", seconds: seconds, everyMilliseconds: 50) {
        UInt64(entries) <= (try await cluster.status(cluster.names[0])?.entries ?? 0)
      }
      driver.stop()
      _ = await filling.value
      try await wait(for: "all entries final") { try await cluster.all { status, _ in status.tentative == 0 } }
    }
  }
}

/// Runs the joins of `bench join` on a running cluster.
struct JoinRun: Sendable {
  /// After somebody has joined or died, so that a pause that follows is seen.
  static let aftermathMilliseconds = 1_000
  static let pollMilliseconds = 20
  /// The flow goes to these; the storm leaves them alone.
  static let traders = ClusterDirectory.names(3)

  let plan: BenchCommand.Join
  let cluster: BenchCluster
  let load: SteadyLoad

  func measure(_ report: inout JoinReport) async throws {
    try await Task.sleep(for: BenchCluster.settleTime)
    for number in 1...plan.rounds {
      let round = try await join("j\(number)")
      report.rounds.append(round)
      Output.note("round \(number) of \(plan.rounds): \(round.text)")
      try await leave("j\(number)")
    }
    if !plan.skipped.contains(.lease) { try await dieWithLease(&report) }
    if !plan.skipped.contains(.decided) { try await dieDecided(&report) }
    if !plan.skipped.contains(.storm) { try await storm(&report) }
  }

  // MARK: Joining

  /// Starts a node and waits until it is a member by its own record.
  /// - Returns: microseconds from the start of its process.
  func start(_ name: String) async throws -> UInt64 {
    let start = Timing.wallMicroseconds()
    try await cluster.nodes.add(name)
    var joined: UInt64?
    try await wait(for: "\(name) a member", everyMilliseconds: Self.pollMilliseconds) {
      joined = try await cluster.status(name)?.events.first { $0.kind == .joined && $0.at >= start }?.at
      return joined != nil
    }
    return (joined ?? start) - start
  }

  private func join(_ name: String) async throws -> JoinReport.Round {
    let start = Timing.wallMicroseconds()
    var round = JoinReport.Round(joinedMicroseconds: try await self.start(name))
    try await Task.sleep(for: .milliseconds(Self.aftermathMilliseconds))
    round.pauseMicroseconds = try await pause(since: start)
    (round.acceptedMicrosecondsMax, round.finalMicrosecondsMax) = load.worst(since: start)
    return round
  }

  func leave(_ name: String) async throws {
    // A node that cannot be let go is a member still; the wait below says that it is not gone.
    _ = try await LeaveRequest.leave(try await cluster.nodes.connect(name, account: BenchCluster.account))
    try await cluster.waitForEnd(of: name)
    try cluster.nodes.forget(name)
    try await cluster.settle()
  }

  /// The longest pause of finality that one of the trading nodes has seen since `start`; 0 if there was none.
  func pause(since start: UInt64) async throws -> UInt64 {
    let statuses = try await cluster.statuses(Self.traders)
    return statuses.flatMap(\.pauses).filter { $0.from + $0.microseconds >= start }.map(\.microseconds).max()
      ?? 0
  }

  // MARK: Dying

  /// Starts a node that kills itself while it joins, and waits until it has.
  /// - Returns: when it was found dead.
  func startDying(_ name: String, at point: DeathPoint) async throws -> UInt64 {
    do {
      try await cluster.nodes.add(name, further: ["--die-at", point.rawValue])
    } catch is CommandError {
      // It may be dead before it is seen to listen.
      try Task.checkCancellation()
    }
    try await cluster.waitForEnd(of: name)
    let died = Timing.wallMicroseconds()
    guard let process = cluster.nodes.process(name), process.wasKilled else {
      let said = cluster.nodes.directory.node(name).logTail(lines: 5).joined(separator: "; ")
      throw BenchFailure("\(name), which should have killed itself, ended in another way: \(said)")
    }
    try cluster.nodes.forget(name)
    return died
  }

  private func dieWithLease(_ report: inout JoinReport) async throws {
    Output.note("a joiner dies with the mutex")
    _ = try await startDying("lease", at: .lease)
    let members = try await cluster.statuses()
    report.leaseWasHeld = members.contains { $0.joinMutex.holder != nil }
    report.nextJoinedMicroseconds = try await start("next")
    Output.note("the next one was a member after \((report.nextJoinedMicroseconds ?? 0) / 1_000) ms")
    try await leave("next")
  }

  private func dieDecided(_ report: inout JoinReport) async throws {
    Output.note("a joiner dies as a member")
    let started = Timing.wallMicroseconds()
    let died = try await startDying("decided", at: .decided)
    // The joiner knew that it was a member, so another node knows too, or soon will.
    let names = cluster.names
    var sealed: UInt64 = 0
    try await wait(for: "the others without it", everyMilliseconds: Self.pollMilliseconds) {
      let found = try await cluster.statuses()
      let removals = found.compactMap { status in status.events.last { $0.kind == .removed }?.at }
        .filter { $0 >= started }
      sealed = removals.max() ?? 0
      // A node that skips the view with the joiner records no removal.
      return !removals.isEmpty && found.count == names.count
        && found.allSatisfy { $0.members.count == names.count && $0.view == found[0].view }
    }
    report.sealedMicroseconds = max(sealed, died) - died
    try await Task.sleep(for: .milliseconds(Self.aftermathMilliseconds))
    report.decidedPauseMicroseconds = try await pause(since: died - min(died, 500_000))
    Output.note("finality stood still for \((report.decidedPauseMicroseconds ?? 0) / 1_000) ms")
    try await cluster.settle()
  }
}
