import Formats
import Membership
import ReadModel
import Replica
import RialtoClient

/// Queries about final orders and trades.
extension OrderLookup {
  func answer(_ query: HistoryQuery, _ replica: borrowing Replica) throws -> ReadPlan {
    let ids = readModel.tradeIDs
    switch query {
    case .checkpoints(let last): return .answer(ids.shown(checkpoints(through: last, replica)))
    case .holdings: return .answer(ids.shown(try holdings()))
    case .order(let reference): return try finalOrder(reference, replica)
    case .accountTrades(let instrument, let order, let window) where !order.isNone:
      if let page = try storedTrades(of: order, in: instrument, ids.stored(window), replica) { return page }
      guard let found = try find(.dot(order), isFinal: true, replica), found.isFinal else {
        return .deny(ids.shown(HistoryAnswer.accountTrades([])))
      }
      let own = try trades(of: found.order, in: instrument, ids.stored(window))
      return .answer(ids.shown(HistoryAnswer.accountTrades(own)))
    case .accountTrades(let instrument, _, let window): return try accountTrades(in: instrument, ids.stored(window))
    case .trades(let instrument, let window):
      return try trades(of: instrument, ids.stored(window)) { ids.shown(HistoryAnswer.trades($0)) }
    case .orders(let instrument, let window): return try orders(in: instrument, window, replica)
    }
  }

  private func checkpoints(through last: UInt64, _ replica: borrowing Replica) -> HistoryAnswer {
    let newest = replica.checkpoints.kept.reversed().drop { $0.number > last }.prefix(CheckpointHashes.countMax)
    return .checkpoints(
      newest.reversed().map {
        CheckpointHashes(
          number: $0.number, fills: $0.fills, hash: $0.hash, bookHash: $0.bookHash, logHash: $0.logHash,
          fillsHash: $0.fillsHash)
      })
  }

  private func holdings() throws -> HistoryAnswer {
    if let beginning = readModel.state.beginning, beginning.number > 0 {
      throw RequestRefusal(
        .notFound,
        "balances are unknown at this node: it lacks the trades before \(beginning.stamp.utcText), and no member has "
          + "sent their sums. This takes seconds after a join, and is permanent if no member has them")
    }
    let holdings = readModel.state.holdings(of: account).map {
      AccountHolding(
        instrument: $0.instrument, boughtLots: $0.boughtLots, boughtValue: $0.boughtValue, soldLots: $0.soldLots,
        soldValue: $0.soldValue)
    }
    return .holdings(holdings, through: readModel.state.fills)
  }

  // MARK: Orders

  /// An order of the account by any of its names, with the trades that it made on arrival.
  private func finalOrder(_ reference: OrderReference, _ replica: borrowing Replica) throws -> ReadPlan {
    guard let found = try find(reference, isFinal: true, replica), found.isFinal else {
      return .deny(readModel.tradeIDs.shown(HistoryAnswer.order(nil, [])))
    }
    let state = found.order.state
    // An order of a list enters the book with the list's entry.
    let list = try list(of: state)
    let arrival = list?.stamp ?? state.stamp
    let (fills, gap) = try fills(of: found.order)
    var taken = fills.filter { $0.fill.taker == state.dot && $0.fill.stamp == arrival }
    if let gap, gap != .beforeBeginning {
      // Its first fills are the ones that count here, and tables that lack later ones may have them.
      let stored = try storedFills(of: state.dot)
      guard stored.stamp > arrival else { throw gap }
      taken = stored.owned.filter {
        $0.fill.taker == state.dot && $0.fill.stamp == arrival
      }
    }
    let here = HistoryAnswer.order(
      AccountOrder(
        found.order, symbol(of: state.order.instrument, replica), listClientID: list?.clientID ?? .none),
      taken.prefix(HistoryWindow.countMax).map { AccountTrade($0, isMaker: false) })
    if state.stamp == .zero || arrival == .zero { return .askPeers(fallback: nil) }
    let shown = readModel.tradeIDs.shown(here)
    return found.order.lacksFills || gap == .beforeBeginning ? .askPeers(fallback: shown) : .answer(shown)
  }

  private func orders(in instrument: Dot, _ window: HistoryWindow, _ replica: borrowing Replica) throws -> ReadPlan {
    let (account, symbol, stamp) = (account, symbol(of: instrument, replica), replica.viewStamp)
    let recent = RecentRows(
      of: account, in: instrument, window, changedAfter: admission.history.counts().entries, from: readModel.state)
    return .readHistory(earliest: earliest) { reader in
      let orders = try reader.orders(of: account, in: instrument, window, recent).map { order in
        var order = order
        order.state.expire(asOf: stamp)
        return AccountOrder(order, symbol)
      }
      if orders.contains(where: { $0.detail.stamp == .zero }) { throw RequestRefusal.lacksTimes }
      return .record(HistoryAnswer.orders(orders).bytes)
    }
  }

  // MARK: Trades

  private func accountTrades(in instrument: Dot, _ window: HistoryWindow) throws -> ReadPlan {
    let (account, ids) = (account, readModel.tradeIDs)
    let recent = RecentPart(readModel.state.recentFills(of: instrument, for: account), window) {
      $0.fill.instrument == instrument && ($0.maker.account == account || $0.taker.account == account) ? $0 : nil
    }
    @Sendable func answer(_ trades: [OwnedFill]) -> QueryAnswer {
      ids.shown(HistoryAnswer.accountTrades([AccountTrade](trades, of: account, window)))
    }
    if recent.isWhole { return .answer(answer(recent.rows)) }
    return .readHistory(earliest: earliest) { answer(try $0.trades(of: account, in: instrument, window, recent)) }
  }

  /// Reads one page of an order's trades, and none of the others.
  /// - Returns: nil if the order has too few trades for that to matter, or is older than the history tables.
  private func storedTrades(
    of named: Dot, in instrument: Dot, _ window: HistoryWindow, _ replica: borrowing Replica
  ) throws -> ReadPlan? {
    let dot = try resolve(named, replica).dot
    let inMemory = readModel.state.order(dot)
    guard let state = try inMemory?.state ?? admission.history.order(dot), inMemory != nil || state.status.isTerminal,
      state.order.account == account, state.order.instrument == instrument, state.stamp != .zero,
      inMemory?.fillCount ?? UInt64(clamping: state.filledLots) > UInt64(HistoryWindow.countMax),
      try admission.file.historyBeginning(asking: state.stamp) == nil
    else { return nil }
    // The history tables have all trades of an order that has ended in them.
    let newest = inMemory == nil ? RecentFills.empty : readModel.state.recentFills(of: instrument, for: account)
    let recent = RecentPart<OwnedFill>(newest, window) { $0.fill.maker == dot || $0.fill.taker == dot ? $0 : nil }
    let ids = readModel.tradeIDs
    return .readHistory(earliest: state.stamp) { reader in
      let page = try reader.trades(ofOrder: dot, window, recent)
      return ids.shown(HistoryAnswer.accountTrades(page.map { AccountTrade($0, isMaker: $0.fill.maker == dot) }))
    }
  }

  private func trades(of found: FinalOrder, in instrument: Dot, _ window: HistoryWindow) throws -> [AccountTrade] {
    guard found.state.order.instrument == instrument else { return [] }
    let (fills, gap) = try fills(of: found)
    if let gap { throw gap }
    if found.lacksFills { throw HistoryGap.beforeBeginning }
    let meant = fills.filter { window.holds($0.fill) }
    return (window.isFromEnd ? meant.suffix(window.count) : meant.prefix(window.count)).map {
      AccountTrade($0, isMaker: $0.fill.maker == found.state.dot)
    }
  }

  /// The newest trades, newest first. Tentative trades come before the final ones, and are left out if `isFinal`.
  func newestTrades(_ symbol: Symbol?, _ count: Int, isFinal: Bool, _ replica: borrowing Replica) throws -> ReadPlan {
    let dot = symbol.flatMap { replica.instrument($0) }
    if let symbol, dot == nil { throw RequestRefusal(.unknownSymbol, "no instrument \(symbol)") }
    let tentative = (isFinal ? [] : replica.tentativeTrades(of: dot, newest: count)).map { fill, stamp in
      MarketTrade(StoredFill(fill, number: 0, stamp: stamp), self.symbol(of: fill.instrument, replica), isFinal: false)
    }
    guard tentative.count < count else { return .answer(.trades(tentative)) }
    var window = HistoryWindow()
    window.count = count - tentative.count
    let symbols = Dictionary(uniqueKeysWithValues: replica.listings.map { ($0.dot, $0.instrument.symbol) })
    return try trades(of: dot ?? .none, window) { fills in
      .trades(tentative + fills.reversed().map { MarketTrade($0, symbols[$0.instrument], isFinal: true) })
    }
  }

  /// - Parameter instrument: none for all; then the window must be the newest trades.
  private func trades(
    of instrument: Dot, _ window: HistoryWindow, as answer: @escaping @Sendable ([StoredFill]) -> QueryAnswer
  ) throws -> ReadPlan {
    let recent = RecentPart(
      instrument.isNone
        ? readModel.state.recentFills(count: window.count) : readModel.state.recentFills(of: instrument),
      window, row: \.fill)
    if recent.isWhole { return .answer(answer(recent.rows)) }
    let earliest = instrument.isNone ? .zero : readModel.state.earliestTrade(of: instrument)
    return .readHistory(earliest: earliest) { answer(try $0.trades(of: instrument, window, recent)) }
  }
}

extension MarketTrade {
  fileprivate init(_ fill: StoredFill, _ symbol: Symbol?, isFinal: Bool) {
    self.init(
      symbol: symbol ?? .unknown, maker: fill.maker, taker: fill.taker, takerSide: fill.takerSide,
      priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, stamp: fill.stamp, isFinal: isFinal)
  }
}
