import ArgumentParser
import CommandSupport
import Experiments
import Primitives

extension BenchCommand {
  struct Retention: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "retention",
      abstract: "Measure a node that forgets old transfers, and check that their history stays whole.",
      discussion: """
        One node process with a retention of transfer ids takes a deposit for each account, and then payments between \
        random accounts. It is measured and restarted after an eighth, a quarter, half and all of --transfers.

        A second node then joins from a snapshot, and repairs its book after an injected bit flip. A backup of the \
        first node is restored. Each time, the export of all transfers and the statements of three accounts must \
        equal the first node's.

        Goals: memory and snapshot are at most 10 % larger at the last point than at the first. A missed goal is a \
        failure only with --strict.

        \(RetentionBenchReport.fields.help)

        Examples:
          rialto bench retention
          rialto bench retention --transfers 400000 --retention 2 --rate 10000 --json

        Exit codes: 0 done; 1 a transfer was refused, or an export or a statement is not whole; 2 the benchmark could \
        not run.
        """)

    @Option(help: "Transfers, including the deposits.") var transfers = 10_000_000
    @Option(help: "Accounts.") var accounts = 50_000
    @Option(help: ArgumentHelp("How long the book remembers a transfer.", valueName: "seconds")) var retention = 20
    @Option(help: "Maximum transfers per second.") var rate = 25_000
    @Option(help: "Seed of the payments.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--transfers", transfers, in: 1_000...1_000_000_000)
      try require("--accounts", accounts, in: 3...min(transfers, 1_000_000))
      try require("--rate", rate, in: 10...1_000_000)
      try require("--retention at this --rate", retention, in: 1...Limits.transfersForPaymentsMax / 2 / rate)
      guard transfers / rate >= 2 * retention + 3 else {
        throw ValidationError("The run would end before the node forgets enough: raise --transfers, or lower --rate.")
      }
    }

    /// The first node keeps no log that its snapshots cover.
    var firstNodeOptions: [String] { joinerOptions + ["--retain", "0"] }
    var joinerOptions: [String] { ["--snapshot", "\(max(1, retention / 4))s"] }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        try await Experiment(nodes: 1, seed: seed, directory: dir, hasFaults: true) { _ in firstNodeOptions }
          .run { try await RetentionRun(plan: self, cluster: $0).measure() }
      }
    }
  }
}
