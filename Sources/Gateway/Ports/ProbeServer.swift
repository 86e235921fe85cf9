import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization

/// A minimal HTTP server for liveness, readiness and metrics. It runs on a separate port, or in place of a gateway that
/// cannot start yet.
///
/// It has its own thread, so it responds before the node has started and while the gateway is busy. Each connection
/// gets one response.
package final class ProbeServer: Sendable {
  /// Beyond this, the oldest connection is closed: idle ones must not lock a probe out.
  static let connectionsMax = 64
  private static let connectionSecondsMax: Int64 = 10
  /// How long `pause` waits for the answers that a gateway still owes.
  private static let drainMillisecondsMax = 3_000

  private struct State {
    var gateway: Gateway?
    /// Why there is no gateway.
    var reason: String
    var answersInFlight = 0
    /// Oldest first.
    var connections: [any Channel] = []
  }

  private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
  private let state: Mutex<State>
  private let standsIn: Bool

  /// - Parameters:
  ///   - reason: why it is not ready, until `serve` is called.
  ///   - standsIn: it holds a gateway's address, so other routes are unavailable rather than unknown.
  package init(reason: String, standsIn: Bool = false) {
    state = Mutex(State(reason: reason))
    self.standsIn = standsIn
  }

  /// - Parameter option: the one that gave the address, for the message.
  /// - Returns: the address, with the port that it got.
  /// - Throws: `GatewayError`; the server is closed then.
  package func listen(on address: Address, tls: TLSContext? = nil, option: String) async throws -> Address {
    do {
      let channel = try await ServerBootstrap(group: group)
        .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
        .serverChannelInitializer { channel in
          channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(AcceptBackoffHandler())
          }
        }
        .childChannelOption(.allowRemoteHalfClosure, value: true)
        .childChannelInitializer { channel in channel.eventLoop.makeCompletedFuture { try self.accept(channel, tls) } }
        .bind(to: .makeAddressResolvingHost(address.host, port: Int(address.port))).get()
      return Address(host: address.host, port: UInt16(channel.localAddress?.port ?? Int(address.port)))
    } catch {
      await close()
      throw GatewayError("cannot listen on \(address): \(ErrorText.words(error)). Try another \(option), or port 0")
    }
  }

  /// Answers from this gateway from now on.
  package func serve(_ gateway: Gateway) { state.withLock { $0.gateway = gateway } }

  /// Answers "not ready" from now on. Returns once it no longer uses the gateway, which may then stop.
  package func pause(_ reason: String) async {
    state.withLock { ($0.gateway, $0.reason) = (nil, reason) }
    let deadline = ContinuousClock.now + .milliseconds(Self.drainMillisecondsMax)
    while state.withLock({ $0.answersInFlight > 0 }), .now < deadline {
      try? await Task.sleep(for: .milliseconds(2))
    }
  }

  /// Frees the address and ends all connections.
  package func close() async { try? await group.shutdownGracefully() }

  private func accept(_ channel: any Channel, _ tls: TLSContext?) throws {
    if let tls { try channel.pipeline.syncOperations.addHandler(TLSHandler(tls)) }
    let decoder = RequestDecoder()
    try channel.pipeline.syncOperations.addHandlers([ByteToMessageHandler(decoder), ProbeConnection(self, decoder)])
    let oldest = state.withLock { state in
      state.connections.append(channel)
      return state.connections.count > Self.connectionsMax ? state.connections.removeFirst() : nil
    }
    oldest?.close(promise: nil)
    let timeout = channel.eventLoop.scheduleTask(in: .seconds(Self.connectionSecondsMax)) {
      channel.close(promise: nil)
    }
    channel.closeFuture.whenComplete { _ in
      timeout.cancel()
      self.state.withLock { $0.connections.removeAll { $0 === channel } }
    }
  }

  /// - Parameter send: takes the answer, on any thread.
  fileprivate func answer(_ request: HTTPRequest, send: @escaping @Sendable (HTTPResponse) -> Void) {
    let isMetrics = request.path == "/metrics"
    let (isLive, isReady) = (request.path == OwnRoutes.prefix + "live", request.path == OwnRoutes.prefix + "ready")
    guard isMetrics || isLive || isReady else {
      return send(HTTPResponse(standsIn ? .unavailable(state.withLock { $0.reason }) : .unknownPath))
    }
    guard request.method == .GET else {
      var response = HTTPResponse(.otherMethod)
      response["Allow"] = "GET, HEAD"
      return send(response)
    }
    if isLive {
      let error = state.withLock { $0.gateway }?.health.livenessError
      return send(error.map(HTTPResponse.init) ?? HTTPResponse(200, HealthRoutes.liveness))
    }
    let (gateway, reason) = state.withLock { state in
      if state.gateway != nil { state.answersInFlight += 1 }
      return (state.gateway, state.reason)
    }
    guard let gateway else { return send(isMetrics ? MetricsText.withoutNode : HTTPResponse(.notReady(reason))) }
    let purpose = isReady ? ReadinessPurpose(request.parameters) : .orders
    Task {
      send(isMetrics ? await gateway.health.metrics() : await gateway.health.probeReadiness(for: purpose))
      state.withLock { $0.answersInFlight -= 1 }
    }
  }
}

/// Reads one request, sends the response, and closes the connection.
private final class ProbeConnection: ChannelInboundHandler {
  typealias InboundIn = HTTPServerRequestPart

  private let server: ProbeServer
  private let decoder: RequestDecoder
  private var request: HTTPRequest?
  private var bodyBytes = 0
  private var isAnswering = false

  init(_ server: ProbeServer, _ decoder: RequestDecoder) { (self.server, self.decoder) = (server, decoder) }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isAnswering else { return }
    let part = Self.unwrapInboundIn(data)
    decoder.note(part)
    switch part {
    case .head(let head):
      request = HTTPRequest(head)
      if request?.announcesLongBody == true { refuse(.bodyTooLong, context) }
    case .body(let bytes):
      bodyBytes += bytes.readableBytes
      if bodyBytes > HTTPConnection.bodyBytesMax { refuse(.bodyTooLong, context) }
    case .end:
      guard let request else { return }
      isAnswering = true
      let channel = context.channel
      server.answer(request) { response in
        var response = response
        response.add(warningsOf: request.parameters)
        Self.send(response, HTTPResponse.Framing(request.head), on: channel)
      }
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    guard !isAnswering, let refusal = APIError(decoding: error, isInBody: request != nil) else {
      return context.close(promise: nil)
    }
    refuse(refusal, context)
  }

  private func refuse(_ error: APIError, _ context: ChannelHandlerContext) {
    isAnswering = true
    Self.send(HTTPResponse(error), HTTPResponse.Framing(nil), on: context.channel)
  }

  private static func send(_ response: HTTPResponse, _ framing: HTTPResponse.Framing, on channel: any Channel) {
    let date = HTTPDate.text(seconds: Int(NodeClock.machineMilliseconds / 1_000))
    var buffers = ReusedBuffer()
    let buffer = response.bytes(framing, date: date, isLast: true, in: &buffers)
    channel.writeAndFlush(buffer).whenComplete { _ in channel.close(promise: nil) }
  }
}
