import Primitives

/// The book as it will be when any entry with a later timestamp arrives.
///
/// The book is a function of the entries alone, so a good-till-date order is removed only when an entry at or after its
/// expiry is applied. A reader who knows that every entry up to a timestamp is applied also knows that the orders due
/// by then have expired. Queries as of that timestamp omit those orders, and nothing else. They answer as the engine
/// would after a no-op entry with that timestamp. The book and its hash do not change.
///
/// A timestamp before the newest entry's gives the current book, which has already removed the orders due by then.
extension RestingOrder {
  /// Whether its date is not later than `stamp`.
  public func isDue(asOf stamp: Stamp) -> Bool { expiry != .zero && expiry <= stamp }
}

extension MatchingEngine {
  /// The earliest date later than `stamp` at which an open order leaves; nil if none has one.
  /// - Complexity: O(k) for k orders due as of `stamp`, here and below.
  public func nextExpiry(after stamp: Stamp) -> Stamp? {
    let next = expiries.next(after: stamp.value)
    return next == .max ? nil : Stamp(next)
  }

  public func hasDueOrders(asOf stamp: Stamp) -> Bool { expiries.next <= stamp.value }

  /// This many orders may be due before a tick is logged to remove them, since every query walks them.
  static var dueOrdersMax: Int { 256 }

  /// As `nextDueStamp`. It also covers old transfers and, if too many are due, unfunded orders.
  package func nextTickStamp(asOf stamp: Stamp) -> Stamp? {
    let hasManyDue = hasQuotas && expiries.hasMore(than: Self.dueOrdersMax, through: stamp.value)
    let next = hasManyDue ? Stamp(min(deadlines.next, expiries.next)) : nextDueStamp
    return forgettingTickStamp(final: stamp).map { min($0, next ?? $0) } ?? next
  }

  /// The orders, waiting stops included, whose dates are later than `start` and not later than `stamp`, in the order in
  /// which they will expire.
  /// - Complexity: O(k + m log m) for m orders returned.
  public func dueOrders(after start: Stamp = .zero, asOf stamp: Stamp) -> [(dot: Dot, openLots: Int64)] {
    dueSlots(after: start, asOf: stamp)
      .map { (expiry: orders.terms[orders[$0].terms].expiry, dot: orders[$0].dot, openLots: orders[$0].openLots) }
      .sorted { ($0.expiry, $0.dot) < ($1.expiry, $1.dot) }
      .map { ($0.dot, $0.openLots) }
  }

  public func restingOrders(asOf stamp: Stamp) -> Int {
    restingOrders - dueSlots(asOf: stamp).count { !orders[$0].isWaiting }
  }

  package mutating func openOrderCount(of account: AccountID, asOf stamp: Stamp) -> Int {
    let due = dueSlots(asOf: stamp).count { orders[$0].account == account.value }
    return openOrderCount(of: account) - due
  }

  public func waitingStops(asOf stamp: Stamp) -> Int {
    waitingStops - dueSlots(asOf: stamp).count { orders[$0].isWaiting }
  }

  /// As `takeChangedLevels`, for a caller whose previous call reported the levels as of `before`. It also returns the
  /// levels of orders that have expired since.
  ///
  /// A reported level may be unchanged: the entry that removes expired orders from the book marks their levels too.
  /// - Precondition: `before <= stamp`, and all calls since tracking began were of this kind.
  /// - Complexity: O(c log c + k) for c levels returned.
  public mutating func takeChangedLevels(since before: Stamp, asOf stamp: Stamp) -> [LevelChange] {
    precondition(before <= stamp, "what has expired does not come back")
    var changes = takeChangedLevels()
    guard tracksChangedLevels, hasDueOrders(asOf: stamp) else { return changes }
    for slot in dueSlots(after: before, asOf: stamp) where !orders[slot].isWaiting {
      let level = orders[slot].level
      changes.append(
        LevelChange(
          instrument: books[ladder.pages.row(of: level)].dot, side: orders[slot].side,
          priceTicks: ladder.pages.price(of: level), quantityLots: 0, orders: 0))
    }
    if changes.isEmpty { return [] }
    changes.sort { $0.sortsBefore($1) }
    let due = dueByLevel(stamp)
    var out: [LevelChange] = []
    for var change in changes where !(out.last?.isSameLevel(change) ?? false) {
      let left = level(of: change.instrument, change.side, change.priceTicks, without: due)
      change.quantityLots = left?.quantityLots ?? 0
      change.orders = left?.orders ?? 0
      out.append(change)
    }
    return out
  }

  private func dueSlots(after start: Stamp = .zero, asOf stamp: Stamp) -> [UInt32] {
    expiries.slots(after: start.value, through: stamp.value).filter { check(order: $0) }
  }

  struct DueLots {
    /// Counts only the visible quantity.
    var lots: UInt128 = 0
    var orders = 0
  }

  /// The quantities due to expire, by level. Looked up, never iterated.
  func dueByLevel(_ stamp: Stamp) -> [UInt32: DueLots] {
    var due: [UInt32: DueLots] = [:]
    for slot in dueSlots(asOf: stamp) where !orders[slot].isWaiting {
      due[orders[slot].level, default: DueLots()].lots += UInt128(orders.visibleLots(slot))
      due[orders[slot].level, default: DueLots()].orders += 1
    }
    return due
  }
}
