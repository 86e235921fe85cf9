import RialtoClient

/// A new order that has been counted and sent, and what its answer needs.
final class Placement: Sendable {
  /// It has a client order id, even if its client gave none.
  let order: Order
  let market: Market
  /// None if the gateway has made up the id.
  let givenID: ClientOrderID
  let acceptsTentative: Bool
  private let responseType: OrderRequest.ResponseType
  private let orderCount: Int

  init(_ order: Order, of request: OrderRequest, in market: Market, orderCount: Int) {
    (self.order, self.market, self.orderCount) = (order, market, orderCount)
    (givenID, responseType) = (request.order.clientOrderID, request.responseType)
    acceptsTentative = request.acceptsTentative
  }

  func answer(_ state: AccountOrder, _ trades: [AccountTrade]) -> Answer {
    Answer(state.placed(market, responseType, trades), orderCount: orderCount)
  }

  /// The order's state after its own entry, with the trades of that entry.
  /// - Returns: nil unless the entry is final and the book has taken the order.
  func answer(ifTakenBy completion: Submission.Completion) -> Answer? {
    guard case .final(let entry, _) = completion, let state = entry.ownOrder, state.detail.rejectCause == nil else {
      return nil
    }
    var trades: [AccountTrade] = []
    for place in entry.events.indices where entry.events[place].order.dot == entry.entry {
      if let trade = entry.events[place].trade, trade.order == entry.entry, !trade.isMaker { trades.append(trade) }
    }
    return answer(state, trades)
  }
}

extension AccountEntry {
  /// The order that it places, as it leaves it.
  var ownOrder: AccountOrder? {
    events.indices.last { events[$0].order.dot == entry }.map { events[$0].order }
  }
}
