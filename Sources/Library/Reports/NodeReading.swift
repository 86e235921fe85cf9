import RialtoClient

/// One node's answers to a status query: its status, checkpoints and findings.
package struct NodeReading: Sendable {
  package var status: NodeStatus
  /// The node's newest checkpoints, and those at which other nodes end, ascending. Nil if it does not report them.
  package var checkpoints: [CheckpointHashes]?
  package var findings: [NodeFinding] = []

  package init(status: NodeStatus, checkpoints: [CheckpointHashes]? = nil) {
    (self.status, self.checkpoints) = (status, checkpoints)
  }

  /// Asks a node; nil if it does not answer.
  package init?(of client: RialtoClient, hashesTrades: Bool = false) async {
    guard let reading = try? await NodeReading(asking: client, hashesTrades: hashesTrades) else { return nil }
    self = reading
  }

  /// - Parameter hashesTrades: whether the status needs `tradesHash`, which can take seconds.
  init(asking client: RialtoClient, hashesTrades: Bool) async throws(ClientError) {
    let status = try await hashesTrades ? client.status() : client.briefStatus()
    // A node that rebuilds its book refuses this.
    self.init(status: status, checkpoints: try? await client.checkpoints())
    if status.findingsTotal > 0 { findings = (try? await client.findings()) ?? [] }
  }

  /// The reading as an audience of a gateway may see it.
  package func shown(to audience: Audience) -> NodeReading {
    audience.seesDetails(isSecure: status.isSecure) ? self : summary
  }

  var summary: NodeReading {
    var summary = NodeReading(
      status: status.summary(lastFinding: findings.last).withoutAddresses, checkpoints: checkpoints)
    summary.findings = findings.map(\.summary)
    return summary
  }

  package var newestCheckpoint: UInt64? { checkpoints?.last?.number }
  package subscript(_ number: UInt64?) -> CheckpointHashes? { checkpoints?.first { $0.number == number } }

  /// Adds the checkpoints at which nodes end that are behind this one, so that those can be compared too.
  /// - Parameter read: gives this node's newest checkpoints up to a number.
  package func reachingBack(
    to others: [NodeReading], _ read: @Sendable (UInt64) async -> [CheckpointHashes]?
  ) async -> NodeReading {
    var reading = self
    for end in others.compactMap(\.newestCheckpoint).sorted(by: >) where end < reading.checkpoints?.first?.number ?? 0 {
      guard let older = await read(end) else { break }
      reading.checkpoints?.insert(contentsOf: older, at: 0)
    }
    return reading
  }
}
