import OrderBook
import Primitives

/// Cancels and amends.
extension Oracle {
  /// The position of an open order in the oracle's arrays.
  struct Place {
    var book: Int
    var side: Int
    var isWaiting: Bool
    var index: Int
  }

  func place(of dot: Dot) -> Place? {
    for book in books.indices {
      for side in 0...1 {
        if let index = books[book].resting[side].firstIndex(where: { $0.dot == dot }) {
          return Place(book: book, side: side, isWaiting: false, index: index)
        }
        if let index = books[book].stops[side].firstIndex(where: { $0.order.dot == dot }) {
          return Place(book: book, side: side, isWaiting: true, index: index)
        }
      }
    }
    return nil
  }

  func isOpen(_ dot: Dot) -> Bool { place(of: dot) != nil }

  subscript(place: Place) -> RestingOrder {
    get {
      place.isWaiting
        ? books[place.book].stops[place.side][place.index].order : books[place.book].resting[place.side][place.index]
    }
    set {
      if place.isWaiting {
        books[place.book].stops[place.side][place.index].order = newValue
      } else {
        books[place.book].resting[place.side][place.index] = newValue
      }
    }
  }

  mutating func remove(_ place: Place) {
    if place.isWaiting {
      books[place.book].stops[place.side].remove(at: place.index)
    } else {
      books[place.book].resting[place.side].remove(at: place.index)
    }
  }

  /// The order meant; or nil once it has been rejected, or if nobody knows it (then `unknown` is told its dot).
  /// - Parameter takesLists: a list stands for its first open order.
  mutating func find(
    _ target: OrderReference, _ account: AccountID, _ entry: Dot, takesLists: Bool = false,
    unknown: (inout Oracle, Dot) -> Void
  ) -> Place? {
    func notOpen(_ dot: Dot) -> Place? {
      let first = takesLists ? members(of: dot).first : nil
      if let first, first.account == account { return place(of: first.dot) }
      reject(entry, first == nil ? .notOpen : .notOwner, dot)
      return nil
    }
    switch target {
    case .dot(let dot):
      if let place = place(of: dot) {
        if self[place].account == account { return place }
        reject(entry, .notOwner, dot)
      } else if let first = taken(account, .dot(dot)) {
        return place(of: first.dot) ?? notOpen(first.dot)
      } else if isApplied(dot) {
        return notOpen(dot)
      } else {
        unknown(&self, dot)
      }
    case .client(let id):
      guard !id.isNone, let first = taken(account, id) else {
        unknown(&self, .none)
        return nil
      }
      return place(of: first.dot) ?? notOpen(first.dot)
    }
    return nil
  }

  mutating func apply(_ cancel: Cancel, _ dot: Dot) {
    if let index = pendingPart(namedBy: cancel) {
      pending[index].isCancelled = true
      return
    }
    let found = find(cancel.target, cancel.account, dot, takesLists: true) { oracle, order in
      let isNothing = cancel.target == .client(.none)
      let isKnown = cancel.targetStamp != .zero
      if isKnown || isNothing { oracle.reject(dot, .unknownOrder, order) }
      if !isKnown && !isNothing || cancel.target == .dot(order) { oracle.layStone(cancel) }
    }
    if let position = found { self.cancel(withList: self[position], .requested) }
  }

  mutating func apply(_ all: CancelAll, _ dot: Dot, _ stamp: Stamp) {
    if !all.instrument.isNone && book(all.instrument) == nil { return reject(dot, .unknownInstrument) }
    if all.firstStamp != .zero {
      remember(all, dot)
      if all.firstStamp != stamp { return reject(dot, .sealed) }
    }
    cancel(orders(of: all.account).filter { all.instrument.isNone || $0.instrument == all.instrument }, .cancelAll)
  }

  /// Cancels open or triggered orders, by dot.
  mutating func cancel(_ orders: [RestingOrder], _ reason: CancelCause) {
    for order in orders.sorted(by: { $0.dot < $1.dot }) {
      count(.stalledCancelled, if: isStalled(order))
      if let place = place(of: order.dot) { remove(place) }
      steps.removeAll { if case .enter(let other) = $0.step { other.dot == order.dot } else { false } }
      events.append(.cancelled(order: order.dot, reason: reason, openLots: order.openLots))
    }
  }

  mutating func apply(_ amend: Amend, _ dot: Dot, _ key: OrderKey) {
    if rejectsTakenID(of: amend, dot) { return }
    let found = find(amend.target, amend.account, dot) { $0.reject(dot, .unknownOrder, $1) }
    guard let index = found else { return }
    var order = self[index]
    let hasLimit = order.priceTicks != 0
    if let price = amend.priceTicks, !hasLimit || !Self.isPlausible(price) {
      return reject(dot, .invalidPrice, order.dot)
    }
    var open = order.openLots
    if let quantity = amend.quantityLots {
      let total = Int128(quantity) + (amend.quantityMeaning == .open ? Int128(order.filledLots) : 0)
      if !Self.isPlausible(quantity) || total > 1 << 62 { return reject(dot, .invalidQuantity, order.dot) }
      open = Int64(total) - order.filledLots
    }
    if open <= 0 { return cancel(withList: order, .requested) }
    var named = (price: amend.priceTicks ?? 0, lots: amend.quantityLots ?? 0)
    if hasBudgets, named.price == order.priceTicks { named.price = 0 }
    if hasBudgets, open == order.openLots { named.lots = 0 }
    if let cause = books[index.book].offStep(named.price, named.lots) { return reject(dot, cause, order.dot) }
    let price = amend.priceTicks ?? order.priceTicks
    if hasLimit && Self.overflows(price, open) { return reject(dot, .notionalOverflow, order.dot) }
    let keepsPlace = price == order.priceTicks && open <= order.openLots && !amend.forfeitsPriority
    if !keepsPlace && (!order.list.isNone || order.protection.isTrailing && index.isWaiting || order.isQueued) {
      return reject(dot, .onlyReducible, order.dot)
    }
    if amend.renames && !order.list.isNone { return reject(dot, .onlyReducible, order.dot) }
    if Self.showsTooLittle(open, order.displayLots) { return reject(dot, .invalidDisplay, order.dot) }
    let openBefore = order.openLots
    order.priceTicks = price
    order.openLots = open
    if amend.renames { order.clientOrderID = amend.newClientOrderID }
    if !keepsPlace, let reason = refusal(of: order, replacing: self[index], index.book) {
      return reject(dot, reason, order.dot)
    }
    var otherLeg = otherLeg(of: order)
    otherLeg?.openLots = open
    let changed = [order, otherLeg].compactMap { $0 }
    if open < openBefore && changed.contains(where: { isReducedTooFar($0, index.book) }) {
      return reject(dot, .belowMinimum, order.dot)
    }
    if order.postOnly && !keepsPlace && wouldTrade(order, index.book) { return reject(dot, .wouldTrade, order.dot) }
    if books[index.book].status == .postOnly && !index.isWaiting && wouldTrade(order, index.book) {
      return reject(dot, .wouldTrade, order.dot)
    }
    for var order in changed {
      events.append(
        .amended(
          order: order.dot, by: dot, priceTicks: order.priceTicks, openLots: open, reducedLots: openBefore - open))
      noteReduction(of: order, by: openBefore - open, order.isHeld ? .heldAmended : .workingAmended)
      count(.stalledReduced, if: open < openBefore && isStalled(order))
      order.visibleLots = min(order.visibleLots, open)
      if keepsPlace, let index = self.place(of: order.dot) { self[index] = order }
    }
    if amend.renames, takeID(of: amend, for: order.dot) { return cancel([order], .tombstone) }
    if keepsPlace { return }
    remove(index)
    if hasBudgets, order.isStop, !index.isWaiting { return reenter(stop: order, index.book) }
    guard index.isWaiting else { return enter(order, index.book, depth: 0) }
    wait(order, index.book, key)
    events.append(.waiting(order: order.dot, openLots: open))
  }

  // MARK: What it holds

  /// Every open order, waiting or not.
  var open: [RestingOrder] {
    books.flatMap { book in book.resting.flatMap { $0 } + book.stops.flatMap { $0 }.map(\.order) }
  }

  /// Every order that waits.
  var waiting: [Waiting] { books.flatMap { $0.stops.flatMap { $0 } } }

  package var restingOrders: Int { books.reduce(0) { $0 + $1.resting[0].count + $1.resting[1].count } }
  package var waitingStops: Int { books.reduce(0) { $0 + $1.stops[0].count + $1.stops[1].count } }

  /// By dot.
  func orders(of account: AccountID) -> [RestingOrder] {
    open.filter { $0.account == account }.sorted { $0.dot < $1.dot }
  }

  package func order(_ dot: Dot) -> RestingOrder? { place(of: dot).map { self[$0] } }

  package func queue(of instrument: Dot, _ side: Side, priceTicks: Int64) -> [RestingOrder] {
    guard let book = book(instrument) else { return [] }
    return books[book].resting[side.int].filter { $0.priceTicks == priceTicks }
  }

  /// Stop-losses, take-profits, tracking stops, held, queued and stalled orders, each in the order of their queue.
  package func stops(of instrument: Dot, _ side: Side) -> [RestingOrder] {
    guard let book = book(instrument) else { return [] }
    let queues: [WaitingQueue] =
      side == .buy ? [.rising, .falling, .trailingBuys] : [.falling, .rising, .trailingSells]
    return (queues + [.held, .triggered, .stalled]).flatMap { books[book].waiting(in: $0) }.map(\.order).filter {
      $0.side == side
    }
  }

  func lastTradePrice(of instrument: Dot) -> Int64? { book(instrument).flatMap { books[$0].lastTrade } }

  /// Best first, with what everybody sees.
  package func levels(of instrument: Dot, _ side: Side) -> [LevelSummary] {
    guard let book = book(instrument) else { return [] }
    var out: [LevelSummary] = []
    for order in books[book].resting[side.int] {
      if out.last?.priceTicks != order.priceTicks {
        out.append(LevelSummary(priceTicks: order.priceTicks, quantityLots: 0, orders: 0))
      }
      out[out.count - 1].quantityLots += UInt128(order.visibleLots)
      out[out.count - 1].orders += 1
    }
    return out
  }
}
