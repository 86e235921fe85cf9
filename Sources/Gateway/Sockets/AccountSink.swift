import NIOCore

/// Sends an account's events to one WebSocket, in the envelope that its client expects. Belongs to the gateway's event
/// loop.
final class AccountSink: SocketFollower, @unchecked Sendable {
  let account: AccountID
  private let socket: WebSocket
  private let subscriptions: AccountSubscriptions
  private let frame: (SocketEvent) -> ByteBuffer
  /// Whether the subscription has ended.
  private var isEnded = false

  init(
    _ account: AccountID, _ socket: WebSocket, _ subscriptions: AccountSubscriptions,
    frame: @escaping (SocketEvent) -> ByteBuffer
  ) {
    (self.account, self.socket, self.subscriptions, self.frame) = (account, socket, subscriptions, frame)
  }

  var unsentBytes: Int { socket.waitingBytes }

  func send(_ event: SocketEvent) { if !isEnded { socket.send(frame(event.converted(to: socket.timeUnit))) } }
  /// The client has to reconnect and query what it missed.
  func lose() { socket.close(.goingAway, "events were missed") }

  func turnAway(because cause: String) {
    // A close frame has room for 123 bytes of text.
    socket.close(.unknown(1013), "out of date: \(cause)".clipped(utf8Max: 123))
  }

  /// Delivers the events of orders and balances from the moment this returns.
  func begin(isolation: isolated (any Actor)? = #isolation) async throws(APIError) {
    let session = try await subscriptions.sessionForFollower(account)
    // It may have ended while the node was asked.
    if !isEnded { session.follow(self) }
  }

  func end() {
    if isEnded { return }
    isEnded = true
    subscriptions.unfollow(account, self)
  }
}
