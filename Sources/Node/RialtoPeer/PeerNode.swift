import Directories
import Glibc
import Logging
import Server
import Synchronization

/// How a peer finds its cluster.
package enum PeerEntry: Sendable {
  /// The cluster of its directory, which it creates if there is none.
  case local
  /// The same, but other machines may join it.
  case share
  /// The cluster that this line names.
  case join(JoinLine)
}

/// The node of a peer: it takes a seat in a cluster's directory, runs in this process, and leaves.
///
/// `Peer` and `rialto peer` both use it. It prints nothing, and changes no setting of the process.
package final class PeerNode: Sendable {
  /// Starts a gateway for a node that listens, and returns its addresses.
  package typealias OpenGateway = (NodeLaunch, NodeConfiguration, NodeServer) async throws -> (String?, String?)

  private final class Flag: Sendable { let isSet = Atomic(false) }

  /// How long one other peer or command may hold the cluster's lock. A leave that is refused takes three seconds.
  private static let turnSeconds = 5

  package let directory: ClusterDirectory
  package let seat: ClusterDirectory.Seat
  /// The nodes that were running at the start.
  package let found: [String]
  package let server: NodeServer
  package let outline: LatestOutline
  /// The record by which commands find the node.
  package let record: RunningNode
  private let stopped: Task<Void, any Error>
  private let end: Flag

  /// Holds the cluster's lock until the node listens, so that the next peer finds it.
  /// - Parameters:
  ///   - onSeat: gets the seat, and the nodes that run, before the node starts.
  ///   - adjust: changes the configuration that follows from the directory.
  package init(
    in directory: ClusterDirectory, entry: PeerEntry = .local, logger: Logger,
    onSeat: (ClusterDirectory.Seat, _ found: [String]) -> Void = { _, _ in },
    adjust: (inout NodeConfiguration) -> Void = { _ in }, openGateway: OpenGateway = { _, _, _ in (nil, nil) }
  ) async throws {
    try await directory.claimAlone(making: true)
    defer { directory.release() }
    let seat = try await Self.takeSeat(in: directory, entry)
    let found = try directory.running().map(\.name)
    onSeat(seat, found)
    let (outline, end) = (LatestOutline(), Flag())
    let started: (server: NodeServer, record: RunningNode, secretPath: String?)
    do {
      started = try await directory.launch(seat.name) { launch in
        var configuration = try launch.configuration(logger: logger)
        configuration.onOutline = { outline.value = $0 }
        adjust(&configuration)
        let (server, record) = try await Self.start(launch, configuration, openGateway)
        return ((server, record, launch.secretPath), record.http, record.fix)
      }
    } catch {
      // With a store it may have joined, and the next peer resumes it.
      if seat.role == .joiner, !directory.exists(directory.node(seat.name).storePath) {
        try? directory.delete(seat.name)
      }
      guard seat.role == .resumed, !found.isEmpty else { throw error }
      throw CommandError(
        "\(seat.name) does not start: \(error)",
        advice: "To continue without it, run `rialto cluster remove \(seat.name)\(directory.option)`.")
    }
    let (server, files) = (started.server, directory.node(seat.name))
    let secretWatch = started.secretPath.map { path in
      FileWatch.start([path], logger: logger) { server.setClusterSecret(try ClusterSecret(file: path)) }
    }
    stopped = Task {
      defer { secretWatch?.cancel() }
      let failure = try await server.waitUntilStopped()
      end.isSet.store(true, ordering: .releasing)
      files.removeStaleRunning()
      AddressFile.flush()
      if let failure { throw CommandError(failure) }
    }
    (self.directory, self.seat, self.found, self.outline) = (directory, seat, found, outline)
    (self.server, self.record, self.end) = (server, started.record, end)
  }

  /// - Precondition: the cluster is claimed.
  private static func takeSeat(in directory: ClusterDirectory, _ entry: PeerEntry) async throws -> ClusterDirectory.Seat
  {
    switch entry {
    case .local: break
    case .share: return try directory.takeSeatToShare()
    case .join(let line): try await directory.join(line)
    }
    return try directory.takeSeat()
  }

  /// - Throws: if the node or its gateway cannot start; then the node does not run.
  private static func start(
    _ launch: NodeLaunch, _ configuration: NodeConfiguration, _ openGateway: OpenGateway
  ) async throws -> (NodeServer, RunningNode) {
    let server = try await NodeServer.start(configuration)
    do {
      let (http, fix) = try await openGateway(launch, configuration, server)
      let record = RunningNode(
        name: server.name, address: server.address.description, pid: getpid(), http: http, fix: fix,
        outsideAddress: server.outsideAddress?.description)
      try launch.files.writeRunning(record)
      return (server, record)
    } catch {
      server.stop()
      _ = try await server.waitUntilStopped()
      throw error
    }
  }

  package var hasStopped: Bool { end.isSet.load(ordering: .acquiring) }

  /// Any number of tasks may wait.
  /// - Throws: the failure that stopped the node.
  package func waitUntilStopped() async throws { try await stopped.value }

  /// Stops the node, unless it has stopped already. It stays a member.
  /// - Throws: the failure that stopped the node.
  package func stop() async throws {
    if !hasStopped { server.stop() }
    try await stopped.value
  }

  /// Leaves the cluster, and deletes the node's directory. If the node cannot leave, it stops and stays a member.
  ///
  /// It holds the cluster's lock until then, so that the next peer does not count on this one.
  /// - Parameters:
  ///   - onStay: called before a node that cannot leave is stopped.
  ///   - onLeft: called once the node has left, before any further work on its disk.
  /// - Returns: nil if the node has left.
  /// - Throws: `CommandError` with the code `notGood` if the others may lack some of its orders; then its files stay.
  package func leave(onStay: () -> Void = {}, onLeft: () -> Void = {}) async throws -> PeerDeparture.Obstacle? {
    let departure = PeerDeparture(name: seat.name, directory: directory, server: server, outline: outline)
    do {
      guard !hasStopped else { throw CommandError("it does not run") }
      try await directory.claimAlone(secondsMax: Self.turnSeconds)
    } catch {
      onStay()
      try await stop()
      return PeerDeparture.Obstacle(error)
    }
    defer { directory.release() }
    // The node has left even if the last other peer stops before it can confirm that.
    if let obstacle = await departure.leave(), !LeftFile(in: directory.node(seat.name).path).exists {
      onStay()
      try await stop()
      return obstacle
    }
    onLeft()
    try await stopped.value
    if let obstacle = try await RemovalCheck(name: seat.name, directory: directory).obstacle() {
      throw CommandError(obstacle.message, advice: obstacle.advice, code: .notGood)
    }
    try directory.delete(seat.name)
    return nil
  }
}
