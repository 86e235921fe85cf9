import RialtoClient
import Testing

@testable import Server

/// All of these are members of one view, and of no other.
func expectMembers(
  _ cluster: TestCluster, _ names: [String], _ location: SourceLocation = #_sourceLocation
) async throws {
  for name in names {
    let client = try await cluster.connect(name)
    try await eventually("\(name) is in a view of \(names)") {
      let status = try await client.status()
      return status.members.sorted() == names.sorted() && status.origin != nil && status.ready
    }
  }
}

/// These nodes take orders and are the only writers. The others have stayed members.
/// - Parameter members: nil for the founders.
func expectWriters(_ cluster: TestCluster, _ names: [String], of members: [String]? = nil) async throws {
  for name in names {
    let client = try await cluster.connect(name)
    try await eventually("\(name) is in a view with the writers \(names)") {
      let status = try await client.status()
      return status.writers.sorted() == names.sorted() && status.members.sorted() == members ?? cluster.names
        && status.ready
    }
  }
}

/// Waits until these nodes hold the same entries and will add none of their own, such as fills and attestations.
func waitForRest(_ cluster: TestCluster, _ names: [String]) async throws {
  let servers = try names.map(cluster.server)
  try await eventually("\(names) are at rest") {
    var counts: Set<UInt64?> = []
    for server in servers {
      let count = server.loop.submit { server.replica.isAtRest ? server.replica.status.entries : nil }
      counts.insert(try await count.get())
    }
    return counts.count == 1 && !counts.contains(nil)
  }
}

/// Waits until these nodes hold the same, all of it final, and expects one book.
func agreement(_ cluster: TestCluster, _ names: [String]) async throws -> NodeStatus {
  var clients: [RialtoClient] = []
  for name in names { clients.append(try await cluster.connect(name)) }
  return try await clients.expectAgreement()
}
