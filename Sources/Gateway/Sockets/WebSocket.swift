import NIOCore
import NIOWebSocket

/// The protocol that runs over a socket. Belongs to the gateway's event loop.
protocol SocketSession: AnyObject, Sendable {
  var holder: ConnectionHolder { get }
  func open(_ socket: WebSocket)
  func receive(_ text: [UInt8])
  /// As `ListenerConnection.check`.
  func check() -> NIODeadline
  /// Notifies the client that the gateway stops. Nothing follows.
  func stop()
  func close()
}

/// One WebSocket connection: its frames, its pings, and the output that is buffered for a slow client. Belongs to the
/// gateway's event loop.
final class WebSocket: ChannelDuplexHandler, @unchecked Sendable {
  typealias InboundIn = WebSocketFrame
  typealias OutboundIn = Never
  typealias OutboundOut = ByteBuffer

  static let messageBytesMax = 64 * 1024
  /// The limit on bytes queued for a slow client. Beyond it the socket closes.
  static let waitingBytesMax = 16 * 1024 * 1024
  /// The limit on control frames and empty frames in a row. A message with text restarts the count. So does each of our
  /// pings, unless a message is unfinished.
  static let idleFramesMax = 4_096
  static let pingSeconds: Int64 = 20
  private static let silenceSeconds: Int64 = 60
  static let closingSeconds: Int64 = 5

  private let listener: Listener
  private let session: any SocketSession
  let timeUnit: TimeUnit
  private var context: ChannelHandlerContext?
  private(set) var isWritable = true
  /// Frames that the channel has no room for yet.
  private var waiting = CircularBuffer<ByteBuffer>()
  private(set) var waitingBytes = 0
  /// True once there is a close frame: nothing follows it.
  private var isClosing = false
  private var isFlushDue = false
  private var isReadHeld = false
  private var message: ByteBuffer?
  private var idleFrames = 0
  private var pingedAt = NIODeadline.now()
  private var heardAt = NIODeadline.now()

  /// While true, nothing is read: its client waits until some of its requests are answered.
  var isBusy = false {
    didSet { readHeld() }
  }

  init(_ listener: Listener, _ session: any SocketSession, _ timeUnit: TimeUnit) {
    (self.listener, self.session, self.timeUnit) = (listener, session, timeUnit)
  }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    session.open(self)
    context.read()
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    self.context = nil
    session.close()
  }

  var isOpen: Bool { context != nil && !isClosing }

  func checkSoon() { listener.checkSoon(context?.channel) }

  // MARK: Sending

  func send(_ json: JSON) { send(ByteBuffer(frame: .text, json.converted(to: timeUnit))) }

  /// Writes a frame, or keeps it until the client takes more.
  func send(_ frame: ByteBuffer) {
    guard context != nil, !isClosing else { return }
    put(frame)
    if waitingBytes > Self.waitingBytesMax {
      dropWaiting()
      close(.policyViolation, "too slow")
    }
  }

  private func put(_ frame: ByteBuffer) {
    if isWritable { return write(frame) }
    waiting.append(frame)
    waitingBytes += frame.readableBytes
  }

  private func dropWaiting() {
    waiting.removeAll()
    waitingBytes = 0
  }

  /// Frames written in one turn of the event loop are flushed together.
  private func write(_ frame: ByteBuffer) {
    guard let context else { return }
    context.write(Self.wrapOutboundOut(frame), promise: nil)
    if !isFlushDue {
      isFlushDue = true
      context.eventLoop.execute {
        self.isFlushDue = false
        self.context?.flush()
      }
    }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    isWritable = context.channel.isWritable
    let hadWaiting = !waiting.isEmpty
    while isWritable, let frame = waiting.popFirst() {
      waitingBytes -= frame.readableBytes
      write(frame)
    }
    if hadWaiting, isClosing { endOutput() }
    if isWritable { readHeld() } else { checkSoon() }
    context.fireChannelWritabilityChanged()
  }

  /// Says why, and closes once the client has said the same, or has not for a while.
  func close(_ code: WebSocketErrorCode, _ reason: String = "") {
    var payload = ByteBuffer()
    payload.write(webSocketErrorCode: code)
    payload.writeString(reason)
    close(payload)
  }

  private func close(_ payload: ByteBuffer) {
    guard context != nil, !isClosing else { return }
    isClosing = true
    heardAt = .now()
    checkSoon()
    put(ByteBuffer(frame: .connectionClose, payload))
    endOutput()
    readHeld()
  }

  /// Closes our side once the channel has the close frame.
  private func endOutput() {
    guard waiting.isEmpty, let context else { return }
    context.flush()
    context.close(mode: .output, promise: nil)
  }

  // MARK: Receiving

  /// A client that does not read its answers may ask nothing more.
  func read(context: ChannelHandlerContext) {
    if isClosing || isWritable && !isBusy { context.read() } else { isReadHeld = true }
  }

  private func readHeld() {
    guard isReadHeld, let context else { return }
    isReadHeld = false
    read(context: context)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let frame = Self.unwrapInboundIn(data)
    if isClosing { return }
    guard frame.maskKey != nil, !frame.rsv1, !frame.rsv2, !frame.rsv3 else { return close(.protocolError) }
    if frame.length == 0 || frame.opcode.isControlOpcode {
      idleFrames += 1
      guard idleFrames <= Self.idleFramesMax else { return close(.policyViolation, "too many empty or control frames") }
    }
    switch frame.opcode {
    case .ping: send(ByteBuffer(frame: .pong, frame.unmaskedData))
    case .pong: heardAt = .now()
    case .connectionClose: answerClose(frame.unmaskedData)
    case .binary: close(.unacceptableData, "text only")
    case .text where message == nil, .continuation where message != nil: receive(frame)
    default: close(.protocolError)
    }
  }

  private func receive(_ frame: WebSocketFrame) {
    var text = frame.unmaskedData
    message = message ?? ByteBuffer()
    message!.writeBuffer(&text)
    guard message!.readableBytes <= Self.messageBytesMax else { return close(.messageTooLarge) }
    guard frame.fin else { return }
    let whole = Array(message!.readableBytesView)
    message = nil
    if !whole.isEmpty { idleFrames = 0 }
    guard Self.isUTF8(whole) else { return close(.dataInconsistentWithMessage) }
    session.receive(whole)
  }

  /// Repeats the client's reason, unless no endpoint may send it (RFC 6455, sections 5.5.1 and 7.4).
  private func answerClose(_ payload: ByteBuffer) {
    dropWaiting()
    if payload.readableBytes == 0 { return close(payload) }
    let code = payload.getInteger(at: payload.readerIndex, as: UInt16.self) ?? 0
    guard [1_000...1_003, 1_007...1_014, 3_000...4_999].contains(where: { $0.contains(Int(code)) }) else {
      return close(.protocolError)
    }
    guard Self.isUTF8(payload.readableBytesView.dropFirst(2)) else { return close(.dataInconsistentWithMessage) }
    close(payload)
  }

  private static func isUTF8(_ bytes: some Collection<UInt8>) -> Bool {
    bytes.reduce(0, |) < 0x80 || String(validating: bytes, as: UTF8.self) != nil
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    switch error {
    case NIOWebSocketError.invalidFrameLength: close(.messageTooLarge)
    case is NIOWebSocketError: close(.protocolError)
    // The decoder complains of all that follows what it could not read.
    case is ByteToMessageDecoderError: break
    default: context.close(promise: nil)
    }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event as? ChannelEvent == .inputClosed { context.close(promise: nil) }
    context.fireUserInboundEventTriggered(event)
  }
}

extension WebSocket: ListenerConnection {
  var holder: ConnectionHolder { session.holder }
  var isIdle: Bool { false }

  func check(_ now: NIODeadline) -> NIODeadline {
    let end = heardAt + .seconds(isClosing ? Self.closingSeconds : Self.silenceSeconds)
    if now > end {
      context?.close(promise: nil)
      return now
    }
    if now - pingedAt >= .seconds(Self.pingSeconds) {
      pingedAt = now
      if message == nil { idleFrames = 0 }
      send(ByteBuffer(frame: .ping, ByteBuffer()))
    }
    return min(end, pingedAt + .seconds(Self.pingSeconds), session.check())
  }

  func stop() {
    session.stop()
    close(.goingAway)
  }
}
