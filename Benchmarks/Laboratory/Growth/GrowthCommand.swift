import ArgumentParser
import CommandSupport
import Experiments
import Load
import Measuring
import RialtoClient

extension BenchCommand {
  struct Growth: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "growth",
      abstract: "Measure whether operations and queries cost more as the history grows.",
      discussion: """
        Sends the market of `bench replicate` as fast as the nodes write order history, until they hold each number of \
        --orders. Only new orders count towards a size; operations also include cancels and amends.

        Costs are those of one node. They are measured over the last orders before each size, always half as many \
        orders as the first size has. Order history is up to date before and after. Written bytes are all that the \
        order history thread passes to the kernel: SQLite's write-ahead log and its main file, with rows, indexes, the \
        stored log and snapshots. The journal is not included.

        At each size the load pauses, and a client sends queries over HTTP: allOrders, myTrades, the oldest client \
        order id, and an id that never existed. It queries a busy account and an account that traded only at the \
        start, and requests both lists for an unknown account. Each size has its own accounts, so neither the gateway \
        nor the node has cached the first query. The kernel's page cache is not emptied. Every response is checked. A \
        gateway asks a quorum before it reports an id as unknown, so the node's own lookup is also timed, over the \
        native protocol.

        Goals: an operation costs at most 20 % more than at the first size, and writes under 400 bytes. The first and \
        the median response take at most 50 ms. A missed goal is a failure only with --strict.

        \(GrowthReport.fields.help)

        Examples:
          rialto bench growth
          rialto bench growth --nodes 3 --orders 500000 --orders 5000000 --json

        Exit codes: 0 done; 1 operations were refused or lost, a response was wrong, or the nodes disagree at the end; \
        2 the benchmark could not run.
        """)

    @Option(help: "Nodes.") var nodes = 1
    @Option(help: "A size of the history; once for each.") var orders = [2_000_000, 20_000_000]
    @Option(help: "How often each query is sent.") var repetitions = 11
    @Option(help: .program) var program: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--nodes", nodes, in: 1...32)
      try require("--repetitions", repetitions, in: 1...1_000)
      for size in orders { try require("--orders", size, in: 1_000...1_000_000_000) }
      guard zip(orders, orders.dropFirst()).allSatisfy({ $1 >= 2 * $0 }) else {
        throw ValidationError("Each value of --orders must be at least twice the one before.")
      }
      try require(program: program, "--program")
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        try await Experiment(nodes: nodes, seed: seed, directory: dir, hasGateways: true, program: program).run(measure)
      }
    }

    private func measure(_ cluster: BenchCluster) async throws -> GrowthReport {
      let instrument = try await cluster.instrument().dot
      let pairs = orders.indices.map { FirstTrades(pair: $0 + 1) }
      for pair in pairs { try await pair.make(instrument, in: cluster) }
      var report = GrowthReport(nodes: nodes)
      var placed = 0
      for (target, pair) in zip(orders, pairs) {
        // Equal parts, because each load begins slowly.
        let start = target - orders[0] / 2
        if placed < start {
          let before = try await grow(from: placed, to: start, instrument, cluster)
          placed = before.orders
          report.failures += before.load.failures
        }
        var size = try await grow(from: placed, to: target, instrument, cluster)
        placed = size.orders
        for query in pair.busyQueries + pair.earlyQueries + pair.unknownQueries {
          var times = QueryTimes(query.name)
          for _ in 0..<repetitions {
            try await times.record { try await query.ask(cluster.gateway(cluster.names[0])) }
          }
          size.queries.append(times)
        }
        size.queries.append(try await lookUpUnknownIDs(of: pair.busy, cluster))
        report.failures += size.load.failures + size.queries.compactMap(\.failure)
        report.sizes.append(size)
      }
      report.failures += try await cluster.disagreement()
      report.historyBehind = cluster.historyBehind
      return report
    }

    private func lookUpUnknownIDs(of account: AccountID, _ cluster: BenchCluster) async throws -> QueryTimes {
      let client = try await cluster.nodes.connect(cluster.names[0], account: account)
      var times = QueryTimes("busy account: unknown client id, native")
      for id in (0..<repetitions).compactMap({ ClientOrderID("unknown-\($0)") }) {
        try await times.record {
          let start = Timing.microseconds()
          do {
            throw BenchFailure("wrong answer: \(try await client.order(.client(id)))")
          } catch ClientError.requestRefused(let refusal) {
            guard refusal.cause == .notFound else { throw BenchFailure("\(refusal)") }
            return Timing.microseconds() - start
          }
        }
      }
      await client.close()
      return times
    }

    /// Sends orders until the history has `target` of them, and waits until the history tables have them all.
    private func grow(
      from placed: Int, to target: Int, _ instrument: Dot, _ cluster: BenchCluster
    ) async throws -> GrowthReport.Size {
      Output.note("from \(placed.grouped) to \(target.grouped) orders")
      let progress = Task {
        for second in 1... {
          try await Task.sleep(for: .seconds(1))
          guard let status = try await cluster.statuses(isBrief: true).first, second % 5 == 0 else { continue }
          Output.note("\(status.entries.counted("entry")); tables \(status.auditLag.grouped) behind")
        }
      }
      defer { progress.cancel() }
      var before = try GrowthReport.Counters(cluster)
      let options = "--paced --warm-up 0 --seconds 86400 --orders \(target - placed)"
      let load = try await cluster.sendMarket(instrument, seed: seed, options: options) { before = try .init(cluster) }
      try await cluster.waitForHistory()
      return try GrowthReport.Size(
        orders: placed + load.orders, load: load, before: before, after: .init(cluster),
        fileBytes: DiskFigures.bytes(in: cluster.nodes.directory.node(cluster.names[0]).path))
    }
  }
}
