import Primitives

/// The totals of all orders at one price.
@usableFromInline package struct LevelSummary: Hashable, Sendable {
  public var priceTicks: Int64
  /// Open lots that the orders show. More than 64 bits: a level may hold any number of orders of 2^62 lots.
  public var quantityLots: UInt128
  public var orders: Int
  public init(priceTicks: Int64, quantityLots: UInt128, orders: Int) {
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.orders = orders
  }
}

/// The new state of one price level. An order count of zero means that the level has been removed.
@usableFromInline package struct LevelChange: Hashable, Sendable {
  public var instrument: Dot
  public var side: Side
  public var priceTicks: Int64
  public var quantityLots: UInt128
  public var orders: Int
  public init(instrument: Dot, side: Side, priceTicks: Int64, quantityLots: UInt128, orders: Int) {
    self.instrument = instrument
    self.side = side
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.orders = orders
  }
}

/// An open order: an order that rests in the book, an untriggered stop, or a held order of an order list.
@usableFromInline package struct RestingOrder: Hashable, Sendable {
  public var dot: Dot
  public var instrument: Dot
  public var account: AccountID
  public var side: Side
  public var type: OrderType
  public var timeInForce: TimeInForce
  public var selfTradePrevention: SelfTradePrevention
  public var postOnly: Bool
  /// Limit price; 0 for a stop that waits.
  public var priceTicks: Int64
  public var openLots: Int64
  public var filledLots: Int64
  /// Largest visible quantity of an iceberg; 0 shows everything.
  public var displayLots: Int64
  /// The visible part of `openLots`: everything unless it is an iceberg; 0 while a stop waits.
  public var visibleLots: Int64
  /// Its stop price while it waits; else 0. A trailing stop may have none.
  public var stopPriceTicks: Int64
  /// When it leaves the book, of a good-till-date order; else zero.
  public var expiry: Stamp
  public var clientOrderID: ClientOrderID
  public var protection = Protection()
  /// It waits for the working order of its list.
  public var isHeld = false
  /// It is a trailing stop that follows the trades.
  public var isTracking = false
  /// While it tracks: the highest trade for a sell, and the lowest for a buy. 0 before the instrument's first trade.
  public var extremeTicks: Int64 = 0
  /// The client id of its list.
  public var listClientID = ClientOrderID.none
  /// It was triggered or released, and waits for a budget or a trade. It is in no level, even if it has traded.
  package var isQueued = false

  /// Whether it has yet to enter the book.
  public var isWaiting: Bool { stopPriceTicks != 0 || isHeld || isTracking }

  /// Its level in a `BookImage`. Held, tracking and queued orders wait for no fixed price, and are listed at price 0.
  package var level: LevelName {
    guard isWaiting || isQueued else {
      return LevelName(QueueName(instrument, side == .buy ? .bids : .asks), priceTicks: priceTicks)
    }
    let hasPrice = !isHeld && !isTracking && !isQueued
    let rises = hasPrice ? protection.waitsForRise(side) : side == .buy
    return LevelName(QueueName(instrument, rises ? .buyStops : .sellStops), priceTicks: hasPrice ? stopPriceTicks : 0)
  }

  public init(
    dot: Dot, instrument: Dot, account: AccountID, side: Side, type: OrderType = .limit,
    timeInForce: TimeInForce = .goodTillCancel, selfTradePrevention: SelfTradePrevention = .none,
    postOnly: Bool = false, priceTicks: Int64, openLots: Int64, filledLots: Int64, displayLots: Int64 = 0,
    visibleLots: Int64? = nil, stopPriceTicks: Int64 = 0, expiry: Stamp = .zero, clientOrderID: ClientOrderID
  ) {
    self.dot = dot
    self.instrument = instrument
    self.account = account
    self.side = side
    self.type = type
    self.timeInForce = timeInForce
    self.selfTradePrevention = selfTradePrevention
    self.postOnly = postOnly
    self.priceTicks = priceTicks
    self.openLots = openLots
    self.filledLots = filledLots
    self.displayLots = displayLots
    self.visibleLots = visibleLots ?? openLots
    self.stopPriceTicks = stopPriceTicks
    self.expiry = expiry
    self.clientOrderID = clientOrderID
  }
}

extension MatchingEngine {
  /// Every instrument that is not delisted, in order of definition.
  public var instruments: [(dot: Dot, instrument: Instrument)] {
    listings.filter { $0.tradingStatus != .delisted }.map { ($0.dot, $0.instrument) }
  }

  /// Price of the instrument's last trade in ticks; nil before the first, or if there is no such instrument.
  public func lastTradePrice(of instrument: Dot) -> Int64? {
    guard let book = books.search(instrument), books[book].lastTradeTicks != 0 else { return nil }
    return books[book].lastTradeTicks
  }

  // Here and below, `asOf` omits the orders that have expired by that timestamp (`MatchingEngine+AsOf.swift`).

  /// The best `limit` levels of one side, best first; none for an unknown instrument.
  /// - Complexity: O(limit), and O(k) for k orders due.
  public func levels(of instrument: Dot, _ side: Side, limit: Int, asOf stamp: Stamp = .zero) -> [LevelSummary] {
    guard let book = books.search(instrument) else { return [] }
    let due = dueByLevel(stamp)
    var out: [LevelSummary] = []
    var level = ladder.best(book, side)
    while level != noSlot && out.count < limit {
      let summary = summary(level, without: due)
      if summary.orders > 0 { out.append(summary) }
      level = ladder.following(level, book, side)
    }
    return out
  }

  /// The level at a price; nil if nothing of that side rests there, or the instrument is unknown.
  public func level(of instrument: Dot, _ side: Side, priceTicks: Int64, asOf stamp: Stamp = .zero) -> LevelSummary? {
    level(of: instrument, side, priceTicks, without: dueByLevel(stamp))
  }

  func level(of instrument: Dot, _ side: Side, _ ticks: Int64, without due: [UInt32: DueLots]) -> LevelSummary? {
    guard ticks > 0, let book = books.search(instrument) else { return nil }
    let level = ladder.find(book, ticks)
    guard level != noSlot, ladder.pages.isOccupied(level, side) else { return nil }
    let summary = summary(level, without: due)
    return summary.orders > 0 ? summary : nil
  }

  private func summary(_ level: UInt32, without due: [UInt32: DueLots]) -> LevelSummary {
    let gone = due[level] ?? DueLots()
    let queue = checkedLevel(level)
    return LevelSummary(
      priceTicks: ladder.pages.price(of: level),
      quantityLots: queue.total &- ladder.pages.hiddenLots(level) &- gone.lots, orders: Int(queue.count) - gone.orders)
  }

  /// The open order `dot`, also a stop that waits; nil if it is not open.
  public func order(_ dot: Dot, asOf stamp: Stamp = .zero) -> RestingOrder? {
    let slot = checkedSlot(of: dot)
    if slot == noSlot { return nil }
    let order = resting(slot)
    return order.isDue(asOf: stamp) ? nil : order
  }

  /// The order that a client order id stands for, resting or not; nil if the id is not remembered.
  public func order(account: AccountID, clientOrderID: ClientOrderID) -> Dot? {
    if clientOrderID.isNone { return nil }
    return remembered(account.value, clientOrderID)?.dot
  }

  /// The orders of one level in the order in which they trade, at most `limit`.
  public func orders(
    of instrument: Dot, _ side: Side, priceTicks: Int64, limit: Int = .max, asOf stamp: Stamp = .zero
  ) -> [RestingOrder] {
    guard priceTicks > 0, let book = books.search(instrument) else { return [] }
    let level = ladder.find(book, priceTicks)
    guard level != noSlot else { return [] }
    var out: [RestingOrder] = []
    var slot = ladder.pages[level].head
    while slot != noSlot && out.count < limit && orders[slot].side == side {
      let order = resting(slot)
      if !order.isDue(asOf: stamp) { out.append(order) }
      slot = orders[slot].next
    }
    return out
  }

  /// The waiting orders of one side: stops, take-profits, tracking stops, held and queued orders. Each kind begins with
  /// the first to be triggered; at one price, with those that wait longest.
  public func stops(of instrument: Dot, _ side: Side, asOf stamp: Stamp = .zero) -> [RestingOrder] {
    guard let book = books.search(instrument) else { return [] }
    var slots: [UInt32] = []
    for queue in [Queue(rises: side == .buy), Queue(rises: side != .buy)] {
      forEachOrder(in: queue, of: book) { if orders[$0].side == side { slots.append($0) } }
    }
    return (slots + unpricedOrders(side, in: book)).map { resting($0) }.filter { !$0.isDue(asOf: stamp) }
  }

  /// The open orders of an account, sorted by order id, in one instrument or (none) in all.
  /// - Complexity: O(k log k) for k orders found.
  public mutating func orders(
    of account: AccountID, instrument: Dot = .none, asOf stamp: Stamp = .zero
  ) -> [RestingOrder] {
    let book = books.search(instrument)
    if book == nil && !instrument.isNone { return [] }
    return slots(of: account.value, in: book).map { resting($0.slot) }.filter { !$0.isDue(asOf: stamp) }
  }

  /// The `slotKey` of each of the account's orders in all instruments, in any order.
  package mutating func orderKeys(of account: AccountID) -> [UInt64] {
    keepAccountIndex()
    var keys: [UInt64] = []
    accounts.forEachSlot(of: account.value, in: nil) { if check(order: $0) { keys.append(orders[$0].dot.slotKey) } }
    return keys
  }

  /// Every order that is open, stops that wait included.
  /// - Complexity: O(n log n) for n orders.
  public var openOrders: [RestingOrder] {
    var found: [RestingOrder] = []
    for (dot, _) in instruments {
      for side in Side.allCases {
        for level in levels(of: dot, side, limit: .max) {
          found.append(contentsOf: orders(of: dot, side, priceTicks: level.priceTicks))
        }
        found.append(contentsOf: stops(of: dot, side))
      }
    }
    return found
  }

  /// It also shows an order that fails its check, since `diff` compares those.
  func resting(_ slot: UInt32) -> RestingOrder {
    check(order: slot)
    let order = orders[slot]
    let terms = order.terms == noSlot ? OrderTerms() : orders.terms[order.terms]
    var found = RestingOrder(
      dot: order.dot, instrument: books[book(of: slot)].dot, account: AccountID(order.account),
      side: order.side, type: order.flags.type, timeInForce: order.flags.timeInForce,
      selfTradePrevention: order.flags.selfTradePrevention, postOnly: order.flags.isPostOnly,
      priceTicks: limitTicks(of: slot),
      openLots: order.openLots, filledLots: order.filledLots, displayLots: terms.displayLots,
      visibleLots: order.isWaiting ? 0 : orders.visibleLots(slot),
      stopPriceTicks: order.isWaiting ? terms.stopPriceTicks : 0, expiry: Stamp(terms.expiry),
      clientOrderID: terms.isRenamed ? ids[terms.secondRecord].id : placedID(of: slot))
    found.isQueued = terms.waitsAfterTrigger
    guard !terms.protection.isNone else { return found }
    (found.protection, found.isHeld, found.isTracking) = (terms.protection, isHeld(slot), terms.group != noSlot)
    if found.isTracking { found.extremeTicks = extreme(of: slot) }
    // No event reports that a stop is queued, so a trailing stop counts as tracking until it enters.
    if terms.isQueued { found.isTracking = terms.protection.isTrailing && !terms.hasEntered }
    if terms.secondRecord != noSlot, !terms.isRenamed { found.listClientID = ids[terms.secondRecord].id }
    return found
  }
}

extension Order {
  /// An open order as its entry would be, without client time.
  init(_ resting: RestingOrder) {
    self.init(
      instrument: resting.instrument, account: resting.account, side: resting.side, type: resting.type,
      timeInForce: resting.timeInForce, priceTicks: resting.priceTicks,
      quantityLots: resting.openLots + resting.filledLots, selfTradePrevention: resting.selfTradePrevention,
      postOnly: resting.postOnly, stopPriceTicks: resting.stopPriceTicks, displayLots: resting.displayLots,
      expiry: resting.expiry, clientOrderID: resting.clientOrderID)
    protection = resting.protection
  }
}
