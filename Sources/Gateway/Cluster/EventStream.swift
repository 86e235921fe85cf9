import NIOCore

/// One Server-Sent Event, encoded once for all streams.
struct ServerEvent {
  let bytes: ByteBuffer

  /// - Parameter data: one line, as all JSON here is.
  init(_ name: String, at milliseconds: UInt64, _ data: JSON) {
    var bytes = ByteBuffer(string: "event: \(name)\nid: \(milliseconds)\ndata: ")
    bytes.writeBytes(data.utf8)
    bytes.writeStaticString("\n\n")
    self.bytes = bytes
  }
}

/// A streaming HTTP response of Server-Sent Events. Belongs to the gateway's event loop.
final class EventStream: @unchecked Sendable {
  private let channel: any Channel
  let audience: Audience
  let wantsCluster: Bool
  /// Number of the last cluster report that was sent to it.
  var lastReport = 0

  init(_ channel: any Channel, for audience: Audience, wantsCluster: Bool) {
    self.channel = channel
    self.audience = audience
    self.wantsCluster = wantsCluster
  }

  /// False while the client does not read. An event that the next one replaces is left out then.
  var isWritable: Bool { channel.isWritable }
  var unsentBytes: Int { channel.waitingBytes }

  /// Closes the stream instead if as much waits for the client as a WebSocket keeps.
  func send(_ event: ServerEvent) {
    guard unsentBytes <= WebSocket.waitingBytesMax else { return close() }
    channel.writeAndFlush(event.bytes, promise: nil)
  }

  func close() { channel.close(promise: nil) }

  func whenClosed(_ body: @escaping @Sendable () -> Void) { channel.closeFuture.whenComplete { _ in body() } }
}
