import EventLog
import OrderBook
import Primitives
import RialtoClient
import Storage

/// What the tables say of an account, for clients: orders are called by the first dots that they ever had.
struct AccountHistory {
  let account: AccountID
  let store: Store

  init(of account: AccountID, _ store: Store) {
    self.account = account
    self.store = store
  }

  /// The ledger of an account that somebody begins to follow.
  func ledger() throws -> AccountLedger {
    let instruments = try store.instruments().compactMap { dot, entry -> (Dot, Symbol)? in
      if case .command(.instrument(let instrument)) = entry.payload { (dot, instrument.symbol) } else { nil }
    }
    let symbols = Dictionary(uniqueKeysWithValues: instruments)
    var orders: [Dot: AccountOrder] = [:]
    for stored in try store.openOrders(account: account) {
      orders[stored.dot] = try order(stored, symbols[stored.order.instrument])
    }
    return AccountLedger(
      account, orders: orders, firstDots: try store.firstDots(), symbols: symbols, position: store.auditPosition,
      trades: store.counts().fills)
  }

  func order(_ stored: AuditOrder, _ symbol: Symbol?) throws -> AccountOrder {
    let order = stored.order
    let name = order.firstDot.isNone ? stored.dot : order.firstDot
    var detail = OrderDetail(order, name, stored.stamp, symbol ?? .unknown)
    detail.openLots = stored.openLots
    detail.filledLots = stored.filledLots
    detail.status = stored.status
    detail.reason = stored.cancelReason?.rawValue ?? stored.rejectReason?.rawValue ?? 0
    detail.isWaiting = order.stopPriceTicks != 0 && stored.triggeredStamp == .zero && !stored.status.isTerminal
    return AccountOrder(
      detail: detail, filledValue: stored.filledLots == 0 ? 0 : try store.filledValue(of: stored.dot),
      preventedLots: stored.preventedLots, triggered: stored.triggeredStamp, changed: stored.changedStamp,
      refersTo: stored.refersTo.isNone ? .none : try store.firstDot(of: stored.refersTo))
  }

  /// - Returns: nil for questions that the tables alone cannot answer.
  func answer(_ question: HistoryQuestion) throws -> HistoryAnswer? {
    switch question {
    case .order, .checkpoints: nil
    case .orders(let instrument, let window):
      try .orders(orders(in: instrument, window).compactMap { try store.order($0) }.map { try order($0, symbol($0)) })
    case .accountTrades(let instrument, .none, let window): try .accountTrades(trades(in: instrument, window))
    case .accountTrades(let instrument, let order, let window):
      try .accountTrades(trades(of: order, in: instrument, window))
    case .trades(let instrument, let window):
      try .trades(
        numbers(window).map {
          try store.fills(of: instrument, $0, count: window.count, fromEnd: window.isFromEnd)
        } ?? [])
    case .holdings: try holdings()
    }
  }

  private func symbol(_ stored: AuditOrder) throws -> Symbol? { try store.symbol(of: stored.order.instrument) }

  // MARK: Orders

  private func orders(in instrument: Dot, _ window: HistoryWindow) throws -> [Dot] {
    let all = try store.identifiedOrders(of: account)
    return window.first > 0
      ? try orders(all, from: window.first, in: instrument, window) : try newestOrders(all, in: instrument, window)
  }

  private func orders(
    _ all: [Dot], from first: UInt64, in instrument: Dot, _ window: HistoryWindow
  ) throws -> [Dot] {
    let names = try store.firstDots()
    let numbered = all.map { (number: (names[$0] ?? $0).orderNumber, dot: $0) }.filter { $0.number >= first }
    var found: [Dot] = []
    for (_, dot) in numbered.sorted(by: { $0.number < $1.number }) where found.count < window.count {
      guard let placed = try store.placement(of: dot), placed.instrument == instrument,
        placed.stamp.milliseconds <= window.until
      else { continue }
      found.append(dot)
    }
    return found
  }

  /// By time. Stamps ascend in each origin's log, so the logs are merged from the end that the window counts from, and
  /// no other rows are read.
  private func newestOrders(_ all: [Dot], in instrument: Dot, _ window: HistoryWindow) throws -> [Dot] {
    typealias Row = (key: OrderKey, dot: Dot, instrument: Dot)
    var logs = try all.logs(in: window, store)
    func next(_ log: inout ArraySlice<Dot>) throws -> Row? {
      guard let dot = window.isFromEnd ? log.popLast() : log.popFirst() else { return nil }
      guard let placed = try store.placement(of: dot) else { return nil }
      return (OrderKey(stamp: placed.stamp, origin: dot.origin), dot, placed.instrument)
    }
    var heads: [Row?] = []
    for place in logs.indices { heads.append(try next(&logs[place])) }
    var found: [Dot] = []
    while found.count < window.count {
      let keys = heads.enumerated().compactMap { place, row in row.map { (key: $0.key, place: place) } }
      guard let best = window.isFromEnd ? keys.max(by: { $0.key < $1.key }) : keys.min(by: { $0.key < $1.key }),
        let row = heads[best.place]
      else { break }
      if row.instrument == instrument { found.append(row.dot) }
      heads[best.place] = try next(&logs[best.place])
    }
    return window.isFromEnd ? found.reversed() : found
  }

  // MARK: Trades

  /// Numbers of the trades that a window is about; nil if there is none.
  private func numbers(_ window: HistoryWindow) throws -> ClosedRange<UInt64>? {
    var first = max(window.first, 1)
    if window.first == 0, window.since > 0 {
      first = try store.firstFill(notBefore: Stamp(milliseconds: min(window.since, HistoryWindow.timeMax)))
    }
    var last = store.counts().fills
    if window.until < HistoryWindow.timeMax {
      last = try store.firstFill(notBefore: Stamp(milliseconds: window.until + 1)) - 1
    }
    return first <= last ? first...last : nil
  }

  /// So many fills are looked at one by one before it is weighed what else would be quicker.
  private static let fillsScannedMax: UInt64 = 10_000

  private func trades(in instrument: Dot, _ window: HistoryWindow) throws -> [AccountTrade] {
    guard let numbers = try numbers(window) else { return [] }
    func fills(_ numbers: ClosedRange<UInt64>, byOrders: Bool) throws -> [Store.AccountFill] {
      try store.fills(
        of: account, in: instrument, numbers, count: window.count, fromEnd: window.isFromEnd, byOrders: byOrders)
    }
    let near =
      window.isFromEnd
      ? max(numbers.lowerBound, numbers.upperBound - min(numbers.upperBound, Self.fillsScannedMax))...numbers.upperBound
      : numbers.lowerBound...min(numbers.upperBound, numbers.lowerBound + Self.fillsScannedMax)
    var found = try fills(near, byOrders: false)
    if found.count < window.count, near != numbers {
      // Two searches for each order, or a look at each fill.
      let orders = try store.identifiedOrders(of: account).count
      found = try fills(numbers, byOrders: 2 * orders < numbers.count)
    }
    return try trades(found, window)
  }

  private func trades(of order: Dot, in instrument: Dot, _ window: HistoryWindow) throws -> [AccountTrade] {
    let own = try store.order(order) ?? store.order(account: account, firstDot: order)
    guard let own, own.order.account == account, let numbers = try numbers(window) else { return [] }
    let fills = try store.fills(of: own.dot).filter { $0.instrument == instrument && numbers.contains($0.number) }
    let some = window.isFromEnd ? fills.suffix(window.count) : fills.prefix(window.count)
    return try some.map { try trade($0, isMaker: $0.maker == own.dot) }
  }

  /// As many as fit into the window. Of a trade of the account with itself both sides or none are told, unless there is
  /// room for only one.
  private func trades(_ fills: [Store.AccountFill], _ window: HistoryWindow) throws -> [AccountTrade] {
    var found: [[AccountTrade]] = []
    var count = 0
    for (fill, isMaker, isTaker) in window.isFromEnd ? fills.reversed() : fills {
      let sides = [isMaker ? true : nil, isTaker ? false : nil].compactMap(\.self)
      guard count + sides.count <= window.count || count == 0 else { break }
      found.append(try sides.prefix(window.count).map { try trade(fill, isMaker: $0) })
      count += sides.count
    }
    return Array((window.isFromEnd ? found.reversed() : found).joined())
  }

  func trade(_ fill: StoredFill, isMaker: Bool) throws -> AccountTrade {
    AccountTrade(
      number: fill.number, stamp: fill.stamp, order: try store.firstDot(of: isMaker ? fill.maker : fill.taker),
      counterparty: try store.firstDot(of: isMaker ? fill.taker : fill.maker),
      side: isMaker ? fill.takerSide.opposite : fill.takerSide, isMaker: isMaker, priceTicks: fill.priceTicks,
      quantityLots: fill.quantityLots)
  }

  private func holdings() throws -> HistoryAnswer {
    var holdings: [Dot: AccountHolding] = [:]
    try store.forEachFill(of: account) { instrument, side, priceTicks, lots in
      holdings[instrument, default: AccountHolding(instrument: instrument)].add(
        side, lots: lots, priceTicks: priceTicks)
    }
    return .holdings(
      holdings.values.sorted { $0.instrument < $1.instrument }, through: store.counts().fills)
  }
}

extension [Dot] {
  /// The orders of each origin, as far as a window of time is about them.
  /// - Precondition: they ascend by origin, then sequence.
  fileprivate func logs(in window: HistoryWindow, _ store: Store) throws -> [ArraySlice<Dot>] {
    var logs: [ArraySlice<Dot>] = []
    var rest = self[...]
    while let origin = rest.first?.origin {
      let end = rest.firstPlace { $0.origin != origin }
      let log = rest[..<end]
      rest = rest[end...]
      func time(_ dot: Dot) throws -> UInt64 { try store.placement(of: dot)?.stamp.milliseconds ?? 0 }
      let from = window.since == 0 ? log.startIndex : try log.firstPlace { try time($0) >= window.since }
      let through =
        window.until == HistoryWindow.timeMax ? log.endIndex : try log.firstPlace { try time($0) > window.until }
      if from < through { logs.append(log[from..<through]) }
    }
    return logs
  }
}

extension ArraySlice {
  /// - Precondition: from the first element that is meant on, all are.
  fileprivate func firstPlace(where isMeant: (Element) throws -> Bool) rethrows -> Int {
    var (low, high) = (startIndex, endIndex)
    while low < high {
      let middle = low + (high - low) / 2
      if try isMeant(self[middle]) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}
