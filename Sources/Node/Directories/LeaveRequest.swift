import RialtoClient

/// Sends the requests that remove a node from its cluster, for `rialto leave`, `rialto peer` and benchmarks.
package enum LeaveRequest {
  private static let removalSecondsMax = 10

  /// Tells a member that a node which is down has left, and waits for a view without it.
  /// - Returns: why it is still a member; nil if it has left.
  package static func leave(for name: String, at client: RialtoClient) async throws -> RequestRefusal? {
    do {
      try await client.administer(.leave(name: name))
    } catch {
      guard case .requestRefused(let refusal) = error, refusal.cause == .notReady else { throw error }
      return refusal
    }
    if try await client.members(without: name, seconds: removalSecondsMax) != nil { return nil }
    return RequestRefusal(
      .notReady,
      "its departure is recorded, but the members have not agreed on a view without it after \(removalSecondsMax) s")
  }

  /// - Returns: why the node was not let go; nil if it has left.
  package static func leave(_ client: RialtoClient) async throws -> RequestRefusal? {
    do throws(ClientError) {
      try await client.leaveCluster()
    } catch .requestRefused(let refusal) where refusal.cause == .notReady {
      await client.close()
      return refusal
    }
    await client.close()
    return nil
  }
}

extension RialtoClient {
  /// Waits for a view in which no member has this name.
  /// - Returns: its members; nil if it does not come in time.
  package func members(without name: String, seconds: Int) async throws -> [String]? {
    try await poll(seconds: seconds, everyMilliseconds: 20) { () -> [String]? in
      let members = try await status().members
      return members.contains(name) ? nil : members
    }
  }
}
