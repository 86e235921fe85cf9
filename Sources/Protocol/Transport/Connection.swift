import NIOCore
import Primitives
import Wire

/// Receives a connection's events. All its methods are called on the connection's event loop.
package protocol ConnectionOwner: AnyObject {
  func connectionEstablished(_ connection: Connection, _ established: Handshake.Established)
  func connection(_ connection: Connection, received frame: Frame)
  func connection(_ connection: Connection, isWritable: Bool)
  /// After the handshake came what no frame can be cut from. Nothing more is read; the owner closes, with or without a
  /// word.
  func connection(_ connection: Connection, failed error: FrameError)
  /// Once, whatever ended it; `reason` is for the log.
  func connectionClosed(_ connection: Connection, reason: String)
}

/// One TCP connection, which performs the handshake and then sends and receives frames.
///
/// It is confined to its channel's event loop. Frame lengths are limited from the first byte. The connection is closed
/// if the peer does not finish the handshake in time, or violates the protocol.
package final class Connection: ChannelInboundHandler {
  package typealias InboundIn = ByteBuffer
  package typealias OutboundOut = ByteBuffer

  package static let handshakeSecondsMax: Int64 = 5
  /// Frames share a buffer up to this size. `isWritable` and `queuedBytes` do not see them until then.
  private static let gatheredBytesMax = 16 * 1024

  /// Address that was dialled, as it was given; nil if the other side dialled.
  package let dialedAddress: String?
  /// Both ends, once the connection stands. They are still known when it is closed.
  package private(set) var local: IPAddress?
  package private(set) var remote: Address?
  package private(set) var established: Handshake.Established?
  package private(set) var lastRead = NIODeadline.now()
  /// Why the other side did not let this one in, if it said so.
  package private(set) var refusal: Refusal?
  /// Why this side did not let the other one in.
  package private(set) var ownRefusal: Refusal?
  /// The error that ended its TLS session, if any.
  package private(set) var tlsError: TLSError?
  /// Whether it speaks TLS.
  package private(set) var isSecure = false
  /// A `TLSHandler` stands before it, and says when the handshake may begin.
  package var awaitsTLS = false
  /// Decides who is let in, and remembers as what.
  package var gate: (any HandshakeGate)?
  /// For the owner's use.
  package var tag: UInt64 = 0
  /// The name that was dialled has other addresses, too.
  package var isOneOfSeveral = false

  private weak var owner: (any ConnectionOwner)?
  /// Deferred, because this side's hello depends on the address at which the peer sees it.
  private var makeHandshake: ((Connection) -> Handshake)?
  private var handshake: Handshake?
  private var splitter = FrameSplitter()
  private var context: ChannelHandlerContext?
  private var timeout: Scheduled<Void>?
  /// A comparison of `established` would copy it, for each frame.
  private var isEstablished = false
  private var isClosing = false
  private var closeReason = "closed by the other side"
  private var needsFlush = false
  private var gathered = ByteWriter()
  private var buffers = ReusedBuffer()

  /// - Parameter makeHandshake: called once, when the connection stands.
  package init(
    dialedAddress: String?, owner: any ConnectionOwner, makeHandshake: @escaping (Connection) -> Handshake
  ) {
    self.dialedAddress = dialedAddress
    self.owner = owner
    self.makeHandshake = makeHandshake
  }

  package var remoteAddress: String { remote?.description ?? "unknown" }
  package var isOpen: Bool { context != nil && !isClosing }

  /// Where a node of another cluster listens, if it has dialled this side. The node has proved nothing, so only the
  /// port is taken from its hello.
  package var foreignCaller: Address? {
    guard dialedAddress == nil, established == nil, let hello = handshake?.peerHello, let remote,
      hello.clusterID != handshake?.clusterID, case .member(_, _, let claimed) = hello.sender
    else { return nil }
    return Address(claimed).map { Address(host: remote.host, port: $0.port) }
  }

  /// False while more waits to be sent than the high-water mark allows.
  package var isWritable: Bool { context?.channel.isWritable ?? true }

  /// Bytes handed over that the network has not taken yet.
  package var queuedBytes: Int {
    guard let channel = context?.channel else { return 0 }
    return (try? channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
  }

  // MARK: Out

  /// Takes whole frames; they leave at the next `flush`.
  /// - Parameter frames: MUST NOT call the connection.
  /// - Returns: how many bytes it has written.
  @discardableResult
  package func write(_ frames: (inout ByteWriter) -> Void) -> Int {
    let start = gathered.count
    frames(&gathered)
    let end = gathered.count
    if end >= Self.gatheredBytesMax { handOver() }
    return end - start
  }

  package func write(type: UInt8, body: [UInt8]) { write { $0.writeFrame(type: type) { $0.write(body) } } }

  private func handOver() {
    guard gathered.count > 0 else { return }
    let buffer = buffers.copy(gathered.bytes)
    gathered.bytes.removeAll(keepingCapacity: gathered.bytes.capacity <= ReusedBuffer.bytesMax)
    guard let context, !isClosing else { return }
    needsFlush = true
    context.write(wrapOutboundOut(buffer), promise: nil)
  }

  package func flush() {
    handOver()
    guard needsFlush, let context else { return }
    needsFlush = false
    context.flush()
  }

  /// Sends what was written, then closes.
  package func close(reason: String) {
    guard let context, !isClosing else { return }
    closeReason = reason
    flush()
    isClosing = true
    // A peer that does not read must not keep the close waiting: what it did not take in a second is dropped.
    let channel = context.channel
    context.close(mode: .output, promise: nil)
    context.eventLoop.scheduleTask(in: .seconds(1)) { channel.close(promise: nil) }
  }

  /// Drops the connection and what it has queued.
  package func abort(reason: String) {
    guard let context else { return }
    closeReason = reason
    isClosing = true
    context.close(promise: nil)
  }

  // MARK: In

  /// While it is set, no frame is delivered and the socket is not read, so TCP makes the other side wait.
  package var isPaused = false {
    didSet {
      guard isPaused != oldValue else { return }
      lastRead = .now()
      guard !isPaused else { return updateReading() }
      context?.eventLoop.assumeIsolated().execute { [self] in
        deliverFrames()
        updateReading()
      }
    }
  }

  private func updateReading() { try? context?.channel.syncOptions?.setOption(.autoRead, value: !isPaused) }

  package func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    if context.channel.isActive { begin(context) }
  }

  package func channelActive(context: ChannelHandlerContext) {
    begin(context)
    context.fireChannelActive()
  }

  private func begin(_ context: ChannelHandlerContext) {
    guard timeout == nil else { return }
    let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
    timeout = context.eventLoop.scheduleTask(in: .seconds(Self.handshakeSecondsMax)) {
      bound.value.abort(reason: "no handshake within \(Self.handshakeSecondsMax) s")
    }
    local = context.channel.localAddress?.ip
    remote = context.channel.remoteAddress?.address
    if !awaitsTLS { shakeHands(binding: nil) }
  }

  package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if let settled = event as? TLSHandler.Settled { shakeHands(binding: settled.binding) }
  }

  private func shakeHands(binding: Hash256?) {
    isSecure = binding != nil
    handshake = makeHandshake?(self)
    makeHandshake = nil
    handshake?.binding = binding
    handshake?.gate = gate
    perform(handshake?.start() ?? [])
    flush()
  }

  package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isClosing else { return }
    lastRead = .now()
    splitter.append(unwrapInboundIn(data))
    deliverFrames()
  }

  private func deliverFrames() {
    do throws(FrameError) {
      while !isClosing, !isPaused, let frame = try splitter.next() {
        if isEstablished {
          owner?.connection(self, received: frame)
        } else {
          perform(frame.body.withUnsafeReadableBytes { handshake?.receive(type: frame.type, body: $0) } ?? [])
          flush()
        }
      }
    } catch {
      if !isEstablished {
        perform([.refuse(Refusal(.malformed, error.description))])
      } else {
        owner?.connection(self, failed: error)
      }
    }
  }

  private func perform(_ actions: [Handshake.Action]) {
    for action in actions {
      switch action {
      case .send(let type, let body): write(type: type, body: body)
      case .established(let result):
        timeout?.cancel()
        (established, isEstablished) = (result, true)
        splitter.bytesMax = result.role.frameBytesMax
        owner?.connectionEstablished(self, result)
      case .refuse(let refusal):
        ownRefusal = refusal
        write(type: HandshakeFrame.refusal.rawValue, body: refusal.body)
        close(reason: "refused: \(refusal)")
      case .fail(let refusal):
        self.refusal = refusal
        close(reason: "the other side refused: \(refusal)")
      }
    }
  }

  package func channelWritabilityChanged(context: ChannelHandlerContext) {
    if isEstablished { owner?.connection(self, isWritable: context.channel.isWritable) }
  }

  package func errorCaught(context: ChannelHandlerContext, error: any Error) {
    tlsError = error as? TLSError
    abort(reason: "\(error)")
  }

  package func channelInactive(context: ChannelHandlerContext) {
    timeout?.cancel()
    self.context = nil
    makeHandshake = nil
    isClosing = true
    owner?.connectionClosed(self, reason: closeReason)
    context.fireChannelInactive()
  }

  package func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }
}
