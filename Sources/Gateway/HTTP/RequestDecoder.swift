import NIOCore
import NIOHTTP1

/// A wrapper of SwiftNIO's request decoder that continues after the gateway declines a protocol upgrade.
///
/// SwiftNIO's decoder stops at any upgrade request, and Java's `HttpClient` requests an upgrade to HTTP/2 with every
/// request.
final class RequestDecoder: ByteToMessageDecoder {
  typealias InboundOut = HTTPServerRequestPart

  private var inner = RequestDecoder.makeInner()
  private var isUpgradeDeclined = false

  private static func makeInner() -> HTTPRequestDecoder {
    var limits = NIOHTTPDecoderLimitConfiguration()
    limits.maxHeaderFieldSize = HTTPConnection.headerBytesMax
    limits.maxHeaderListSize = HTTPConnection.headerBytesMax
    return HTTPRequestDecoder(leftOverBytesStrategy: .forwardBytes, limitConfiguration: limits)
  }

  /// Reads what follows as HTTP again.
  /// - Precondition: the decoder is passing on the end of a request that offers an upgrade.
  func declineUpgrade() { isUpgradeDeclined = true }

  func decoderAdded(context: ChannelHandlerContext) { inner.decoderAdded(context: context) }
  func decoderRemoved(context: ChannelHandlerContext) { inner.decoderRemoved(context: context) }

  func decode(context: ChannelHandlerContext, buffer: inout ByteBuffer) throws -> DecodingState {
    let state = try inner.decode(context: context, buffer: &buffer)
    guard isUpgradeDeclined else { return state }
    isUpgradeDeclined = false
    inner.decoderRemoved(context: context)
    inner = Self.makeInner()
    inner.decoderAdded(context: context)
    return .continue
  }

  func decodeLast(context: ChannelHandlerContext, buffer: inout ByteBuffer, seenEOF: Bool) throws -> DecodingState {
    try inner.decodeLast(context: context, buffer: &buffer, seenEOF: seenEOF)
  }
}
