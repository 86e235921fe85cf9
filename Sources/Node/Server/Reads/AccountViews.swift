import ReadModel
import RialtoClient

// The node's own types as clients get them.

extension Symbol {
  /// Stands for an instrument that was never defined.
  static let unknown = Symbol("UNKNOWN")!
}

extension OrderDetail {
  /// Without fills.
  init(_ state: OrderState, as dot: Dot, _ symbol: Symbol?, isFinal: Bool) {
    let order = state.order
    self.init(
      dot: dot, stamp: state.stamp, clientOrderID: order.clientOrderID, symbol: symbol ?? .unknown,
      account: order.account, side: order.side, type: order.type, timeInForce: order.timeInForce,
      postOnly: order.postOnly, isFinal: isFinal, priceTicks: order.priceTicks, quantityLots: order.quantityLots,
      stopPriceTicks: order.stopPriceTicks, displayLots: order.displayLots, expiry: order.expiry,
      selfTradePrevention: order.selfTradePrevention, isWaiting: state.isWaiting, openLots: state.openLots,
      filledLots: state.filledLots, status: state.status)
    (reason, quoteValue) = (state.reason, order.quoteValue)
    (protection, isHeld, trackingStamp) = (order.protection, state.isHeld, state.trackingStamp)
    if symbol != nil { instrument = order.instrument }
  }
}

extension AccountOrder {
  init(_ order: FinalOrder, _ symbol: Symbol?, listClientID: ClientOrderID = .none) {
    let state = order.state
    self.init(
      detail: OrderDetail(state, as: state.name, symbol, isFinal: true),
      filledValue: order.lacksFills ? 0 : order.filledValue,
      preventedLots: state.preventedLots, triggered: state.triggeredStamp, changed: state.changedStamp,
      refersTo: state.refersTo)
    detail.listClientID = listClientID
    // The book removes an expired order with some later entry, but clients may have been notified earlier.
    if state.status == .expired { changed = state.order.expiry }
  }
}

extension ListDetail {
  init(_ list: ListState, _ symbol: Symbol?) {
    self.init(
      dot: list.dot, instrument: list.instrument, symbol: symbol ?? .unknown, kind: list.kind, clientID: list.clientID,
      stamp: list.stamp, changedStamp: list.changedStamp, isDone: list.isDone,
      orders: list.orders.enumerated().map { Member(dot: $1, clientOrderID: list[clientOrderID: $0]) })
  }
}

extension AccountTrade {
  init(_ trade: OwnedFill, isMaker: Bool) {
    let fill = trade.fill
    self.init(
      number: fill.number, stamp: fill.stamp, order: isMaker ? trade.maker.order : trade.taker.order,
      counterparty: isMaker ? trade.taker.order : trade.maker.order,
      side: isMaker ? fill.takerSide.opposite : fill.takerSide, isMaker: isMaker, priceTicks: fill.priceTicks,
      quantityLots: fill.quantityLots)
    feeRate = isMaker ? fill.fees.maker : fill.fees.taker
    list = isMaker ? trade.maker.list : trade.taker.list
  }
}

extension [AccountTrade] {
  /// An account's sides of trades, as many as fit into a window. A trade of the account with itself has both sides or
  /// none in it, unless there is room for only one.
  init(_ trades: [OwnedFill], of account: AccountID, _ window: HistoryWindow) {
    var found: [[AccountTrade]] = []
    var count = 0
    for trade in window.isFromEnd ? trades.reversed() : trades {
      let sides = [true, false].filter { ($0 ? trade.maker : trade.taker).account == account }
      guard count + sides.count <= window.count || count == 0 else { break }
      found.append(sides.prefix(window.count).map { AccountTrade(trade, isMaker: $0) })
      count += sides.count
    }
    self = Array((window.isFromEnd ? found.reversed() : found).joined())
  }
}

extension AccountEvent {
  /// - Returns: nil for an event that says nothing new to the order's owner.
  init?(_ step: borrowing ReadModelState.Change.Step, _ symbol: Symbol?) {
    var (kind, later, lots) = (Kind.amended, LaterKind?.none, Int64(0))
    var trade: AccountTrade?
    switch step.event {
    case .accepted: kind = .placed
    case .triggered: kind = .triggered
    case .tracking: later = .tracking
    case .released: later = .released
    case .adjusted: later = .adjusted
    case .filled(let fill):
      let isMaker = fill.maker == step.order.state.dot
      (kind, trade) = (.traded, step.trade.map { AccountTrade($0, isMaker: isMaker) })
    case .reduced(_, let prevented, _): (kind, lots) = (.prevented, prevented)
    case .amended: kind = .amended
    case .cancelled: kind = .cancelled
    case .expired: kind = .expired
    case .rejected: kind = .rejected
    case .rested, .waiting, .held, .refreshed, .instrumentDefined, .sized, .done: return nil
    }
    self.init(kind, AccountOrder(step.order, symbol, listClientID: step.listClientID), lots: lots, trade: trade)
    if let later { self = AccountEvent(later: later, order) }
    // The book says `held` only after it has accepted all orders of the list.
    if kind == .placed, step.order.state.order.protection.role?.isHeldAtFirst == true {
      (order.detail.isHeld, order.detail.isWaiting) = (true, true)
    }
  }
}
