import NIOCore
import NIOHTTP1
import NIOWebSocket

/// One HTTP connection. Its requests are answered one at a time, in order. Belongs to the gateway's event loop.
final class HTTPConnection: ChannelDuplexHandler, RemovableChannelHandler, @unchecked Sendable {
  typealias InboundIn = HTTPServerRequestPart
  typealias OutboundIn = Never
  typealias OutboundOut = ByteBuffer

  static let headerBytesMax = 16 * 1024
  static let bodyBytesMax = 64 * 1024
  /// Requests that wait for earlier ones. Reading stops while any does, so two chunks and a TLS record of the
  /// smallest requests are the most that comes: further ones end the connection.
  static let waitingMax = 2_048
  /// A longer body is copied to the channel over several turns.
  static let pieceBytes = 1024 * 1024
  private static let idleSeconds: Int64 = 300
  private static let receivingSeconds: Int64 = 30
  private static let endingSeconds: Int64 = 2

  private enum State {
    /// Nothing is asked. Can transition to: `receiving`, `answering`, `draining`.
    case idle
    /// A request has begun to come. Can transition to: `answering`, `draining`.
    case receiving
    /// Can transition to: `idle`, `receiving`, `streaming`, `draining`.
    case answering
    /// The last answer comes in pieces. Can transition to: `draining`.
    case streaming
    /// The system has not taken all of the last answer yet. Can transition to: `ending`.
    case draining
    /// The last answer is written. Further input is dropped until the client closes, since closing first would
    /// reset the connection, and the client might lose the answer.
    case ending
  }
  private enum Arrival {
    case request(HTTPRequest)
    /// Unreadable input, after which nothing more can be parsed.
    indirect case refusal(APIError)
  }

  let address: ClientAddress
  var holder: ConnectionHolder
  /// Stands before this handler.
  let decoder: ByteToMessageHandler<RequestDecoder>
  private let requests = RequestDecoder()
  private let endpoint: HTTPEndpoint
  private let listener: Listener
  private let access: Access
  private var context: ChannelHandlerContext?
  private var state = State.idle {
    didSet { since = .now() }
  }
  private var since = NIODeadline.now()
  private var incoming: HTTPRequest?
  private var waiting: [Arrival] = []
  private var framing = HTTPResponse.Framing(nil)
  /// Nothing more is read: after a refusal, the client's last request, or `finish`.
  private var isLast = false
  /// The client has said that it sends nothing more. It may still wait for answers.
  private var isInputClosed = false
  private var isReadHeld = false
  private var awaitsUpgrade = false
  private var hasHeardPart = false

  init(_ endpoint: HTTPEndpoint, _ listener: Listener, _ access: Access, _ address: ClientAddress) {
    (self.endpoint, self.listener, self.access, self.address) = (endpoint, listener, access, address)
    holder = .address(address)
    decoder = ByteToMessageHandler(requests)
  }

  var isFromLoopback: Bool { context?.remoteAddress?.isLoopback == true }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }
  func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

  // MARK: Receiving

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    hasHeardPart = true
    if isLast { return }
    let part = Self.unwrapInboundIn(data)
    requests.note(part)
    switch part {
    case .head(let head): begin(HTTPRequest(head))
    case .body(let bytes):
      guard let incoming else { return }
      incoming.append(body: bytes)
      if incoming.bodyCount > Self.bodyBytesMax { refuse(.bodyTooLong) }
    case .end:
      guard let request = incoming else { return }
      guard request.hasValidHost else { return refuse(.missing("Host")) }
      if request.offersOtherProtocol { requests.declineUpgrade() }
      incoming = nil
      waiting.append(.request(request))
      if waiting.count > Self.waitingMax { return context.close(promise: nil) }
      answerNext()
    }
  }

  private func begin(_ request: HTTPRequest) {
    incoming = request
    if state == .idle { state = .receiving }
    if request.announcesLongBody {
      refuse(.bodyTooLong)
    } else if state == .receiving, request.head.version != .http1_0, request.lists("100-continue", in: "Expect") {
      write(ByteBuffer(staticString: "HTTP/1.1 100 Continue\r\n\r\n"))
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    // Bytes that were no part of anything yet begin a request.
    if !hasHeardPart, state == .idle { state = .receiving }
    hasHeardPart = false
    context.fireChannelReadComplete()
  }

  /// Reads nothing while a request waits: a client that sends faster than we answer waits in the system's buffers.
  func read(context: ChannelHandlerContext) {
    if waiting.isEmpty, !awaitsUpgrade { context.read() } else { isReadHeld = true }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    if let refusal = APIError(decoding: error, isInBody: incoming != nil) { return refuse(refusal) }
    switch error {
    // The decoder complains of all that follows what it could not read. Only a stream has no deadline that ends this.
    case is ByteToMessageDecoderError: if state == .streaming { context.close(promise: nil) }
    case is TLSError: access.note(.withoutTLS, from: address)
    default: context.close(promise: nil)
    }
  }

  private func refuse(_ error: APIError) {
    if isLast { return }
    incoming = nil
    isLast = true
    waiting.append(.refusal(error))
    answerNext()
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if let settled = event as? TLSHandler.Settled, settled.binding == nil { refuse(.withoutTLS) }
    if event as? ChannelEvent == .inputClosed {
      (isLast, isInputClosed) = (true, true)
      switch state {
      case .idle, .receiving: if waiting.isEmpty { end() }
      case .answering, .draining: break
      case .streaming, .ending: context.close(promise: nil)
      }
    }
    context.fireUserInboundEventTriggered(event)
  }

  // MARK: Answering

  private func answerNext() {
    // Answers are larger than requests: a client that takes none gets no more of them.
    guard state == .idle || state == .receiving, !waiting.isEmpty, context?.channel.isWritable == true else {
      return
    }
    state = .answering
    switch waiting.removeFirst() {
    case .refusal(let error):
      framing = HTTPResponse.Framing(nil)
      finish(access.refusal(error, to: address))
    case .request(let request):
      framing = HTTPResponse.Framing(request.head)
      if !request.head.isKeepAlive || request.mayChangeProtocol {
        isLast = true
        waiting = []
      }
      endpoint.serve(request, on: self)
    }
  }

  /// Answers the request that was given to the gateway last.
  func finish(_ response: HTTPResponse) {
    listener.count(response.status)
    if context != nil { listener.queue(response, for: self) }
  }

  /// Writes the answer that `finish` has queued.
  func send(_ response: HTTPResponse) {
    let ends = isLast && waiting.isEmpty
    let date = listener.date.now()
    let start = response.bytes(framing, date: date, isLast: ends, bodyBytesMax: Self.pieceBytes, in: &listener.buffers)
    write(start)
    send(rest: framing.hasBody ? response.body.dropFirst(Self.pieceBytes) : [])
  }

  private func send(rest: ArraySlice<UInt8>) {
    guard let context else { return }
    guard rest.isEmpty else {
      context.eventLoop.afterPoll(while: { self.context != nil }) { [self] in
        write(ByteBuffer(bytes: rest.prefix(Self.pieceBytes)))
        send(rest: rest.dropFirst(Self.pieceBytes))
      }
      return
    }
    if isLast, waiting.isEmpty { return end() }
    state = incoming == nil ? .idle : .receiving
    resume(context)
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    context.fireChannelWritabilityChanged()
    if !context.channel.isWritable { listener.checkSoon(context.channel) }
    // Not at once: an answer may be being written.
    context.eventLoop.execute { [self] in if let context = self.context { resume(context) } }
  }

  private func resume(_ context: ChannelHandlerContext) {
    answerNext()
    if isReadHeld, waiting.isEmpty, !awaitsUpgrade {
      isReadHeld = false
      context.read()
    }
  }

  /// Answers the request that was given to the gateway last with a body that does not end.
  /// - Returns: where to write that body; nil if the client has gone, or the gateway stops.
  func beginStream(_ response: HTTPResponse) -> (any Channel)? {
    listener.count(response.status)
    guard let context else { return nil }
    guard !listener.isClosing else {
      context.close(promise: nil)
      return nil
    }
    let head = response.bytes(framing, date: listener.date.now(), isLast: true, isEndless: true, in: &listener.buffers)
    write(head)
    isLast = true
    waiting = []
    state = .streaming
    // Only a read shows that the client has gone.
    context.read()
    return context.channel
  }

  /// The same for a long body that does end. Call `end` after it.
  /// - Returns: nil also if the request wants no body.
  func beginDownload(_ response: consuming HTTPResponse) -> DownloadBody? {
    if !framing.isHTTP10 { response["Transfer-Encoding"] = "chunked" }
    guard let channel = beginStream(response) else { return nil }
    if framing.hasBody { return DownloadBody(channel: channel, isChunked: !framing.isHTTP10) }
    end()
    return nil
  }

  private func write(_ buffer: ByteBuffer) { context?.writeAndFlush(Self.wrapOutboundOut(buffer), promise: nil) }

  // MARK: Ending

  /// Reads nothing until `upgrade`: the decoder would keep all of it.
  func holdForUpgrade() { awaitsUpgrade = true }

  /// Ends HTTP here: what comes next are frames, those included that the decoder holds already.
  /// - Precondition: the request that was given to the gateway last asked for it.
  func upgrade(to session: any SocketSession, _ timeUnit: TimeUnit, answer: String, _ warnings: Warnings) {
    guard let context else { return }
    if exchange(&awaitsUpgrade, with: false), isInputClosed || listener.isClosing { return context.close(promise: nil) }
    var headers = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: \(answer)"
    if let text = warnings.header { headers += "\r\nX-Rialto-Warning: \(text)" }
    write(ByteBuffer(string: "HTTP/1.1 101 Switching Protocols\r\n\(headers)\r\n\r\n"))
    let (channel, pipeline) = (context.channel, context.pipeline.syncOperations)
    let socket = WebSocket(listener, session, timeUnit)
    do {
      let frames = ByteToMessageHandler(WebSocketFrameDecoder(maxFrameSize: WebSocket.messageBytesMax))
      try pipeline.addHandlers([frames, socket], position: .after(self))
      listener.watch(channel, socket)
      pipeline.removeHandler(self, promise: nil)
      pipeline.removeHandler(decoder, promise: nil)
    } catch {
      channel.close(promise: nil)
    }
  }

  func end() {
    isLast = true
    waiting = []
    state = .draining
    // Closing drops what the channel still holds.
    context?.writeAndFlush(Self.wrapOutboundOut(ByteBuffer())).whenComplete { [self] _ in
      state = .ending
      listener.checkSoon(context?.channel)
      context?.close(mode: isInputClosed ? .all : .output, promise: nil)
    }
    context?.read()
  }
}

extension HTTPConnection: ListenerConnection {
  var waitingBytes: Int { 0 }
  var isIdle: Bool { state == .idle }

  func check(_ now: NIODeadline) -> NIODeadline {
    let seconds =
      switch state {
      case .idle, .draining: Self.idleSeconds
      case .receiving: Self.receivingSeconds
      case .answering, .streaming: Int64(Int32.max)
      case .ending: Self.endingSeconds
      }
    let left = .seconds(seconds) - (now - since)
    if left < .zero { context?.close(promise: nil) }
    // A request may begin at any time, without a call of `checkSoon`.
    return now + min(left, .seconds(Self.receivingSeconds))
  }

  func stop() {
    isLast = true
    waiting = []
    if state != .answering, state != .draining { context?.close(promise: nil) }
  }
}
