import CMemory
import EventLog
import OrderBook
import Primitives

/// The read model: the in-memory state that traders query, as of the newest final entry.
///
/// It holds the open orders with their fill totals, the most recently closed orders, the totals traded in unfunded
/// instruments, and the newest trades and candles. It consumes every final entry, in order. A node answers queries from
/// it without the history tables, however far those lag.
package final class ReadModelState {
  /// Limits on how much history the read model keeps in memory.
  package struct Bounds: Sendable {
    /// How many entries and fills the history tables have. Memory keeps only the very newest of those.
    package var stored: (entries: UInt64, fills: UInt64) = (0, 0)
    var endedOrders = 32_768
    var endedOrdersMin: Int { min(endedOrders, 512) }
    /// Closed orders in memory cover the lag of the history tables. While the lag is too large for that, only a few are
    /// kept, so that they stay in the cache.
    package var isHistoryNear = true
    var endedOrdersNow: Int { isHistoryNear ? endedOrders : endedOrdersMin }
    var fillsNow: Int { isHistoryNear ? fills : 0 }
    /// An instrument keeps more than its last `fillsOfInstrument` trades while the history tables lack them, provided
    /// that the total stays below `fills`.
    var fillsOfInstrument = 1_024
    var fills = 32_768
    /// More ended orders, and more trades, of each followed account.
    var ofFollowed = 500
    /// Many followed accounts share this number equally.
    var ofAllFollowed = 262_144
    var followed = 0
    var ofFollowedNow: Int { min(ofFollowed, ofAllFollowed / max(followed, 1)) }
  }

  // Every entry accesses these properties many times, so none is checked for overlapping access at run time.
  @exclusivity(unchecked) package var bounds = Bounds()
  /// Key of the last entry that it has taken, and how many entries and fills there were up to there.
  @exclusivity(unchecked) package internal(set) var position = OrderKey.zero
  @exclusivity(unchecked) package internal(set) var entries: UInt64 = 0
  @exclusivity(unchecked) package internal(set) var fills: UInt64 = 0
  /// Set if it began with a book alone, at this point. Then holdings, candles and the sums of older orders lack
  /// everything before.
  package internal(set) var beginning: TradeMark?

  /// It has no ended order of the entries through this number: it began there.
  var entriesSeeded: UInt64 = 0

  @exclusivity(unchecked) var orders = FinalOrders()
  @exclusivity(unchecked) var holdings = Holdings()
  @exclusivity(unchecked) var markets: ContiguousArray<MarketRecord> = []
  @exclusivity(unchecked) private var marketIndex = SlotIndex()
  /// Trades that all markets hold.
  @exclusivity(unchecked) var fillsKept = 0
  /// By followed account; it has every one.
  @exclusivity(unchecked) var followedFills: [SelfRepairing<1, AccountID>: RecentFills] = [:]

  /// Before the first entry.
  package init() {}

  // MARK: Final entries

  /// The effect of an entry on the orders of one account.
  package struct Change: Sendable {
    package struct Step: Sendable {
      /// The place of its change in `News.changes`.
      package let change: Int
      package let event: EngineEvent
      /// After the event. `refersTo` is an order's name.
      package let order: FinalOrder
      package let trade: OwnedFill?
      package let listClientID: ClientOrderID
    }

    package let account: AccountID
    /// By its name, if it places an order or a list.
    package let entry: Dot
    package let stamp: Stamp
    /// The entry's place among all final entries, from 1.
    package let number: UInt64
    /// The entry is the account's own, places no order, and had no effect.
    package internal(set) var rejection: (reason: RejectCause, order: Dot)?
  }

  /// The changes that one `AppliedRun` made to the read model.
  package struct News {
    package internal(set) var changes: [Change] = []
    package internal(set) var fills: [StoredFill] = []
    /// The transfers that the ledger has recorded, of all accounts.
    package internal(set) var transfers: [TransferRecord] = []
    /// Whether an instrument was defined or changed.
    package internal(set) var changesListings = false
    fileprivate let onStep: (borrowing Change.Step) -> Void
    /// Changes from here on are of the entry at hand.
    fileprivate var entryStart = 0
    /// By account, the place of its last change that was not among the first `changesSearched` of an entry.
    fileprivate var places: [AccountID: Int] = [:]
    /// How many more changes and steps may be reported. After that, only those of followed accounts are.
    fileprivate var room = 0
    /// How many entries were final before the run.
    package fileprivate(set) var entriesBefore: UInt64 = 0

    /// Whether `changes` are those of all accounts, and not only of the followed ones.
    package var isOfAllAccounts: Bool { room > 0 }
  }

  /// Applies final entries, and skips those that it has already applied.
  /// - Parameters:
  ///   - room: the news are of all accounts if they have fewer changes and steps than this.
  ///   - onStep: gets the steps of the changes in order. A step is too large to keep, and one entry may have many.
  /// - Precondition: the run leaves no gap after `position`.
  /// - Complexity: O(events).
  package func apply(
    _ run: AppliedRun, room: Int = 0, onStep: @escaping (borrowing Change.Step) -> Void = { _ in }
  ) -> News {
    var news = News(onStep: onStep)
    (news.room, news.entriesBefore, bounds.followed) = (room, entries, followedFills.count)
    run.items.withUnsafeBufferPointer { items in
      guard let first = items.baseAddress else { return }
      run.withEvents(of: items.indices) { all in
        if all.words.count > Self.longRunWords { reserve(for: all, &news) }
        var (rest, start) = (all, 0)
        for index in items.indices {
          let item = first + index
          item.prefetch(3 * Self.lookahead)
          if index + Self.lookahead < items.count {
            rialto_prefetch(all.words.baseAddress?.advanced(by: start + Self.lookaheadWords))
            orders.prefetch(
              cellOf: all.subject(atWord: item[Self.lookahead].eventsEnd),
              orderOf: all.subject(atWord: item[Self.lookahead / 2].eventsEnd))
          }
          let events = rest.take(words: item.pointee.eventsEnd - start)
          start = item.pointee.eventsEnd
          if item.pointee.packed.key > position { applyEntry(item, events, &news) }
          if (index + 1).isMultiple(of: Self.entriesPerTrim) { trimAndSeal() }
        }
      }
    }
    trimAndSeal()
    return news
  }

  private func trimAndSeal() {
    orders.trim(to: bounds)
    seal()
  }

  /// Guards the rows that have changed against flipped bits.
  package func seal() {
    orders.records.seal()
    orders.owners.seal()
    orders.lists.seal()
    holdings.seal()
  }

  /// Prepares for a run with very many events, most of whose cost would be fresh memory.
  @inline(never) private func reserve(for events: EngineEvents, _ news: inout News) {
    var (fills, steps) = (0, 0)
    for event in events {
      if case .filled = event { (fills, steps) = (fills + 1, steps + 2) }
      if case .cancelled = event { steps += 1 }
    }
    news.fills.reserveCapacity(fills)
    if steps >= news.room { news.room = 0 }
  }

  /// While an entry is applied, the order of the one this much later is asked for.
  private static var lookahead: Int { 8 }
  private static var lookaheadWords: Int { 128 }
  private static var longRunWords: Int { 131_072 }
  private static var entriesPerTrim: Int { 128 }
  private static var changesSearched: Int { 8 }

  /// A pointer to an item of a run. Items are large, so they are read in place instead of being copied.
  private typealias Item = UnsafePointer<AppliedRun.Item>

  @inline(__always) private func applyEntry(_ item: Item, _ events: EngineEvents, _ news: inout News) {
    position = item.pointee.packed.key
    entries += 1
    news.entryStart = news.changes.count
    var placed: Int?
    if item.pointee.packed.isOrder {
      let owner = notePlacing(by: item.pointee.packed.accountID)
      placed = orders.add(item.pointee.packed, owner: owner, changedEntry: entries)
    } else if item.pointee.packed.otherPlace != nil {
      placed = placeOther(item)
    }
    if news.room > 0 || !followedFills.isEmpty { notifyAuthor(of: item, &news) }
    guard !events.words.isEmpty else { return }
    // `Item.cause` copies the whole item.
    let cause =
      item.pointee.packed.otherPlace == nil
      ? OrderState.Cause(
        entry: item.pointee.packed.entryDot, stamp: position.stamp, givesQuantity: item.pointee.packed.amendsQuantity)
      : item.pointee.cause
    var events = events
    if let placed, let dot = events.nextAccepted() {
      applyOrderEvent(.accepted(order: dot), of: dot == cause.entry ? placed : orders.slot(of: dot), cause, &news)
    }
    while true {
      if let (dot, lots) = events.nextRested() {
        // The event is no news to the owner, so it does not count as a step.
        if let slot = dot == cause.entry ? placed : orders.slot(of: dot) {
          _ = update(slot, by: .rested(order: dot, openLots: lots), cause, 0)
        }
      } else if let (dot, reason, lots) = events.nextCancelled() {
        applyOrderEvent(.cancelled(order: dot, reason: reason, openLots: lots), of: orders.slot(of: dot), cause, &news)
      } else if !events.words.isEmpty, let event = events.next() {
        applyEvent(event, by: item, cause, &news)
      } else {
        return
      }
    }
  }

  /// The entry at hand places an order of this account.
  /// - Returns: the account's slot.
  @inline(__always) private func notePlacing(by account: AccountID) -> Int {
    let owner = orders.makeOwner(account)
    if orders.owners[owner].firstStamp == nil { orders.owners[owner].firstStamp = position.stamp }
    return owner
  }

  /// - Returns: the slot of the entry's order, if it has one.
  @inline(never) private func placeOther(_ item: Item) -> Int? {
    guard let order = item.pointee.order else { return nil }
    let state = OrderState(order, item.pointee.dot, position.stamp)
    let owner = notePlacing(by: order.account)
    return orders.add(FinalOrder(state), owner: owner, changedEntry: entries)
  }

  /// Applies an event that concerns one order.
  @inline(__always) private func applyOrderEvent(
    _ event: @autoclosure () -> EngineEvent, of slot: Int?, _ cause: OrderState.Cause, _ news: inout News
  ) {
    if let slot, update(slot, by: event(), cause, news.room) { notify(event(), of: slot, cause, trade: nil, &news) }
  }

  /// An account that is followed hears of each of its own entries about orders, also of one without an effect.
  /// A list or a replacement counts as one entry, its last.
  @inline(never) private func notifyAuthor(of item: Item, _ news: inout News) {
    guard let author = item.pointee.trader,
      news.room > 0 || orders.owner(author).map({ orders.owners[$0].isFollowed }) == true
    else { return }
    var cause = item.pointee.cause
    if item.pointee.packed.otherPlace != nil, case .command(.list(let list)) = item.pointee.entry.payload,
      !list.firstDot.isNone
    {
      cause.entry = list.firstDot
    }
    _ = change(of: author, by: cause, &news)
  }

  /// Applies any event.
  @inline(never) private func applyEvent(
    _ event: EngineEvent, by item: Item, _ cause: OrderState.Cause, _ news: inout News
  ) {
    switch event {
    case .filled(let fill): applyFill(fill, event, cause, &news)
    case .instrumentDefined(let dot, _):
      guard case .command(.instrument(let instrument)) = item.pointee.entry.payload else { return }
      define(dot, instrument.symbol, isFunded: instrument.funding != nil)
      news.changesListings = true
    case .done: conclude(item.pointee, rejection: nil, &news)
    case .rejected(let entry, let reason, let other) where orders.slot(of: entry) == nil:
      // A replacement's first entry is rejected with the entry of its new order.
      if entry == cause.entry || item.pointee.order != nil && entry.origin == cause.entry.origin {
        conclude(item.pointee, rejection: (reason, other), &news)
      }
    case .amended(let order, _, _, _, _):
      guard let slot = orders.slot(of: order) else { return }
      if item.pointee.packed.otherPlace != nil, let amend = item.pointee.renaming {
        let former = orders.records[slot].state.order.clientOrderID
        if orders.placedIDs[slot] == nil { orders.placedIDs[slot] = former }
        orders.records[slot].state.order.clientOrderID = amend.newClientOrderID
      }
      applyOrderEvent(event, of: slot, cause, &news)
    case .accepted, .waiting, .triggered, .rested, .refreshed, .cancelled, .expired, .reduced, .rejected, .sized,
      .tracking, .held, .released, .adjusted:
      applyOrderEvent(event, of: event.subjects.first.flatMap { orders.slot(of: $0) }, cause, &news)
    }
  }

  /// Notes the outcome of an entry that is no order, or of the replacement that an order completes.
  private func conclude(
    _ item: borrowing AppliedRun.Item, rejection: (reason: RejectCause, order: Dot)?, _ news: inout News
  ) {
    guard case .command(let command) = item.entry.payload else { return }
    if case .transfer(let transfer) = command {
      let reason = rejection?.reason
      if transfer.id.isNone || reason == .repeated || reason == .duplicateID || reason == .tooManyTransfers { return }
      news.transfers.append(TransferRecord(transfer, entry: item.dot, stamp: item.entry.stamp, rejection: reason))
    } else if let rejection {
      // Only the author can have heard of this entry so far, unless orders expired with it.
      guard let index = news.changes[news.entryStart...].firstIndex(where: { $0.account == command.account }) else {
        return
      }
      news.changes[index].rejection = (rejection.reason, name(of: rejection.order))
    } else if case .change = command {
      news.changesListings = true
    } else if case .list(let entry) = command {
      if let list = ListState(entry, item.dot, position.stamp, order: { order($0)?.state.order }) { add(list) }
    }
  }

  private func applyFill(_ fill: Fill, _ event: EngineEvent, _ cause: OrderState.Cause, _ news: inout News) {
    fills += 1
    let stored = StoredFill(fill, number: fills, stamp: cause.stamp)
    if news.fills.isEmpty { news.fills.reserveCapacity(4) }
    news.fills.append(stored)
    // Only tables that have lost rows give a read model without an order that trades.
    guard let maker = orders.slot(of: fill.maker), let taker = orders.slot(of: fill.taker) else { return distrust() }
    orders.records.open(maker)
    orders.records.open(taker)
    let trade = OwnedFill(stored, maker: owner(of: maker), taker: owner(of: taker))
    record(trade, maker: Int(orders.links[maker].owner), taker: Int(orders.links[taker].owner))
    orders.records[maker].count(stored)
    if update(maker, by: event, cause, news.room) { notify(event, of: maker, cause, trade: trade, &news) }
    orders.records[taker].count(stored)
    if update(taker, by: event, cause, news.room) { notify(event, of: taker, cause, trade: trade, &news) }
  }

  /// - Returns: whether the order has changed in a way that must be reported.
  @inline(__always) private func update(
    _ slot: Int, by event: EngineEvent, _ cause: OrderState.Cause, _ room: Int
  ) -> Bool {
    orders.records.open(slot)
    guard !orders.records[slot].state.status.isTerminal else { return false }
    orders.records[slot].state.apply(event, by: cause)
    orders.touch(slot, entry: entries)
    if orders.records[slot].state.status.isTerminal { orders.retire(slot) }
    return room > 0 || !followedFills.isEmpty && orders.owners[Int(orders.links[slot].owner)].isFollowed
  }

  @inline(never) private func notify(
    _ event: EngineEvent, of slot: Int, _ cause: OrderState.Cause, trade: OwnedFill?, _ news: inout News
  ) {
    var order = orders.records[slot]
    order.state.refersTo = name(of: order.state.refersTo)
    let place = change(of: order.state.order.account, by: cause, &news)
    news.room -= 1
    news.onStep(
      Change.Step(change: place, event: event, order: order, trade: trade, listClientID: listClientID(at: slot)))
  }

  /// - Returns: the place of the account's change by the entry at hand, which is added if it is not there.
  private func change(of account: AccountID, by cause: OrderState.Cause, _ news: inout News) -> Int {
    if news.changes.count > news.entryStart {
      // Most entries concern only their author and a few makers.
      let first = (news.entryStart..<news.changes.count).prefix(Self.changesSearched)
      if let known = first.first(where: { news.changes[$0].account == account }) { return known }
      if first.count == Self.changesSearched {
        if let known = news.places[account], known >= news.entryStart { return known }
        news.places[account] = news.changes.count
      }
    }
    news.room -= 1
    if news.changes.isEmpty { news.changes.reserveCapacity(Self.changesSearched) }
    news.changes.append(Change(account: account, entry: name(of: cause.entry), stamp: cause.stamp, number: entries))
    return news.changes.count - 1
  }

  @inline(__always) private func owner(of slot: Int) -> OwnedFill.Owner {
    OwnedFill.Owner(
      account: orders.records[slot].state.order.account, order: orders.records[slot].state.name,
      role: orders.records[slot].state.order.protection.role)
  }

  private func name(of dot: Dot) -> Dot { orders.slot(of: dot).map { orders.records[$0].state.name } ?? dot }

  // MARK: Markets

  @inline(__always) func market(_ instrument: Dot) -> Int? {
    marketIndex.slot(of: instrument)
  }

  func define(_ instrument: Dot, _ symbol: Symbol, isFunded: Bool) {
    marketIndex.set(instrument.slotKey, to: markets.count)
    markets.append(MarketRecord(instrument, symbol, isFunded: isFunded))
  }

  /// Adds a trade to holdings, candles and the newest trades.
  /// - Parameters:
  ///   - maker: slot of the account, as is `taker`.
  @inline(__always) func record(_ trade: OwnedFill, maker: Int, taker: Int) {
    guard let market = market(trade.fill.instrument) else { return }
    if !markets[market].isFunded {
      holdings.add(trade.fill, trade.fill.takerSide.opposite, owner: maker, market: market)
      holdings.add(trade.fill, trade.fill.takerSide, owner: taker, market: market)
    }
    markets[market].add(trade)
    fillsKept += 1
    while markets[market].recent.kept.count > bounds.fillsOfInstrument,
      fillsKept > bounds.fillsNow || markets[market].recent.kept[0].value.fill.number <= bounds.stored.fills
    {
      markets[market].recent.forgetOldest()
      fillsKept -= 1
    }
    record(trade, of: maker)
    if taker != maker { record(trade, of: taker) }
  }

  @inline(__always) private func record(_ trade: OwnedFill, of owner: Int) {
    orders.owners[owner].lastFill = TradeMark(trade.fill)
    guard orders.owners[owner].isFollowed else { return }
    let account = orders.owners[owner].account
    followedFills[SelfRepairing(account), default: RecentFills()].add(trade, keeping: bounds.ofFollowedNow)
  }

  // MARK: Following

  /// From now on `apply` reports the account's changes, and memory keeps more of its closed orders and trades.
  package func follow(_ account: AccountID) {
    let owner = orders.makeOwner(account)
    guard !orders.owners[owner].isFollowed else { return }
    orders.owners[owner].isFollowed = true
    followedFills[SelfRepairing(account)] = RecentFills(forgotten: lastFill(of: account))
  }

  package func unfollow(_ account: AccountID) {
    guard let owner = orders.owner(account) else { return }
    orders.unfollow(owner)
    followedFills[SelfRepairing(account)] = nil
  }

  /// The account has no trade after this one.
  func lastFill(of account: AccountID) -> TradeMark {
    let last = orders.owner(account).map { orders.owners[$0].lastFill } ?? TradeMark()
    guard let beginning, beginning.number > last.number else { return last }
    return beginning
  }
}

extension AppliedRun.Item {
  /// The account whose orders the entry is about; nil for a transfer, for an order of a list, and for an entry of no
  /// account.
  @inline(__always) fileprivate var trader: AccountID? {
    if packed.otherPlace == nil { return packed.isFill ? nil : packed.accountID }
    guard case .command(let command) = entry.payload else { return nil }
    if case .transfer = command { return nil }
    return command.followers == 0 ? command.account : nil
  }
}
