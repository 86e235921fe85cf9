import ArgumentParser
import CommandSupport
import Experiments
import Flow
import Load
import Measuring
import RialtoClient
import TraderCommands

extension BenchCommand {
  struct Crowded: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "crowd",
      abstract: "Check that a cluster with many accounts stays healthy under a long load and an operator's commands.",
      discussion: """
        Starts three nodes, deposits two assets for each of --accounts, and sends the funded market of `bench \
        replicate` at --rate. A thousand accounts trade at a time. Each then cancels its orders and is replaced by \
        another account. About 3,000 accounts rotate in per second, so a short run does not reach all accounts.

        Meanwhile a client queries the nodes round robin, with up to four queries per second. It runs `status`, \
        `hash`, `funds audit` and `order show`, and requests the oldest orders and trades over HTTP. It also exports \
        the new fills and takes a backup, and waits a tenth of the run before each. It discards the backup's bytes. \
        The time of a command includes the start of its process.

        Long event-loop iterations (turns), warnings and view changes are shown as they happen. Of a node's long turns \
        within one second, only the turn with the most CPU time is shown. A node's longest turn is tracked from the \
        node's start, so it includes the deposits.

        Goals: no turn takes over 20 ms of CPU time, and order history lags by at most one second. A missed goal is a \
        failure only with --strict. The default run needs some ten GB of disk.

        \(CrowdReport.fields.help)

        Examples:
          rialto bench crowd
          rialto bench crowd --rate 20000 --seconds 60 --accounts 100000 --json

        Exit codes: 0 done; 1 a writer was dropped, operations were refused or lost, throughput was over 10 % below \
        the rate, a query failed, or the nodes disagree at the end; 2 the benchmark could not run.
        """)

    @Option(help: "Operations per second to all nodes together.") var rate = 30_000
    @Option(help: "How long the load lasts.") var seconds = ComparisonPlan.longSeconds
    @Option(help: "Funded accounts.") var accounts = 1_000_000
    @Option(help: .program) var program: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    /// Few enough for a short turn.
    private static let depositAccountsPerFrame = 250
    /// After this many frames, deposits wait until the history tables lag by at most `depositsAheadMax`.
    private static let depositFramesPerPause = 100
    private static let depositsAheadMax: UInt64 = 100_000

    func validate() throws {
      try require("--rate", rate, in: 1...100_000_000)
      try require("--seconds", seconds, in: 1...86_400)
      try require("--accounts", accounts, in: 1_000...2_000_000)
      try require(program: program, "--program")
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        try await Experiment(seed: seed, directory: dir, hasGateways: true, program: program).run(measure)
      }
    }

    private func measure(_ cluster: BenchCluster) async throws -> CrowdReport {
      try await cluster.waitForMembers()
      var watch = try CrowdWatch(cluster)
      let first = try await cluster.statuses(isBrief: true)
      let record = try await cluster.askAll {
        try await Instruments.findOrDefine(FlowUnits.funded(nil).instrument(), at: $0)
      }
      let trades = FirstTrades(pair: 1)
      try await fund(record.instrument, besides: trades.early, cluster, &watch)
      try await trades.make(record.dot, in: cluster)
      var report = CrowdReport(accounts: accounts, run: .init(rate: rate, microseconds: UInt64(seconds) * 1_000_000))
      let client = try CrowdClient(cluster: cluster, program: program ?? Program.rialto.path(), trades: trades)
      let options = "--rate \(rate) --warm-up 0 --seconds \(seconds) --accounts \(accounts)"
      let load = try await cluster.sendMarket(record.dot, seed: seed, options: options) {
        report.began = Timing.wallMicroseconds()
        async let queries = client.keepAsking(seconds: seconds)
        (report.run.samples, report.run.cpuMicroseconds) = try await watch.follow(seconds: seconds)
        Output.note("waiting for the last answers")
        report.queries = try await queries
      }
      report.run.load = load
      report.disagreement = try await cluster.disagreement()
      report.run.note(cluster.names, first, try await watch.look())
      report.nodes = watch.nodes
      return report
    }

    private func fund(
      _ instrument: Instrument, besides other: AccountID, _ cluster: BenchCluster, _ watch: inout CrowdWatch
    ) async throws {
      try await cluster.ask(cluster.names[0]) { client in
        client.setUpdates(false)
        try await client.submitAll(Crowd.deposits(instrument, accounts: Int(other.value)...Int(other.value)))
        for (frame, first) in stride(from: 1, through: accounts, by: Self.depositAccountsPerFrame).enumerated() {
          if frame % Self.depositFramesPerPause == 0 {
            try await cluster.waitForHistory(within: Self.depositsAheadMax)
            try await watch.look()
          }
          if first % 100_000 == 1 { Output.note("funded \((first - 1).grouped) of \(accounts.grouped) accounts") }
          let last = min(accounts, first + Self.depositAccountsPerFrame - 1)
          try await client.submitAll(Crowd.deposits(instrument, accounts: first...last))
        }
      }
      try await cluster.waitForHistory()
    }
  }
}
