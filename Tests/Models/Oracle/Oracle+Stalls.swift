import OrderBook
import Primitives

/// A stop that a band holds back rests at the band's edge, or stalls. In protocol version 5 it stalls until the next
/// trade, and in version 6 until no order blocks it.
extension Oracle {
  private func survivesBand(_ order: RestingOrder) -> Bool {
    hasBudgets && order.isStop && [.goodTillCancel, .goodTillDate].contains(order.timeInForce)
  }

  /// The band keeps an order from its next fill, or from resting at its limit.
  /// - Parameter reference: the last trade when the order entered.
  mutating func holdBack(_ order: RestingOrder, _ book: Int, reference: Int64?) {
    guard survivesBand(order) else {
      count(.immediateStopEnds, if: hasBudgets && order.isStop)
      return cancel([order], .priceBand)
    }
    var moved = order
    moved.priceTicks = books[book].edge(for: order, reference: reference)
    if hasVersion6 {
      let ticks = books[book].priceOpenToTakers(for: moved)
      count(.restsWithinTakersBand, if: ticks != moved.priceTicks)
      moved.priceTicks = ticks
      count(.stallsBlocked, if: wouldTrade(moved, book))
    }
    if wouldTrade(moved, book) { return stall(order, book, .stallsCrossing) }
    if hasVersion6, Self.overflows(moved.priceTicks, moved.openLots) {
      count(.overflowsAtEdge)
      return cancel([order], .priceBand)
    }
    if books[book].isTooGoodToTake(moved) { return stall(order, book, .stallsBlocking) }
    if Self.overflows(moved.priceTicks, moved.openLots) { return stall(order, book, .stallsOverflowing) }
    if order.side == .buy, order.priceTicks == 0 { moved.openLots = covered(order.openLots, of: moved, book) }
    let cut = order.openLots - moved.openLots
    count(moved.openLots == 0 ? .buyCutToNothing : .buyCut, if: cut > 0)
    if moved.openLots == 0 { return cancel([order], .insufficientFunds) }
    count(order.priceTicks == 0 ? .restsWithoutLimit : .restsWithLimit)
    count(.restsInsteadOfBlocking, if: !wouldTrade(order, book))
    count(.restsAfterFills, if: reference != books[book].lastTrade)
    events.append(.adjusted(order: order.dot, priceTicks: moved.priceTicks, openLots: moved.openLots, reducedLots: cut))
    rest(moved, book)
  }

  private mutating func stall(_ order: RestingOrder, _ book: Int, _ branch: StopBranch) {
    var order = order
    order.isQueued = true
    entered.insert(order.dot)
    wait(order, book, current.key)
    count(branch)
  }

  func isStalled(_ order: RestingOrder) -> Bool {
    order.isQueued && waiting.contains { $0.order.dot == order.dot && $0.place.queue == .stalled }
  }

  /// Protocol version 5: a trade gives the oldest stalled stops another try.
  mutating func wakeStalled(_ book: Int, depth: Int) {
    guard hasBudgets, !hasVersion6 else { return }
    for stop in books[book].waiting(in: .stalled) {
      guard current.woken < max(1, stepsMax / 10) else { return count(.leftStalled) }
      current.woken += 1
      count(current.woken == 1 ? .woken : .severalWoken)
      if let place = place(of: stop.order.dot) { remove(place) }
      steps.append((.enter(stop.order), depth))
    }
  }

  /// Protocol version 6: each command ends by waking the oldest stalled stops that nothing blocks.
  mutating func wakeUnblocked(after command: EngineCommand) {
    guard hasVersion6 else { return }
    for book in books.indices {
      for stop in books[book].waiting(in: .stalled).prefix(while: { !books[book].isBlocked($0.order) }) {
        count(.staysStalledWhileHalted, if: books[book].status != .trading)
        guard books[book].status == .trading else { break }
        count(.waking(after: command))
        count(.severalUnblocked, if: !steps.isEmpty)
        if let place = place(of: stop.order.dot) { remove(place) }
        steps.append((.enter(stop.order), 0))
      }
    }
    // Only the entry's own order may be forbidden to take.
    current.mayTake = true
    takeSteps(current.key)
  }

  /// An amend has taken a resting stop from its place.
  mutating func reenter(stop: RestingOrder, _ book: Int) {
    entered.insert(stop.dot)
    count(.amendOfEdgePrice, if: stop.type == .stop)
    if wouldTrade(stop, book), !mayEnter(book) {
      count(.amendJoinsQueue)
      return enqueue(stop, book)
    }
    let interrupted = tally.interrupted
    enter(stop, book, depth: 0, keepsRest: true)
    count(tally.interrupted > interrupted ? .amendInterrupted : .amendEnters)
  }
}

extension Oracle.Book {
  /// Whether the best order of the other side is too good for the stop's band.
  func isBlocked(_ stop: RestingOrder) -> Bool { resting[stop.side.opposite.int].first.map(isTooGoodToTake) ?? false }

  /// The order's price, or the best price at which the other side may take it now.
  fileprivate func priceOpenToTakers(for order: RestingOrder) -> Int64 {
    guard let lastTrade, let factor = terms.bands[order.side == .buy ? .fillAskUp : .fillBidDown] else {
      return order.priceTicks
    }
    let millionths = Int128(lastTrade) * Int128(factor.millionths)
    if order.side == .sell { return max(order.priceTicks, Int64((millionths + 999_999) / 1_000_000)) }
    return Int64(min(Int128(order.priceTicks), millionths / 1_000_000))
  }

  /// The worst price that both the order's limit and its side's band of fills allow.
  fileprivate func edge(for order: RestingOrder, reference: Int64?) -> Int64 {
    let factor = terms.bands[order.side == .buy ? .fillBidUp : .fillAskDown]
    let millionths = reference.flatMap { ticks in factor.map { Int128(ticks) * Int128($0.millionths) } }
    if order.side == .sell { return max(order.priceTicks, Int64(((millionths ?? 1) + 999_999) / 1_000_000)) }
    let limit: Int64 = order.priceTicks == 0 ? 1 << 62 : order.priceTicks
    return Int64(min(Int128(limit), (millionths ?? .max) / 1_000_000))
  }
}
