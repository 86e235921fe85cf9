import OrderBook
import Primitives

/// The reference implementation of the matching rules, with which the engine must agree. It uses plain arrays, and
/// favours simplicity over speed.
///
/// It was written from the rules, not from the engine. It has no undo: to roll back, keep a copy. It also never frees
/// anything, so each order costs half a kilobyte. Dictionaries are used only for lookups, and are never iterated.
package struct Oracle: Sendable {
  /// An order that waits outside the book: an untriggered stop, or a held, queued or stalled order.
  struct Waiting: Equatable, Sendable {
    var order: RestingOrder
    /// Key of the entry by which it began to wait where it waits now.
    var key: OrderKey
    /// Rises with each order that begins to wait or to track.
    var arrival: Int
    /// Set while it waits for a budget. A stalled stop has none.
    var ticket: Int64?
  }
  /// The order book of one instrument.
  struct Book: Sendable {
    var dot: Dot
    var instrument: Instrument
    var status = TradingStatus.trading
    var terms = TradingTerms()
    var lastTrade: Int64?
    /// By side. The order in which they trade: best price first, then the one that came first.
    var resting: [[RestingOrder]] = [[], []]
    /// By side, in the order in which they came here.
    var stops: [[Waiting]] = [[], []]
    var rota = Rota()
  }
  /// An alias of an order: its client order id, or an order id other than its own.
  struct Name: Hashable {
    var account: AccountID
    var name: OrderReference
  }
  /// The content that an alias refers to: an order, or the orders of a list. It omits the fields in which resubmitted
  /// copies differ.
  struct Content: Equatable, Sendable {
    /// Nil for one order.
    var kind: ListKind?
    var orders: [Order]
    /// Set for an id that an amend gave: its changes, without target and id. `orders` then has only its account.
    var amend: Amend?

    var account: AccountID { orders[0].account }

    static func order(_ order: Order) -> Content { list(nil, [order]) }

    static func list(_ kind: ListKind?, _ orders: [Order]) -> Content {
      var content = Content(kind: kind, orders: orders)
      for index in orders.indices {
        (content.orders[index].clientTimeMilliseconds, content.orders[index].clientOrderID) = (0, .none)
        (content.orders[index].firstDot, content.orders[index].voidAge) = (.none, 0)
      }
      return content
    }
  }
  /// An alias that an order or a list has claimed.
  struct Taken: Sendable {
    var dot: Dot
    var name: OrderReference
    var content: Content
    var second: UInt64
    /// Set if this is no order's name but a cancel-all; `content` then has only its account.
    var cancelAll: CancelAll?
    /// Likewise for a signed request.
    var request: Request?
    /// Its number among the own names.
    var number: UInt64 = 0
  }
  /// A tombstone: a cancel that arrived before its order.
  struct Stone: Sendable {
    var account: AccountID
    var target: OrderReference
    var second: UInt64
    var number: UInt64
  }

  /// How many client order ids are remembered for the window.
  var idsMax: Int
  /// When an entry set that last, and how many of `taken` had no room then.
  var idsSet: (second: UInt64, forgotten: Int)?
  var books: [Book] = []
  /// In the order in which they were taken.
  var taken: [Taken] = []
  /// Where in `taken` a name was taken last.
  var lastTaken: [Name: Int] = [:]
  /// Where in `taken` the names of each order are.
  var takenByOrder: [Dot: [Int]] = [:]
  var stones: [Stone] = []
  var ownLimits = OwnListLimits()
  /// Places in `taken`. These lists have the oldest first.
  var ownNames: [Int] = []
  /// The clock when expired ones last left.
  var ownNamesSecond: UInt64 = 0
  var ownStones: [Stone] = []
  var losses: [Loss] = []
  var lostBeforeSecond: UInt64 = 0
  /// In the order in which they were first named.
  var vaults: [Vault] = []
  /// The first transfer of every id, in the order of entries.
  var transfers: [TransferRecord] = []
  var forgottenTransfers = 0
  /// 0 means for ever.
  var retentionSeconds: UInt64 = 0
  /// The steps of the clock by more than a day, in seconds.
  var longSteps: [(from: UInt64, to: UInt64)] = []
  /// Where in `transfers` an id was last.
  var transferNumbers: [TransferName: Int] = [:]
  /// Earliest first.
  var deadlines: [Deadline] = []
  /// When rules 4 were adopted, and how many of `transfers` there were then.
  var adoption: (stamp: Stamp, transfers: Int)?
  /// When rules 5 were adopted, and with what.
  var budgets: (stamp: Stamp, budget: StepBudget)?
  /// When protocol version 6 was adopted.
  var version6: Stamp?
  /// When protocol version 7 was adopted.
  var version7: Stamp?
  /// When protocol version 8 was adopted.
  var version8: Stamp?
  var incidents: [IncidentRecord] = []
  var current = CurrentEntry()
  /// Set in a copy whose instrument has lost its funding for a trial: the minimum order value still applies there.
  var minimumOfTrial: Amount?
  var ownTerms: [(account: AccountID, terms: AccountTerms)] = []
  var applied: [OriginIndex: UInt64] = [:]
  var second: UInt64 = 0
  /// In the order of their entries.
  var pending: [Pending] = []
  var arrivals = 0
  /// What amends and decrements have taken off working and held orders under rules 5.
  var reducedLots: [Dot: Int64] = [:]
  /// The orders that were interrupted, stalled, or entered again by an amend.
  var entered: Set<Dot> = []
  /// First in, first out; each with its depth in the cascade.
  var steps: [(step: Step, depth: Int)] = []
  /// Of the last entry.
  var events: [EngineEvent] = []
  /// What became of every order there ever was; no rule reads it.
  var lots: [Dot: OrderLots] = [:]
  /// What has happened so far; no rule reads it.
  var tally = Tally()

  package init(idsMax: Int = Limits.clientOrderIDsMax) { self.idsMax = idsMax }

  /// - Parameter command: nil for an entry that the book ignores.
  /// - Returns: what happened, in order.
  package mutating func apply(_ command: EngineCommand?, at dot: Dot, stamp: Stamp) -> [EngineEvent] {
    events = []
    expire(at: stamp)
    fireDeadlines(at: stamp)
    applied[dot.origin] = dot.sequence
    if let command {
      advanceClock(to: stamp.second)
      if !command.isOfIncident { forgetOldTransfers() }
    }
    forgetOld()
    rejectStrays(before: command, dot, stamp)
    let entombers = removeStones { $0.target == .dot(dot) }.map(\.account)
    let key = OrderKey(stamp: stamp, origin: dot.origin)
    current = CurrentEntry(key: key)
    serveQueues(before: command, dot)
    let isCopy = rejectsCopy(command, dot)
    switch isCopy ? nil : command {
    case nil, .tick: break
    case .instrument(let instrument): define(instrument, dot)
    case .order(let order) where order.protection.role != nil:
      collect(order, dot, stamp, isCancelled: entombers.contains(order.account))
    case .order(let order): placeOrReplace(order, dot, isEntombed: entombers.contains(order.account))
    case .replace(let replacement): pending.append(Pending(command: .replace(replacement), dot: dot, stamp: stamp))
    case .cancel(let cancel): apply(cancel, dot)
    case .amend(let amend): apply(amend, dot, key)
    case .cancelAll(let all): apply(all, dot, stamp)
    case .transfer(let transfer): apply(transfer, dot, stamp)
    case .change(let change): apply(change, dot)
    case .rememberTransfers(let seconds): rememberTransfers(seconds: seconds, dot)
    case .rememberIDs(let count): rememberIDs(atMost: count, dot)
    case .lockPayouts(let incident):
      note(IncidentRecord(stamp: stamp, incident: incident, isReconciliation: false), dot)
    case .reconcile(let incident): note(IncidentRecord(stamp: stamp, incident: incident, isReconciliation: true), dot)
    case .adoptRules(let rules):
      adoptRules(stamp)
      if let budget = rules.budget, budgets == nil {
        budgets = (stamp, budget)
        numberLists()
      }
      if rules.includesVersion6, version6 == nil { adoptVersion6(stamp) }
      if rules.version >= 7, version7 == nil { version7 = stamp }
      if rules.version >= 8, version8 == nil { version8 = stamp }
      events.append(.done(entry: dot))
    case .account(let change): apply(change, dot, stamp)
    case .cancelAfter(let after): apply(after, dot, stamp)
    case .list(let list): apply(list, dot, key, isEntombed: entombers.contains(list.account))
    }
    if !isCopy { rememberRequest(command, dot) }
    takeSteps(key)
    if let command { wakeUnblocked(after: command) }
    bookLots(of: command, dot)
    return events
  }

  mutating func reject(_ entry: Dot, _ reason: RejectCause, _ order: Dot = .none) {
    events.append(.rejected(entry: entry, reason: reason, order: order))
  }

  // MARK: Client order ids

  /// The order that an id stands for, if it is remembered.
  func taken(_ account: AccountID, _ id: ClientOrderID) -> Taken? { taken(account, .client(id)) }

  /// The order that has a name, its own dot apart, if that is remembered.
  func taken(_ account: AccountID, _ name: OrderReference) -> Taken? {
    guard let index = lastTaken[Name(account: account, name: name)] else { return nil }
    let found = taken[index]
    if isRecent(index) || liveOwnNames.contains(index) { return found }
    // Of the ids that amends gave, an open order keeps only the newest.
    if let open = order(found.dot), found.content.amend == nil || name == .client(open.clientOrderID) { return found }
    // A list keeps its client id while one of its orders is open.
    return found.content.kind != nil && members(of: found.dot).contains { name == .client($0.listClientID) }
      ? found : nil
  }

  func isApplied(_ dot: Dot) -> Bool { dot.sequence <= applied[dot.origin, default: 0] }

  func isRecent(_ index: Int) -> Bool {
    taken[index].second + 600 >= second && taken.count - index <= idsMax && index >= idsSet?.forgotten ?? 0
  }

  /// - Returns: why the order cannot have its names, and which order has one of them.
  mutating func rememberNames(_ order: Order, _ dot: Dot, _ stamp: Stamp) -> (reason: RejectCause, first: Dot)? {
    let content = Content.order(order)
    // The first dot of an order with an age counts before its id, which another order may have taken since.
    let isKnown = order.voidAge != 0 && isKnown(order)
    let names = isKnown ? [.dot(order.firstDot)] : Self.names(order)
    if let first = names.compactMap({ taken(order.account, $0) }).first {
      if names.contains(.client(order.clientOrderID)), let same = taken(order.account, order.clientOrderID),
        same.content != content
      {
        return (.duplicateID, same.dot)
      }
      alias(dot, firstDot: order.firstDot, of: first)
      return (.repeated, first.dot)
    }
    if !order.firstDot.isNone, isApplied(order.firstDot) { return (.repeated, order.firstDot) }
    if Self.isOver(order, stamp) { return (.invalidExpiry, .none) }
    if !order.clientOrderID.isNone, let reason = Self.untimely(order.clientTimeMilliseconds, stamp) {
      if takesIDs(despite: reason, .earlyOrder) { take(.client(order.clientOrderID), dot, content) }
      return (reason, .none)
    }
    for name in names { take(name, dot, content) }
    return nil
  }

  static func untimely(_ clientTimeMilliseconds: UInt64, _ stamp: Stamp) -> RejectCause? {
    if clientTimeMilliseconds > stamp.milliseconds + 500 { return .clientTimeAhead }
    return clientTimeMilliseconds + 599_500 < stamp.milliseconds ? .stale : nil
  }

  /// A repeat's dot becomes a name of the first one. So does its first dot, unless that entry is here.
  mutating func alias(_ dot: Dot, firstDot: Dot, of first: Taken) {
    for name in isApplied(firstDot) ? [dot] : [firstDot, dot] where taken(first.content.account, .dot(name)) == nil {
      take(.dot(name), first.dot, first.content)
    }
  }

  /// The names that an order brings, its own dot apart.
  static func names(_ order: Order) -> [OrderReference] {
    (order.clientOrderID.isNone ? [] : [.client(order.clientOrderID)])
      + (order.firstDot.isNone ? [] : [.dot(order.firstDot)])
  }

  /// The order `dot` has this name from now on; an open one at most sixteen.
  mutating func take(_ name: OrderReference, _ dot: Dot, _ content: Content) {
    if names(of: dot).count >= 16 && isOpen(dot) { return }
    lastTaken[Name(account: content.account, name: name)] = taken.count
    append(Taken(dot: dot, name: name, content: content, second: second))
  }

  /// Every name that an order has taken, oldest first, except those that amends gave.
  func names(of dot: Dot) -> [Taken] { allNames(of: dot).filter { $0.content.amend == nil } }

  func allNames(of dot: Dot) -> [Taken] { takenByOrder[dot, default: []].map { taken[$0] } }

  // MARK: Tombstones

  /// - Returns: true if a cancel waited for a name that the order brings, its own dot apart; it waits no longer.
  mutating func liftStones(of order: Order) -> Bool {
    let names = Self.names(order)
    return !removeStones { $0.account == order.account && names.contains($0.target) }.isEmpty
  }

  mutating func layStone(_ cancel: Cancel) {
    if (ownStones + stones).contains(where: { $0.account == cancel.account && $0.target == cancel.target }) { return }
    while stones.count >= stonesMax { dropOldestStone() }
    stones.append(
      Stone(account: cancel.account, target: cancel.target, second: second, number: (stones.last?.number ?? 0) + 1))
  }

  // MARK: Expiry

  /// Every order whose time has come leaves, before the entry that shows the time is looked at.
  private mutating func expire(at stamp: Stamp) {
    var due: [RestingOrder] = []
    for book in books {
      for side in 0...1 {
        for order in book.resting[side] where order.expiry != .zero && order.expiry <= stamp { due.append(order) }
        for stop in book.stops[side] where stop.order.expiry != .zero && stop.order.expiry <= stamp {
          due.append(stop.order)
        }
      }
    }
    for order in due.sorted(by: { $0.expiry == $1.expiry ? $0.dot < $1.dot : $0.expiry < $1.expiry }) {
      if let place = place(of: order.dot) { remove(place) }
      events.append(.expired(order: order.dot, openLots: order.openLots))
    }
  }
}

extension Oracle {
  /// Counts how often each rare case has occurred.
  struct Tally: Sendable {
    /// By the incoming order's mode.
    var selfTrades: [SelfTradePrevention: Int] = [:]
    /// Fill-or-kill orders that would have traded whole but for self-trade prevention.
    var killedBySelfTrade = 0
    /// Of them, those that would have traded whole if icebergs ahead of their own orders had hidden nothing.
    var killedByTurn = 0
    /// Stops triggered by a stop triggered by … an entry.
    var deepestCascade = 0
    /// How often one incoming order made one iceberg show more.
    var mostRefreshes = 0
    /// Market buys that ran out of money while a triggered stop of their account held some.
    var starvedByTriggered = 0
    /// Void orders that came again after their account's cancel-after had fired.
    var voidsAfterDeadline = 0
    /// Legs that were triggered and never entered, because the other leg traded or triggered first.
    var triggeredLegsEnded = 0
    /// Orders that joined a queue for lack of a budget, and those that ran out of steps and kept their rest.
    var queued = 0
    var interrupted = 0
    /// Fills and decrements that took more than an iceberg showed.
    var unsliced = 0
    var branches: [StopBranch: Int] = [:]
    var version6Branches: [Version6Branch: Int] = [:]
    var marketBuys: [MarketBuyBranch: Int] = [:]
    var requestBranches: [RequestBranch: Int] = [:]

    init() {}
  }
}

extension Side {
  var int: Int { Int(rawValue) }
}
