import Foundation
import NIOCore
import NIOPosix
import Primitives

/// Opens sockets with Rialto's options: Nagle's algorithm off, read buffers that grow with the traffic, and a bounded
/// queue of unsent bytes.
public enum Sockets {
  /// A connection keeps its buffer, so a thousand quiet clients must not each have the largest one.
  private static let reads = AdaptiveRecvByteBufferAllocator(minimum: 4 * 1024, initial: 4 * 1024, maximum: 256 * 1024)
  /// The pause after a failed accept. Without it, the event loop would retry at once, for ever.
  static let acceptRestMilliseconds: Int64 = 100

  /// Listens; port 0 lets the system pick.
  /// - Parameters:
  ///   - onFailure: called on the event loop for each connection that could not be accepted.
  ///   - accept: called on the accepted channel's event loop.
  static func listen(
    on place: SocketAddress, group: any EventLoopGroup, onFailure: @escaping @Sendable (IOError) -> Void,
    _ accept: @escaping @Sendable (any Channel) throws -> Void
  ) -> EventLoopFuture<any Channel> {
    // Whatever the system's default is: `[::]` means IPv4 as well.
    let takesBoth = place.ip.map { $0.isWildcard && !$0.isVersion4 } ?? false
    let onlyOne = ChannelOptions.Types.SocketOption(level: .ipv6, name: .ipv6_v6only)
    let bootstrap = ServerBootstrap(group: group)
    return (takesBoth ? bootstrap.serverChannelOption(onlyOne, value: 0) : bootstrap)
      .serverChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(
            AcceptBackoffHandler(shouldForwardIOErrorCaught: false) { error in
              onFailure(error)
              // That one is gone; the next one may be there already.
              return error.errnoCode == ECONNABORTED ? nil : .milliseconds(acceptRestMilliseconds)
            })
        }
      }
      .serverChannelOption(.backlog, value: 256)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelOption(.recvAllocator, value: reads)
      .childChannelOption(.allowRemoteHalfClosure, value: false)
      .childChannelOption(
        .writeBufferWaterMark,
        value: .init(low: Limits.peerQueueBytesMax / 4, high: Limits.peerQueueBytesMax)
      )
      .childChannelInitializer { channel in channel.eventLoop.makeCompletedFuture { try accept(channel) } }
      .bind(to: place)
  }

  /// Whether a dial failed because nobody listens there; not because no answer came.
  public static func isRefusal(_ error: any Error) -> Bool { (error as? IOError)?.errnoCode == ECONNREFUSED }

  /// Why a socket could not be opened, bound or connected, in the system's words.
  public static func reason(_ error: any Error) -> String {
    if let error = error as? IOError { return String(cString: strerror(error.errnoCode)) }
    if case .connectTimeout? = error as? ChannelError { return "no answer" }
    return "\(error)"
  }

  public static func dial(
    _ place: SocketAddress, group: any EventLoopGroup, timeoutMilliseconds: Int64,
    _ initialize: @escaping @Sendable (any Channel) throws -> Void
  ) -> EventLoopFuture<any Channel> {
    ClientBootstrap(group: group)
      .connectTimeout(.milliseconds(timeoutMilliseconds))
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelOption(.recvAllocator, value: reads)
      .channelOption(
        .writeBufferWaterMark,
        value: .init(low: Limits.peerQueueBytesMax / 4, high: Limits.peerQueueBytesMax)
      )
      .channelInitializer { channel in channel.eventLoop.makeCompletedFuture { try initialize(channel) } }
      .connect(to: place)
  }
}
