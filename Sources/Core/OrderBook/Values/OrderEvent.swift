import Primitives

/// Why a command had no effect. The raw value is part of wires and files.
public enum RejectReason: UInt8, Hashable, Sendable, CaseIterable {
  case unknownInstrument = 1
  case invalidPrice = 2
  case invalidQuantity = 3
  /// The client order id is taken by an order of other content.
  case duplicateID = 4
  /// Same id, same content: the first order stands, this one is another name for it.
  case repeated = 5
  /// The client's time is so old that its id may have been remembered and forgotten since.
  case stale = 6
  case unknownOrder = 7
  case notOwner = 8
  case notOpen = 9
  /// Post-only, and it would have traded. Its client order id is taken all the same: a repeat gets this answer too.
  case wouldTrade = 10
  case invalidExpiry = 11
  case invalidDisplay = 12
  case invalidStop = 13
  /// The combination of type, time-in-force and flags means nothing.
  case invalidCombination = 14
  /// The symbol was defined before, by another entry.
  case instrumentExists = 15
  case tooManyInstruments = 16
  /// The entry became void, because the others continued without its node, and cannot take effect any more.
  case sealed = 17
  /// Kept for wires: no build that knows all order types says it.
  case unsupported = 18
  /// The client's time is further ahead of the entry's stamp than clocks may differ.
  case clientTimeAhead = 19
  /// Price × quantity is 2^96 or more: sums of such values over a book's life might not fit 128 bits.
  case notionalOverflow = 20
  /// The account's free balance does not cover the order, amend or transfer.
  case insufficientFunds = 21
  /// The order is worth less than the instrument's minimum, or its quote value buys no lot.
  case belowMinimum = 22
  /// The instrument is cancel-only or delisted.
  case notTrading = 23
  /// An amount is 0 or above `Amount.max`, or a deposit would take all balances together above that.
  case invalidAmount = 24
  /// A transfer has no id, or pays its own account.
  case invalidTransfer = 25
  /// See `Instrument.isValid`.
  case invalidInstrument = 26
  /// Only a funded instrument has fees and a minimum.
  case notFunded = 27
  case tooManyAssets = 28
  case tooManyTransfers = 29
  case tooManyCancelAfters = 30
}

/// Why an order left the book without being filled.
public enum CancelReason: UInt8, Hashable, Sendable, CaseIterable {
  case requested = 1
  /// Remainder of an immediate-or-cancel order.
  case immediateOrCancel = 2
  /// A fill-or-kill order that could not be filled whole.
  case fillOrKill = 3
  /// Remainder of a market order.
  case market = 4
  case selfTrade = 5
  case cancelAll = 6
  /// A cancel came first.
  case tombstone = 7
  /// Remainder of a market buy that has spent all that was free.
  case insufficientFunds = 8
  case delisted = 9
  /// The account did not renew its cancel-after in time.
  case cancelAfter = 10
}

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

/// Where a client's entry is in its life. The raw value is part of the wire; an order's are those of `OrderStatus`.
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

/// One consequence of applying an entry, in the order in which they happen.
///
/// Plain values: the tape of events is the source of everything that clients, audit tables and attestations are told.
public enum OrderEvent: Hashable, Sendable {
  /// The order was taken; what it traded at once follows.
  case accepted(order: Dot)
  case waiting(order: Dot, openLots: Int64)
  /// The last trade reached the stop's price: it enters now, and what it trades follows.
  case triggered(order: Dot)
  /// The remainder rests in the book.
  case rested(order: Dot, openLots: Int64)
  /// An iceberg's visible quantity was used up. It now shows this much, last in its queue.
  case refreshed(order: Dot, visibleLots: Int64)
  /// A trade at the maker's price; the open quantities are those after it.
  case filled(Fill)
  case cancelled(order: Dot, reason: CancelReason, openLots: Int64)
  case expired(order: Dot, openLots: Int64)
  /// Self-trade prevention took `lots` off the order without a trade.
  case reduced(order: Dot, lots: Int64, openLots: Int64)
  /// The amend took effect. If it entered the order again, fills and `rested` follow.
  case amended(order: Dot, by: Dot, priceTicks: Int64, openLots: Int64, reducedLots: Int64)
  /// `entry` had no effect; `order` is the order concerned, if one is known (the first one, for `repeated`).
  case rejected(entry: Dot, reason: RejectReason, order: Dot)
  case instrumentDefined(entry: Dot)
  /// The book has worked out the quantity of an order that names a quote value. `accepted` follows.
  case sized(order: Dot, quantityLots: Int64)
  /// The entry's transfer, change of an instrument or cancel-after took effect.
  case done(entry: Dot)
}
