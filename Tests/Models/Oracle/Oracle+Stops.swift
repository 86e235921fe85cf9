import OrderBook
import Primitives

/// Stops, take-profits and trailing stops: how they wait, and what happens when a trade reaches them.
extension Oracle {
  /// The work that remains for an entry after its incoming order has been processed.
  enum Step: Sendable {
    case enter(RestingOrder)
    case release(working: RestingOrder)
  }

  /// Stops that were triggered and have not entered yet.
  var triggered: [RestingOrder] { steps.compactMap { if case .enter(let order) = $0.step { order } else { nil } } }

  /// Has a trade at `price` reached the order's stop price?
  static func isReached(_ stop: RestingOrder, at price: Int64) -> Bool {
    stop.waitsForRise ? price >= stop.stopPriceTicks : price <= stop.stopPriceTicks
  }

  /// Is `price` as far from the order's extreme as it trails? Compares in ten-thousandths, so nothing is rounded.
  private static func hasTurned(_ stop: RestingOrder, at price: Int64) -> Bool {
    let (scaled, extreme) = (Int128(price) * 10_000, Int128(stop.extremeTicks))
    let distance = Int128(stop.protection.trailingBasisPoints)
    return stop.side == .sell ? scaled <= extreme * (10_000 - distance) : scaled >= extreme * (10_000 + distance)
  }

  /// Would the stop enter at once if it were placed now?
  func triggersAtOnce(_ stop: RestingOrder, _ book: Int) -> Bool {
    stop.isStop && !stop.protection.isTrailing && books[book].lastTrade.map { Self.isReached(stop, at: $0) } == true
  }

  /// Places an order that has been accepted or released.
  mutating func start(_ order: RestingOrder, _ book: Int, _ key: OrderKey, depth: Int) {
    var order = order
    if order.isStop && !triggersAtOnce(order, book) {
      events.append(.waiting(order: order.dot, openLots: order.openLots))
      let last = books[book].lastTrade
      if order.protection.isTrailing, order.stopPriceTicks == 0 || last.map({ Self.isReached(order, at: $0) }) == true {
        track(&order, from: last ?? 0)
      }
      return wait(order, book, key)
    }
    let isReleased = [.otoHeld, .otocoFirst, .otocoSecond].contains(order.protection.role)
    if order.isStop || isReleased && wouldTrade(order, book), !mayEnter(book) {
      if order.isStop { events.append(.waiting(order: order.dot, openLots: order.openLots)) }
      return enqueue(order, book)
    }
    if order.isStop { events.append(.triggered(order: order.dot)) }
    order.stopPriceTicks = 0
    enter(order, book, depth: depth, keepsRest: order.isStop || isReleased)
  }

  private mutating func track(_ stop: inout RestingOrder, from price: Int64) {
    (stop.isTracking, stop.extremeTicks) = (true, price)
    events.append(.tracking(order: stop.dot))
  }

  /// While an order waits the book shows nothing of it.
  mutating func wait(_ order: RestingOrder, _ book: Int, _ key: OrderKey, ticket: Int64? = nil) {
    var order = order
    order.visibleLots = 0
    arrivals += 1
    books[book].stops[order.side.int].append(Waiting(order: order, key: key, arrival: arrivals, ticket: ticket))
  }

  /// An incoming order has made its trades at one price: extremes move, and the stops that it reaches stand in line.
  mutating func trigger(_ book: Int, at price: Int64, depth: Int) {
    wakeStalled(book, depth: depth)
    var reached: [Waiting] = []
    for side in 0...1 {
      for index in books[book].stops[side].indices {
        var stop = books[book].stops[side][index]
        if stop.order.isHeld || stop.order.isQueued { continue }
        if stop.order.isTracking {
          let old = stop.order.extremeTicks
          if old == 0 || (stop.order.side == .sell ? price > old : price < old) { stop.order.extremeTicks = price }
          books[book].stops[side][index] = stop
        }
        if stop.order.isTracking ? Self.hasTurned(stop.order, at: price) : Self.isReached(stop.order, at: price) {
          reached.append(stop)
        }
      }
    }
    for var stop in reached.sorted(by: { ($0.key, $0.order.dot) < ($1.key, $1.order.dot) }) {
      if let place = place(of: stop.order.dot) { remove(place) }
      if stop.order.protection.isTrailing && !stop.order.isTracking {
        track(&stop.order, from: price)
        wait(stop.order, book, stop.key)
      } else {
        steps.append((.enter(stop.order), depth))
      }
    }
  }

  /// The entry's own order is done with: the orders that it has triggered or released enter, then theirs, and so on.
  mutating func takeSteps(_ key: OrderKey) {
    while !steps.isEmpty {
      let (step, depth) = steps.removeFirst()
      tally.deepestCascade = max(tally.deepestCascade, depth)
      switch step {
      case .release(let working):
        current.steps += 1
        release(after: working, key, depth: depth)
      case .enter(let order):
        guard let book = book(order.instrument) else { continue }
        count(.wokenJoinsQueue, if: order.isQueued && !mayEnter(book))
        count(.unblockedJoinsQueue, if: hasVersion6 && order.isQueued && !mayEnter(book))
        if mayEnter(book) { enter(triggered: order, book, depth: depth) } else { enqueue(order, book) }
      }
    }
  }

  mutating func enter(triggered order: RestingOrder, _ book: Int, depth: Int) {
    var order = order
    if order.isWaiting { events.append(.triggered(order: order.dot)) }
    (order.stopPriceTicks, order.isTracking, order.extremeTicks, order.isQueued) = (0, false, 0, false)
    current.steps += 1
    enter(order, book, depth: depth, keepsRest: true)
  }
}

/// The queues in which the book hash and the queries list waiting orders.
enum WaitingQueue: UInt8 {
  case rising = 2
  case falling, trailingBuys, trailingSells, held, triggered, stalled
}

extension Oracle.Book {
  /// By level, the first to be triggered first; then by arrival.
  func waiting(in queue: WaitingQueue) -> [Oracle.Waiting] {
    let sign: Int64 = queue == .falling ? -1 : 1
    return stops.joined().filter { $0.place.queue == queue }.sorted {
      (sign * $0.place.level, $0.arrival) < (sign * $1.place.level, $1.arrival)
    }
  }
}

extension Oracle.Waiting {
  var place: (queue: WaitingQueue, level: Int64) { ticket.map { (.triggered, $0) } ?? order.waitingPlace }
}

extension RestingOrder {
  var waitingPlace: (queue: WaitingQueue, level: Int64) {
    if isHeld { return (.held, 1) }
    if isQueued { return (.stalled, 1) }
    if isTracking { return (side == .buy ? .trailingBuys : .trailingSells, Int64(protection.trailingBasisPoints)) }
    return (waitsForRise ? .rising : .falling, stopPriceTicks)
  }

  var isStop: Bool { type == .stop || type == .stopLimit }
  var isStopLoss: Bool { isStop && !protection.isTakeProfit }
  /// Whether a rising price reaches its stop price.
  var waitsForRise: Bool { side == .buy ? !protection.isTakeProfit : protection.isTakeProfit }
}
