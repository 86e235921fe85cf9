import NIOCore
import NIOHTTP1

/// A wrapper of SwiftNIO's request decoder that limits a request's size on the wire, and continues after the gateway
/// declines a protocol upgrade.
///
/// SwiftNIO's decoder counts only the names and values of headers. It skips any amount of blank lines, spaces and chunk
/// extensions. It also stops at any upgrade request, and Java's `HttpClient` requests an upgrade to HTTP/2 with every
/// request.
final class RequestDecoder: ByteToMessageDecoder {
  typealias InboundOut = HTTPServerRequestPart

  /// The error for a request beyond `overheadBytesMax`.
  struct TooLong: Error {}

  /// The limit on all bytes of a request besides its body: blank lines, headers, chunk extensions and trailers.
  static let overheadBytesMax = 2 * HTTPConnection.headerBytesMax
  /// Each chunk may add this much for its size and line ends, so that a body may arrive in chunks of any size.
  private static let chunkFramingBytes = 16

  /// How many more bytes the current request may have.
  private var bytesLeft = RequestDecoder.overheadBytesMax
  private var hasEndedRequest = false
  private var inner = RequestDecoder.makeInner()
  private var isUpgradeDeclined = false

  private static func makeInner() -> HTTPRequestDecoder {
    var limits = NIOHTTPDecoderLimitConfiguration()
    limits.maxHeaderFieldSize = HTTPConnection.headerBytesMax
    limits.maxHeaderListSize = HTTPConnection.headerBytesMax
    return HTTPRequestDecoder(leftOverBytesStrategy: .forwardBytes, limitConfiguration: limits)
  }

  /// The next handler MUST report each part that it accepts, while the decoder is passing it on.
  func note(_ part: HTTPServerRequestPart) {
    switch part {
    case .head: break
    case .body(let bytes): bytesLeft += bytes.readableBytes + Self.chunkFramingBytes
    case .end: hasEndedRequest = true
    }
  }

  /// Reads what follows as HTTP again.
  /// - Precondition: the decoder is passing on the end of a request that offers an upgrade.
  func declineUpgrade() { isUpgradeDeclined = true }

  func decoderAdded(context: ChannelHandlerContext) { inner.decoderAdded(context: context) }
  func decoderRemoved(context: ChannelHandlerContext) { inner.decoderRemoved(context: context) }

  func decode(context: ChannelHandlerContext, buffer: inout ByteBuffer) throws -> DecodingState {
    let start = buffer.readerIndex
    let state = try inner.decode(context: context, buffer: &buffer)
    bytesLeft -= buffer.readerIndex - start
    if exchange(&hasEndedRequest, with: false) { bytesLeft = Self.overheadBytesMax }
    // The bytes of an unfinished header stay in the buffer.
    guard buffer.readableBytes <= bytesLeft else { throw TooLong() }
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

extension APIError {
  /// The refusal of a request that a `RequestDecoder` could not read; nil for any other error.
  init?(decoding error: any Error, isInBody: Bool) {
    switch error {
    case is RequestDecoder.TooLong: self = isInBody ? .bodyTooLong : .headersTooLong
    case HTTPParserError.headerOverflow: self = .headersTooLong
    case is HTTPParserError: self = .unreadable
    default: return nil
    }
  }
}
