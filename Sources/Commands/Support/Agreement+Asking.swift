import EventLog
import Gateway
import Inspect
import RialtoClient
import Server
import Workloads

extension Agreement {
  /// Asks nodes for their checkpoints, all at the same time, and judges them.
  /// - Parameter statuses: one for each client.
  init(asking clients: [RialtoClient], _ statuses: [NodeStatus], unreached: Int = 0) async throws {
    let newest = try await Array(zip(clients, statuses)).mapAtOnce { client, status in
      NodeReading(status: status, checkpoints: await client.keptCheckpoints(through: nil))
    }
    let readings = try await Array(zip(clients, newest)).mapAtOnce { client, reading in
      await reading.reachingBack(to: newest) { await client.keptCheckpoints(through: $0) }
    }
    self.init(readings, unreached: unreached)
  }
}

extension RialtoClient {
  /// - Parameter number: nil for the newest.
  /// - Returns: nil if the node does not tell them.
  fileprivate func keptCheckpoints(through number: UInt64?) async -> [CheckpointHashes]? {
    if let found = try? await checkpoints(through: number ?? .max) { return found }
    // A node that refuses reads of history, as version 0.1.0 always does, still answers the questions of `diff`.
    let answer = try? await compare(number.map(Question.checkpoint) ?? .overview)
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
