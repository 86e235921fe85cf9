/// An account's open orders and traded totals, derived from final events.
///
/// It holds every order that the account has in the books. `AccountSession.openOrdersMax` limits only the orders that
/// are placed through this gateway.
struct AccountBook: Sendable {
  /// How many trades may queue while the totals of earlier trades are fetched. Beyond this the fetch fails.
  private static let tradesWaitingMax = 100_000

  /// The account's position in one instrument.
  struct Position: Sendable {
    var traded: AccountHolding
    /// Open quantity of sell orders.
    var lockedLots: UInt128 = 0
    /// Open quantity × price of buy orders, in ticks × lots.
    var lockedValue: UInt128 = 0
  }

  private enum Counting {
    /// Nobody has asked for balances.
    case off
    /// The totals of earlier trades have been requested; these trades have arrived since.
    case waits([(instrument: Dot, trade: AccountTrade)])
    /// The totals include the trades up to this number, whose events may still come.
    case on(after: UInt64)
  }

  private(set) var orders = OpenOrders()
  private(set) var positions: [Dot: Position] = [:]
  private var counting = Counting.off
  var lists = OpenLists()

  init(_ orders: [AccountOrder] = []) { add(orders[...]) }

  /// Adds orders that were open before the first event.
  mutating func add(_ open: ArraySlice<AccountOrder>) {
    lists.add(open)
    for order in open { record(order) }
  }

  /// - Returns: nil if no open order has that name.
  subscript(_ reference: OrderReference) -> AccountOrder? {
    switch reference {
    case .dot(let dot): orders[dot]
    case .client(let id): orders.dot(of: id).flatMap { orders[$0] }
    }
  }

  /// Whether an open order or list has this client id.
  func has(_ id: ClientOrderID) -> Bool { orders.dot(of: id) != nil || lists[.client(id)] != nil }

  // MARK: Events

  /// The current names of the orders that these events will rename.
  func names(replacedBy events: [AccountEvent]) -> [Dot: String] {
    var names: [Dot: String] = [:]
    for index in events.indices where events[index].kind == .amended {
      guard let old = orders[events[index].order.dot], old.name != events[index].order.name else { continue }
      names[old.dot] = old.name
    }
    return names
  }

  /// - Parameter events: those of one entry.
  /// - Returns: the lists that they start or end, as they are at that moment.
  @discardableResult mutating func apply(_ events: [AccountEvent]) -> [ListDetail] {
    var changed: [ListDetail] = []
    for index in events.indices {
      // Only an order's last state counts, so one that ends on arrival is never stored.
      let isOutdated = index + 1 < events.count && events[index + 1].order.dot == events[index].order.dot
      if !isOutdated { record(events[index].order) }
      if let trade = events[index].trade { record(trade, in: events[index].order.instrument) }
      if !events[index].order.detail.protection.isNone, let list = lists.apply(events[index]) { changed.append(list) }
    }
    return changed
  }

  private mutating func record(_ trade: AccountTrade, in instrument: Dot) {
    switch counting {
    case .off: break
    case .waits(var trades):
      counting = .off
      trades.append((instrument, trade))
      if trades.count <= Self.tradesWaitingMax { counting = .waits(trades) }
    case .on(let last): if trade.number > last { count(trade, instrument) }
    }
  }

  /// Records an order's new state.
  private mutating func record(_ order: AccountOrder) {
    let isOpen = !order.detail.status.isTerminal
    let before = orders.update(order)
    guard isOpen || before != nil else { return }
    // The two legs of an OCO lock the larger of their needs.
    let other = order.otherLeg.flatMap { orders[$0]?.locked } ?? (0, 0)
    let (lots, value) = larger(isOpen ? order.locked : (0, 0), other)
    let (lotsBefore, valueBefore) = larger(before?.locked ?? (0, 0), other)
    guard lots != lotsBefore || value != valueBefore else { return }
    positions[order.instrument, default: .none].lock((lots, value), for: (lotsBefore, valueBefore))
  }

  mutating func hold(_ more: Hold, of instrument: Dot) {
    positions[instrument, default: .none].lock(more, for: (0, 0))
  }

  /// Ends orders whose date is final.
  ///
  /// The book drops them with its next entry, which may be long after. `AccountEvent.expired` comes only then, and must
  /// be ignored.
  mutating func expire(_ due: some Sequence<Dot>) -> [AccountEvent] {
    due.compactMap { dot in
      guard var order = orders[dot] else { return nil }
      order.detail.status = .expired
      order.detail.openLots = 0
      order.detail.isWaiting = false
      order.changed = order.detail.expiry
      record(order)
      return AccountEvent(.expired, order)
    }
  }

  // MARK: Sums of trades

  /// Whether `positions` have all trades.
  var isCounted: Bool { if case .on = counting { true } else { false } }

  /// Call this before requesting the totals: they may or may not include the trades that arrive from now on.
  mutating func beginCounting() {
    if case .off = counting { counting = .waits([]) }
  }

  /// - Parameters:
  ///   - sums: those of all trades up to the one with the number `last`.
  /// - Returns: false if too much was traded meanwhile.
  mutating func count(_ sums: [AccountHolding], through last: UInt64) -> Bool {
    guard case .waits(let trades) = counting else { return isCounted }
    for holding in sums { positions[holding.instrument, default: .none].traded = holding }
    for (instrument, trade) in trades where trade.number > last { count(trade, instrument) }
    counting = .on(after: last)
    return true
  }

  private mutating func count(_ trade: AccountTrade, _ instrument: Dot) {
    positions[instrument, default: .none].traded.add(trade.side, lots: trade.quantityLots, priceTicks: trade.priceTicks)
  }

  /// The credit in these assets, in this order, after the final trades and open orders of unfunded instruments.
  /// - Parameter credit: the account's initial balance in each asset.
  func balances(_ names: [String], _ assets: Assets, _ markets: Markets, credit: UInt64) -> [AssetBalance] {
    var balances = names.map { name in
      let decimals = assets.decimals(of: name)
      return AssetBalance(asset: name, decimals: decimals, total: SignedAmount(UInt128(credit), exponent: decimals))
    }
    let places = Dictionary(names.enumerated().map { ($1, $0) }) { first, _ in first }
    for (instrument, position) in positions {
      guard let market = markets[instrument], !market.isFunded else { continue }
      let traded = position.traded
      if let index = places[market.base] {
        let exponent = balances[index].decimals - market.quantityDecimals
        func amount(_ lots: UInt128) -> SignedAmount {
          SignedAmount(lots, times: UInt128(market.instrument.lot.mantissa), exponent: exponent)
        }
        balances[index].total += amount(traded.boughtLots) - amount(traded.soldLots)
        balances[index].locked += amount(position.lockedLots)
      }
      if let index = places[market.quote] {
        let exponent = balances[index].decimals - market.moneyDecimals
        let unit = UInt128(market.instrument.tick.mantissa) * UInt128(market.instrument.lot.mantissa)
        func amount(_ value: UInt128) -> SignedAmount { SignedAmount(value, times: unit, exponent: exponent) }
        balances[index].total += amount(traded.soldValue) - amount(traded.boughtValue)
        balances[index].locked += amount(position.lockedValue)
      }
    }
    return balances
  }
}

extension AccountBook.Position {
  static let none = AccountBook.Position(traded: AccountHolding(instrument: .none))

  fileprivate mutating func lock(_ new: Hold, for old: Hold) {
    lockedLots = lockedLots + new.lots - old.lots
    lockedValue = lockedValue + new.value - old.value
  }
}

extension AccountOrder {
  fileprivate var otherLeg: Dot? { detail.protection.role.flatMap { $0.isLeg ? $0.otherLeg(of: dot) : nil } }

  var locked: Hold {
    if detail.isHeld { return (0, 0) }
    let lots = UInt128(detail.openLots)
    if detail.side == .sell { return (lots, 0) }
    return (0, lots * UInt128(detail.priceTicks == 0 ? detail.stopPriceTicks : detail.priceTicks))
  }
}
