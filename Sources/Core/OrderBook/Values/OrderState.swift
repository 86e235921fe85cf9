import Primitives

/// An order's state, derived from the book's events.
///
/// `apply` is the only code that turns events into an order state. Reports to clients, the read model and the history
/// tables all use it. The one exception is a new client order id: no event carries it, so it is taken from the amend.
@usableFromInline package struct OrderState: Hashable, Sendable {
  @usableFromInline package var dot: Dot
  /// The timestamp of the order's entry. Zero if the order came from a snapshot, which does not record it.
  @usableFromInline package var stamp: Stamp
  /// The entry's order, with price and quantity as last amended or reduced, without client time and age.
  @usableFromInline package var order: Order
  @usableFromInline package var status = OrderStatus.pending
  /// Why it was cancelled, with status `cancelled`.
  @usableFromInline package var cancelCause: CancelCause?
  /// Why it was rejected, with status `rejected`.
  @usableFromInline package var rejectCause: RejectCause?
  /// It waits for the working order of its list. This stays set if it ends while it waits.
  @usableFromInline package var isHeld = false
  @usableFromInline package var openLots: Int64
  @usableFromInline package var filledLots: Int64 = 0
  /// Lots that were open when the order ended; 0 while it lives. `quantity = open + filled + unfilled`.
  @usableFromInline package var unfilledLots: Int64 = 0
  /// Lots that amends, self-trade prevention and the book's adjustments took away; negative if amends added. Placed
  /// quantity = quantity + reduced.
  @usableFromInline package var reducedLots: Int64 = 0
  /// Lots that self-trade prevention took since the order was placed, or since an amend last gave its quantity.
  @usableFromInline package var preventedLots: Int64 = 0
  /// With `repeated` and `duplicateID`, the first order of that client order id; else `none`.
  @usableFromInline package var refersTo = Dot.none
  /// Stamp of the entry that triggered a stop, or that released a held order of another type; zero if none has.
  @usableFromInline package var triggeredStamp = Stamp.zero
  /// Stamp of the entry with which a trailing stop began to track; zero if none has.
  @usableFromInline package var trackingStamp = Stamp.zero
  /// The entry that last changed the order, and its timestamp.
  @usableFromInline package var changedBy: Dot
  @usableFromInline package var changedStamp: Stamp

  /// An order that has been placed. Its events follow.
  @inline(__always) package init(_ order: Order, _ dot: Dot, _ stamp: Stamp) {
    (self.dot, self.stamp, self.order) = (dot, stamp, order)
    self.order.clientTimeMilliseconds = 0
    self.order.voidAge = 0
    openLots = order.quantityLots
    (changedBy, changedStamp) = (dot, stamp)
  }

  /// Becomes the order that an entry places, where it lies.
  /// - Precondition: `entry.isOrder`.
  package mutating func place(_ entry: borrowing PackedEntry) {
    self = OrderState(entry.order, entry.dot, entry.entryStamp)
  }

  /// An open order as a book has it at `stamp`.
  package init(_ resting: RestingOrder, at stamp: Stamp) {
    self.init(Order(resting), resting.dot, .zero)
    isHeld = resting.isHeld
    if resting.isTracking { trackingStamp = stamp }
    if resting.protection.isTrailing, !resting.isWaiting { triggeredStamp = stamp }
    filledLots = resting.filledLots
    changedStamp = stamp
    keepOpen(resting.openLots)
  }

  /// An open order of which only the lots are known.
  package init(blank dot: Dot, openLots: Int64, filledLots: Int64) {
    self.init(Order(instrument: .none, account: AccountID(0), side: .buy, priceTicks: 0, quantityLots: 0), dot, .zero)
    self.filledLots = filledLots
    keepOpen(openLots)
  }

  /// The order id that its client knows: the original one, if its node had to resubmit the order.
  @inlinable package var name: Dot { order.firstDot.isNone ? dot : order.firstDot }
  /// Raw value of the reason for its cancel or rejection; 0 for none.
  package var reason: UInt8 { cancelCause?.rawValue ?? rejectCause?.rawValue ?? 0 }
  /// The name of its list; none if it is in no list.
  package var list: Dot { order.protection.list(of: name) }
  /// Its list, if the book has taken that. A rejected order may name a list that is not its own.
  package var takenList: Dot { status == .pending || status == .rejected ? .none : list }
  /// It is open but not in a level: a stop that has not been triggered, or a held order.
  package var isWaiting: Bool {
    (order.stopPriceTicks != 0 || order.protection.isTrailing || isHeld) && triggeredStamp == .zero
      && !status.isTerminal
  }

  /// The entry that caused an event.
  @usableFromInline package struct Cause: Sendable {
    @usableFromInline package var entry: Dot
    @usableFromInline package var stamp: Stamp
    /// It is an amend with a quantity.
    @usableFromInline package var givesQuantity: Bool

    @inlinable package init(entry: Dot, stamp: Stamp, givesQuantity: Bool = false) {
      (self.entry, self.stamp, self.givesQuantity) = (entry, stamp, givesQuantity)
    }
  }

  /// - Precondition: this order is among the event's `subjects`.
  @inlinable @inline(__always) package mutating func apply(_ event: EngineEvent, by cause: Cause) {
    switch event {
    case .accepted: keepOpen(openLots)
    case .sized(_, let lots): (order.quantityLots, openLots) = (lots, lots)
    case .rested(_, let lots), .waiting(_, let lots): keepOpen(lots)
    case .triggered: triggeredStamp = cause.stamp
    case .tracking: trackingStamp = cause.stamp
    case .held: isHeld = true
    case .released:
      isHeld = false
      if !order.isStop { triggeredStamp = cause.stamp }
    case .filled(let fill):
      filledLots &+= fill.quantityLots
      keepOpen(fill.maker == dot ? fill.makerOpenLots : fill.takerOpenLots)
      if openLots == 0 { status = .filled }
    case .reduced(_, let lots, let open):
      // If nothing is left, a cancel follows.
      resize(openLots: open, reducedLots: lots)
      preventedLots &+= lots
    case .amended(_, _, let priceTicks, let open, let lots):
      order.priceTicks = priceTicks
      resize(openLots: open, reducedLots: lots)
      if open == 0 { status = .filled }
      if cause.givesQuantity { preventedLots = 0 }
    case .adjusted(_, let priceTicks, let open, let lots):
      order.priceTicks = priceTicks
      resize(openLots: open, reducedLots: lots)
    case .cancelled(_, let reason, let open):
      end(.cancelled, unfilledLots: open)
      cancelCause = reason
    case .expired(_, let open): end(.expired, unfilledLots: open)
    case .rejected(_, let reason, let other):
      end(.rejected, unfilledLots: openLots)
      rejectCause = reason
      refersTo = other == dot ? .none : other
    case .refreshed, .instrumentDefined, .done: return
    }
    (changedBy, changedStamp) = (cause.entry, cause.stamp)
  }

  /// Ends a good-till-date order whose date is at or before `stamp`. The book drops it only with its next entry.
  /// - Returns: whether it has expired now.
  @discardableResult package mutating func expire(asOf stamp: Stamp) -> Bool {
    guard !status.isTerminal, order.expiry != .zero, order.expiry <= stamp else { return false }
    apply(.expired(order: dot, openLots: openLots), by: Cause(entry: changedBy, stamp: order.expiry))
    return true
  }

  @inlinable @inline(__always) mutating func keepOpen(_ lots: Int64) {
    openLots = lots
    status = filledLots > 0 ? .partiallyFilled : .open
  }

  @inlinable @inline(__always) mutating func resize(openLots lots: Int64, reducedLots less: Int64) {
    keepOpen(lots)
    order.quantityLots = filledLots &+ lots
    reducedLots &+= less
  }

  @inlinable @inline(__always) mutating func end(_ last: OrderStatus, unfilledLots lots: Int64) {
    (status, unfilledLots, openLots) = (last, lots, 0)
  }
}

extension EngineEvent {
  /// The orders whose state it changes, or the entry that it answers.
  package var subjects: (first: Dot?, second: Dot?) {
    switch self {
    case .accepted(let order), .waiting(let order, _), .triggered(let order), .rested(let order, _),
      .cancelled(let order, _, _), .expired(let order, _), .reduced(let order, _, _), .amended(let order, _, _, _, _),
      .sized(let order, _), .tracking(let order), .held(let order), .released(let order), .adjusted(let order, _, _, _):
      (order, nil)
    // Only the order's place in its queue changes.
    case .refreshed: (nil, nil)
    case .filled(let fill): (fill.maker, fill.taker)
    case .rejected(let entry, _, _), .instrumentDefined(let entry, _), .done(let entry): (entry, nil)
    }
  }
}

/// A final fill with the owners of its two orders.
package struct OwnedFill: Hashable, Sendable {
  package struct Owner: Hashable, Sendable {
    package var account: AccountID
    /// `OrderState.name` of the order.
    package var order: Dot
    package var role: ListRole?

    package init(account: AccountID, order: Dot, role: ListRole? = nil) {
      (self.account, self.order, self.role) = (account, order, role)
    }

    /// The order's list; none if it is in no list.
    package var list: Dot { role?.list(of: order) ?? .none }
  }

  package var fill: StoredFill
  package var maker: Owner
  package var taker: Owner

  package init(_ fill: StoredFill, maker: Owner, taker: Owner) {
    (self.fill, self.maker, self.taker) = (fill, maker, taker)
  }
}

extension StoredFill {
  /// Price × quantity, in ticks × lots.
  @inlinable package var value: UInt128 { UInt128(priceTicks.magnitude) * UInt128(quantityLots.magnitude) }
}
