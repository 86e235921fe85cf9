import NIOCore

/// A lease during which the node of a `SharedConnection` counts as up to date, so that most reads need no freshness
/// query.
///
/// The lease expires by itself, so a hung node cannot appear to be up to date.
actor FreshnessLease {
  /// Longer than a node's own wait for a majority.
  private static let silenceMilliseconds = FreshnessAnswer.waitMilliseconds + 1_000

  private let connection: MovingConnection
  private let supervisor: ConnectionSupervisor
  private var renewal: Task<String?, Never>?

  init(_ connection: MovingConnection, _ supervisor: ConnectionSupervisor) {
    (self.connection, self.supervisor) = (connection, supervisor)
  }

  /// Sets the connection's `currentUntil`, at a better node if one is needed. Overlapping calls share one query.
  /// - Returns: the node's name and why it is stale; nil if it is current, or if no node is connected.
  func renew() async -> String? {
    let task = renewal ?? Task { await askAndMove() }
    renewal = task
    return await task.value
  }

  func waitForEnd() async { _ = await renewal?.value }

  private var node: RialtoClient? { get async { await connection.onLoop { $0.node } ?? nil } }

  private func askAndMove() async -> String? {
    defer { renewal = nil }
    guard let first = await node, await ask(first) != nil else { return nil }
    await supervisor.review()
    guard let next = await node else { return nil }
    // Even the same node may have recovered meanwhile.
    return await ask(next)
  }

  private func ask(_ node: RialtoClient) async -> String? {
    let asked = NIODeadline.now()
    let query = Task { try await node.freshness(askingMajority: false) }
    let timer = Task {
      try await Task.sleep(for: .milliseconds(Self.silenceMilliseconds))
      query.cancel()
    }
    defer { timer.cancel() }
    switch (try? await query.value) ?? .stale("this node does not answer") {
    case .stale(let cause): return "\(node.welcome.nodeName): \(cause)"
    case .current(let milliseconds):
      await connection.onLoop { if $0.node === node { $0.currentUntil = asked + .milliseconds(Int64(milliseconds)) } }
      return nil
    }
  }
}
