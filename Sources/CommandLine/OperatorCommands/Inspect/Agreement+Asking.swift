import CommandSupport
import EventLog
import Inspect
import Reports
import RialtoClient

extension Agreement {
  /// Asks nodes for their checkpoints, all at the same time, and judges them.
  /// - Parameter statuses: one for each client.
  package init(asking clients: [RialtoClient], _ statuses: [NodeStatus], unreached: Int = 0) async throws {
    let newest = try await Array(zip(clients, statuses)).mapAtOnce { client, status in
      NodeReading(status: status, checkpoints: await client.keptCheckpoints(through: nil))
    }
    let readings = try await Array(zip(clients, newest)).mapAtOnce { client, reading in
      await reading.reachingBack(to: newest) { await client.keptCheckpoints(through: $0) }
    }
    self.init(readings, unreached: unreached)
  }
}

extension NodeOptions {
  /// A missing node is often down or paused.
  private static var missingNodePatience: Duration { .milliseconds(500) }

  /// Judges the nodes that have answered. As on the page, a missing node counts after them if it answers.
  /// - Parameter clients: one for each answer.
  func judge<Row>(_ answers: NodeAnswers<Row>, _ clients: [RialtoClient], isWhole: Bool) async throws -> Agreement {
    let statuses = answers.nodes.map(\.status)
    let absent = answers.missing.filter { node in isWhole && !statuses.contains { $0.name == node.name } }
    let attempts = absent.filter { !answers.unreachable.contains($0.address) }.map { node in
      let (results, result) = AsyncStream.makeStream(of: (RialtoClient, NodeStatus).self)
      Task {
        defer { result.finish() }
        guard let address = Address(node.address) else { return }
        let client = try await connect(to: address, cluster: clients.first?.clusterID)
        if client.welcome.nodeName == node.name { result.yield((client, try await client.briefStatus())) }
      }
      Task {
        try await Task.sleep(for: Self.missingNodePatience)
        result.finish()
      }
      return results
    }
    var more: [(RialtoClient, NodeStatus)] = []
    for attempt in attempts { for await found in attempt { more.append(found) } }
    return try await Agreement(
      asking: clients + more.map(\.0), statuses + more.map(\.1),
      unreached: max(answers.failures.count, absent.count - more.count))
  }
}

extension RialtoClient {
  /// - Parameter number: nil for the newest.
  /// - Returns: nil if the node does not report its checkpoints.
  fileprivate func keptCheckpoints(through number: UInt64?) async -> [CheckpointHashes]? {
    if let found = try? await checkpoints(through: number ?? .max) { return found }
    // A node that refuses reads of history still answers the queries of `diff`.
    let answer = try? await ask(replica: number.map(ComparisonQuery.checkpoint) ?? .overview)
    let found: [Checkpoint?]? =
      switch answer {
      case .overview(let overview): [overview.checkpoint]
      case .checkpoint(let checkpoint): [checkpoint]
      default: nil
      }
    return found?.compactMap(\.self).map {
      CheckpointHashes(
        number: $0.number, fills: $0.fills, hash: $0.hash, bookHash: $0.bookHash, logHash: $0.logHash,
        fillsHash: $0.fillsHash)
    }
  }
}
