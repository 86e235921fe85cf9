import NIOCore

/// The NIO handler of a client connection. It runs the handshake, framing and timers, and leaves the content of
/// messages to the sessions.
final class ClientHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  private enum Phase {
    /// Can transition to: `ready`, `ended`.
    case handshake(Handshake)
    /// Can transition to: `ended`.
    case ready(ClientLanes)
    case ended(ClientLanes?)
  }

  static let tickMilliseconds: Int64 = 250
  private static let withoutTLS = ClientError.refused(
    Refusal(.version, "the other side does not speak TLS; check the address, or upgrade the node to 0.7.0 or later"))

  private var phase: Phase
  private var nodeFeatures: Features = []
  private var lastLane: UInt64 = 0
  private var isFlushScheduled = false
  /// They stay available after the connection ends.
  var allLanes: ClientLanes? {
    switch phase {
    case .handshake: nil
    case .ready(let lanes): lanes
    case .ended(let lanes): lanes
    }
  }
  private var splitter = FrameSplitter()
  private var buffers = ReusedBuffer()
  private var context: ChannelHandlerContext?
  /// The end of the patience with the handshake, then the next tick.
  private var timer: Alarm?
  private let address: Address
  private let timeouts: ClientTimeouts
  private let onUpdates: @Sendable ([OrderUpdate]) -> Void
  /// Called if the handshake was done: of a host with several addresses, the connections that lose end, too.
  private let onEnd: @Sendable () -> Void
  private let established: EventLoopPromise<Handshake.Established>
  /// Where callers put what they ask; nil after the end.
  var outbox: Outbox?
  /// A `TLSHandler` stands before it, and says when the handshake may begin.
  var awaitsTLS = false

  init(
    handshake: Handshake, address: Address, timeouts: ClientTimeouts,
    established: EventLoopPromise<Handshake.Established>, onUpdates: @escaping @Sendable ([OrderUpdate]) -> Void,
    onEnd: @escaping @Sendable () -> Void
  ) {
    phase = .handshake(handshake)
    self.address = address
    self.timeouts = timeouts
    self.established = established
    self.onUpdates = onUpdates
    self.onEnd = onEnd
  }

  private static func now() -> UInt64 { NIODeadline.now().uptimeNanoseconds / 1_000_000 }

  // MARK: Calls

  /// Makes a lane's outbox. Everything that callers ask of all lanes in one turn goes out in one write.
  func makeOutbox(ofLane id: UInt64, on loop: any EventLoop) -> Outbox {
    let bound = NIOLoopBound(self, eventLoop: loop)
    return Outbox {
      if loop.inEventLoop { return bound.value.noteCalls(ofLane: id, flushes: false) }
      // The caller may close the client next.
      loop.execute { bound.value.noteCalls(ofLane: id, flushes: id == 0) }
    }
  }

  private func noteCalls(ofLane id: UInt64, flushes: Bool) {
    guard case .ready(let lanes) = phase else { return }
    lanes.noteCalls(of: id)
    if flushes { flush() } else { flushLater() }
  }

  /// Lets the other lanes of this turn join the write.
  private func flushLater() {
    guard !exchange(&isFlushScheduled, with: true) else { return }
    context?.eventLoop.assumeIsolated().execute {
      self.isFlushScheduled = false
      self.flush()
    }
  }

  /// - Returns: nil after the end.
  func openLane(
    for account: AccountID, endsLater: Bool, onUpdates: @escaping ([OrderUpdate]) -> Void
  ) -> (id: UInt64, outbox: Outbox, ended: EventLoopFuture<Void>)? {
    guard case .ready(let lanes) = phase, let loop = context?.eventLoop else { return nil }
    lastLane += 1
    let (id, ended) = (lastLane, loop.makePromise(of: Void.self))
    let outbox = makeOutbox(ofLane: id, on: loop)
    let lane = ClientLanes.Lane(id: id, account: account, makeSession(onUpdates), outbox) { ended.succeed() }
    lane.endsLater = endsLater
    lanes.add(lane)
    return (id, outbox, ended.futureResult)
  }

  private func makeSession(_ onUpdates: @escaping ([OrderUpdate]) -> Void) -> ClientSession {
    ClientSession(
      nowMilliseconds: Self.now(), requestTimeoutMilliseconds: UInt64(timeouts.requestMilliseconds),
      nodeFeatures: nodeFeatures, onUpdates: onUpdates)
  }

  func end(lane: UInt64, _ error: ClientError) {
    guard lane != 0, let lanes = allLanes else { return end(error) }
    lanes.end(lane, error)
    if case .ready = phase { flushLater() }
  }

  /// Ends the connection and everything that waits for it; called for any reason, acts once.
  func end(_ error: ClientError) {
    if case .ended = phase { return }
    let last = phase
    phase = .ended(allLanes)
    timer?.cancel()
    outbox?.end(error)
    switch last {
    case .handshake: established.fail(error)
    case .ready(let lanes): lanes.endConnection(error)
    case .ended: break
    }
    // The outbox holds on to this handler; neither outlives the connection.
    outbox = nil
    context?.close(promise: nil)
  }

  func flush() {
    guard case .ready(let lanes) = phase, let context,
      let buffer = lanes.takeOutput(
        hasRoom: context.channel.isWritable, nowMilliseconds: Self.now(), as: { buffers.copy($0) })
    else { return }
    context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)
  }

  // MARK: Channel

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) {
    end(.connectionLost(reason: "the channel was closed"))
    self.context = nil
  }

  func channelActive(context: ChannelHandlerContext) {
    guard case .handshake = phase else { return }
    let late = ClientError.connectTimedOut(address, milliseconds: timeouts.connectMilliseconds)
    schedule(in: timeouts.connectMilliseconds, context) { [self] in end(late) }
    if !awaitsTLS { shakeHands(binding: nil, context) }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if let settled = event as? TLSHandler.Settled { shakeHands(binding: settled.binding, context) }
  }

  private func shakeHands(binding: Hash256?, _ context: ChannelHandlerContext) {
    guard case .handshake(var handshake) = phase else { return }
    handshake.binding = binding
    let actions = handshake.start()
    phase = .handshake(handshake)
    perform(actions, context)
  }

  private func schedule(in milliseconds: Int64, _ context: ChannelHandlerContext, _ body: @escaping () -> Void) {
    if timer == nil { timer = Alarm(on: context.eventLoop) }
    timer?.set(for: context.eventLoop.now + .milliseconds(milliseconds), body)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    splitter.append(unwrapInboundIn(data))
    let now = Self.now()
    do {
      while let frame = try splitter.next() {
        switch phase {
        case .handshake(var handshake):
          let actions = frame.body.withUnsafeReadableBytes { handshake.receive(type: frame.type, body: $0) }
          phase = .handshake(handshake)
          perform(actions, context)
        case .ready(let lanes):
          try lanes.receive(try Response.decode(frame), nowMilliseconds: now)
        case .ended: return
        }
      }
    } catch let error as ClientError {
      end(error)
    } catch {
      end(.protocolViolation(ErrorText.words(error)))
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    flush()
    context.fireChannelReadComplete()
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable { flush() }
    context.fireChannelWritabilityChanged()
  }

  func channelInactive(context: ChannelHandlerContext) {
    end(.connectionLost(reason: "the node closed the connection"))
    context.fireChannelInactive()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    end(error as? TLSError == .notSpoken ? Self.withoutTLS : .connectionLost(reason: ErrorText.words(error)))
  }

  private func perform(_ actions: [Handshake.Action], _ context: ChannelHandlerContext) {
    for action in actions {
      switch action {
      case .send(let type, let body): writeFrame(type, body, context)
      case .established(let result): becomeReady(result, context)
      case .refuse(let refusal):
        writeFrame(HandshakeFrame.refusal.rawValue, refusal.body, context)
        end(.refused(refusal))
      case .fail(let refusal): end(.refused(refusal))
      }
    }
  }

  private func writeFrame(_ type: UInt8, _ body: [UInt8], _ context: ChannelHandlerContext) {
    context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: [UInt8].frame(type: type, body: body))), promise: nil)
  }

  private func becomeReady(_ result: Handshake.Established, _ context: ChannelHandlerContext) {
    splitter.bytesMax = PeerRole.client.frameBytesMax
    guard let outbox else { return }
    nodeFeatures = result.features
    // The node knows this lane's account from the handshake.
    let first = ClientLanes.Lane(id: 0, account: AccountID(0), makeSession(onUpdates), outbox, onEnd: onEnd)
    phase = .ready(ClientLanes(first: first))
    schedule(in: Self.tickMilliseconds, context) { [self] in tick() }
    established.succeed(result)
  }

  private func tick() {
    guard case .ready(let lanes) = phase, let context else { return }
    do throws(ClientError) {
      try lanes.tick(nowMilliseconds: Self.now())
    } catch {
      end(error)
      return
    }
    flush()
    schedule(in: Self.tickMilliseconds, context) { [self] in tick() }
  }
}

/// The timeouts of a client connection.
struct ClientTimeouts: Sendable {
  var connectMilliseconds: Int64
  var requestMilliseconds: Int64
}
