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

  /// Waits until the history tables of each node have all entries.
  func waitForHistory() async throws {
    try await wait(for: "order history", seconds: Self.historySecondsMax, everyMilliseconds: 50) {
      for name in names where nodes.process(name)?.isRunning != true { throw BenchFailure("\(name) has ended") }
      return try await all(isBrief: true) { status, _ in status.auditLag + status.tentative == 0 }
    }
  }
}

extension RialtoClient {
  /// - Throws: `BenchFailure` unless the node accepts all of them.
  func submitAll(_ commands: [EngineCommand]) async throws {
    for outcome in try await submit(commands) {
      guard case .accepted = outcome else { throw BenchFailure("a command was not accepted: \(outcome)") }
    }
  }
}
