/// Receives the final events of an account, on the gateway's event loop.
protocol AccountFollower: AnyObject, Sendable {
  var unsentBytes: Int { get }
  /// It has missed events that no later one replaces, and gets no more.
  func lose()
  /// The node is stale, so events may be overdue.
  func turnAway(because cause: String)
}

/// Receives the events of orders and balances as JSON, which is encoded once for all of them.
protocol SocketFollower: AccountFollower {
  func send(_ event: SocketEvent)
}

/// Receives the entries themselves, and nothing about balances.
protocol EntryFollower: AccountFollower {
  /// - Parameter markets: they include the instruments of all its orders.
  func receive(_ news: EntryNews, _ markets: Markets)
}
