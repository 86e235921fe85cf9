import FIX
import NIOCore

/// Runs a `FIXSession` on a socket, and keeps a slow or flooding client from delaying others.
///
/// Belongs to the gateway's event loop. Its callers may be in the middle of any work, so `send` and `logOut` only
/// record what to do. A later task on the event loop does it.
final class FIXConnection: ChannelDuplexHandler, @unchecked Sendable {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = Never
  typealias OutboundOut = ByteBuffer

  /// With this many unsent bytes, a client may ask nothing more.
  static let congestedBytes = 1024 * 1024
  private static let unsentBytesMax = WebSocket.waitingBytesMax
  /// Rows of a long answer that are written in one of the account's slices of time.
  private static let rowsPerStep = 128
  /// The size of a write. A turn takes no further request once its answers have this size.
  private static let turnBytes = 64 * 1024

  let address: ClientAddress
  private let logons: FIXLogons
  private let listener: Listener
  private let access: Access
  private let slicer: TimeSlicer
  private var context: ChannelHandlerContext?
  private var session = FIXSession(.now)
  private var outbox = FIXOutbox()
  private var client: FIXClient?
  private var timer: Scheduled<Void>?
  private var isWritable = true
  private var isTurnDue = false
  private(set) var hasAnswer = false
  private var awaitsSlice = false
  private var isReadHeld = false
  /// The session has dealt with all bytes so far.
  private var needsInput = true
  private var isInputClosed = false
  private var lacksTLS = false
  /// Set once the session is to end after its last answer.
  private var departure: Departure?
  private var endedAt: NIODeadline?

  private enum Departure { case clientLogsOut, gatewayStops }

  init(_ address: ClientAddress, _ logons: FIXLogons, _ listener: Listener, _ access: Access, _ slicer: TimeSlicer) {
    (self.address, self.logons, self.listener, self.access, self.slicer) = (address, logons, listener, access, slicer)
  }

  var hasEnded: Bool { session.phase == .ended }
  /// Whether a message would have to wait.
  var isBehind: Bool { !isWritable || !outbox.isEmpty || session.outputBytes >= Self.turnBytes }

  // MARK: Sending

  func accept(_ logon: FIXMessage) {
    session.accept(logon, .now)
    wake()
  }

  func send(_ body: FIXBody) {
    if hasEnded { return }
    if isBehind { outbox.append(body) } else { session.send(body, .now) }
    if outbox.bytes > Self.unsentBytesMax {
      logons.countSlowReader()
      logOut("The client reads too slowly: over \(Self.unsentBytesMax >> 20) MiB are unsent.")
    }
    wake()
  }

  /// Sends a message for each row. Later messages follow the last one.
  /// - Parameter bytesEach: the memory that a row keeps in use.
  func send<Row>(
    _ rows: [Row], bytesEach: Int = MemoryLayout<Row>.stride, _ message: @escaping (Row, _ isLast: Bool) -> FIXBody
  ) {
    if !hasEnded { outbox.append(rows, bytesEach: bytesEach, message) }
    wake()
  }

  /// Ends the session at once, and drops the unsent messages.
  func logOut(_ text: String?) {
    session.logOut(text, .now)
    wake()
  }

  /// Asks for a turn.
  func wake() { if context != nil, !exchange(&isTurnDue, with: true) { logons.turns.add(self) } }

  /// As `wake`, for a client that waits for what was sent.
  func wakeWithAnswer() {
    hasAnswer = true
    wake()
  }

  func checkSoon() { listener.checkSoon(context?.channel) }

  // MARK: Turns

  func takeTurn() {
    guard let context, endedAt == nil else { return }
    (isTurnDue, hasAnswer) = (true, false)
    let now = FIXSession.Moment.now
    writeWaiting(context, now)
    serve(now)
    if let departure, client?.isAnswered != false, outbox.isEmpty {
      session.logOut(departure == .gatewayStops ? "The gateway is stopping; connect to another one." : nil, now)
    }
    if isInputClosed, needsInput, departure == nil { session.close() }
    if hasEnded { return end(context) }
    isTurnDue = isWritable && isBehind && !awaitsSlice
    if isTurnDue { context.eventLoop.afterPoll(while: { self.context != nil }) { self.takeTurn() } }
    if isWritable, session.outputBytes > 0 { context.writeAndFlush(takeOutput(), promise: nil) }
    if needsInput, exchange(&isReadHeld, with: false) { context.read() }
  }

  /// Single messages leave as fast as the client reads. A long answer costs far more than its request, so it is
  /// written in the account's slices of time.
  private func writeWaiting(_ context: ChannelHandlerContext, _ now: FIXSession.Moment) {
    while !hasEnded, isWritable, !outbox.beginsWithSeries, let body = outbox.popFirst() {
      session.send(body, now)
      if session.outputBytes >= Self.turnBytes { context.writeAndFlush(takeOutput(), promise: nil) }
    }
    guard isWritable, outbox.beginsWithSeries, let client, !exchange(&awaitsSlice, with: true) else { return }
    let isTaken = slicer.run(for: client.account) { [self] in
      let now = FIXSession.Moment.now
      for _ in 0..<Self.rowsPerStep { if let body = outbox.popFirst() { session.send(body, now) } }
      awaitsSlice = false
      wake()
      return true
    }
    if !isTaken { awaitsSlice = false }
  }

  private func takeOutput() -> NIOAny { Self.wrapOutboundOut(ByteBuffer(bytes: session.takeOutput())) }

  private var takesRequests: Bool {
    departure == nil && client?.takesRequests != false && session.outputBytes < Self.turnBytes
      && outbox.bytes < Self.congestedBytes && outbox.seriesBytes == 0
  }

  private func serve(_ now: FIXSession.Moment) {
    if !hasEnded { client?.resume() }
    while !needsInput, session.phase != .authenticating, takesRequests {
      switch session.step(now) {
      case nil: needsInput = true
      case .handled: break
      case .logon(let logon): logOn(logon)
      case .request(let request): client?.serve(request)
      case .logout: departure = .clientLogsOut
      }
    }
  }

  private func logOn(_ logon: FIXMessage) {
    do throws(APIError) {
      if lacksTLS { throw APIError(400, APIError.withoutTLS.code, "This port speaks TLS.") }
      client = try logons.admit(logon, on: self)
      if client == nil { session.close(refusing: "Its key is already logged on with this SenderCompID (49).") }
    } catch {
      access.note(error, from: address)
      logOut(error.message + (error.hint.map { " " + $0 } ?? ""))
    }
  }

  /// A close with unread input would reset the connection, and the client might never see its Logout.
  private func end(_ context: ChannelHandlerContext) {
    release()
    checkSoon()
    guard session.outputBytes > 0 else { return context.close(promise: nil) }
    let (written, channel) = (context.writeAndFlush(takeOutput()), context.channel)
    if isInputClosed { return written.whenComplete { _ in channel.close(promise: nil) } }
    context.close(mode: .output, promise: nil)
    context.read()
  }

  private func release() {
    if endedAt == nil, let cause = session.refusal { logons.noteRefusal(cause, from: address) }
    session.close()
    (endedAt, outbox) = (.now(), FIXOutbox())
    timer.take()?.cancel()
    if let client = client.take() { logons.remove(client, hasLoggedOut: departure == .clientLogsOut) }
  }

  private func tick() {
    noteUnreadInput()
    timer = session.tick(.now).flatMap { due in
      context?.eventLoop.scheduleTask(deadline: .uptimeNanoseconds(UInt64(due) * 1_000_000)) { self.tick() }
    }
    wake()
  }

  /// The client's heartbeats may be among the unread bytes. That excuses only a client that reads.
  private func noteUnreadInput() { if isWritable, !needsInput { session.noteAlive(.now) } }

  // MARK: The channel

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    tick()
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    self.context = nil
    release()
  }

  func read(context: ChannelHandlerContext) {
    if needsInput || hasEnded { context.read() } else { isReadHeld = true }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    Self.unwrapInboundIn(data).withUnsafeReadableBytes { session.receive($0) }
    needsInput = false
    if !isTurnDue { takeTurn() }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    isWritable = context.channel.isWritable
    noteUnreadInput()
    if isWritable { wake() } else { checkSoon() }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    // A load balancer's check may end with a reset.
    if session.phase == .awaitingLogon, !(error is IOError) {
      session.close(refusing: "TLS has failed; the client may not trust the certificate.")
    }
    context.close(promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if let settled = event as? TLSHandler.Settled { lacksTLS = settled.binding == nil }
    guard event as? ChannelEvent == .inputClosed else { return }
    guard endedAt == nil else { return context.close(promise: nil) }
    // The unread messages may include a cancel, or a Logout.
    isInputClosed = true
    wake()
  }
}

extension FIXConnection: ListenerConnection {
  var holder: ConnectionHolder { client.map { .account($0.account) } ?? .address(address) }
  var isIdle: Bool { client == nil }
  var waitingBytes: Int { outbox.bytes + outbox.seriesBytes + session.outputBytes }

  func check(_ now: NIODeadline) -> NIODeadline {
    if let endedAt, now - endedAt > .seconds(WebSocket.closingSeconds) { context?.close(promise: nil) }
    if access.memoryShortage != nil { session.forgetReports() }
    client?.subscriptions.check()
    return endedAt != nil || client?.subscriptions.isEmpty == false ? now : .distantFuture
  }

  func stop() {
    departure = departure ?? .gatewayStops
    wake()
  }
}

extension FIXSession.Moment {
  /// Clients compare SendingTime with their own clocks, and the cluster's time may be ahead of those.
  fileprivate static var now: Self {
    Self(FIXTime(milliseconds: NodeClock.machineMilliseconds), uptimeMilliseconds: Uptime.milliseconds)
  }
}
