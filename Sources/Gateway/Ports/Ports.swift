import NIOCore
import NIOPosix
import RialtoClient

/// Opens and closes the gateway's ports, and hands their connections to the listener.
///
/// Belongs to the gateway's event loop.
final class Ports: @unchecked Sendable {
  let listener: Listener
  private let configuration: GatewayConfiguration
  private let loop: any EventLoop
  private var httpChannel: (any Channel)?
  private(set) var fixPort: FIXPort?

  init(_ configuration: GatewayConfiguration, _ listener: Listener, on loop: any EventLoop) {
    (self.configuration, self.listener, self.loop) = (configuration, listener, loop)
  }

  /// The protocol of a port, by the option that opens it.
  private enum Port: String {
    case http = "--http"
    case fix = "--fix"

    func failure(_ error: any Error, at address: Address) -> GatewayError {
      GatewayError("cannot listen on \(address): \(ErrorText.words(error)). Try another \(rawValue), or port 0")
    }
  }

  /// - Returns: where it listens.
  /// - Throws: `GatewayError`.
  func open(http: Address?, fix: Address?) async throws -> (http: Address?, fix: Address?) {
    var places: [(Port, Address, SocketAddress)] = []
    // All addresses decide about the demo keys, before any takes a connection.
    for case (let port, let address?) in [(Port.http, http), (.fix, fix)] {
      let place = try Result { try SocketAddress.makeAddressResolvingHost(address.host, port: Int(address.port)) }
        .mapError { port.failure($0, at: address) }.get()
      guard port == .http || place.isLoopback || configuration.tls != nil else {
        throw GatewayError("--fix \(address) needs --tls-cert, because a Logon carries its key's secret")
      }
      places.append((port, address, place))
    }
    let isLoopback = places.allSatisfy(\.2.isLoopback)
    try await loop.submit { self.listener.start(isLoopback: isLoopback) }.get()
    var bound: [Port: Address] = [:]
    for (port, address, place) in places { bound[port] = try await bind(port, address, place) }
    return (bound[.http], bound[.fix])
  }

  private func bind(_ port: Port, _ address: Address, _ place: SocketAddress) async throws -> Address {
    do {
      let serverChannel = try await bootstrap(port).bind(to: place).get()
      try await loop.submit { [self] in
        guard port == .fix else { return httpChannel = serverChannel }
        fixPort = FIXPort(serverChannel, at: serverChannel.localAddress ?? place, configuration.logger) {
          self.bootstrap(.fix).bind(to: $0)
        }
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
        channel.eventLoop.makeCompletedFuture { try self.listener.take(channel, speaksFIX: port == .fix) }
      }
  }

  /// Takes no more connections, and ends all there are.
  func close(_ trading: isolated Trading) async {
    try? await httpChannel?.close()
    await fixPort?.close(trading)
    fixPort = nil
    await listener.close()
  }
}
