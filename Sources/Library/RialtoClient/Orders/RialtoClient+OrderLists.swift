/// The final outcome of placing an `OrderList`.
public struct ListOutcome: Hashable, Sendable {
  /// The entry of this call. Its stamp is the target stamp for a cancel or amend.
  public var acceptance: Acceptance
  /// The list's id. For a repeat it is that of the first list.
  public var list: Dot
  /// The ids of that list's orders, in the order of `OrderList.orders`.
  public var orders: [Dot]
  /// The same list was placed before under its client id, so this call changed nothing.
  public var isRepeat: Bool
  /// Why the book refused all its orders; nil if it took them, now or the first time.
  public var rejectCause: RejectCause?
  /// The stops that the account lacks although the book took the list: a repeat may find them cancelled, and exits may
  /// end or shrink at once. Nil if the node could not tell; `RialtoClient.order` shows each of `orders` later.
  public var missingStops: [MissingStop]? = []

  init(_ outcome: FinalOutcome, of placed: OrderList) {
    acceptance = outcome.acceptance
    isRepeat = !outcome.repeated.isNone
    list = isRepeat ? outcome.repeated : acceptance.dot
    orders = placed.orderIDs(inList: list)
    rejectCause = isRepeat ? nil : outcome.rejectCause
  }
}

extension OrderList {
  /// The ids of its `orders`, given the list's id.
  public func orderIDs(inList list: Dot) -> [Dot] { kind.orders(of: list) }
}

/// Placing lists. A `Cancel` that names a list, or any of its orders, cancels it.
extension RialtoClient {
  /// Submits a list, and waits until the node has logged all of it or refused all of it.
  ///
  /// `updates` then tells what becomes of the list, and of each order.
  /// - Parameter after: the node gives it stamps later than this; zero asks for nothing.
  /// - Returns: never `unknown`. An acceptance has the list's id, and `OrderList.orderIDs(inList:)` gives the others.
  /// - Throws: as `submit` of commands.
  public func submit(_ list: OrderList, after: Stamp = .zero) async throws(ClientError) -> Outcome {
    try await submit(list.commands, after: after)[list.orders.count]
  }

  /// Submits a list, and waits until it is final whether the book has taken it.
  /// - Throws: as `execute` of a command.
  public func execute(_ list: OrderList, timeoutMilliseconds: UInt64 = 10_000) async throws(ClientError) -> ListOutcome
  {
    let final = try await execute(list.commands, for: nil, timeoutMilliseconds: timeoutMilliseconds)
    var outcome = ListOutcome(final, of: list)
    // The stop of a new OCO always waits.
    if outcome.rejectCause == nil, outcome.isRepeat || list.kind != .oco, list.orders.contains(where: \.isStop) {
      // The list is placed, so a failed read must not throw.
      outcome.missingStops = try? await missingStops(of: list, outcome)
    }
    return outcome
  }

  private func missingStops(of list: OrderList, _ outcome: ListOutcome) async throws(ClientError) -> [MissingStop] {
    // The client may have moved to a node that is behind.
    let level = ReadLevel.atLeast(outcome.acceptance.stamp, waitMilliseconds: FreshnessAnswer.waitMilliseconds)
    var found: [OrderDetail] = []
    for dot in outcome.orders.dropFirst(list.kind == .oco ? 0 : 1) {
      found.append(try await order(.dot(dot), level: level))
    }
    return MissingStop.all(in: found, asked: list.orders, isRepeat: outcome.isRepeat)
  }
}

extension RequestRefusal {
  package static let partOfList = RequestRefusal(
    .malformed, "an order of a list was sent without the rest of it; submit the whole `OrderList`")
}
