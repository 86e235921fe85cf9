import CommandSupport
import Foundation
import Gateway
import Logging
import Provisioning
import Resources
import RialtoClient
import RialtoPeer
import Server
import Synchronization

/// A running node with everything else in its process: gateway, probes, watched files and the service manager.
///
/// It starts and stops these parts in the required order.
final class NodeProcess: Sendable {
  private let options: NodeCommand
  private let logger: Logger
  private let manager: ServiceNotifier?
  private let probes: Probes
  private let server: NodeServer
  private let outline = LatestOutline()
  private let front: RunningGateway?
  /// A gateway can stop only once.
  private let isGatewayClosed = Atomic(false)
  /// They follow the secret, the certificate and the account keys.
  private let watches: [Task<Void, Never>?]
  /// Handles signals if the node had to find its cluster first.
  private let earlyStop: EarlyStop?
  /// Ends when somebody asks the process to stop.
  private let stopRequest = AsyncStream.makeStream(of: Never.self)

  /// Finds the cluster if the node has none, reads the log and listens. That may take long.
  init(starting options: NodeCommand) async throws {
    let ports = try options.gateway.ports(http: options.http, fix: options.fix)
    let tls = try options.gateway.tls()
    let invitation = try options.readInvitation()
    let isSecure = try options.isSecure(invitedBy: invitation?.introduction)
    try NodeStart.expectNotLeft(options.data, rejoins: options.rejoin)
    let probes = try await Probes(
      options.probing, http: ports.http.map { ($0, tls) }, fix: ports.fix)
    // The gateway opens after the node, and an open directory must not turn secure in a start that then fails.
    if isSecure, SecureFile(in: options.data).isOfOpenNode { try await probes.reserve(ports, tls: tls) }
    earlyStop = invitation != nil ? nil : try await options.findCluster { await probes.waiting($0) }
    var configuration = try options.makeConfiguration(invitation, isSecure: isSecure)
    configuration.onWaitAtStart = { Output.note($0) }
    if options.trading.flow != nil { configuration.onOutline = { [outline] in outline.value = $0 } }
    let logger = configuration.logger
    let memory = MemoryWatch(logger: logger, advice: NodeStatus.memoryAdvice)
    (configuration.memoryUse, configuration.reserveMemory) = ({ memory.use }, { memory.reserve($0) })
    let offer = try options.gatewayConfiguration(ports, beside: configuration)
    ConnectionLimits.raiseFilesMax()
    manager = ServiceNotifier()
    let starting = manager?.starting()
    defer { starting?.cancel() }
    await probes.starting("this node is reading its log")
    let start = NodeStart(isListenGiven: options.listen != nil, isService: options.service)
    let server = try await start.run(configuration)
    await probes.makeWay()
    let front: RunningGateway?
    do {
      front = try await RunningGateway(offer, in: server)
    } catch {
      server.stop()
      _ = try await server.waitUntilStopped()
      throw error
    }
    watches = [
      options.founding.watchSecret(for: server, logger: logger),
      front.flatMap { options.gateway.watchCertificate(for: $0.gateway, logger: logger) },
      options.access.watchKeys(logger: logger) { keys in
        server.setKeys(keys)
        await front?.keyring.setFile(keys)
      },
      front?.followKeys(of: server),
    ]
    if let front {
      await probes.serve(front.gateway)
    } else {
      await probes.serve(server, logger: logger, memory: memory)
    }
    (self.options, self.logger, self.probes, self.server, self.front) = (options, logger, probes, server, front)
  }

  /// Announces the node, and returns once it has stopped.
  /// - Throws: the failure that stopped it.
  func run() async throws {
    let signals = earlyStop?.pass(to: stop) ?? StopSignals { _ in self.stop() }
    if options.stopWithStdin, earlyStop == nil { StdinWatch.onEnd(stop) }
    try announce()
    let trader = startTrader()
    let failure = try await server.waitUntilStopped()
    trader?.cancel()
    let lingers = options.linger && LeftFile(in: options.data).exists
    let lastSignals = lingers ? StopSignals { _ in self.stopRequest.continuation.finish() } : nil
    signals.cancel()
    unregister()
    if let lastSignals {
      await probes.starting("this node has left its cluster")
      await closeGateway()
      Output.note("this node has left its cluster, and waits to be stopped")
      for await _ in stopRequest.stream {}
      lastSignals.cancel()
    }
    if let failure { throw report(failure) }
  }

  private func report(_ failure: String) -> any Error {
    manager?.failed(failure)
    return server.needsOperator ? CommandError(failure) : PassingFailure(description: failure)
  }

  private func closeGateway() async {
    if !isGatewayClosed.exchange(true, ordering: .relaxed) { await front?.gateway.stop() }
  }

  private func stop() {
    stopRequest.continuation.finish()
    manager?.stopping()
    Self.exitSoon(logger) { self.server.isDiskStalled }
    Task {
      await probes.stopping()
      await watches.end()
      // Close the gateway first: it needs the node to answer the requests in flight.
      await closeGateway()
      server.stop()
      Self.exitSoon(logger) { true }
    }
  }

  /// Ends the process in two seconds, if the stop still hangs then. Everything that was acknowledged is on disk.
  static func exitSoon(_ logger: Logger, if hangs: @escaping @Sendable () -> Bool) {
    DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(2)) {
      guard hangs() else { return }
      logger.warning("the disk is too slow for a clean stop; the next start reads the journal")
      _exit(0)
    }
  }

  /// Writes the record by which commands find the node.
  private func register() throws {
    let record = RunningNode(
      name: server.name, address: server.address.description, pid: getpid(), http: front?.http?.description,
      fix: front?.fix?.description, outsideAddress: server.outsideAddress?.description, key: options.keyPathElsewhere,
      cluster: server.clusterID)
    try NodeDirectory(path: options.data).writeRunning(record)
  }

  private func unregister() {
    NodeDirectory(path: options.data).removeStaleRunning()
    AddressFile.flush()
  }

  private func announce() throws {
    try register()
    if options.json {
      Output.result(json: [
        "name": server.name, "address": server.address.description, "cluster": server.clusterID.description,
        "pid": Int(getpid()), "http": front?.http?.description, "fix": front?.fix?.description,
        "metrics": probes.address?.description,
      ])
    } else {
      Output.note("node \(server.name) of cluster \(server.clusterID.prefix(12)) listens on \(server.listening)")
    }
    if let exposure = server.exposure { Output.note("warning: " + exposure) }
    front?.show()
    probes.show()
    manager?.ready("\(server.name) listens on \(server.listening)")
  }

  private func startTrader() -> Task<Void, Never>? {
    guard options.trading.flow != nil else { return nil }
    do {
      return try SelfTrader(
        at: server, outline, directory: options.data, symbol: options.trading.symbol, every: options.trading.every,
        seed: options.seed ?? .random(in: 0 ... .max)
      ) { Output.note($0) }.start()
    } catch {
      Output.errorLine("the flow cannot start: \(error)")
      return nil
    }
  }
}

/// Detects that the parent process has exited, by waiting for the end of stdin.
enum StdinWatch {
  static func onEnd(_ body: @escaping @Sendable () -> Void) {
    Thread.detachNewThread {
      var byte: UInt8 = 0
      while read(STDIN_FILENO, &byte, 1) > 0 {}
      body()
    }
  }
}
