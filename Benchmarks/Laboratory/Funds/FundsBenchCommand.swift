import ArgumentParser
import CommandSupport
import EngineBenchmark
import Experiments
import Primitives
import Workloads

extension BenchCommand {
  struct Funds: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "funds",
      abstract: "Measure what balances and fees cost the matching engine.",
      discussion: """
        Three order flows of bench engine run alternately in an instrument without balances, and in a funded \
        instrument with fees. The benchmark then fills two ledgers, with a tenth of --accounts and with all \
        --accounts. Each ledger is hashed, audited, written to a snapshot and restored. Times are CPU time of one \
        thread.

        \(FundsBenchReport.fields.help)

        Examples:
          rialto bench funds
          rialto bench funds --accounts 100000 --operations 200000 --json

        Exit codes: 0 done; 1 a result is wrong; 2 the benchmark could not run.
        """)

    @Option(help: "Accounts of the larger ledger.") var accounts = 1_000_000
    @Option(help: "Measured operations of each flow. As many again fill the book first.") var operations = 1_000_000
    @Option(help: "Repetitions of each flow.") var repetitions = 5
    @Option(help: "Seed of the flows.") var seed: UInt64 = 1
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--accounts", accounts, in: 20...(Limits.transfersMax - FundsMeasurement.payments) / 2)
      try require("--operations", operations, in: 1...20_000_000)
      try require("--repetitions", repetitions, in: 1...100)
    }

    func run() async throws { try await output.report(seed: seed) { measure(progress: Output.note) } }

    func measure(progress: (String) -> Void) -> FundsBenchReport {
      // The ledgers come first: memory that the flows have freed would hide their growth.
      let ledgers = [accounts / 10, accounts].map { count in
        progress("a ledger of \(count.grouped) accounts")
        return FundsMeasurement.ledger(accounts: count, seed: seed)
      }
      let flows = [(FlowShape.normal, false), (.normal, true), (.mixed, false)].map { shape, hasIDs in
        progress("flow '\(shape.rawValue)'" + (hasIDs ? " with client order ids" : ""))
        let flow = FlowModel.flow(shape, seed: seed, preludeSteps: operations, measuredSteps: operations)
        return FundsMeasurement.compare(flow, withClientOrderIDs: hasIDs, repetitions: repetitions)
      }
      return FundsBenchReport(flows: flows, ledgers: ledgers)
    }
  }
}

struct FundsBenchReport: BenchReport {
  let flows: [FundedFlowReport]
  let ledgers: [LedgerSizeReport]

  var workload: Workload { .engine }

  var failures: [String] {
    flows.filter { !$0.isCorrect }.map { "flow '\($0.name)' traded differently with money, or did not conserve it" }
      + ledgers.filter { !$0.isCorrect }.map { "the ledger of \($0.accounts) accounts failed its audit or snapshot" }
  }

  var goals: [Goal.Verdict] {
    flows.flatMap { Goal.money.judge(100 - min(100, $0.percent), $0.name) }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.list("flows", "Operations per second", of: \.flows) { fields in
      fields.add("flow", "flow", .text) { $0.name }
      fields.add("unfunded_rate", "without balances") { $0.unfundedRate }
      fields.add("funded_rate", "with balances") { $0.fundedRate }
      fields.add("percent", "%", help: "funded ÷ unfunded, the median of the turns") { $0.percent }
      fields.add("fills", "fills") { $0.fills }
      fields.add("book_hash", "book hash", .hash) { $0.bookHash.description }
    }
    fields.list("ledgers", "A ledger with two deposits for each account", of: \.ledgers) { fields in
      fields.table.isTransposed = true
      fields.add("accounts", "accounts") { $0.accounts }
      fields.add("bytes_per_account", "bytes of memory per account") { $0.bytesPerAccount }
      fields.add("deposit_ns", "a deposit", .ns) { $0.depositNanoseconds }
      fields.add("first_hash_ns", "first hash of the whole ledger", .nsAsMs) { $0.firstHashNanoseconds }
      fields.add("next_hash_ns", "hash after 1,000 payments", .nsAsMs) { $0.nextHashNanoseconds }
      fields.add("audit_ns", "audit", .nsAsMs) { $0.auditNanoseconds }
      fields.add("snapshot_ns", "writing a snapshot", .nsAsMs) { $0.writeNanoseconds }
      fields.add("restore_ns", "reading the snapshot", .nsAsMs) { $0.readNanoseconds }
      fields.add("snapshot_bytes", "size of the snapshot", .bytesAsMiB) { $0.snapshotBytes }
      fields.add("book_hash", "book hash", .hash) { $0.bookHash.description }
    }
    fields.addVerdict()
  }
}
