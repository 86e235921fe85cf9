import Directories
import RialtoClient
import Server

/// Removes a peer from its cluster. Peers leave one at a time, and only if the other members keep a quorum.
package struct PeerDeparture {
  package enum Obstacle: Equatable, Sendable {
    /// The peer is the only member.
    case last
    /// Its admission may still be decided, so its directory must stay.
    case notJoined
    case other(String)

    init(_ error: any Error) {
      self = .other((error as? CommandError)?.message ?? (error as? ClientError)?.cause ?? "\(error)")
    }

    /// What has become of the peer with this name.
    package func text(of name: String) -> String {
      switch self {
      case .last: "\(name) was the last peer"
      case .notJoined: "\(name) stopped before it had joined"
      case .other(let cause): "\(name) cannot leave: \(cause). It stopped and stays a member"
      }
    }
  }

  /// How long to wait for a join in flight, of this peer or another one.
  private static let settleTime = Duration.seconds(2)
  /// The time to learn that the peer before this one has left.
  private static let viewTime = Duration.milliseconds(200)
  /// Other machines do not share the cluster's lock. A peer that has just left there needs this one to confirm that.
  private static let confirmationTime = Duration.seconds(1)

  let name: String
  let directory: ClusterDirectory
  let server: NodeServer
  let outline: LatestOutline
  private let settled = ContinuousClock.now + settleTime

  init(name: String, directory: ClusterDirectory, server: NodeServer, outline: LatestOutline) {
    (self.name, self.directory, self.server, self.outline) = (name, directory, server, outline)
  }

  /// - Precondition: the cluster is claimed.
  /// - Returns: nil if the node has left.
  func leave() async -> Obstacle? {
    guard let obstacle = await request() else { return nil }
    guard directory.isShared, outline.value.names.count > 1 else { return obstacle }
    try? await Task.sleep(for: Self.confirmationTime)
    return Self.obstacle(outline.value) == .last ? .last : obstacle
  }

  private func request() async -> Obstacle? {
    do {
      let deadline = max(settled, .now + Self.viewTime)
      while let obstacle = Self.obstacle(outline.value) {
        guard .now < deadline, try mayChange(outline.value) else { return obstacle }
        try await Task.sleep(for: .milliseconds(10))
      }
      // Members that were started by hand are not in the directory, so the next peer could not find them.
      guard try directory.isShared || isAnotherRunning() else {
        return .other("no other node of \(directory.path) runs")
      }
      let client = try await RialtoClient.connect(
        to: server.address, account: AccountID(0), name: "peer", credential: server.credential)
      return try await LeaveRequest.leave(client).map { .other($0.text.replacing("; it stays a member", with: "")) }
    } catch {
      return Obstacle(error)
    }
  }

  /// Whether waiting can help: another node runs, or the outline is older than the directory.
  private func mayChange(_ outline: NodeOutline) throws -> Bool {
    let names = try directory.settings().names
    return try outline.names.isEmpty || outline.others.contains { !names.contains($0.name) }
      || isAnotherRunning()
  }

  private func isAnotherRunning() throws -> Bool { try directory.running().contains { $0.name != name } }

  static func obstacle(_ outline: NodeOutline) -> Obstacle? {
    guard outline.isMember else { return .notJoined }
    guard !outline.others.isEmpty else { return .last }
    let missing = outline.others.filter { !$0.isConnected }.map(\.name).sorted(byName: \.self)
    guard 2 * missing.count >= outline.others.count else { return nil }
    return .other("no quorum would remain with \(missing.joined(separator: ", ")) unreachable")
  }
}
