import ArgumentParser
import Baselines
import CommandSupport
import ConvergeBenchmark
import Experiments
import Primitives

extension BenchCommand {
  struct CompareBaselines: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "baselines",
      abstract: "Compare Rialto with flooding, sending whole books, and a lock for every order.",
      discussion: """
        Rialto's real code and each naive design get the same orders, on the same simulated network. Every run must \
        reach the right result. Times are virtual, so a seed gives the same figures on every machine. \
        docs/baselines.md describes the designs and the method. The default run takes about a minute, mostly for the \
        largest book.

        \(BaselinesReport.fields.help)

        Examples:
          rialto bench baselines
          rialto bench baselines --orders 1000 --seed 1..10 --svg baselines.svg

        Exit codes: 0 done; 1 a design lost an order or kept a wrong book; 2 the benchmark could not run.
        """)

    @Option(help: "Cluster sizes for flooding: a list, or a..b, which doubles.") var nodes = "5,16,64,128"
    @Option(help: "Resting orders for whole books: a list, or a..b.") var orders = "1000,10000,100000,1000000"
    @Option(help: "One-way delays for the lock, in milliseconds: a list, or a..b.") var delayMs = "1,10,100"
    @Option(help: .seeds) var seed: Seeds = 1
    @OptionGroup var output: BenchOutput

    func validate() throws { _ = try points() }

    func run() async throws {
      let points = try points()
      try await output.report(seeds: seed) { seed in
        func measure<Row>(_ values: [Int], _ step: (Int) -> String, _ row: (Int) throws -> Row) rethrows -> [Row] {
          defer { Output.progress("") }
          return try values.map { value in
            if Output.isTerminal { Output.progress(step(value)) } else { Output.note(step(value)) }
            return try row(value)
          }
        }
        let gossip = try measure(points.nodes, { "1 of 3: flooding among \($0) nodes" }) {
          try GossipComparison(nodes: $0, seed: seed)
        }
        let hashes = try measure(points.orders, { "2 of 3: books of \($0.counted("order"))" }) {
          try HashComparison(orders: $0, seed: seed)
        }
        let locks = try measure(points.delays, { "3 of 3: locks \($0) ms apart" }) {
          try LockComparison(delayMilliseconds: $0, seed: seed)
        }
        return BaselinesReport(seed: seed, gossip: gossip, hashes: hashes, locks: locks)
      }
    }

    private func points() throws -> (nodes: [Int], orders: [Int], delays: [Int]) {
      try (
        Set(ConvergeCommand.values("nodes", nodes, 3...Limits.membersMax)).sorted(),
        Set(ConvergeCommand.values("orders", orders, 1...HashComparison.ordersMax)).sorted(),
        Set(ConvergeCommand.values("delay-ms", delayMs, 1...200)).sorted()
      )
    }
  }
}
