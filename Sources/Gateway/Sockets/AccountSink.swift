import NIOCore
import OrderBook

/// An account's events on one socket, in the wrapper that its client expects. Belongs to the gateway's event loop.
final class AccountSink: EventSink, @unchecked Sendable {
  let account: AccountID
  private let socket: WebSocket
  private let frame: (SocketEvent) -> ByteBuffer
  /// Nobody follows it any more.
  private(set) var isEnded = false

  init(_ account: AccountID, _ socket: WebSocket, frame: @escaping (SocketEvent) -> ByteBuffer) {
    self.account = account
    self.socket = socket
    self.frame = frame
  }

  var isWritable: Bool { socket.isWritable }
  func send(_ event: SocketEvent) { if !isEnded { socket.send(frame(event.converted(to: socket.timeUnit))) } }
  func lose() { socket.close(.goingAway, "events were missed") }

  /// Events come once this returns.
  func begin(_ gateway: isolated Gateway) async throws(APIError) {
    try await gateway.follow(account, self)
    // It may have ended while the node was asked.
    if isEnded { gateway.unfollow(account, self) }
  }

  func end(_ gateway: isolated Gateway) {
    if isEnded { return }
    isEnded = true
    gateway.unfollow(account, self)
  }
}
