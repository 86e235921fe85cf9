import ReadModel
import RialtoClient
import Storage

/// Why the node's memory and its history tables together cannot give a complete answer.
enum HistoryGap: Error, Equatable {
  /// Rows were evicted from memory before the history tables got them. The tables must reach this many final entries
  /// and fills.
  case behind(entries: UInt64 = 0, fills: UInt64 = 0)
  /// The answer needs rows from before the start of the history tables.
  case beforeBeginning
}

/// Where the history tables begin, on a node that joined from a snapshot or has pruned old rows.
typealias HistoryBeginning = (fills: UInt64, stamp: Stamp)

/// The trades in memory that fall into the window of a query.
struct RecentPart<Row: Sendable>: Sendable {
  /// Ascending.
  let rows: [Row]
  /// Memory has all trades after this one.
  let forgotten: TradeMark
  /// No older trade belongs into the window.
  let isWhole: Bool

  /// - Parameter row: nil for a trade that is not meant.
  init(_ recent: RecentFills, _ window: HistoryWindow, row: (OwnedFill) -> Row?) {
    var found: [Row] = []
    for step in recent.fills.indices where found.count < window.count {
      let trade = recent.fills[window.isFromEnd ? recent.fills.count - 1 - step : step]
      if window.holds(trade.fill), let row = row(trade) { found.append(row) }
    }
    rows = window.isFromEnd ? found.reversed() : found
    forgotten = recent.forgotten
    isWhole = forgotten.number == 0 || window.begins(after: forgotten) || window.isFromEnd && rows.count == window.count
  }
}

/// An account's orders or order lists in memory, which may be missing or outdated in the history tables.
struct RecentRows<Row: Sendable>: Sendable {
  var rows: [Row]
  /// Tables with this many final entries have all others.
  let entriesForgotten: UInt64
}

extension RecentRows<FinalOrder> {
  /// Copies only what can be on the page: after a cancel-all, the history tables may lack the change of every order.
  /// Repetitions and pending orders are left out.
  init(
    of account: AccountID, in instrument: Dot, _ window: HistoryWindow, changedAfter entries: UInt64,
    from model: ReadModelState
  ) {
    var ranked: [(rank: UInt64, dot: Dot, slot: Int)] = []
    // Only the tables can know where an order without a timestamp belongs.
    var undated: [Int] = []
    for slot in model.slots(of: account, changedAfter: entries) {
      let state = model.order(at: slot).state
      guard state.order.instrument == instrument, state.rejectCause != .repeated, state.status != .pending,
        let rank = window.rank(name: state.name, placed: state.stamp)
      else { continue }
      if state.stamp == .zero { undated.append(slot) } else { ranked.append((rank, state.dot, slot)) }
    }
    ranked.sort { ($0.rank, $0.dot) < ($1.rank, $1.dot) }
    let page = window.isFromEnd ? ranked.suffix(window.count) : ranked.prefix(window.count)
    self.init(
      rows: (undated + page.map { $0.slot }).map(model.order(at:)),
      entriesForgotten: model.entriesForgotten(of: account))
  }
}

/// Merges rows that were copied from the node's memory with its history tables. An answer is complete as of the moment
/// of that copy; otherwise the reader throws a `HistoryGap`.
///
/// It holds no reference to the node, so that long lists can be read on another thread.
struct HistoryReader {
  let store: StoreReader
  /// Nil if the query cannot concern anything older than the history tables.
  let beginning: HistoryBeginning?
  var sums = HistorySums()

  // MARK: Trades

  func trades(of instrument: Dot, _ window: HistoryWindow, _ recent: RecentPart<StoredFill>) throws -> [StoredFill] {
    try join(window, recent, \.number) {
      try store.fills(of: instrument, $0, count: window.count, fromEnd: window.isFromEnd)
    }
  }

  func trades(
    of account: AccountID, in instrument: Dot, _ window: HistoryWindow, _ recent: RecentPart<OwnedFill>
  ) throws -> [OwnedFill] {
    try join(window, recent, \.fill.number) {
      try store.fills(of: account, in: instrument, $0, count: window.count, fromEnd: window.isFromEnd)
    }
  }

  func trades(ofOrder dot: Dot, _ window: HistoryWindow, _ recent: RecentPart<OwnedFill>) throws -> [OwnedFill] {
    try join(window, recent, \.fill.number) {
      try store.ownedFills(of: dot, $0, count: window.count, fromEnd: window.isFromEnd)
    }
  }

  private func join<Row>(
    _ window: HistoryWindow, _ recent: RecentPart<Row>, _ number: (Row) -> UInt64,
    stored: (ClosedRange<UInt64>) throws -> [Row]
  ) throws -> [Row] {
    let held = store.counts().fills
    var rows = try numbers(window).map(stored) ?? []
    let endsInHistory =
      window.until < store.historyPosition.stamp.milliseconds || !window.isFromEnd && rows.count == window.count
    if !endsInHistory {
      guard held >= recent.forgotten.number else { throw HistoryGap.behind(fills: recent.forgotten.number) }
      rows += recent.rows.filter { number($0) > held }
      rows = Array(window.isFromEnd ? rows.suffix(window.count) : rows.prefix(window.count))
    }
    guard let beginning, beginning.fills > 0 else { return rows }
    guard
      window.isFromEnd
        ? rows.count == window.count : window.begins(after: TradeMark(number: beginning.fills, stamp: beginning.stamp))
    else { throw HistoryGap.beforeBeginning }
    return rows
  }

  /// The numbers of the trades in the history tables that a window covers; nil if there are none.
  private func numbers(_ window: HistoryWindow) throws -> ClosedRange<UInt64>? {
    var first = max(window.first, 1)
    if window.first == 0, window.since > 0 {
      first = try store.firstFill(notBefore: Stamp(milliseconds: min(window.since, HistoryWindow.timeMax)))
    }
    // Older rows may have gaps.
    if let beginning { first = max(first, beginning.fills + 1) }
    var last = store.counts().fills
    if window.until < HistoryWindow.timeMax {
      last = try store.firstFill(notBefore: Stamp(milliseconds: window.until + 1)) - 1
    }
    return first <= last ? first...last : nil
  }

  // MARK: Orders and their lists

  /// An account's orders in one instrument.
  func orders(
    of account: AccountID, in instrument: Dot, _ window: HistoryWindow, _ recent: RecentRows<FinalOrder>
  ) throws -> [FinalOrder] {
    try join(window, recent, times: { ($0.state.dot, $0.state.name, $0.state.stamp, $0.state.changedStamp) }) {
      try store.orders(
        of: account, in: instrument, $0, from: window.first, byNumber: $1, count: window.count,
        fromEnd: window.isFromEnd
      ).map(withSums)
    }
  }

  /// An account's order lists in all instruments.
  func lists(of account: AccountID, _ window: HistoryWindow, _ recent: RecentRows<ListState>) throws -> [ListState] {
    try join(window, recent, times: { ($0.dot, $0.dot, $0.stamp, $0.changedStamp) }) {
      try store.lists(of: account, $0, from: window.first, byNumber: $1, count: window.count, fromEnd: window.isFromEnd)
    }
  }

  private func join<Row>(
    _ window: HistoryWindow, _ recent: RecentRows<Row>,
    times: (Row) -> (dot: Dot, name: Dot, placed: Stamp, changed: Stamp),
    stored: (ClosedRange<Stamp>, _ byNumber: Bool) throws -> [Row]
  ) throws -> [Row] {
    guard store.counts().entries >= recent.entriesForgotten else {
      throw HistoryGap.behind(entries: recent.entriesForgotten)
    }
    let (first, last, byNumber) = (window.firstStamp, window.lastStamp, window.isByNumber)
    guard first <= last else { return [] }
    var found: [Dot: Row] = [:]
    for row in try stored(first...last, byNumber) { found[times(row).dot] = row }
    for row in recent.rows {
      let (dot, name, placed, changed) = times(row)
      guard window.rank(name: name, placed: placed) != nil, found[dot].map({ times($0).changed }) ?? .zero <= changed
      else { continue }
      found[dot] = row
    }
    let keys = found.map { (rank: byNumber ? times($1).name.orderNumber : times($1).placed.value, dot: $0) }
      .sorted { ($0.rank, $0.dot) < ($1.rank, $1.dot) }
    let page = window.isFromEnd ? keys.suffix(window.count) : keys.prefix(window.count)
    if let beginning, first <= beginning.stamp {
      guard window.isFromEnd, page.count == window.count, page.first?.rank ?? 0 > beginning.stamp.value else {
        throw HistoryGap.beforeBeginning
      }
    }
    return page.compactMap { found[$0.dot] }
  }

  func withSums(_ state: OrderState) throws -> FinalOrder {
    var order = FinalOrder(state)
    let fills = try sums.fills(of: state, in: store)
    (order.filledValue, order.fillCount) = (fills.value, fills.count)
    if fills.lots < state.filledLots { order.noteMissingFills() }
    return order
  }
}

extension FinalOrder {
  /// A row with the sums of its fills.
  init(_ row: OrderState, summing fills: [StoredFill]) {
    self.init(row)
    for fill in fills { count(fill) }
    if fills.reduce(0, { $0 &+ $1.quantityLots }) < row.filledLots { noteMissingFills() }
  }
}

extension StoreReader {
  /// Where the history tables begin; nil if that is before `earliest`, so that they cover the whole query.
  func historyBeginning(asking earliest: Stamp) throws -> HistoryBeginning? {
    try historyBeginning().flatMap { earliest > $0.stamp ? nil : $0 }
  }
}

extension HistoryWindow {
  fileprivate var firstStamp: Stamp { start ?? Stamp(milliseconds: first > 0 ? 0 : min(since, Self.timeMax)) }
  fileprivate var lastStamp: Stamp { Stamp(until << 16 | 0xffff) }
  fileprivate var isByNumber: Bool { first > 0 && start == nil }

  /// What a page sorts an order or a list by; nil if that is outside the window.
  fileprivate func rank(name: Dot, placed: Stamp) -> UInt64? {
    guard firstStamp <= placed, placed <= lastStamp, name.orderNumber >= first else { return nil }
    return isByNumber ? name.orderNumber : placed.value
  }

  /// Whether a trade is within its bounds, whatever its count.
  func holds(_ fill: StoredFill) -> Bool {
    (first > 0 ? fill.number >= first : fill.stamp.milliseconds >= since) && fill.stamp.milliseconds <= until
  }

  fileprivate func begins(after mark: TradeMark) -> Bool {
    first > 0 ? first > mark.number : since > mark.stamp.milliseconds
  }
}
