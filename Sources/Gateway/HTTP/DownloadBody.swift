import NIOCore

/// A streamed response body whose length is not known in advance. Chunked encoding lets the client distinguish a
/// truncated body from a complete one.
struct DownloadBody: Sendable {
  /// A client that takes longer for one piece loses its connection.
  private static let pieceSecondsMax: Int64 = 60

  let channel: any Channel
  /// False for HTTP/1.0.
  let isChunked: Bool

  /// Returns once the system has taken the piece. An empty one ends the body.
  func write(_ piece: [UInt8]) async throws {
    var buffer = ByteBuffer(string: isChunked ? String(piece.count, radix: 16) + "\r\n" : "")
    buffer.writeBytes(piece)
    if isChunked { buffer.writeStaticString("\r\n") }
    let timer = channel.eventLoop.scheduleTask(in: .seconds(Self.pieceSecondsMax)) { channel.close(promise: nil) }
    defer { timer.cancel() }
    try await channel.writeAndFlush(buffer).get()
  }
}
