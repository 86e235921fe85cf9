import OrderBook
import Primitives

/// New orders, and how orders trade.
extension Oracle {
  mutating func place(_ order: Order, _ dot: Dot, _ key: OrderKey, isEntombed: Bool) {
    guard let book = book(order.instrument) else { return reject(dot, .unknownInstrument) }
    if let reason = Self.flaw(order) { return reject(dot, reason) }
    if endsVoid(order, dot, key.stamp) { return }
    if let (reason, first) = rememberNames(order, dot, key.stamp) {
      reject(dot, reason, first)
      if reason == .repeated { cancelRepeated(order, first, isEntombed: isEntombed) }
      return
    }
    let isCancelled = liftStones(of: order) || isEntombed
    if isCancelled || precedesCancelAll(order, key.stamp) {
      // Only a cancel-after reaches into the future.
      let hasFired = cancelAlls(of: order.account).contains { $0.firstStamp > key.stamp }
      if hasFired && !isCancelled { tally.voidsAfterDeadline += 1 }
      events.append(.accepted(order: dot))
      events.append(.cancelled(order: dot, reason: isCancelled ? .tombstone : .cancelAll, openLots: order.quantityLots))
      return
    }
    if terms(of: order.account).isFrozen {
      if order.firstDot.isNone { return reject(dot, .frozen) }
      return events += [.accepted(order: dot), .cancelled(order: dot, reason: .frozen, openLots: order.quantityLots)]
    }
    var open = Self.opened(order, dot)
    if exceedsCap(open) { return reject(dot, .tooManyOrders) }
    if let reason = breach(by: open, book) { return reject(dot, reason) }
    if order.quoteValue != 0 {
      guard let lots = quantity(of: order, book) else { return reject(dot, .belowMinimum) }
      open.openLots = lots
    }
    if let reason = refusal(of: open, quoteValue: order.quoteValue, book) { return reject(dot, reason) }
    if isUncoveredMarketBuy(open, book) { return reject(dot, .insufficientFunds) }
    if exceedsUnbackedShare([open], held: 0, book) {
      count(.noRoomToStall, if: triggersAtOnce(open, book) && mayEnter(book))
      return reject(dot, .tooManyOrders)
    }
    if order.postOnly && wouldTrade(open, book) { return reject(dot, .wouldTrade) }
    if order.quoteValue != 0 { events.append(.sized(order: dot, quantityLots: open.openLots)) }
    events.append(.accepted(order: dot))
    if open.openLots == 0 { return events.append(.cancelled(order: dot, reason: .market, openLots: 0)) }
    start(open, book, key, depth: 0)
  }

  static func opened(_ order: Order, _ dot: Dot) -> RestingOrder {
    var open = RestingOrder(
      dot: dot, instrument: order.instrument, account: order.account, side: order.side, type: order.type,
      timeInForce: order.timeInForce, selfTradePrevention: order.selfTradePrevention, postOnly: order.postOnly,
      priceTicks: order.priceTicks, openLots: order.quantityLots, filledLots: 0, displayLots: order.displayLots,
      stopPriceTicks: order.stopPriceTicks, expiry: order.expiry, clientOrderID: order.clientOrderID)
    open.protection = order.protection
    return open
  }

  /// A cancel that waited for a name of a repeat takes the first order out.
  private mutating func cancelRepeated(_ order: Order, _ first: Dot, isEntombed: Bool) {
    var names = order
    if hasQuotas, order.voidAge != 0 { names.clientOrderID = .none }
    let isCancelled = liftStones(of: names)
    guard isEntombed || isCancelled, let place = place(of: first), self[place].account == order.account else { return }
    cancel(withList: self[place], .tombstone)
  }

  /// Why the order could never be taken, whatever the book holds.
  static func flaw(_ order: Order) -> RejectCause? {
    let hasLimit = order.type == .limit || order.type == .stopLimit
    let isStop = order.type == .stop || order.type == .stopLimit
    let canRest = order.timeInForce == .goodTillCancel || order.timeInForce == .goodTillDate
    if order.quoteValue != 0 && (order.type != .market || order.quantityLots != 0) { return .invalidCombination }
    if !isPlausible(order.quoteValue != 0 ? order.quoteValue : order.quantityLots) { return .invalidQuantity }
    if hasLimit ? !isPlausible(order.priceTicks) : order.priceTicks != 0 { return .invalidPrice }
    let trail = order.protection.trailingBasisPoints
    let needsStop = isStop && (trail == 0 || order.stopPriceTicks != 0)
    if needsStop ? !isPlausible(order.stopPriceTicks) : order.stopPriceTicks != 0 { return .invalidStop }
    if !isStop && (order.protection.isTakeProfit || trail != 0) { return .invalidCombination }
    if trail != 0 && (trail < 10 || trail > 2_000) { return .invalidTrail }
    if hasLimit && overflows(order.priceTicks, order.quantityLots) { return .notionalOverflow }
    if order.timeInForce != .goodTillDate && order.expiry != .zero { return .invalidExpiry }
    if order.displayLots < 0 || order.displayLots > order.quantityLots { return .invalidDisplay }
    if showsTooLittle(order.quantityLots, order.displayLots) { return .invalidDisplay }
    if order.type == .market && order.timeInForce == .goodTillDate { return .invalidCombination }
    if order.postOnly && !(order.type == .limit && canRest) { return .invalidCombination }
    if order.displayLots != 0 && !(hasLimit && canRest) { return .invalidCombination }
    return nil
  }

  /// Would it take more than a thousand slices to show all of it?
  static func showsTooLittle(_ open: Int64, _ display: Int64) -> Bool {
    display != 0 && Int128(open) > 1_000 * Int128(display)
  }

  static func isOver(_ order: Order, _ stamp: Stamp) -> Bool {
    order.timeInForce == .goodTillDate && order.expiry <= stamp
  }

  /// May it be a price or a quantity?
  static func isPlausible(_ value: Int64) -> Bool { value >= 1 && value <= 1 << 62 }

  static func overflows(_ price: Int64, _ lots: Int64) -> Bool { Int128(price) * Int128(lots) >= 1 << 96 }

  /// May an order trade at this price?
  static func isWithinLimit(_ order: RestingOrder, _ price: Int64) -> Bool {
    order.priceTicks == 0 || (order.side == .buy ? price <= order.priceTicks : price >= order.priceTicks)
  }

  /// Would the order meet another one's price, if it entered now?
  func wouldTrade(_ order: RestingOrder, _ book: Int) -> Bool {
    guard let best = books[book].resting[order.side.opposite.int].first else { return false }
    return Self.isWithinLimit(order, best.priceTicks)
  }

  // MARK: Entering

  /// Trades the order, and lets the rest of it rest if it may. Where it enters in a cascade of stops is its `depth`.
  /// - Parameter keepsRest: it is queued if it runs out of steps.
  mutating func enter(_ order: RestingOrder, _ book: Int, depth: Int, keepsRest: Bool = false) {
    var after = order
    tradeAndRest(&after, book, depth: depth, keepsRest: keepsRest)
    if order.isWorking, !isOpen(order.dot) {
      let isFilled = events.contains {
        if case .filled(let fill) = $0 { fill.taker == order.dot && fill.takerOpenLots == 0 } else { false }
      }
      if isFilled { steps.append((.release(working: after), depth + 1)) } else { endDependants(of: order) }
    }
    decideTriggeredLegs()
  }

  private mutating func tradeAndRest(_ order: inout RestingOrder, _ book: Int, depth: Int, keepsRest: Bool) {
    if !current.mayTake && wouldTrade(order, book) { return cancel([order], .stopsWaiting) }
    if order.timeInForce == .fillOrKill, let reason = obstacle(toFilling: order, book) {
      return cancel([order], reason)
    }
    let reference = books[book].lastTrade
    switch match(&order, book, depth: depth) {
    case .cancelled: return
    case .outsideBand: return holdBack(order, book, reference: reference)
    case .outOfSteps: return keepsRest ? enqueue(order, book, isInterrupted: true) : cancel([order], .tooManySteps)
    case .done: if order.openLots == 0 { return }
    }
    if order.priceTicks == 0 {
      events.append(.cancelled(order: order.dot, reason: .market, openLots: order.openLots))
    } else if order.timeInForce == .immediateOrCancel {
      events.append(.cancelled(order: order.dot, reason: .immediateOrCancel, openLots: order.openLots))
    } else if books[book].isTooGoodToTake(order) {
      holdBack(order, book, reference: reference)
    } else {
      rest(order, book)
    }
  }

  mutating func rest(_ order: RestingOrder, _ book: Int) {
    var order = order
    order.visibleLots = Self.shown(order)
    insert(order, book)
    events.append(.rested(order: order.dot, openLots: order.openLots))
  }

  /// A fill-or-kill order that ends costs its entry the steps that it would have taken without bands.
  private mutating func obstacle(toFilling order: RestingOrder, _ book: Int) -> CancelCause? {
    var unbounded = self
    unbounded.books[book].terms.bands = PriceBands()
    let tried = unbounded.trial(order, book)
    var reason = CancelCause.insufficientFunds
    if wouldFill(order, book) {
      guard let budget = budget(of: order, book),
        budget < tried.fills.reduce(.zero, { $0 + books[book].instrument.worth($1.priceTicks, $1.quantityLots) })
      else { return nil }
    } else {
      if order.selfTradePrevention != .none { tallyKilled(order, book) }
      reason = tried.end == .outOfSteps ? .tooManySteps : unbounded.wouldFill(order, book) ? .priceBand : .fillOrKill
    }
    current.steps += tried.steps
    return reason
  }

  /// Finds out what the order was killed by.
  private mutating func tallyKilled(_ order: RestingOrder, _ book: Int) {
    var other = order
    other.selfTradePrevention = .none
    if wouldFill(other, book) { tally.killedBySelfTrade += 1 }
    var trial = self
    let side = order.side.opposite.int
    for index in trial.books[book].resting[side].indices {
      trial.books[book].resting[side][index].visibleLots = trial.books[book].resting[side][index].openLots
    }
    if trial.wouldFill(order, book) { tally.killedByTurn += 1 }
  }

  /// Would all of it trade, if it had the money?
  private func wouldFill(_ order: RestingOrder, _ book: Int) -> Bool {
    trial(order, book).fills.reduce(0) { $0 + $1.quantityLots } == order.openLots
  }

  /// The trades that the order would make. Tried out on a copy, in which they cost nothing.
  private func trial(_ order: RestingOrder, _ book: Int) -> (fills: [Fill], steps: Int, end: MatchEnd) {
    var trial = self
    trial.events = []
    trial.books[book].instrument.funding = nil
    var taker = order
    // After a decrement it cannot trade whole any more.
    if taker.selfTradePrevention == .decrement { taker.selfTradePrevention = .cancelNewest }
    let end = trial.match(&taker, book, depth: 0)
    let fills: [Fill] = trial.events.compactMap { if case .filled(let fill) = $0 { fill } else { nil } }
    return (fills, trial.current.steps - current.steps, end)
  }

  /// What the book shows of an order that has just come to its place.
  static func shown(_ order: RestingOrder) -> Int64 {
    order.displayLots == 0 ? order.openLots : min(order.displayLots, order.openLots)
  }

  /// Puts the order behind all that trade before it.
  mutating func insert(_ order: RestingOrder, _ book: Int) {
    let queue = books[book].resting[order.side.int]
    let isWorse: (RestingOrder) -> Bool = {
      order.side == .buy ? $0.priceTicks < order.priceTicks : $0.priceTicks > order.priceTicks
    }
    books[book].resting[order.side.int].insert(order, at: queue.firstIndex(where: isWorse) ?? queue.count)
  }

  // MARK: Matching

  private enum MatchEnd {
    /// It is filled, or finds nothing more within its limit.
    case done
    /// By self-trade prevention or for lack of money.
    case cancelled
    case outsideBand
    case outOfSteps
  }

  /// Trades `taker` against the other side while prices allow.
  private mutating func match(_ taker: inout RestingOrder, _ book: Int, depth: Int) -> MatchEnd {
    let stepsBefore = current.steps
    let side = taker.side.opposite.int
    let reference = books[book].lastTrade
    var refreshes: [Dot] = []
    // The price of its fills that the stops have not seen yet.
    var traded: Int64?
    defer { if let traded { trigger(book, at: traded, depth: depth + 1) } }
    while taker.openLots > 0, var maker = books[book].resting[side].first {
      if let price = traded, price != maker.priceTicks {
        trigger(book, at: price, depth: depth + 1)
        traded = nil
      }
      if !Self.isWithinLimit(taker, maker.priceTicks) { return .done }
      if !books[book].allowsFill(at: maker.priceTicks, by: taker.side, reference: reference) { return .outsideBand }
      if current.steps - stepsBefore == stepsMax { return .outOfSteps }
      let isSelfTrade = taker.selfTradePrevention != .none && maker.account == taker.account
      let filledBefore = taker.filledLots
      let isEnded = isSelfTrade ? prevent(&taker, &maker, book) : trade(&taker, &maker, book, depth: depth)
      if taker.filledLots > filledBefore { traded = maker.priceTicks }
      if taker.filledLots > filledBefore || isSelfTrade { current.steps += 1 }
      if maker.visibleLots < 0 { tally.unsliced += 1 }
      if maker.openLots == 0 {
        books[book].resting[side].removeFirst()
      } else if maker.visibleLots <= 0 {
        books[book].resting[side].removeFirst()
        maker.visibleLots = Self.shown(maker)
        insert(maker, book)
        events.append(.refreshed(order: maker.dot, visibleLots: maker.visibleLots))
        refreshes.append(maker.dot)
        tally.mostRefreshes = max(tally.mostRefreshes, refreshes.count { $0 == maker.dot })
      } else {
        books[book].resting[side][0] = maker
      }
      if isEnded {
        let reason: CancelCause = isSelfTrade ? .selfTrade : .insufficientFunds
        events.append(.cancelled(order: taker.dot, reason: reason, openLots: taker.openLots))
        return .cancelled
      }
    }
    return .done
  }

  /// - Returns: true if the taker cannot pay for all that the maker shows. It buys what it can, and ends.
  private mutating func trade(
    _ taker: inout RestingOrder, _ maker: inout RestingOrder, _ book: Int, depth: Int
  ) -> Bool {
    let wanted = min(taker.openLots, offered(by: maker))
    let lots = affordable(wanted, at: maker.priceTicks, by: taker, book)
    if lots < wanted {
      let holders = triggered.filter { $0.side == .buy && $0.type == .stopLimit }.map(\.account)
      if holders.contains(taker.account) { tally.starvedByTriggered += 1 }
    }
    if lots == 0 { return true }
    endOtherLeg(of: maker)
    taker.openLots -= lots
    taker.filledLots += lots
    maker.openLots -= lots
    maker.visibleLots -= lots
    maker.filledLots += lots
    books[book].lastTrade = maker.priceTicks
    var fill = Fill(
      instrument: taker.instrument, maker: maker.dot, taker: taker.dot, takerSide: taker.side,
      priceTicks: maker.priceTicks, quantityLots: lots, makerOpenLots: maker.openLots, takerOpenLots: taker.openLots)
    if let funding = books[book].instrument.funding {
      fill.fees = fees(maker: maker.account, taker: taker.account, funding)
    }
    events.append(.filled(fill))
    settle(fill, maker: maker.account, taker: taker.account, book)
    if maker.isWorking && maker.openLots == 0 { steps.append((.release(working: maker), depth + 1)) }
    return lots < wanted
  }

  /// Both belong to one account, and the incoming order says what then.
  /// - Returns: true if the incoming order ends; a maker that ends has nothing open afterwards.
  private mutating func prevent(_ taker: inout RestingOrder, _ maker: inout RestingOrder, _ book: Int) -> Bool {
    tally.selfTrades[taker.selfTradePrevention, default: 0] += 1
    switch taker.selfTradePrevention {
    case .none, .cancelNewest: return true
    case .cancelOldest, .cancelBoth:
      events.append(.cancelled(order: maker.dot, reason: .selfTrade, openLots: maker.openLots))
      maker.openLots = 0
      endDependants(of: maker)
      return taker.selfTradePrevention == .cancelBoth
    case .decrement:
      let lots = min(taker.openLots, offered(by: maker))
      maker.openLots -= lots
      maker.visibleLots -= lots
      taker.openLots -= lots
      noteReduction(of: maker, by: lots, .workingMakerDecremented)
      noteReduction(of: taker, by: lots, .workingTakerDecremented)
      events.append(.reduced(order: maker.dot, lots: lots, openLots: maker.openLots))
      events.append(.reduced(order: taker.dot, lots: lots, openLots: taker.openLots))
      if maker.openLots == 0 || isReducedTooFar(maker, book) {
        events.append(.cancelled(order: maker.dot, reason: .selfTrade, openLots: maker.openLots))
        maker.openLots = 0
        endDependants(of: maker)
      } else {
        reduceOtherLeg(of: maker, by: lots)
      }
      return taker.openLots == 0 || taker.priceTicks != 0 && isReducedTooFar(taker, book)
    }
  }
}
