import NIOCore
import Primitives

/// The TLS handler at the head of a channel's pipeline.
///
/// It fires `Settled` before it passes on any bytes, and later handlers write nothing before that event. On a server,
/// it recognises a plaintext connection by its first bytes and then removes itself from the pipeline. The connection's
/// owner decides whether to allow plaintext.
package final class TLSHandler: ChannelDuplexHandler, RemovableChannelHandler {
  package typealias InboundIn = ByteBuffer
  package typealias InboundOut = ByteBuffer
  package typealias OutboundIn = ByteBuffer
  package typealias OutboundOut = ByteBuffer

  /// The event that says whether the connection uses TLS or plaintext.
  package struct Settled: Sendable {
    /// See `TLSSession.binding`; nil for a plain connection.
    package let binding: Hash256?
  }

  private enum State {
    /// Nothing has come yet. Can transition to: `secure`, `plain`, `failed`.
    case waiting
    /// Can transition to: `failed`.
    case secure
    case plain
    case failed
  }

  private let settings: TLSContext
  private var session: TLSSession?
  private var state = State.waiting
  /// Small writes share a record.
  private var unsent = ByteBuffer()

  package init(_ settings: TLSContext) { self.settings = settings }

  // MARK: In

  package func channelActive(context: ChannelHandlerContext) {
    context.fireChannelActive()
    if !settings.isServer { receive(ByteBuffer(), context) }
  }

  package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let bytes = Self.unwrapInboundIn(data)
    switch state {
    case .secure: if session?.hasEnded != true { receive(bytes, context) }
    case .plain: context.fireChannelRead(data)
    case .failed: break
    case .waiting where Self.beginsRecord(bytes):
      state = .secure
      receive(bytes, context)
    case .waiting where !settings.isServer: fail(.notSpoken, context)
    case .waiting:
      state = .plain
      context.fireUserInboundEventTriggered(Settled(binding: nil))
      context.fireChannelRead(data)
      context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }
  }

  /// A handshake or an alert, then the major version. No frame of Rialto's handshake has a length that reads so.
  private static func beginsRecord(_ bytes: ByteBuffer) -> Bool {
    let start = bytes.readableBytesView.prefix(2)
    return (start.first == 0x16 || start.first == 0x15) && (start.count < 2 || start.last == 3)
  }

  private func receive(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
    do throws(TLSError) {
      let session = if let session { session } else { try TLSSession(settings) }
      self.session = session
      let wasSettled = session.binding != nil
      let plain = try session.receive(bytes)
      sendOwn(context)
      if !wasSettled, let binding = session.binding { context.fireUserInboundEventTriggered(Settled(binding: binding)) }
      if plain.readableBytes > 0 { context.fireChannelRead(Self.wrapInboundOut(plain)) }
      if session.hasEnded { endInput(context) }
    } catch {
      fail(error, context)
    }
  }

  /// A `close_notify` ends only its sender's direction (RFC 8446, section 6.1), so it counts as TCP's own end does.
  private func endInput(_ context: ChannelHandlerContext) {
    if (try? context.channel.syncOptions?.getOption(.allowRemoteHalfClosure)) == true {
      context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    } else {
      close(context: context, mode: .all, promise: nil)
    }
  }

  private func fail(_ error: TLSError, _ context: ChannelHandlerContext) {
    state = .failed
    // An alert tells the other side why.
    sendOwn(context)
    context.fireErrorCaught(error)
    context.close(promise: nil)
  }

  // MARK: Out

  private func sendOwn(_ context: ChannelHandlerContext) {
    guard let output = session?.takeOutput(), output.readableBytes > 0 else { return }
    context.writeAndFlush(Self.wrapOutboundOut(output), promise: nil)
  }

  package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    if state == .plain { return context.write(data, promise: promise) }
    let bytes = Self.unwrapOutboundIn(data)
    if unsent.readableBytes == 0 { unsent = bytes } else { unsent.writeImmutableBuffer(bytes) }
    // The channel must see what waits, or nobody would notice a peer that does not read.
    if promise != nil || unsent.readableBytes >= TLSSession.recordBytesMax { encrypt(context, promise) }
  }

  package func flush(context: ChannelHandlerContext) {
    encrypt(context, nil)
    context.flush()
  }

  private func encrypt(_ context: ChannelHandlerContext, _ promise: EventLoopPromise<Void>?) {
    guard unsent.readableBytes > 0 || promise != nil else { return }
    let plain = unsent
    unsent = ByteBuffer()
    guard state == .secure, let session, session.binding != nil else {
      promise?.fail(ChannelError.inappropriateOperationForState)
      return
    }
    do throws(TLSError) {
      context.write(Self.wrapOutboundOut(try session.send(plain)), promise: promise)
    } catch {
      promise?.fail(error)
      fail(error, context)
    }
  }

  package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
    if state == .secure, mode != .input, session?.binding != nil {
      encrypt(context, nil)
      session?.end()
      sendOwn(context)
    }
    context.close(mode: mode, promise: promise)
  }
}
