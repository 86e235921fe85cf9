import OrderBook
import Primitives

/// Tracks every order through its events, and accounts for all of its lots.
///
/// The tracker knows the meaning of the events and price-time priority, but does not match orders. It must not be used
/// after it has thrown.
package struct LotTracker: Sendable {
  package struct Account: Sendable {
    package let dot: Dot
    package internal(set) var order: Order
    package internal(set) var status = OrderStatus.pending
    var priceTicks: Int64
    package internal(set) var lots: OrderLots
    /// What the book shows while it rests.
    var visible: Int64 = 0
    /// Since when it rests where it rests, or waits where it waits.
    var place: Place?
    var isWaiting = false
    var isHeld = false
    var isTriggered = false
    /// Set while a trailing stop tracks; 0 before the instrument's first trade.
    var extremeTicks: Int64?
    /// The first trade that reached it while it waits; its own place if the last trade before that had.
    var reached: (place: Place, ticks: Int64)?
    /// It was triggered or released, and has not come to rest or wait since.
    var keepsRest = false
    /// An entry's budget has ended before this order could enter, or finish taking.
    package internal(set) var isQueued = false
    /// A band may have stalled it since it last took. If not, it is queued.
    var mayBeStalled = false

    var open: Int64 {
      get { Int64(lots.open) }
      set { lots.open = Int128(newValue) }
    }
  }
  /// An order's time priority: the entry, and the step within that entry.
  struct Place: Equatable, Sendable {
    var entry: Int
    var step: Int
    static func < (left: Place, right: Place) -> Bool {
      (left.entry, left.step) < (right.entry, right.step)
    }
  }
  /// The error for an event that contradicts the earlier events.
  package struct Mistake: Error {
    package var text: String
  }
  struct Entry: CustomStringConvertible {
    var command: EngineCommand?
    var dot: Dot
    var stamp: Stamp
    var description: String { "\(dot) at \(stamp): \(command.map { "\($0)" } ?? "nothing")" }
  }

  /// Every order there ever was, in the order in which they came.
  package internal(set) var accounts: [Account] = []
  /// Where in `accounts` an order is.
  private var indices: [Dot: Int] = [:]
  /// Where in `accounts` those are that are open or pending, rising.
  private(set) var openIndices: [Int] = []
  private(set) var lastTrade: [Dot: Int64] = [:]
  /// Of the instruments that have ever had any.
  private(set) var bands: [Dot: PriceBands] = [:]
  private var entries = 0
  private(set) var budget = StepBudget.unlimited
  private(set) var hasVersion6 = false
  private var hasVersion7 = false
  /// The instruments whose status is not `trading`. Looked up only.
  private(set) var halted: Set<Dot> = []
  /// The instruments whose queue may hold an order. Looked up only.
  var backlog: Set<Dot> = []
  /// The first entries of replacements that the book has not judged yet.
  var firstEntries: [FirstEntry] = []
  var progress = Progress()

  package init() {}

  /// Every order that is open, in the order in which they came.
  var open: [Account] { openIndices.map { accounts[$0] }.filter { $0.status != .pending } }

  package subscript(dot: Dot) -> Account? { indices[dot].map { accounts[$0] } }

  /// Of all orders.
  var total: OrderLots { accounts.reduce(into: OrderLots(placed: 0)) { $0 += $1.lots } }

  /// Takes the next entry, in the order of keys, with what it is said to have done.
  /// - Parameter judge: sees each event with the state before it.
  /// - Throws: what is wrong with the events of an entry, or with where they leave the orders.
  package mutating func follow(
    _ command: EngineCommand?, at dot: Dot, stamp: Stamp, _ events: [EngineEvent],
    judge: (LotTracker, EngineEvent) throws(Mistake) -> Void = { _, _ in }
  ) throws(Mistake) {
    let entry = Entry(command: command, dot: dot, stamp: stamp)
    entries += 1
    progress = Progress(unseenStepsMax: stalled.count)
    if case .adoptRules(let rules) = command, budget == .unlimited { budget = rules.budget ?? budget }
    if case .adoptRules(let rules) = command, rules.includesVersion6 { hasVersion6 = true }
    if case .adoptRules(let rules) = command, rules.version >= 7 { hasVersion7 = true }
    if case .order(let order) = command {
      try expect(indices[dot] == nil, "\(entry) comes again")
      indices[dot] = accounts.count
      openIndices.append(accounts.count)
      let lots = OrderLots(placed: Int128(order.quantityLots))
      accounts.append(Account(dot: dot, order: order, priceTicks: order.priceTicks, lots: lots))
    }
    try checkExpiries(events, entry)
    markStalled()
    for (step, event) in events.enumerated() {
      try judge(self, event)
      try countSteps(of: event)
      try follow(event, entry, Place(entry: entries, step: step))
      markStalled()
    }
    try checkReplacements(events, entry)
    if hasVersion7, case .order(let order) = command, order.type == .market {
      for case .cancelled(dot, let cause, _) in events {
        try expect(cause != .insufficientFunds, "\(entry) was accepted, and then ran out of funds")
      }
    }
    markQueued()
    noteBacklog(after: entry)
    if hasVersion6 { try checkUnblocked(after: entry) } else { try checkWoken() }
    for index in openIndices {
      try Self.checkAtRest(accounts[index], entry)
      try checkList(of: accounts[index])
    }
  }

  private mutating func apply(_ change: InstrumentChange) {
    if let status = change.tradingStatus {
      if status == .trading { halted.remove(change.instrument) } else { halted.insert(change.instrument) }
    }
    var terms = TradingTerms()
    terms.bands = bands[change.instrument] ?? terms.bands
    let changed = change.terms.applied(to: terms).bands
    if changed != terms.bands { bands[change.instrument] = changed }
  }

  /// Changes one order's account; it must balance afterwards, and its status may only go forward.
  mutating func change(
    _ dot: Dot, _ event: EngineEvent, _ body: (inout Account) -> Void
  ) throws(Mistake) {
    var order = try account(dot, event)
    let before = order.status
    body(&order)
    try expect(order.lots.isBalanced, "\(event) leaves \(order)")
    try expect(order.status.rawValue >= before.rawValue, "\(event), but it was \(before)")
    guard let index = indices[dot] else { return }
    accounts[index] = order
    if order.status.isTerminal { openIndices.removeAll { $0 == index } }
  }

  func account(_ dot: Dot, _ event: EngineEvent) throws(Mistake) -> Account {
    guard let order = self[dot] else { throw Mistake(text: "\(event), but there is no such order") }
    try expect(!order.status.isTerminal, "\(event), but it is not open: \(order.status)")
    return order
  }

  private mutating func follow(_ event: EngineEvent, _ entry: Entry, _ place: Place) throws(Mistake) {
    switch event {
    case .sized(let dot, let lots):
      let order = try account(dot, event)
      let namesValue = order.order.quoteValue != 0 && order.lots.placed == 0
      try expect(dot == entry.dot && order.status == .pending && namesValue, "\(event) at \(entry)")
      try change(dot, event) {
        $0.order.quantityLots = lots
        $0.lots.placed = Int128(lots)
        $0.open = lots
      }
    case .accepted(let dot):
      let order = try account(dot, event)
      try expect(order.placingEntry == entry.dot && order.status == .pending, "\(event) at \(entry)")
      try change(dot, event) {
        $0.status = .open
        $0.open = $0.order.quantityLots
      }
    case .waiting(let dot, let lots): try wait(dot, lots, event, place)
    case .triggered(let dot): try trigger(dot, event)
    case .tracking(let dot): try track(dot, event)
    case .held(let dot): try hold(dot, event, place)
    case .released(let dot): try release(dot, event)
    case .adjusted(let dot, let ticks, let lots, let reduced):
      try adjust(dot, event, ticks: ticks, lots: lots, reduced: reduced)
    case .rested(let dot, let lots):
      let order = try account(dot, event)
      try expect(order.open == lots && order.place == nil && order.mayRest, "\(event): \(order)")
      try change(dot, event) {
        ($0.place, $0.keepsRest) = (place, false)
        $0.visible = $0.order.displayLots == 0 ? lots : min(lots, $0.order.displayLots)
      }
    case .refreshed(let dot, let lots):
      let order = try account(dot, event)
      try expect(order.visible == 0 && lots == min(order.order.displayLots, order.open), "\(event): \(order)")
      try change(dot, event) {
        $0.place = place
        $0.visible = lots
      }
    case .filled(let fill): try follow(fill, event, place)
    case .cancelled(let dot, _, let lots):
      let order = try account(dot, event)
      try expect(order.open == lots, "\(event): \(order)")
      try change(dot, event) {
        $0.status = .cancelled
        $0.lots.cancelled += $0.lots.open
        $0.open = 0
      }
    case .expired(let dot, let lots):
      let order = try account(dot, event)
      try expect(order.open == lots && order.order.isDue(at: entry.stamp), "\(event): \(order)")
      try change(dot, event) {
        $0.status = .expired
        $0.lots.expired += $0.lots.open
        $0.open = 0
      }
    case .reduced(let dot, let lots, let left):
      let order = try account(dot, event)
      try expect(lots > 0 && order.open - lots == left, "\(event): \(order)")
      try change(dot, event) {
        $0.lots.reduced += Int128(lots)
        $0.open = left
        if $0.place != nil { $0.visible = max(0, $0.visible - lots) }
      }
    case .amended(let dot, let by, let price, let lots, let reduced):
      let order = try account(dot, event)
      try expect(by == entry.dot && order.open - lots == reduced, "\(event): \(order)")
      try expect(order.isDue ? price == order.priceTicks && reduced >= 0 : order.place != nil, "\(event): \(order)")
      try amend(dot, event, entry, price, lots)
    // `checkReplacements` judges these two.
    case .rejected(let by, _, _) where isFirstEntry(by): break
    case .done(let by) where isFirstEntry(by): break
    case .rejected(let by, _, let order):
      if self[by]?.order.protection.role != nil { return try reject(by, event) }
      // A cancel, an amend or the copy of a void order may name its own dot.
      var isTarget = false
      if case .order(let copy) = entry.command { isTarget = copy.firstDot == order }
      if case .cancel(let cancel) = entry.command { isTarget = cancel.target == .dot(order) }
      if case .amend(let amend) = entry.command { isTarget = amend.target == .dot(order) }
      try expect(by == entry.dot && (order.isNone || order != entry.dot || isTarget), "\(event) at \(entry)")
      if case .order = entry.command { try reject(by, event) }
    case .instrumentDefined(let by, _), .done(let by):
      try expect(by == entry.dot, "\(event) at \(entry)")
      if case .change(let change) = entry.command { apply(change) }
    }
  }

  private mutating func reject(_ dot: Dot, _ event: EngineEvent) throws(Mistake) {
    let order = try account(dot, event)
    try expect(order.status == .pending, "\(event), but it is \(order.status)")
    try change(dot, event) {
      $0.status = .rejected
      $0.lots.rejected = $0.lots.placed
    }
  }

  private mutating func amend(
    _ dot: Dot, _ event: EngineEvent, _ entry: Entry, _ price: Int64, _ lots: Int64
  ) throws(Mistake) {
    guard case .amend(let amend) = entry.command else { throw Mistake(text: "\(event) at \(entry)") }
    let hasBudgets = budget != .unlimited
    progress.amended = dot
    try change(dot, event) {
      let keepsPlace = price == $0.priceTicks && lots <= $0.open && !amend.forfeitsPriority
      if lots <= $0.open {
        $0.lots.reduced += Int128($0.open - lots)
      } else {
        $0.lots.placed += Int128(lots - $0.open)
      }
      $0.priceTicks = price
      $0.open = lots
      $0.visible = min($0.visible, lots)
      if !keepsPlace {
        ($0.place, $0.isWaiting, $0.visible) = (nil, false, 0)
        $0.keepsRest = hasBudgets && $0.isTriggered
      }
    }
  }

  /// Expiries come before anything else, by date and dot.
  private func checkExpiries(_ events: [EngineEvent], _ entry: Entry) throws(Mistake) {
    var last: (expiry: Stamp, dot: Dot)?
    var isOver = false
    let isVoid =
      self[entry.dot].map { $0.order.voidAge != 0 } == true || replacement(at: entry)?.firstDot.isNone == false
    for event in events {
      // A void order that comes again after its date expires once it is accepted.
      guard case .expired(let dot, _) = event, dot != entry.dot || !isVoid else {
        isOver = true
        continue
      }
      let expiry = try account(dot, event).order.expiry
      try expect(!isOver, "\(event) after something else")
      if let last { try expect((last.expiry, last.dot) < (expiry, dot), "\(event) after \(last.dot)") }
      last = (expiry, dot)
    }
  }

  // MARK: Trades

  private mutating func follow(_ fill: Fill, _ event: EngineEvent, _ now: Place) throws(Mistake) {
    let maker = try account(fill.maker, event)
    let taker = try account(fill.taker, event)
    guard let place = maker.place, !maker.isWaiting, taker.place == nil else {
      throw Mistake(text: "\(event) between \(maker) and \(taker)")
    }
    try expect(
      fill.quantityLots > 0 && maker.open - fill.quantityLots == fill.makerOpenLots
        && taker.open - fill.quantityLots == fill.takerOpenLots,
      "\(event) between \(maker) and \(taker)")
    try expect(
      fill.takerSide == taker.order.side && maker.order.side != taker.order.side && taker.allows(fill.priceTicks)
        && fill.instrument == maker.order.instrument && fill.instrument == taker.order.instrument
        && fill.priceTicks == maker.priceTicks, "\(event) between \(maker) and \(taker)")
    try expect(
      taker.order.selfTradePrevention == .none || maker.order.account != taker.order.account,
      "\(event) is a self-trade that was to be prevented")
    for index in openIndices where accounts[index].competes(with: maker) && accounts[index].dot != fill.maker {
      let other = accounts[index]
      guard let otherPlace = other.place else { continue }
      let isBefore = other.priceTicks == maker.priceTicks ? otherPlace < place : other.isBetter(than: maker)
      try expect(!isBefore, "\(event), but \(other.dot) comes first")
    }
    if progress.sweep?.taker != fill.taker { progress.sweep = (fill.taker, lastTrade[fill.instrument]) }
    lastTrade[fill.instrument] = fill.priceTicks
    if !hasVersion6 { wakeStalled(in: fill.instrument) }
    for order in [maker, taker] { try checkOtherLeg(of: order, event) }
    showToStops(fill, now)
    for (dot, left) in [(fill.maker, fill.makerOpenLots), (fill.taker, fill.takerOpenLots)] {
      try change(dot, event) {
        $0.lots.filled += Int128(fill.quantityLots)
        $0.open = left
        $0.status = left == 0 ? .filled : .partiallyFilled
        if $0.place != nil { $0.visible = max(0, $0.visible - fill.quantityLots) }
      }
    }
  }

  // MARK: Between entries

  /// An open order rests, waits or is queued, has something open, and nothing has happened that should have moved it.
  private static func checkAtRest(_ order: Account, _ entry: Entry) throws(Mistake) {
    let (dot, stamp) = (order.dot, entry.stamp)
    // An order of a list awaits its list entry.
    if order.status == .pending, order.order.protection.role != nil,
      entry.dot.origin != dot.origin || entry.dot.sequence < order.placingEntry.sequence
    {
      return
    }
    try expect(order.status != .pending, "\(dot) was neither accepted nor rejected")
    try expect((order.place != nil || order.isDelayed) && order.open > 0, "\(dot) hangs in the air: \(order)")
    try expect(!order.order.isDue(at: stamp), "\(dot) should have expired")
    if order.isDelayed { return }
    if order.isWaiting {
      try expect(order.reached == nil, "\(dot) should have been triggered")
    } else {
      try expect(order.visible > 0 && order.visible <= order.open, "\(dot) shows nothing: \(order)")
    }
  }

  /// Compares with all orders that a book holds open, in any order.
  func difference(from held: [RestingOrder]) -> String? {
    for found in held {
      guard let order = self[found.dot], !order.status.isTerminal else { return "\(found), but it is not open" }
      if Int128(found.openLots) != order.lots.open || Int128(found.filledLots) != order.lots.filled
        || found.isWaiting != order.isWaiting || found.priceTicks != order.priceTicks
        || !order.isWaiting && found.visibleLots != order.visible || found.isHeld != order.isHeld
        || (found.isTracking ? found.extremeTicks : nil) != order.extremeTicks || found.isQueued != order.isDelayed
      {
        return "\(found), but should be \(order)"
      }
    }
    let dots = Set(held.map(\.dot))
    if dots.count < held.count { return "one of \(held.count) open orders is there twice" }
    return open.first { !dots.contains($0.dot) }.map { "\($0.dot) is gone" }
  }
}

func expect(_ holds: Bool, _ text: @autoclosure () -> String) throws(LotTracker.Mistake) {
  if !holds { throw LotTracker.Mistake(text: text()) }
}

extension LotTracker.Account {
  /// The entry that accepts it.
  fileprivate var placingEntry: Dot { order.protection.role?.list(of: dot) ?? dot }

  var isDelayed: Bool { isQueued || mayBeStalled }

  fileprivate var mayRest: Bool {
    priceTicks != 0 && (order.timeInForce == .goodTillCancel || order.timeInForce == .goodTillDate)
  }

  func allows(_ price: Int64) -> Bool {
    if priceTicks == 0 { return true }
    return order.side == .buy ? price <= priceTicks : price >= priceTicks
  }

  fileprivate func competes(with other: LotTracker.Account) -> Bool {
    !isWaiting && order.instrument == other.order.instrument && order.side == other.order.side
  }

  fileprivate func isBetter(than other: LotTracker.Account) -> Bool {
    order.side == .buy ? priceTicks > other.priceTicks : priceTicks < other.priceTicks
  }
}

extension Order {
  fileprivate func isDue(at stamp: Stamp) -> Bool { timeInForce == .goodTillDate && expiry <= stamp }
}
