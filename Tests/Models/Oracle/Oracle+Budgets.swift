import OrderBook
import Primitives

/// Rules 5: the steps of an entry, and the queues in which triggered stops wait for a budget.
extension Oracle {
  struct CurrentEntry: Sendable {
    var key = OrderKey.zero
    var steps = 0
    var woken = 0
    var isServing = false
    var mayTake = true
  }

  /// The round-robin state of one queue of triggered stops. Tickets begin at 2, and an order that has run out of steps
  /// has ticket 1.
  struct Rota: Sendable {
    var lastServed: Int64 = 1
    var lastOfRound: Int64 = 1
    var lastDrawn: Int64 = 1
    var highestServed: Int64 = 1
    var stamp = Stamp.zero
  }

  var hasBudgets: Bool { budgets != nil }
  var stepsMax: Int { budgets?.budget.stepsMax ?? .max }
  private var turnSteps: Int { hasVersion6 ? max(1, stepsMax / 10) : 1 }

  /// The lots that the next step can take of a resting order.
  func offered(by maker: RestingOrder) -> Int64 {
    current.steps < budgets?.budget.slicedSteps ?? .max ? maker.visibleLots : maker.openLots
  }

  /// By ticket, then by arrival.
  private func queue(_ book: Int) -> [Waiting] { hasBudgets ? books[book].waiting(in: .triggered) : [] }

  /// May a triggered or released order trade now, without queueing?
  func mayEnter(_ book: Int) -> Bool { current.steps < stepsMax && !current.isServing && queue(book).isEmpty }

  mutating func enqueue(_ order: RestingOrder, _ book: Int, isInterrupted: Bool = false) {
    if queue(book).isEmpty { books[book].rota = Rota(stamp: current.key.stamp) }
    let ticket = isInterrupted ? 1 : queue(book).first { $0.order.account == order.account && $0.ticket != 1 }?.ticket
    if ticket == nil { books[book].rota.lastDrawn += 1 }
    if isInterrupted { entered.insert(order.dot) }
    var order = order
    (order.isQueued, order.extremeTicks) = (true, 0)
    wait(order, book, current.key, ticket: ticket ?? books[book].rota.lastDrawn)
    if isInterrupted { tally.interrupted += 1 } else { tally.queued += 1 }
  }

  mutating func serveQueues(before command: EngineCommand?, _ dot: Dot) {
    guard hasBudgets, let command else { return }
    if command == .tick {
      for book in books.indices.sorted(by: { (books[$0].rota.stamp, $0) < (books[$1].rota.stamp, $1) }) {
        _ = serve(book)
      }
    }
    guard let book = instrument(of: command, dot).flatMap(book), let account = command.account else { return }
    let (served, left) = (serve(book), queue(book).map(\.order.account))
    current.mayTake = !(served + left).contains(account) || left.allSatisfy { $0 == account }
  }

  /// Nil unless the entry is an order outside a list, a list, or an amend of an open order.
  private func instrument(of command: EngineCommand, _ dot: Dot) -> Dot? {
    if case .order(let order) = command, order.protection.role == nil { return order.instrument }
    if case .list = command { return pending.first { $0.dot.origin == dot.origin }?.order?.instrument }
    guard case .amend(let amend) = command else { return nil }
    var trial = self
    return trial.find(amend.target, amend.account, dot) { _, _ in }.map { self[$0].instrument }
  }

  /// - Returns: the accounts that had a turn.
  private mutating func serve(_ book: Int) -> [AccountID] {
    var served: [AccountID] = []
    current.isServing = true
    while books[book].status == .trading, current.steps + turnSteps <= stepsMax, var next = queue(book).first {
      let rota = books[book].rota
      if next.ticket != 1 {
        let ofRound = queue(book).first { $0.place.level > rota.lastServed && $0.place.level <= rota.lastOfRound }
        let regular = ofRound ?? next
        next = regular
        while let unserved = queue(book).first(where: { $0.place.level > max(rota.highestServed, next.place.level) }),
          unserved.key < next.key
        {
          next = unserved
        }
        books[book].rota.highestServed = max(rota.highestServed, next.place.level)
        if next == regular { books[book].rota.lastServed = next.place.level }
        if next == regular, ofRound == nil { books[book].rota.lastOfRound = rota.lastDrawn }
      }
      books[book].rota.stamp = current.key.stamp
      served.append(next.order.account)
      takeTurn(from: next, book)
    }
    count(.noRoomForTurn, if: books[book].status == .trading && current.steps < stepsMax && !queue(book).isEmpty)
    current.isServing = false
    return served
  }

  /// Enters orders of one account and ticket until they have used the steps of a turn.
  private mutating func takeTurn(from first: Waiting, _ book: Int) {
    let start = current.steps
    var order = first.order
    while true {
      if let place = place(of: order.dot) { remove(place) }
      enter(triggered: order, book, depth: 0)
      takeSteps(current.key)
      guard let next = queue(book).first(where: { $0.ticket == first.ticket }), next.order.account == order.account
      else { return }
      guard current.steps - start < turnSteps else { return count(.turnUsedUp, if: turnSteps > 1) }
      let unserved = queue(book).first { $0.place.level > books[book].rota.highestServed }
      if let unserved, unserved.key < next.key { return count(.turnYieldsToOlder) }
      count(.turnContinues)
      order = next.order
    }
  }
}
