import Glibc
import Logging
import NIOCore

/// The FIX port. It listens only while the gateway could accept a Logon. Belongs to the gateway's event loop.
///
/// QuickFIX/J tries its next address only if the TCP connection fails. After a Logout, it would reconnect to this
/// gateway forever.
final class FIXPort: @unchecked Sendable {
  /// A shorter trouble, such as a start or a move, leaves the port open.
  private static let graceMilliseconds: Int64 = 2_000
  private static let pause = Duration.seconds(1)
  private static let pauseInTrouble = Duration.milliseconds(200)

  private let upstream: Upstream
  private let access: Access
  private let logger: Logger
  /// Nil unless the gateway speaks FIX.
  private var binding: (place: SocketAddress, bind: (SocketAddress) -> EventLoopFuture<any Channel>)?
  /// Nil while it refuses connections.
  private var channel: EventLoopFuture<any Channel>?
  /// Keeps other programs from the port meanwhile.
  private var placeholder: Int32?
  private var watcher: Task<Void, Never>?
  private var hasLoggedFailure = false

  init(_ upstream: Upstream, _ access: Access, _ logger: Logger) {
    (self.upstream, self.access, self.logger) = (upstream, access, logger)
  }

  /// - Parameter bind: opens the port again.
  func adopt(
    _ channel: any Channel, at place: SocketAddress, bind: @escaping (SocketAddress) -> EventLoopFuture<any Channel>
  ) {
    (self.channel, binding) = (channel.eventLoop.makeSucceededFuture(channel), (place, bind))
  }

  func startWatching(_ tasks: LoopTasks) { if binding != nil { watcher = tasks.run { _ in await self.watch() } } }

  private func watch(isolation: isolated (any Actor)? = #isolation) async {
    var troubleBegan: Int64?
    while (try? await Task.sleep(for: troubleBegan == nil ? Self.pause : Self.pauseInTrouble)) != nil {
      let began = troubleBegan ?? Uptime.milliseconds
      if let cause = await obstacle() {
        troubleBegan = began
        if Uptime.milliseconds - began >= Self.graceMilliseconds { refuseConnections(because: cause) }
      } else {
        troubleBegan = nil
        await listen()
      }
    }
  }

  /// Why every Logon would be refused.
  private func obstacle(isolation: isolated (any Actor)? = #isolation) async -> String? {
    if access.memoryShortage != nil { return "the gateway is near its memory limit" }
    if (try? await upstream.connection.node()) == nil { return "no node is reachable" }
    return await upstream.connection.staleness()
  }

  private func refuseConnections(because cause: String) {
    guard let open = channel.take() else { return }
    logger.warning("the FIX port refuses connections, so that clients try their next address: \(cause)")
    open.flatMap { $0.close() }.whenComplete { _ in self.holdPort() }
  }

  /// Does nothing if it listens already, or has closed for good.
  func listen(isolation: isolated (any Actor)? = #isolation) async {
    guard channel == nil, watcher != nil, access.memoryShortage == nil, let (place, bind) = binding else { return }
    releasePort()
    let opening = bind(place)
    channel = opening
    do {
      _ = try await opening.get()
      hasLoggedFailure = false
      logger.notice("the FIX port accepts connections again")
    } catch {
      channel = nil
      holdPort()
      if exchange(&hasLoggedFailure, with: true) { return }
      logger.error("cannot open the FIX port again, and will keep trying: \(ErrorText.words(error))")
    }
  }

  func close(isolation: isolated (any Actor)? = #isolation) async {
    watcher.take()?.cancel()
    binding = nil
    releasePort()
    try? await channel.take()?.get().close()
  }

  /// A socket that is bound and does not listen refuses connections.
  private func holdPort() {
    guard channel == nil, watcher != nil, placeholder == nil, let place = binding?.place else { return }
    let file = socket(place.protocol.rawValue, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard file >= 0 else { return }
    func share(_ isOn: Bool) {
      var value: Int32 = isOn ? 1 : 0
      setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &value, socklen_t(MemoryLayout<Int32>.size))
    }
    // It must share the port with the connections that are left, but not with a new listener.
    share(true)
    // If another program was faster, `listen` reports that.
    _ = place.withSockAddr { Glibc.bind(file, $0, socklen_t($1)) }
    share(false)
    placeholder = file
  }

  private func releasePort() { if let file = placeholder.take() { Glibc.close(file) } }
}
