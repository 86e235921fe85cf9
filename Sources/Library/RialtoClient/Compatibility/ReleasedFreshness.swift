// Serves nodes of 0.1.0 and 0.3.0, which do not judge whether their state is current.

extension RialtoClient {
  private static let statusLastsMilliseconds: UInt64 = 500

  /// Trusts a status that shows no trouble. Otherwise the node's present time has to become final.
  func freshnessOfReleasedNode(askingMajority: Bool) async throws(ClientError) -> FreshnessAnswer {
    let (status, wait) = (try await briefStatus(), FreshnessAnswer.waitMilliseconds)
    let current = FreshnessAnswer.current(forMilliseconds: Self.statusLastsMilliseconds)
    if status.serves, status.origin != nil, status.peers.isEmpty { return current }
    if status.isFinalityStopped { return .stale("this node hears no majority of the members") }
    if !status.serves || status.health == NodeStatus.diskFull { return .stale("this node's health: \(status.health)") }
    if !askingMajority, !status.isOutOfService, status.lagMilliseconds < wait { return current }
    let now = Stamp(milliseconds: (status.clockMilliseconds ?? NodeClock.machineMilliseconds) + 1)
    do throws(ClientError) {
      _ = try await finalStamp(level: .atLeast(now, waitMilliseconds: wait))
      return current
    } catch {
      guard error.refusalCode == .timedOut else { throw error }
      return .stale("this node is cut off or behind")
    }
  }
}

extension RequestRefusal {
  static let judgesNoFreshness = RequestRefusal(.unsupported, "this node's version does not judge its freshness")
}
