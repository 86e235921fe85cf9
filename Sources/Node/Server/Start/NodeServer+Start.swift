import Logging
import NIOCore
import NIOPosix
import Replica
import Transport

extension NodeServer {
  /// Opens the store, reads the log and listens.
  /// - Throws: `StartError`; nothing is left running.
  public static func start(_ configuration: NodeConfiguration) async throws -> NodeServer {
    let meter = TurnMeter(logger: configuration.logger)
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: meter)
    let relay = AcceptRelay()
    do {
      let listeners: Listeners
      do {
        listeners = try await Listeners.open(
          on: configuration.listen, group: group, onFailure: { relay.connector?.cannotAccept($0) }
        ) { relay.accept($0) }
      } catch {
        throw StartError(
          "cannot listen on \(configuration.listen): \(Sockets.reason(error)). Try another --listen, or port 0",
          isOfAddress: true)
      }
      let opening = group.next().submit {
        let server = try open(
          configuration, group: group, meter: meter, addresses: NodeAddresses(listeners, configuration))
        relay.connector = server.connector
        return server
      }
      return try await opening.get()
    } catch {
      try? await group.shutdownGracefully()
      throw error
    }
  }

  /// Runs on the event loop, because a store belongs to one thread.
  private static func open(
    _ configuration: NodeConfiguration, group: MultiThreadedEventLoopGroup, meter: TurnMeter, addresses: NodeAddresses
  ) throws -> NodeServer {
    let expelled = try ExpelledFile.load(configuration.dataDirectory)
    let incidents = try KnownIncidents(configuration)
    let secrets = try SecretRecords.load(from: configuration.dataDirectory)
    let secureFile = SecureFile(in: configuration.dataDirectory)
    // A new store must never look like an open node's. But an open directory turns secure only if this start succeeds.
    let turnsSecure = configuration.isSecure && secureFile.isInTransition && !secureFile.isRemembered
    if configuration.isSecure, !turnsSecure { try secureFile.create() }
    let (disk, settings) = try DiskLoader(configuration, addresses).open(on: group.next())
    let server = NodeServer(
      configuration: configuration, group: group, meter: meter, disk: disk, settings: settings, addresses: addresses,
      expelled: expelled, incidents: incidents, secrets: secrets)
    do {
      try server.recoverAtStart(settings)
      try server.lostDisks.secondCluster.start()
      if turnsSecure {
        try secureFile.create()
        disk.markSecure()
      }
    } catch {
      server.abandonStart(after: error)
      throw error
    }
    server.health.start(isNew: disk.history.heads.isEmpty && server.replica.member == nil)
    addresses.warnIfOnlyLoopback()
    server.access.endTransitionIfDone()
    if server.access.policy.isInTransition {
      server.logger.warning("this node admits open members until it has seen that all members are secure")
    }
    server.members.rememberAddresses()
    server.keys.start()
    server.rotation.tend()
    server.driver.scheduleTick(milliseconds: 0)
    return server
  }
}

/// Hands accepted channels to the node. Until the node exists, it closes them, and the other side retries.
private final class AcceptRelay: @unchecked Sendable {
  /// Set and read on the event loop only.
  weak var connector: Connector?

  func accept(_ channel: any Channel) {
    if let connector { connector.accept(channel) } else { channel.close(promise: nil) }
  }
}
