/// The final outcome of placing an `OrderList`.
public struct ListOutcome: Hashable, Sendable {
  /// The entry that this call logged. Use its timestamp as the target timestamp of a cancel or amend.
  public var acceptance: Acceptance
  /// The list's id. For a duplicate, it is the id of the original list.
  public var list: Dot
  /// The ids of that list's orders, in the order of `OrderList.orders`.
  public var orders: [Dot]
  /// The same list was placed before under its client id, so this call changed nothing.
  public var isRepeat: Bool
  /// Why the book rejected all the list's orders; nil if it accepted them, in this call or in the first one.
  public var rejectCause: RejectCause?
  /// The stops that do not protect the account although the book accepted the list. A duplicate request may find its
  /// stops already cancelled, and exit orders may close or shrink immediately.
  ///
  /// Nil if the node could not determine this; query each of `orders` with `RialtoClient.order` later.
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
  /// Submits an order list, and waits until the node has logged all of it or refused all of it.
  ///
  /// `updates` then reports the outcome of the list and of each order.
  /// - Parameter after: the node assigns timestamps later than this; zero imposes no constraint.
  /// - Returns: never `unknown`. An acceptance has the list's id, from which `OrderList.orderIDs(inList:)` derives the
  ///   order ids.
  /// - Throws: the same errors as `submit` for commands.
  public func submit(_ list: OrderList, after: Stamp = .zero) async throws(ClientError) -> Outcome {
    if let refusal = list.orders.compactMap(\.refusalOfUnusedTerms).first { return .refused(refusal) }
    return try await submit(list.commands, after: after)[list.orders.count]
  }

  /// Submits an order list, and waits until the book's decision to accept or reject it is final.
  /// - Throws: the same errors as `execute` for a command.
  public func execute(_ list: OrderList, timeoutMilliseconds: UInt64 = 10_000) async throws(ClientError) -> ListOutcome
  {
    if let refusal = list.orders.compactMap(\.refusalOfUnusedTerms).first { throw .requestRefused(refusal) }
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
