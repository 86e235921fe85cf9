import Primitives

/// Stops: orders that wait until the last trade reaches their price.
///
/// Waiting buy stops lie in row `2 × book` of the stop ladder, sell stops in the next one, by stop price.
extension MatchingEngine {
  @inline(__always) static func stopRow(_ book: UInt32, _ side: Side) -> UInt32 { book * 2 + UInt32(side.rawValue) }

  /// Has the instrument traded at a price at which the stop enters?
  @inline(__always) func isReached(_ stop: Int64, _ side: Side, _ book: UInt32) -> Bool {
    let last = books[book].lastTradeTicks
    return last != 0 && (side == .buy ? last >= stop : last <= stop)
  }

  /// Puts a stop at the tail of those that wait for its price.
  /// - Parameters:
  ///   - limit: its limit price, 0 if it becomes a market order.
  ///   - since: key of the entry by which it waits; of several triggered by one trade, the lowest enters first.
  mutating func wait(_ incoming: borrowing Incoming, stop: Int64, limit: Int64, since: OrderKey) {
    let level = stops.open(Self.stopRow(incoming.book, incoming.side), stop)
    let slot = orders.allocate()
    let terms = orders.terms.insert(
      OrderTerms(
        displayLots: incoming.displayLots, expiry: incoming.expiry, stopPriceTicks: stop, limitTicks: limit,
        sinceStamp: since.stamp.value, sinceOrigin: since.origin.value))
    orders[slot] = OrderSlot(
      openLots: incoming.openLots, filledLots: incoming.filledLots, sequence: incoming.dot.sequence,
      account: incoming.account,
      packed: OrderSlot.pack(incoming.dot.origin, OrderFlags(bits: incoming.flags.bits | OrderFlags.waits)),
      level: level, clientRecord: incoming.clientRecord, terms: terms, balance: incoming.balance)
    if incoming.balance != noSlot { lock(orders.address(slot), lots: incoming.openLots) }
    if incoming.clientRecord != noSlot { ids.retain(incoming.clientRecord) }
    stops.append(
      slot, orders.address(slot), incoming.side.opposite, orders, row: Self.stopRow(incoming.book, incoming.side),
      ticks: stop)
    index.set(incoming.dot, to: slot)
    count(stop: slot, 1)
    controls.add(openOrders: 1, of: incoming.account)
    if accounts.isKept { accounts.add(slot, incoming.account) }
    if incoming.expiry != 0 { expiries.insert(slot, &orders) }
    undoLog.push(UndoRecord(.inserted, slot: slot))
  }

  /// The instrument traded at this price: the stops that it reaches stop waiting, and will enter in the order of their
  /// time.
  @inline(never) mutating func trigger(_ book: UInt32, _ ticks: Int64) {
    let buys = Self.stopRow(book, .buy)
    let sells = Self.stopRow(book, .sell)
    guard stops.reaches(buys, .sell, ticks) || stops.reaches(sells, .buy, ticks) else { return }
    let first = triggered.count
    while stops.reaches(buys, .sell, ticks) { takeTriggered(stops.best(buys, .sell)) }
    while stops.reaches(sells, .buy, ticks) { takeTriggered(stops.best(sells, .buy)) }
    var newest = triggered.elements[first...]
    newest.sort { orders.terms[orders[$0].terms].since < orders.terms[orders[$1].terms].since }
  }

  private mutating func takeTriggered(_ level: UInt32) {
    let slot = stops.pages[level].head
    remove(slot)
    reserve(forTriggered: slot, true)
    triggered.append(slot)
  }

  /// The stops that this entry triggered enter, first triggered first; they may trigger more.
  @inline(never) mutating func enterTriggered(_ tape: inout EventTape) {
    var place = 0
    while place < triggered.count {
      reserve(forTriggered: triggered[place], false)
      let order = orders[triggered[place]]
      let terms = orders.terms[order.terms]
      let flags = OrderFlags(bits: order.flags.bits & ~OrderFlags.waits)
      let any = order.side == .buy ? Incoming.anyAsk : Incoming.anyBid
      var incoming = Incoming(
        dot: order.dot, account: order.account, openLots: order.openLots,
        filledLots: order.filledLots, limitTicks: terms.limitTicks == 0 ? any : terms.limitTicks,
        book: stops.pages.row(of: order.level) / 2, clientRecord: order.clientRecord, flags: flags,
        displayLots: terms.displayLots, expiry: terms.expiry, balance: order.balance)
      tape.append(.triggered(order: order.dot))
      enter(&incoming, flags.timeInForce, &tape)
      place += 1
    }
    triggered.removeAll()
  }
}
