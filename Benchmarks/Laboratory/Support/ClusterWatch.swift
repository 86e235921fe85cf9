import Commands
import Load
import RialtoClient

/// Asks the nodes of a cluster for their status, over connections that are made once.
actor ClusterWatch {
  typealias Answer = (name: String, status: NodeStatus)

  private let cluster: LocalCluster
  private var clients: [String: RialtoClient] = [:]
  /// The most entries that the tables of a node lacked, in all answers so far.
  private(set) var tablesBehind: UInt64 = 0

  init(_ cluster: LocalCluster) { self.cluster = cluster }

  /// Asks these nodes concurrently, and leaves out those that do not answer.
  func statuses(_ names: [String]) async throws -> [Answer] {
    for name in names where clients[name]?.isConnected != true {
      clients[name] = try? await cluster.connect(name, account: BenchCluster.account)
      try Task.checkCancellation()
    }
    let asked = names.compactMap { name in clients[name].map { (name, $0) } }
    return try await withThrowingTaskGroup(of: Answer?.self) { group in
      for (name, client) in asked {
        group.addTask { (try? await client.status()).map { (name, $0) } }
      }
      var found: [Answer] = []
      for try await answer in group { if let answer { found.append(answer) } }
      try Task.checkCancellation()
      tablesBehind = found.reduce(tablesBehind) { max($0, $1.status.auditLag) }
      return found.sorted { names.firstIndex(of: $0.name) ?? 0 < names.firstIndex(of: $1.name) ?? 0 }
    }
  }

  func status(_ name: String) async throws -> NodeStatus? { try await statuses([name]).first?.status }

  /// Whether all of these nodes, and no others, are writers of one view, linked to each other, and take orders.
  func areMembers(_ names: [String]) async throws -> Bool {
    let found = try await statuses(names)
    guard found.count == names.count, let view = found.first?.status.view else { return false }
    return found.allSatisfy { _, status in
      status.view == view && status.origin != nil && status.ready && !status.isWedged
        && status.members.count == names.count && status.writerNames.count == names.count
        && status.peers.allSatisfy(\.connected)
    }
  }

  nonisolated func waitForMembers(everyMilliseconds: Int = 200) async throws {
    let names = cluster.names
    try await BenchCluster.wait(for: "\(names.count) linked writers of one view", everyMilliseconds: everyMilliseconds)
    {
      try await areMembers(names)
    }
  }

  /// How many writers were dropped between two answers, at the node that has counted most.
  static func writersDropped(from before: [Answer], to after: [Answer]) -> UInt64? {
    after.compactMap { name, new -> UInt64? in
      guard let old = before.first(where: { $0.name == name })?.status else { return nil }
      guard let first = old.writersDropped, let last = new.writersDropped else {
        // An earlier version removes the member instead.
        return UInt64(new.events.count { $0.kind == .removed && $0.view > old.view })
      }
      return last - min(first, last)
    }.max()
  }

  /// Waits until all nodes hold the same book and all of it is final. The load must have stopped.
  /// - Returns: the failure, if that does not happen.
  nonisolated func disagreement(
    isSound: @Sendable (NodeStatus) -> Bool = { $0.bookMismatches == 0 }
  ) async throws -> [String] {
    let names = cluster.names
    do {
      try await BenchCluster.wait(for: "the same book everywhere, all of it final") {
        let found = try await statuses(names)
        guard found.count == names.count, let first = found.first?.status else { return false }
        return found.allSatisfy { _, status in
          status.tentative == 0 && status.vector == first.vector && status.bookHash == first.bookHash
            && isSound(status)
        }
      }
      return []
    } catch let failure as BenchFailure {
      return [failure.description]
    }
  }

  func forget(_ name: String) async {
    await clients[name]?.close()
    clients[name] = nil
  }
}
