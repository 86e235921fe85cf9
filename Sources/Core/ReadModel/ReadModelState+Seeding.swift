import OrderBook
import Primitives

/// Begins in the middle of a history: from a node's tables, or from a book alone.
extension ReadModelState {
  /// - Parameters:
  ///   - entries: final entries through `position`; `fills` likewise.
  ///   - instruments: delisted ones too.
  ///   - open: every order that is open or pending there.
  ///   - lists: those of the open orders.
  ///   - beginning: nil if `replay` will be given every trade, and `note` every account. Else they get only those after
  ///     it.
  package convenience init(
    position: OrderKey, entries: UInt64, fills: UInt64, instruments: [(dot: Dot, instrument: Instrument)],
    open: [OrderState], lists: [ListState], beginning: TradeMark?
  ) {
    self.init()
    (self.position, self.entries, self.fills, self.beginning) = (position, entries, fills, beginning)
    entriesSeeded = entries
    for (dot, instrument) in instruments {
      define(dot, instrument.symbol, isFunded: instrument.funding != nil)
      guard let beginning, beginning.number > 0 else { continue }
      markets[markets.count - 1].recent.forgotten = beginning
      for length in CandleLength.allCases { markets[markets.count - 1].restore(.init(isCut: true), length) }
    }
    for state in open {
      let owner = orders.makeOwner(state.order.account)
      var order = FinalOrder(state)
      if state.filledLots > 0, state.stamp <= beginning?.stamp ?? .zero { order.noteMissingFills() }
      _ = orders.add(order, owner: owner, changedEntry: entries)
    }
    for list in lists { add(list) }
    seal()
  }

  /// An account placed orders through `position`, the first one at `stamp`.
  package func note(_ account: AccountID, since stamp: Stamp) {
    let owner = orders.makeOwner(account)
    orders.owners[owner].firstStamp = stamp
  }

  /// Counts a trade through `position`. Trades come in order, before any `apply`, and `seal` follows them.
  package func replay(_ trade: OwnedFill) {
    record(trade, maker: orders.makeOwner(trade.maker.account), taker: orders.makeOwner(trade.taker.account))
    for dot in [trade.fill.maker, trade.fill.taker] {
      if let slot = orders.slot(of: dot) { orders.records[slot].count(trade.fill) }
    }
  }

  /// The entries applied so far may be wrong, so they count as missing.
  func distrust() { beginning = TradeMark(number: max(fills, 1), stamp: position.stamp) }
}
