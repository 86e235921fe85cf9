import Primitives

public enum OrderStatus: UInt8, Hashable, Sendable, CaseIterable {
  case pending = 0
  case open = 1
  case partiallyFilled = 2
  case filled = 3
  case cancelled = 4
  case expired = 5
  case rejected = 6
  @inlinable public var isTerminal: Bool {
    switch self {
    case .pending, .open, .partiallyFilled: false
    case .filled, .cancelled, .expired, .rejected: true
    }
  }
}

/// The lifecycle state of a client's entry.
///
/// The raw value is part of the wire format. The states of an order have the same raw values as in `OrderStatus`.
public enum EntryState: UInt8, Hashable, Sendable, CaseIterable {
  case pending = 0
  case open = 1
  case partiallyFilled = 2
  case filled = 3
  case cancelled = 4
  case expired = 5
  case rejected = 6
  /// An entry that is no order, and took effect.
  case done = 7

  public init(_ status: OrderStatus) {
    switch status {
    case .pending: self = .pending
    case .open: self = .open
    case .partiallyFilled: self = .partiallyFilled
    case .filled: self = .filled
    case .cancelled: self = .cancelled
    case .expired: self = .expired
    case .rejected: self = .rejected
    }
  }

  /// Nil for `done`, which no order is.
  public var orderStatus: OrderStatus? { OrderStatus(rawValue: rawValue) }
  public var isTerminal: Bool { orderStatus?.isTerminal ?? true }
}

/// One effect of applying an entry. The engine emits events in the order in which they happen.
///
/// Events are plain values. Reports to clients, the history tables and attestations are all derived from the
/// `EventTape`.
@usableFromInline package enum EngineEvent: Hashable, Sendable {
  /// The order was taken; what it traded at once follows.
  case accepted(order: Dot)
  case waiting(order: Dot, openLots: Int64)
  /// The last trade reached the stop's price: it enters now, and what it trades follows.
  case triggered(order: Dot)
  /// A trailing stop begins to follow the trades. If that is at its placement or release, `waiting` comes first.
  case tracking(order: Dot)
  /// The order is accepted, and does nothing until the working order of its list is filled.
  case held(order: Dot)
  /// A held order is now placed. The same events follow as after `accepted` for any other order.
  case released(order: Dot)
  /// The remainder rests in the book.
  case rested(order: Dot, openLots: Int64)
  /// An iceberg's visible quantity was used up. It now shows this much, last in its queue.
  case refreshed(order: Dot, visibleLots: Int64)
  /// A trade at the maker's price; the open quantities are those after it.
  case filled(Fill)
  case cancelled(order: Dot, reason: CancelCause, openLots: Int64)
  case expired(order: Dot, openLots: Int64)
  /// Self-trade prevention took `lots` off the order without a trade.
  case reduced(order: Dot, lots: Int64, openLots: Int64)
  /// The amend took effect. If it entered the order again, fills and `rested` follow.
  case amended(order: Dot, by: Dot, priceTicks: Int64, openLots: Int64, reducedLots: Int64)
  /// The book itself has changed the order. If it shrank an exit, `released` follows.
  /// If it moved a stop to the edge of a band, `rested` follows.
  case adjusted(order: Dot, priceTicks: Int64, openLots: Int64, reducedLots: Int64)
  /// `entry` had no effect; `order` is the order concerned, if one is known (the first one, for `repeated`).
  case rejected(entry: Dot, reason: RejectCause, order: Dot)
  /// The rules in force decide whether its fees are exact, so the entry does not say it.
  case instrumentDefined(entry: Dot, hasExactFees: Bool = false)
  /// The book has worked out the quantity of an order that names a quote value. `accepted` follows.
  case sized(order: Dot, quantityLots: Int64)
  /// The entry's transfer, change of terms, cancel-after or list took effect. The events of a list's orders follow.
  /// For a replacement, it comes with the entry of the new order.
  case done(entry: Dot)
}
