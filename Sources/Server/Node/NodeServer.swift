import CMemory
import EventLog
import Gossip
import Logging
import Membership
import NIOCore
import NIOPosix
import Primitives
import Replica
import RialtoClient
import Runtime
import Storage
import Transport
import Wire

/// One running node: a runtime on a file, sockets and the system's clock, and what clients ask of it.
///
/// Everything below is touched on one event loop only. A turn is what the loop does between two waits: inputs go to the
/// replica as they come, then the turn ends, with at most a commit or two for all of it.
public final class NodeServer: @unchecked Sendable {
  /// A process that was heard so lately runs.
  static let twinMilliseconds: Int64 = 600
  /// So long a node that everybody refuses goes on asking.
  static let refusedPatienceMilliseconds: Int64 = 3_000
  /// Clients ping when idle.
  static let clientSilenceMilliseconds: Int64 = 60_000

  // First, at a place that does not move when other parts change size.
  /// Where a command on this host reaches this node.
  public let address: Address
  let configuration: NodeConfiguration
  let cluster: Hash256
  let group: MultiThreadedEventLoopGroup
  let loop: any EventLoop
  let logger: Logger
  let boot: UInt64
  let started = NIODeadline.now()
  let stopped: EventLoopPromise<String?>

  package let disk: NodeDisk
  let runtime: Runtime<NodeServer>
  var network: NodeNetwork
  var clients: NodeClients
  var trust: NodeTrust
  var present = NodePresent()
  var tables = NodeTables()
  var phase = NodePhase()
  var ticks = NodeTicks()
  var watch = NodeWatch()
  var figures = NodeFigures()
  var history = NodeHistory(view: 0, members: [], me: nil)

  private init(
    configuration: NodeConfiguration, group: MultiThreadedEventLoopGroup, disk: NodeDisk,
    settings: ReplicaConfiguration, listeners: Listeners, expelled: [PublicKey]
  ) {
    self.configuration = configuration
    self.group = group
    loop = group.next()
    logger = configuration.logger
    cluster = configuration.genesis.clusterID
    var generator = SystemRandomNumberGenerator()
    boot = UInt64.random(in: 1 ... .max, using: &generator)
    address = configuration.reachedLocally(port: listeners.port)
    stopped = loop.makePromise(of: String?.self)
    self.disk = disk
    runtime = Runtime(settings, signatures: configuration.key)
    runtime.retainedEntries = configuration.retainedEntries
    network = NodeNetwork(listeners: listeners, advertised: configuration.advertised(port: listeners.port))
    clients = NodeClients(backgroundReader: BackgroundReader(directory: configuration.dataDirectory))
    trust = NodeTrust(configuration, expelled: expelled)
    runtime.host = self
    disk.present = { [unowned self] in present.state }
    disk.onFailure = { [unowned self] in cannotWrite($0, $1) }
  }

  public var name: String { configuration.name }
  public var clusterID: Hash256 { cluster }

  var replica: Replica {
    _read { yield runtime.replica }
    _modify { yield &runtime.replica }
  }

  // MARK: Starting

  /// Opens the store, reads the log, listens.
  /// - Throws: `StartError`; nothing is left running.
  public static func start(_ configuration: NodeConfiguration) async throws -> NodeServer {
    rialto_memory_keep()
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let relay = AcceptRelay()
    do {
      let listeners: Listeners
      do {
        listeners = try await Listeners.open(
          on: configuration.listen, group: group, onFailure: { relay.server?.cannotAccept($0) }
        ) { relay.accept($0) }
      } catch {
        throw StartError(
          "cannot listen on \(configuration.listen): \(Sockets.reason(error)). Try another --listen, or port 0")
      }
      let opening = group.next().submit {
        let server = try open(configuration, group: group, listeners: listeners)
        relay.server = server
        return server
      }
      return try await opening.get()
    } catch {
      try? await group.shutdownGracefully()
      throw error
    }
  }

  /// On the event loop: a store belongs to one thread.
  private static func open(
    _ configuration: NodeConfiguration, group: MultiThreadedEventLoopGroup, listeners: Listeners
  ) throws -> NodeServer {
    let expelled = try ExpelledFile.load(configuration.dataDirectory)
    if configuration.isSecure { try SecureFile(in: configuration.dataDirectory).create() }
    let (disk, settings) = try openWhole(configuration, on: group.next()) {
      try replicaSettings(configuration, $0, listeners)
    }
    let server = NodeServer(
      configuration: configuration, group: group, disk: disk, settings: settings, listeners: listeners,
      expelled: expelled)
    do {
      try server.recoverWhole(settings)
    } catch {
      server.phase.hasStopped = true
      server.stopped.fail(error)
      server.clients.backgroundReader.close()
      disk.close()
      throw error
    }
    server.watch.isNew = disk.tables.heads.isEmpty && server.replica.member == nil
    server.checkListening()
    server.endTransitionIfDone()
    if server.trust.policy.isInTransition {
      server.logger.warning("this node admits members without --secure until it has seen all members secure")
    }
    server.startTicking()
    return server
  }

  // MARK: Stopping

  /// Completes when the node has stopped: nil if it was asked to, else why it had to. To be called once: it ends the
  /// node's threads, too.
  public func waitUntilStopped() async throws -> String? {
    let reason = try await stopped.futureResult.get()
    try await group.shutdownGracefully()
    return reason
  }

  /// Ends the turn that is under way, tells the clients, closes everything.
  public func stop() { loop.execute { self.stopNow(nil) } }

  func stopNow(_ failure: String?) {
    guard !phase.isStopping else { return }
    phase.isStopping = true
    // The tables may stay behind: what they lack is derived from the log again at the next start.
    if failure == nil {
      runtime.input(.stop)
      turn()
    }
    ticks.next?.cancel()
    network.listeners.close()
    for session in clients.sessions.values {
      session.say(.goodbye(failure == nil ? "the node is stopping" : "the node failed"))
    }
    for connection in network.connections.values { connection.close(reason: "stopping") }
    // What clients were told has left the process when the sockets are flushed; a moment is enough.
    loop.scheduleTask(in: .milliseconds(50)) { [self] in
      for connection in network.connections.values { connection.abort(reason: "stopping") }
      if !phase.hasStopped {
        phase.hasStopped = true
        clients.backgroundReader.close()
        disk.close()
        stopped.succeed(failure)
      }
    }
  }

  /// A promise cannot be kept: nothing more is written, sent or said.
  func fail(_ reason: String) {
    phase.hasFailed = true
    logger.critical("stopping: \(reason)")
    stopNow(reason)
  }
}

/// Hands accepted channels to the server; before there is one, they are closed and come again.
final class AcceptRelay: @unchecked Sendable {
  /// Set and read on the event loop only.
  weak var server: NodeServer?

  func accept(_ channel: any Channel) {
    if let server { server.accept(channel) } else { channel.close(promise: nil) }
  }
}

/// Running totals for the status.
struct NodeFigures {
  var accepted: UInt64 = 0
  var messagesSent: UInt64 = 0
  var bytesSent: UInt64 = 0
  var commands = CommandTimes()
}
