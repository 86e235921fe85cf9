import CommandSupport
import RialtoClient
import Workloads

/// Follows nodes after a partition has ended. They need a moment to reconnect, to agree on a view, and to
/// resubmit the orders of a node that was dropped.
struct HealProgress {
  typealias Node = (name: String, client: RialtoClient)

  static let secondsMax = 10
  /// Usually it is over by then.
  private static let silentSeconds = 2
  private static let finalMilliseconds: UInt64 = 500

  let nodes: [Node]

  /// Waits until all are connected members and things become final, and says now and then what is in the way.
  /// - Returns: what is still in the way after `secondsMax`; nil if nothing is.
  func obstacle() async throws -> String? {
    let start = AwakeClock().now
    var reported: String?
    var nodes = nodes
    while let obstacle = await Self.currentObstacle(at: nodes) {
      let waited = start.duration(to: .now)
      if waited > .seconds(Self.secondsMax) { return obstacle }
      if waited > .seconds(Self.silentSeconds), obstacle != reported {
        Output.note("waiting: \(obstacle)")
        reported = obstacle
      }
      try await Task.sleep(for: .milliseconds(50))
      // A node that installs a snapshot closes its connections.
      for (index, node) in nodes.enumerated() where !node.client.isConnected {
        let again = try? await NodeConnector.connect(to: node.client.address, cluster: node.client.clusterID)
        nodes[index].client = again ?? node.client
      }
    }
    return nil
  }

  private static func currentObstacle(at nodes: [Node]) async -> String? {
    var statuses: [NodeStatus] = []
    for (name, client) in nodes {
      guard let status = try? await client.briefStatus() else { return "\(name) does not answer" }
      statuses.append(status)
    }
    if let obstacle = Self.obstacle(among: statuses) { return obstacle }
    // This is later than every timestamp that any of the nodes has assigned so far, including resubmissions.
    let stamp = Stamp(milliseconds: (statuses.map(\.clockMilliseconds).max() ?? 0) + 1)
    for (name, client) in nodes {
      let level = ReadLevel.atLeast(stamp, waitMilliseconds: Self.finalMilliseconds)
      if (try? await client.finalStamp(level: level)) == nil { return "nothing becomes final at \(name)" }
    }
    return nil
  }

  /// Why the nodes are not yet connected members of one view; nil if they are.
  static func obstacle(among statuses: [NodeStatus]) -> String? {
    let view = statuses.map(\.view).max() ?? 0
    for status in statuses {
      let others = statuses.map(\.name).filter { $0 != status.name }
      let unheard = others.filter { name in !status.peers.contains { $0.name == name && $0.connected } }
      if status.origin == nil { return "\(status.name) has not rejoined yet" }
      if status.view < view { return "\(status.name) is not in view \(view) yet" }
      if let awaited = status.awaited { return "\(status.name) waits for \(awaited)" }
      if !unheard.isEmpty { return "\(status.name) is not connected to \(unheard.joined(separator: ", "))" }
      if status.isWedged { return "a view change is in progress" }
      if !status.ready { return "\(status.name) accepts no orders yet" }
    }
    return nil
  }
}
