import CommandSupport
import Inspect
import RialtoClient

/// Reads from a node's order history which entries the book has rejected. A secure cluster requires an admin key.
package enum RejectionLookup {
  private static let historySecondsMax = 5
  private static let incomplete = CommandError("the node's order history lacks these entries")

  /// - Precondition: the entries are final at the node.
  /// - Returns: the reason of each rejected entry.
  /// - Throws: if the node cannot tell.
  @Sendable package static func reasons(
    of entries: [Acceptance], at client: RialtoClient
  ) async throws -> [RejectCause] {
    // An entry that the history lacks would look like a cancel that has taken effect.
    let final = try await client.progress().finalEntries
    let isWritten = try await poll(seconds: historySecondsMax, everyMilliseconds: 50) {
      try await client.progress().writtenEntries >= final ? true : nil
    }
    let since = try await client.briefStatus().history.historySinceMilliseconds ?? 0
    guard isWritten != nil, entries.allSatisfy({ $0.stamp.milliseconds > since }) else { throw incomplete }
    var reasons: [RejectCause] = []
    for entry in entries {
      if let reason = try await reason(of: entry.dot, at: client) { reasons.append(reason) }
    }
    return reasons
  }

  private static func reason(of entry: Dot, at client: RialtoClient) async throws -> RejectCause? {
    func ask(_ query: ComparisonQuery) async throws -> Answer {
      try Answer(bytes: try await client.record(.comparison(query.bytes)))
    }
    guard case .fate(let order) = try await ask(.fate(entry)) else { throw incomplete }
    if let order { return order.status == .rejected ? RejectCause(rawValue: order.reason) : nil }
    guard case .effect(let effect) = try await ask(.effect(entry)) else { throw incomplete }
    return effect.rejection
  }
}
