import NIOCore
import NIOPosix

/// Opens and closes the gateway's ports, and hands their connections to the listener.
///
/// Belongs to the gateway's event loop.
final class Ports: @unchecked Sendable {
  private let listener: Listener
  private let endpoint: HTTPEndpoint
  private let fixLogons: FIXLogons
  private let fixPort: FIXPort
  private let access: Access
  private let loop: any EventLoop
  private var httpChannel: (any Channel)?
  private var clock: RepeatedTask?

  init(
    _ listener: Listener, _ endpoint: HTTPEndpoint, _ fixLogons: FIXLogons, _ fixPort: FIXPort, _ access: Access,
    on loop: any EventLoop
  ) {
    (self.listener, self.endpoint, self.fixLogons, self.fixPort) = (listener, endpoint, fixLogons, fixPort)
    (self.access, self.loop) = (access, loop)
  }

  /// The protocol of a port. The raw value is the option that opens the port.
  private enum Port: String {
    case http = "--http"
    case fix = "--fix"

    func failure(_ error: any Error, at address: Address) -> GatewayError {
      GatewayError("cannot listen on \(address): \(ErrorText.words(error)). Try another \(rawValue), or port 0")
    }
  }

  /// - Returns: where it listens.
  /// - Throws: `GatewayError`.
  func open(
    http: Address?, fix: Address?, hasTLS: Bool, isExposed: Bool
  ) async throws -> (http: Address?, fix: Address?) {
    var places: [(Port, Address, SocketAddress)] = []
    // All addresses decide about the demo keys, before any takes a connection.
    for case (let port, let address?) in [(Port.http, http), (.fix, fix)] {
      let place = try Result { try address.listeningPlace() }.mapError { port.failure($0, at: address) }.get()
      guard place.isLoopback || hasTLS || port == .http && isExposed else {
        throw GatewayError("\(port.rawValue) \(address) needs --tls-cert, because other hosts can reach it")
      }
      places.append((port, address, place))
    }
    let isLoopback = places.allSatisfy(\.2.isLoopback)
    try await loop.submit { self.start(isLoopback: isLoopback) }.get()
    var bound: [Port: Address] = [:]
    for (port, address, place) in places { bound[port] = try await bind(port, address, place) }
    return (bound[.http], bound[.fix])
  }

  private func start(isLoopback: Bool) {
    listener.hasStarted = true
    access.restrictDemoKeys(isLoopback: isLoopback)
    access.checkCertificate()
    clock = loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { [self] _ in
      let now = NIODeadline.now()
      access.tick(now)
      fixLogons.tick()
      listener.check(now)
    }
  }

  private func bind(_ port: Port, _ address: Address, _ place: SocketAddress) async throws -> Address {
    do {
      let serverChannel = try await bootstrap(port).bind(to: place).get()
      try await loop.submit { [self] in
        guard port == .fix else { return httpChannel = serverChannel }
        fixPort.adopt(serverChannel, at: serverChannel.localAddress ?? place) { self.bootstrap(.fix).bind(to: $0) }
      }.get()
      return Address(host: address.host, port: UInt16(serverChannel.localAddress?.port ?? Int(address.port)))
    } catch {
      throw port.failure(error, at: address)
    }
  }

  private func bootstrap(_ port: Port) -> ServerBootstrap {
    ServerBootstrap(group: loop)
      .serverChannelOption(.backlog, value: 1_024)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .serverChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(AcceptBackoffHandler())
        }
      }
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      // Bounds the memory of an idle connection, and how far a client can make us read ahead.
      .childChannelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 4_096))
      .childChannelOption(.maxMessagesPerRead, value: 1)
      .childChannelOption(.writeBufferWaterMark, value: .init(low: 8 * 1024, high: 32 * 1024))
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture { try self.accept(channel, at: port) }
      }
  }

  private func accept(_ channel: any Channel, at port: Port) throws {
    try listener.admit(channel)
    let (pipeline, address) = (channel.pipeline.syncOperations, ClientAddress(channel.remoteAddress))
    if let tls = access.tls { try pipeline.addHandler(TLSHandler(tls)) }
    if port == .fix {
      let connection = fixLogons.makeConnection(from: address)
      try pipeline.addHandler(connection)
      listener.watch(channel, connection)
    } else {
      let connection = HTTPConnection(endpoint, listener, access, address)
      try pipeline.addHandlers([connection.decoder, connection])
      listener.watch(channel, connection)
    }
  }

  /// Accepts no more connections, and ends all there are.
  func close(isolation: isolated (any Actor)? = #isolation) async {
    try? await httpChannel.take()?.close()
    await fixPort.close()
    await listener.close()
    clock.take()?.cancel()
  }
}

extension Address {
  /// The address that a gateway's port binds.
  fileprivate func listeningPlace() throws -> SocketAddress { try .makeAddressResolvingHost(host, port: Int(port)) }

  /// Whether only this host reaches a gateway's port here. A name says nothing: it counts as what it resolves to.
  package var listensOnLoopback: Bool { (try? listeningPlace())?.isLoopback == true }
}
