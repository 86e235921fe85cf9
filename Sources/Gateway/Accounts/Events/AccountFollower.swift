/// A subscriber to the final events of an account. It is called on the gateway's event loop.
protocol AccountFollower: AnyObject, Sendable {
  var unsentBytes: Int { get }
  /// It has missed events that no later one replaces, and gets no more.
  func lose()
  /// The node is stale, so events may be overdue.
  func turnAway(because cause: String)
}

/// A subscriber that receives order and balance events as JSON. Each event is encoded once for all such subscribers.
protocol SocketFollower: AccountFollower {
  func send(_ event: SocketEvent)
}

/// A subscriber that receives the account's final entries themselves, and no balance events.
protocol EntryFollower: AccountFollower {
  /// - Parameter markets: they include the instruments of all its orders.
  func receive(_ news: EntryNews, _ markets: Markets)
}
