import NIOCore

/// The orders whose outcome one client does not know, because it got an injected -1007. Finds those that it doubles.
///
/// Equal orders alone prove nothing. An order looks doubled only if the client places an equal one while it has no
/// response that shows the first.
struct UnknownOrders {
  /// An equal order after this time counts as a new decision.
  static let retryTime = TimeAmount.seconds(30)

  /// An order or a list that was placed.
  struct Placed: Equatable {
    /// The `orderId`; of a list, that of its first order.
    let id: UInt64
    let clientID: String?
    /// The request without its ids, times and signature.
    let terms: String
  }

  struct Pair: Equatable {
    let first: Placed
    let secondID: UInt64
  }

  private var entries: [(order: Placed, since: NIODeadline, secondID: UInt64?)] = []

  /// The client may still clear these by `noteResponse`.
  var doubled: [Pair] { entries.compactMap { entry in entry.secondID.map { Pair(first: entry.order, secondID: $0) } } }

  mutating func add(_ order: Placed, at now: NIODeadline) {
    if !entries.contains(where: { $0.order.id == order.id }) { entries.append((order, now, nil)) }
  }

  /// - Parameter arrival: of its request. A request that arrived before the -1007 is no reaction to it.
  mutating func notePlaced(_ order: Placed, arrival: NIODeadline) {
    let index = entries.lastIndex {
      $0.secondID == nil && $0.since < arrival && $0.order.terms == order.terms && $0.order.id != order.id
    }
    if let index { entries[index].secondID = order.id }
  }

  /// Forgets the orders that a response shows to the client.
  ///
  /// After the second order, a list of all orders comes too late. But a client that asks by the first one's client
  /// order id has kept track of it, and so has meant both.
  /// - Parameter clientID: the client order id in the request.
  mutating func noteResponse(to clientID: String?, shows: (UInt64) -> Bool) {
    entries.removeAll { ($0.secondID == nil || clientID != nil && clientID == $0.order.clientID) && shows($0.order.id) }
  }

  /// Forgets the orders that are older than `retryTime`.
  /// - Returns: those of them that look doubled.
  mutating func expire(at now: NIODeadline) -> [Pair] {
    let count = entries.prefix { $0.since + Self.retryTime < now }.count
    defer { entries.removeFirst(count) }
    return UnknownOrders(entries: Array(entries[..<count])).doubled
  }
}
