/// The in-flight command of an admitted order, and the format of its response.
struct Placement: Sendable {
  let submission: InFlightCommand
  let market: Market
  /// None if the gateway has made up the id.
  let givenID: ClientOrderID
  let responseType: OrderRequest.ResponseType
  let orderCount: Int

  /// It has a client order id, even if its client gave none.
  var order: Order {
    guard case .order(let order) = submission.command else { preconditionFailure("a placement without an order") }
    return order
  }

  func answer(_ state: AccountOrder, _ trades: some Sequence<AccountTrade>, isRepeat: Bool) -> Answer {
    var answer = Answer(state.placed(market, responseType, trades), orderCount: orderCount)
    answer.placed = PlacedOrder(state.detail, isRepeat: isRepeat)
    answer.hasEndedUnfilled = state.detail.hasEndedUnfilled
    if order.isStop { answer.missingStops = MissingStop.all(in: [state.detail], asked: [order], isRepeat: isRepeat) }
    return answer
  }

  /// The order's state after its own entry, with the trades of that entry.
  /// - Returns: nil unless the entry is final and the book has taken the order.
  func answer(ifTakenBy completion: InFlightCommand.Completion) -> Answer? {
    guard case .final(let entry, _, _) = completion, let state = entry.state(of: entry.entry),
      state.detail.rejectCause == nil
    else { return nil }
    return answer(state, entry.trades(takenBy: entry.entry), isRepeat: false)
  }
}

extension AccountEntry {
  /// An order as the entry leaves it.
  func state(of order: Dot) -> AccountOrder? {
    events.indices.last { events[$0].order.dot == order }.map { events[$0].order }
  }

  func trades(takenBy order: Dot) -> TakenTrades { TakenTrades(events: events, order: order) }
}

/// Iterates over the trades that an order made on arrival, without allocating an array.
struct TakenTrades: Sequence, IteratorProtocol {
  fileprivate let events: [AccountEvent]
  fileprivate let order: Dot
  fileprivate var place = 0

  mutating func next() -> AccountTrade? {
    while place < events.count {
      defer { place += 1 }
      guard events[place].order.dot == order, let trade = events[place].trade else { continue }
      if trade.order == order, !trade.isMaker { return trade }
    }
    return nil
  }
}
