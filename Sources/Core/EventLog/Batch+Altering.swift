import OrderBook

/// For demonstrations of what must not be.
extension Batch {
  /// The same batch with one limit order altered: a tick or a lot more.
  /// - Parameter choose: a number below the one given; it says which order.
  /// - Returns: its canonical bytes, the altered entry's place, and the order in words as it was and as it is; nil if
  ///   there is no such order.
  package func withAlteredOrder(
    _ choose: (Int) -> Int
  ) -> (bytes: [UInt8], place: Int, was: String, now: String)? {
    let orders = entries.indices.filter { index in
      if case .command(.order(let order)) = entries[index].payload { order.type == .limit } else { false }
    }
    guard !orders.isEmpty else { return nil }
    let chosen = orders[choose(orders.count)]
    var builder = BatchBuilder(origin: origin, firstSequence: firstSequence)
    var words = ("", "")
    for (index, entry) in entries.enumerated() {
      var entry = entry
      if index == chosen, case .command(.order(var order)) = entry.payload {
        words.0 = "\(order.side) \(order.quantityLots) at \(order.priceTicks)"
        if choose(2) == 0 { order.priceTicks += 1 } else { order.quantityLots += 1 }
        words.1 = "\(order.side) \(order.quantityLots) at \(order.priceTicks)"
        entry.payload = .command(.order(order))
      }
      guard builder.canTake(stamp: entry.stamp) else { return nil }
      builder.append(entry)
    }
    return (builder.canonicalBytes(), chosen, words.0, words.1)
  }
}
