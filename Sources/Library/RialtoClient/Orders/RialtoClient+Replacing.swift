/// The final outcome of replacing an order.
public struct ReplaceOutcome: Hashable, Sendable {
  /// The entry that this call logged for the new order. Use its timestamp as the target timestamp of a cancel or amend.
  public var acceptance: Acceptance
  /// The new order's id. For a duplicate, it is the id of the original order.
  public var order: Dot
  /// The same order was placed before under its client order id, so this call cancelled and placed nothing.
  public var isRepeat: Bool
  /// Why the book cancelled and placed nothing; nil if it did both, or if the call is a duplicate.
  ///
  /// `notOpen`, `unknownOrder` and `notOwner` concern the old order. Any other cause concerns the new order.
  public var rejectCause: RejectCause?

  /// - Parameter first: the outcome of the first of the two entries.
  init(_ first: FinalOutcome) {
    let (dot, stamp) = (first.acceptance.dot, first.acceptance.stamp)
    acceptance = Acceptance(dot: Dot(origin: dot.origin, sequence: dot.sequence &+ 1), stamp: Stamp(stamp.value &+ 1))
    isRepeat = !first.repeated.isNone
    order = isRepeat ? first.repeated : acceptance.dot
    rejectCause = isRepeat ? nil : first.rejectCause
  }
}

extension RialtoClient {
  /// Cancels an order and places another atomically, and waits until the outcome is final.
  ///
  /// The book does neither if the old order is not open, if it would reject the new order, or if that is a stop which
  /// would trigger at once and not be completely filled. Give the new order a client order id, so that the call is
  /// idempotent. `updates` reports what becomes of both orders.
  /// - Parameter cancel: names the old order. If that is in a list, the whole list is cancelled.
  /// - Throws: the same errors as `execute` for a command. After `void`, no new order was placed. The old order is then
  ///   still open if it is a stop or is in a list; any other order is cancelled, as by a void cancel.
  public func replace(
    _ cancel: Cancel, with order: Order, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> ReplaceOutcome {
    guard order.account == cancel.account else {
      throw .requestRefused(RequestRefusal(.malformed, "the old and the new order must belong to one account"))
    }
    if let refusal = order.refusalOfUnusedTerms { throw .requestRefused(refusal) }
    let commands = Replacement(cancel).commands(placing: order)
    return ReplaceOutcome(try await execute(commands, for: nil, timeoutMilliseconds: timeoutMilliseconds))
  }
}
