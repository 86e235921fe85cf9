/// A subscriber to one instrument that encodes its own messages. It is called on the gateway's event loop.
protocol MarketWatcher: AnyObject, Sendable {
  /// It reads the book when it has time.
  func noteBookChange()
  /// Final trades, each once and in order.
  func receive(_ trades: ArraySlice<StoredFill>)
  /// Some trades happened while no node was connected, and will never be delivered.
  func missTrades()
}
