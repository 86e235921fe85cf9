import OrderBook
import Primitives

/// Queries of the read model.
extension ReadModelState {
  package func symbol(of instrument: Dot) -> Symbol? { market(instrument).map { markets[$0].symbol } }

  package func isFunded(_ instrument: Dot) -> Bool { market(instrument).map { markets[$0].isFunded } ?? false }

  // MARK: Orders

  /// An order that is open, has just ended, or is pending: it awaits the entry of its list.
  package func order(_ dot: Dot) -> FinalOrder? { orders.slot(of: dot).map { orders.records[$0] } }

  /// The client order id with which an order in memory was placed; nil unless an amend has given it another one.
  package func placedID(ofRenamed order: Dot) -> ClientOrderID? {
    orders.placedIDs.isEmpty ? nil : orders.slot(of: order).flatMap { orders.placedIDs[$0] }
  }

  /// The oldest first, without pending ones.
  package func openOrders(of account: AccountID) -> [FinalOrder] { openSlots(of: account).map(order(at:)) }

  package func order(at slot: Int) -> FinalOrder { orders.records[slot] }

  /// Whether a final entry after the first `entries` has changed the slot's order, or put another one there.
  package func hasChanged(slot: Int, after entries: UInt64) -> Bool { orders.links[slot].changedEntry > entries }

  /// Counts the ended orders in memory, too.
  /// - Complexity: O(`count`).
  package func hasOrders(of account: AccountID, atLeast count: Int) -> Bool {
    orders.owner(account).map { orders.slots(of: $0, atMost: count).count } == count
  }

  /// The slots of `openOrders`, for a reader that copies none of them.
  /// - Complexity: O(n log n) for the n orders of the account that are in memory.
  package func openSlots(of account: AccountID) -> [Int] {
    var open: [(stamp: UInt64, key: UInt64, slot: Int)] = []
    for slot in slots(of: account) where orders.records[slot].state.status.isOpen {
      open.append((orders.records[slot].state.stamp.value, orders.links[slot].key, slot))
    }
    open.sort { ($0.stamp, $0.key) < ($1.stamp, $1.key) }
    return open.map(\.slot)
  }

  /// The `slotKey` of each of `openOrders`, in any order.
  /// - Complexity: O(n) for the n orders of the account that are in memory.
  package func openOrderKeys(of account: AccountID) -> [UInt64] {
    var keys: [UInt64] = []
    for slot in slots(of: account).reversed() where orders.records[slot].state.status.isOpen {
      keys.append(orders.links[slot].key)
    }
    return keys
  }

  private func slots(of account: AccountID) -> [Int] { orders.owner(account).map { orders.slots(of: $0) } ?? [] }

  /// The slots of `orders(of:changedAfter:where:)`, for a reader that copies few of them.
  package func slots(of account: AccountID, changedAfter entries: UInt64) -> [Int] {
    orders.owner(account).map { orders.slots(of: $0, changedAfter: entries) } ?? []
  }

  /// The account's orders in memory that changed after the first `entries` final entries, the last change first.
  package func orders(
    of account: AccountID, changedAfter entries: UInt64, where isMeant: (borrowing OrderState) -> Bool
  ) -> [FinalOrder] {
    slots(of: account, changedAfter: entries).compactMap {
      isMeant(orders.records[$0].state) ? orders.records[$0] : nil
    }
  }

  /// Tables that have this many final entries have every order of the account that memory has forgotten.
  package func entriesForgotten(of account: AccountID) -> UInt64 {
    max(entriesSeeded, orders.owner(account).map { orders.owners[$0].forgottenEntry } ?? 0)
  }

  /// The account placed no order before this timestamp.
  package func earliestOrder(of account: AccountID) -> Stamp {
    beginning == nil ? orders.owner(account).flatMap { orders.owners[$0].firstStamp } ?? Stamp(.max) : .zero
  }

  // MARK: Trades

  /// Ascending by instrument. They are whole unless `beginning` is after a trade.
  package func holdings(of account: AccountID) -> [Holding] {
    (orders.owner(account).map { holdings.of($0) } ?? []).sorted { $0.instrument < $1.instrument }
  }

  /// The instrument had no trade before this timestamp.
  package func earliestTrade(of instrument: Dot) -> Stamp {
    beginning?.number ?? 0 == 0 ? market(instrument).flatMap { markets[$0].firstStamp } ?? Stamp(.max) : .zero
  }

  /// Nil if the instrument has no trade, or its first one may be lacking.
  package func firstTrade(of instrument: Dot) -> Stamp? {
    beginning?.number ?? 0 == 0 ? market(instrument).flatMap { markets[$0].firstStamp } : nil
  }

  package func recentFills(of instrument: Dot) -> RecentFills {
    market(instrument).map { markets[$0].recent } ?? RecentFills()
  }

  /// Trades among which are the account's newest ones in an instrument.
  package func recentFills(of instrument: Dot, for account: AccountID) -> RecentFills {
    let all = recentFills(of: instrument)
    let own = followedFills[SelfRepairing(account)] ?? RecentFills(forgotten: lastFill(of: account))
    return own.forgotten.number <= all.forgotten.number ? own : all
  }

  /// At least the newest `count` trades of all instruments, if memory has them.
  package func recentFills(count: Int) -> RecentFills {
    var all = RecentFills()
    var found: [OwnedFill] = []
    for market in markets {
      let fills = market.recent.fills
      let before = fills.count > count ? TradeMark(fills[fills.count - count - 1].fill) : market.recent.forgotten
      if before.number > all.forgotten.number { all.forgotten = before }
      found += fills.suffix(count)
    }
    let first = all.forgotten.number
    found = found.filter { $0.fill.number > first }.sorted { $0.fill.number < $1.fill.number }
    for trade in found { all.add(trade) }
    return all
  }

  /// The candles of an instrument that have trades, oldest first.
  /// - Returns: with `isCut`, older trades are in none of them, and the first one may lack some.
  package func candles(of instrument: Dot, _ length: CandleLength) -> (candles: [Candle], isCut: Bool) {
    guard let series = market(instrument).map({ markets[$0].series(length) }) else { return ([], false) }
    return (Array(series.candles), series.isCut)
  }
}

extension OrderStatus {
  fileprivate var isOpen: Bool { self != .pending && !isTerminal }
}
