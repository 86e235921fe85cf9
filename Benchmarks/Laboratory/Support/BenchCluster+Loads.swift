import CommandSupport
import Experiments
import Load
import Measuring
import RialtoClient

/// The loads that a cluster can be given.
extension BenchCluster {
  private static let historySecondsMax = 1_800

  /// A client of the first node.
  func singleOrders(seed: UInt64) async throws -> SingleOrders {
    try await SingleOrders(
      address(names[0]), credential: ClientKey.given()?.credential, instrument: instrument().dot, seed: seed)
  }

  /// Sends `rate` orders a second through these nodes while `work` runs, and then waits for the `awaited` answers.
  @discardableResult func trade(
    _ rate: Int, through names: [String], seed: UInt64, awaited: SteadyLoad.Answer? = .final,
    during work: (SteadyLoad) async throws -> Void
  ) async throws -> SteadyLoad {
    let load = SteadyLoad()
    try await load.run(names.map(address), instrument().dot, rate, seed: seed, awaited: awaited) {
      try await work(load)
    }
    return load
  }

  /// Runs the load of `bench replicate` in a process of its own.
  /// - Parameters:
  ///   - options: further options of `replicate-child`, separated by spaces.
  ///   - work: begins when the load has connected and warmed up.
  func sendMarket(
    _ instrument: Dot, seed: UInt64, options: String, during work: () async throws -> Void
  ) async throws -> ReplicateLedger.Outcome {
    let addresses = try names.map { try "\(address($0))" }.joined(separator: ",")
    let window = try BenchCommand.Replicate.parse(["--nodes", "\(names.count)"]).windowOfNode
    let words =
      "bench replicate-child --to \(addresses) --instrument \(instrument) --seed \(seed) --workload market "
      + "--window \(window) --reads 0 \(options)"
    let child = try BenchChild("orders", words.split(separator: " ").map(String.init))
    try await child.waiting { try $0.expect("measuring") }
    try await work()
    try await child.waiting { try $0.expect("measured") }
    return try await child.waiting { try $0.result() }
  }

  /// Waits until the history tables of each node lag by at most this many entries, final or not.
  func waitForHistory(within entries: UInt64 = 0) async throws {
    try await wait(for: "the tables", seconds: Self.historySecondsMax, everyMilliseconds: 50) {
      for name in names where nodes.process(name)?.isRunning != true { throw BenchFailure("\(name) has ended") }
      return try await all(isBrief: true) { status, _ in status.auditLag + status.tentative <= entries }
    }
  }

  func gateway(_ name: String) throws -> Address {
    guard let address = nodes.process(name)?.http.flatMap({ Address($0) }) else {
      throw CommandError("\(name) has no gateway")
    }
    return address
  }
}

extension ReplicateLedger.Outcome {
  var failures: [String] {
    let isOftenRejected = rejected * 1_000 > sent * ReplicateReport.Run.rejectedPermilleMax
    return [("refused", refused), ("never final", lost), ("rejected by the book", isOftenRejected ? rejected : 0)]
      .filter { $1 > 0 }.map { "\($0): \($1.counted("operation")) of \(sent.grouped)" }
  }
}
