import NIOCore

/// A request for an order or a list.
struct OrderAttempt: Equatable {
  /// The client order ids that it gives to its orders and its list.
  let clientIDs: Set<String>
  /// The request without those ids, its times and its signature.
  let terms: String
  /// For a replacement: the terms of a request that places its new order alone.
  let termsAlone: String?

  func sharesID(with other: OrderAttempt) -> Bool { !clientIDs.isDisjoint(with: other.clientIDs) }
}

/// The orders for which one client got an injected -1007 or 503. Finds those that it doubles, or would at Binance.
///
/// Equal orders alone prove nothing. An order looks doubled only if the client places an equal one while it has no
/// response that shows what became of the first.
struct UnknownOrders {
  typealias Cause = FaultReport.Cause

  /// An equal order after this time counts as a new decision.
  static let retryTime = TimeAmount.seconds(30)

  /// The kinds of orders that a response would have shown.
  struct Coverage: OptionSet {
    let rawValue: UInt8

    static let open = Coverage(rawValue: 1)
    static let closed = Coverage(rawValue: 2)
  }

  struct Mistake: Equatable {
    let cause: Cause
    let orderIDs: [UInt64]
    let terms: String
  }

  /// What Binance would do with a request that reuses a client order id.
  enum Resend: Equatable {
    case refused
    case placedAgain(Mistake)
  }

  private struct Entry {
    let attempt: OrderAttempt
    /// Nil after a 503, which at Binance leaves the outcome unknown too.
    let placed: PlacedOrder?
    let since: NIODeadline
    /// What the client has looked up since a 503.
    var checked: Coverage = []
    var secondID: UInt64?

    var mistake: Mistake? {
      guard let secondID else { return nil }
      guard let placed else { return Mistake(cause: .resentAfter503, orderIDs: [secondID], terms: attempt.terms) }
      return Mistake(cause: .newID, orderIDs: [placed.id, secondID], terms: attempt.terms)
    }

    /// Whether the client would have seen the first copy, had that fared as the second one did.
    func isRuledOut(given second: PlacedOrder) -> Bool { checked.contains(second.isClosed ? .closed : .open) }
  }

  /// `FaultSchedule` spaces the faults out, so only a few fit into `retryTime`.
  private var entries: [Entry] = []

  /// The client may still clear these, by naming the first order.
  var doubled: [Mistake] { entries.compactMap(\.mistake) }

  /// - Parameter placed: nil after a 503.
  mutating func add(_ attempt: OrderAttempt, placed: PlacedOrder?, at now: NIODeadline) {
    if let placed, entries.contains(where: { $0.placed?.id == placed.id }) { return }
    entries.append(Entry(attempt: attempt, placed: placed, since: now))
  }

  /// - Parameter arrival: of its request. A request that arrived before the fault is no reaction to it.
  /// - Returns: nil unless the request is a resend under the same id, which Binance would treat differently.
  mutating func note(_ attempt: OrderAttempt, placed: PlacedOrder, arrival: NIODeadline) -> Resend? {
    func isRefusedCopy(_ entry: Entry) -> Bool { entry.placed == nil && entry.attempt.sharesID(with: attempt) }
    let refused = entries.last(where: isRefusedCopy)
    entries.removeAll(where: isRefusedCopy)
    if placed.isRepeat { return Self.resend(of: placed, attempt, cause: .resentClosed) }
    if let refused {
      if refused.isRuledOut(given: placed) || arrival < refused.since { return nil }
      return Self.resend(of: placed, attempt, cause: .resentAfter503)
    }
    let index = entries.lastIndex {
      $0.secondID == nil && $0.since < arrival && $0.placed?.id != placed.id
        && ($0.attempt.terms == attempt.terms || $0.attempt.termsAlone == attempt.terms)
    }
    guard let index else { return nil }
    if entries[index].isRuledOut(given: placed) {
      entries.remove(at: index)
    } else {
      entries[index].secondID = placed.id
    }
    return nil
  }

  /// Judges a request that Rialto has rejected because one of its ids is in use, such as a resend at another price.
  func resend(rejectedAsDuplicate attempt: OrderAttempt) -> Resend? {
    let first = entries.last { $0.placed != nil && $0.attempt.sharesID(with: attempt) }?.placed
    return first.map { Self.resend(of: $0, attempt, cause: .resentClosed) }
  }

  private static func resend(of order: PlacedOrder, _ attempt: OrderAttempt, cause: Cause) -> Resend {
    order.isClosed ? .placedAgain(Mistake(cause: cause, orderIDs: [order.id], terms: attempt.terms)) : .refused
  }

  /// Forgets an order that the client has queried or replaced by one of its ids: it has kept track of that order.
  mutating func forget(clientID: String?, orderID: UInt64? = nil) {
    if let clientID { entries.removeAll { $0.attempt.clientIDs.contains(clientID) } }
    if let orderID { entries.removeAll { $0.placed?.id == orderID } }
  }

  /// Forgets the orders that a response shows to the client.
  ///
  /// After the second order, a list of all orders comes too late. But a client that asks by the first one's client
  /// order id has kept track of it, and so has meant both.
  /// - Parameter clientIDs: the client order ids in the request.
  mutating func noteResponse(to clientIDs: Set<String>, covering coverage: Coverage, shows: (UInt64) -> Bool) {
    entries.removeAll { entry in
      guard let placed = entry.placed else { return false }
      return (entry.secondID == nil || !clientIDs.isDisjoint(with: entry.attempt.clientIDs)) && shows(placed.id)
    }
    for index in entries.indices where entries[index].placed == nil { entries[index].checked.formUnion(coverage) }
  }

  /// Forgets the orders that are older than `retryTime`.
  /// - Returns: those of them that look doubled.
  mutating func expire(at now: NIODeadline) -> [Mistake] {
    let count = entries.prefix { $0.since + Self.retryTime < now }.count
    defer { entries.removeFirst(count) }
    return entries[..<count].compactMap(\.mistake)
  }
}
