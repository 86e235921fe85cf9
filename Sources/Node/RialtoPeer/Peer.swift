import Directories
import Foundation
import Logging
import Server

/// A whole replica in this process, and a client of it. It is a member of its cluster, as a `rialto peer` is.
///
/// ```swift
/// import RialtoPeer
///
/// let peer = try await Peer.start()
/// print(try await peer.client.instruments())
/// try await peer.leave()
/// ```
///
/// A peer runs until `leave` or `stop` is called, or the process ends. It installs no signal handler, and reports
/// failures by throwing. It logs warnings through swift-log.
public final class Peer: Sendable {
  /// How long a new peer may take to join, and to fetch the log.
  private static let joinSecondsMax = 60
  private static let hashSecondsMax = 10

  /// The client of this peer's replica. Its account is the peer's own, and stays the same after a restart.
  ///
  /// The client waits while the replica is not ready, as `ReconnectPolicy` describes. It closes when the peer stops.
  public let client: RialtoClient
  let node: PeerNode
  /// Ends once the node has stopped and the client is closed.
  private let ended: Task<Void, any Error>

  private init(_ node: PeerNode, _ client: RialtoClient) {
    (self.node, self.client) = (node, client)
    ended = Task {
      do {
        try await node.waitUntilStopped()
      } catch {
        await client.close(with: .goodbye("\(error)"))
        throw error
      }
      await client.close()
    }
  }

  /// Creates a cluster, resumes a member that does not run, or else joins as a new member.
  /// - Parameters:
  ///   - directory: the directory of the cluster. Peers with the same directory find each other, in any process of
  ///     this machine. By default it is that of `rialto peer`: `RIALTO_CLUSTER`, or else `rialto-cluster`.
  ///   - line: a line that `rialto peer --share` has printed, to join the peers of other machines.
  /// - Returns: a new member once it accepts orders; a resumed one at once, because it may need peers that start later.
  /// - Throws: if the directory cannot be written, or the peer cannot join within a minute. Then nothing of it runs.
  public static func start(in directory: String? = nil, joining line: String? = nil) async throws -> Peer {
    guard directory != "" else { throw CommandError("the peer's directory is empty", advice: "Give a path, or nil.") }
    var quiet = Logger(label: "rialto")
    quiet.logLevel = .warning
    let logger = quiet
    // The program may change its working directory.
    let path = URL(fileURLWithPath: directory ?? ClusterDirectory.usualPath).path
    let node = try await PeerNode(
      in: ClusterDirectory(path: path) { logger.info("\($0)") },
      entry: try line.map { .join(try JoinLine($0)) } ?? .local,
      logger: logger, adjust: { $0.stopsIfDiskIsFull = true })
    do {
      return Peer(node, try await connect(to: node))
    } catch {
      // If the node has failed, that is the better explanation.
      try await node.stop()
      throw error
    }
  }

  private static func connect(to node: PeerNode) async throws -> RialtoClient {
    let account = try await poll(seconds: joinSecondsMax) { () -> AccountID? in
      guard !node.hasStopped else { throw CommandError("\(node.seat.name) was stopped before it had joined") }
      return node.seat.role == .resumed || node.outline.value.refusal == nil ? node.outline.account : nil
    }
    guard let account else {
      let cause = node.outline.value.refusal ?? "it is no member"
      throw CommandError(
        "\(node.seat.name) has not joined after \(joinSecondsMax) s: \(cause)",
        advice: "A majority of the members must run. The next start in \(node.directory.path) resumes this peer.")
    }
    return try await RialtoClient.connect(
      toAny: [node.server.address], account: account, name: "peer", credential: node.server.credential,
      reconnect: ReconnectPolicy(giveUpAfterMilliseconds: nil))
  }

  /// The peer's name in its cluster, such as `n2`.
  public var name: String { node.seat.name }

  /// Waits until an entry is final, and returns the hash of this peer's book at the end of that entry's second.
  ///
  /// All peers that agree return the same hash for one entry, whatever they have traded since.
  /// - Parameter entry: a recent entry, which any peer of the cluster has accepted.
  /// - Throws: as `RialtoClient.waitUntilFinal` does after ten seconds; also if the peer no longer has that checkpoint.
  public func bookHash(after entry: Acceptance) async throws -> Hash256 {
    try await client.waitUntilFinal(entry, timeoutMilliseconds: UInt64(Self.hashSecondsMax) * 1_000)
    let number = entry.stamp.second + 1
    let hash = try await poll(seconds: Self.hashSecondsMax, everyMilliseconds: 20) {
      try await client.checkpoints(through: number).last { $0.number == number }?.bookHash
    }
    guard let hash else {
      throw CommandError(
        "\(name) has no checkpoint for entry \(entry.dot)",
        advice: "Use a recent entry, while a majority of the members runs.")
    }
    return hash
  }

  /// Leaves the cluster, and deletes the peer's files once the other members have its orders. The last peer only stops,
  /// and keeps the book for the next start.
  /// - Throws: if the peer cannot leave, such as when no quorum would remain. Then it has stopped and stays a member.
  public func leave() async throws {
    let obstacle = try await node.leave()
    try await ended.value
    guard let obstacle, obstacle != .last else { return }
    throw CommandError(obstacle.text(of: name), advice: "The next start in \(node.directory.path) resumes it.")
  }

  /// Stops the peer. It stays a member, and the next start in its directory resumes it.
  /// - Throws: the failure that has stopped it before, if any.
  public func stop() async throws {
    try? await node.stop()
    try await ended.value
  }

  /// Returns once the peer has left or stopped.
  /// - Throws: the failure that has stopped it, such as a full disk.
  public func waitUntilStopped() async throws { try await ended.value }
}
