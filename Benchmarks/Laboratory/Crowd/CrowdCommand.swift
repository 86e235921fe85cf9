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
        replicate` at --rate. A thousand accounts trade at a time; each then cancels its orders and makes room for \
        another. About 3,000 accounts can take their turn in a second, so a short run does not reach all of them.

        Meanwhile a client asks the nodes in turn. It runs `status`, `hash`, `funds audit` and `order show`, and asks \
        over HTTP for the oldest orders and trades: up to four questions a second. Beside these, it exports the new \
        fills and takes a backup, with a tenth of the run before each. It discards the backup's bytes. The time of a \
        command includes the start of its process.

        The nodes' long turns, warnings and changes of view are shown as they happen; among a node's long turns \
        of one second, only the one with the most processor time. A node's longest turn counts \
        from its start, and so includes the deposits.

        Goals: no turn takes over 20 ms of processor time, and the tables stay within a second. A missed goal is a \
        failure only with --strict. The default run needs some ten GB of disk.

        \(CrowdReport.fields.help)

        Examples:
          rialto bench crowd
          rialto bench crowd --rate 20000 --seconds 60 --accounts 100000 --json

        Exit codes: 0 done; 1 a writer was dropped, operations were refused or lost, over 10 % less than the rate \
        became final, a question failed, or the nodes disagree at the end; 2 could not.
        """)

    @Option(help: "Operations a second to all nodes together.") var rate = 30_000
    @Option(help: "How long the load lasts.") var seconds = ComparisonPlan.longSeconds
    @Option(help: "Funded accounts.") var accounts = 1_000_000
    @Option(help: .program) var program: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    /// Few enough for a short turn.
    private static let depositAccountsPerFrame = 250
    /// After so many frames, deposits wait until the tables lack at most `depositsAheadMax`.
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
        async let questions = client.keepAsking(seconds: seconds)
        (report.run.samples, report.run.cpuMicroseconds) = try await watch.follow(seconds: seconds)
        Output.note("waiting for the last answers")
        report.questions = try await questions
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
            try await cluster.waitForTables(within: Self.depositsAheadMax)
            try await watch.look()
          }
          if first % 100_000 == 1 { Output.note("funded \((first - 1).grouped) of \(accounts.grouped) accounts") }
          let last = min(accounts, first + Self.depositAccountsPerFrame - 1)
          try await client.submitAll(Crowd.deposits(instrument, accounts: first...last))
        }
      }
      try await cluster.waitForTables()
    }
  }
}
