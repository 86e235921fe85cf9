import OrderBook
import Primitives

/// Checks that an operator's terms for an account or an instrument apply from their position in the final order.
///
/// - A frozen account has no open order, no fill and no outgoing transfer.
/// - A void order does not take effect if its account was frozen between the original and the resubmission.
/// - No new order takes an account over its cap on open orders.
/// - No fill is outside the price band, or in a book that is post-only or otherwise not trading.
///
/// The checker reads only final entries and their events. `FundsChecker` checks rebates.
struct ControlsChecker: Checker {
  let name = "controls"

  private struct Account {
    var isFrozen = false
    var unfrozenAt = Stamp.zero
    var cap: UInt64?
    var openOrders = 0
  }

  private struct Market {
    var status = TradingStatus.trading
    var terms = TradingTerms()
    var lastTradeTicks: Int64?
  }

  /// Looked up only, like the next two.
  private var accounts: [AccountID: Account] = [:]
  private var marketsByDot: [Dot: Market] = [:]
  private var ownerByOpenOrder: [Dot: AccountID] = [:]
  /// The order that takes now, and the last trade before its first. An order that continues in a later entry, or
  /// after an amend, takes a new band.
  private var taker: (order: Dot, referenceTicks: Int64?)?

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    taker = nil
    for event in item.events {
      if let text = follow(event, of: item) { return "\(item.dot): \(text)" }
    }
    return item.rejection == nil ? carryOut(item).map { "\(item.dot): \($0)" } : nil
  }

  private mutating func carryOut(_ item: FinalEntry) -> String? {
    switch item.entry.command {
    case .account(let change)?:
      var account = accounts[change.account] ?? Account()
      if account.isFrozen, change.isFrozen == false { account.unfrozenAt = item.entry.stamp }
      account.isFrozen = change.isFrozen ?? account.isFrozen
      account.cap = change.openOrdersMax.applied(to: account.cap)
      accounts[change.account] = account
      if account.isFrozen, account.openOrders > 0 { return "the frozen account \(change.account) keeps open orders" }
    case .transfer(let transfer)? where transfer.kind != .deposit && accounts[transfer.account]?.isFrozen == true:
      return "money leaves the frozen account \(transfer.account)"
    default: break
    }
    return nil
  }

  private mutating func follow(_ event: EngineEvent, of item: FinalEntry) -> String? {
    switch event {
    // A stop that triggers at once may stall or run out of steps, and then stays open without another event.
    case .rested(let dot, _), .waiting(let dot, _), .held(let dot), .triggered(let dot):
      guard ownerByOpenOrder[dot] == nil, let order = item.order(dot) else { return nil }
      return escapedFreeze(item) ?? open(dot, order)
    case .cancelled(let order, _, _), .expired(let order, _): close(order)
    case .filled(let fill):
      if fill.makerOpenLots == 0 { close(fill.maker) }
      if fill.takerOpenLots == 0 { close(fill.taker) }
      // Queued orders also trade in the entry of a rejected order.
      return (item.order(fill.taker) == nil ? nil : escapedFreeze(item)) ?? trade(fill)
    case .amended: taker = nil
    case .done:
      // In protocol version 6, the stops that a change wakes trade in its own entry, under the new terms.
      guard case .change(let change)? = item.entry.command else { return nil }
      var market = marketsByDot[change.instrument] ?? Market()
      market.status = change.tradingStatus ?? market.status
      market.terms = change.terms.applied(to: market.terms)
      marketsByDot[change.instrument] = market
    default: break
    }
    return nil
  }

  /// Judges an entry whose order rests, waits or trades.
  private func escapedFreeze(_ item: FinalEntry) -> String? {
    guard let order = item.placed.first?.order, let account = accounts[order.account] else { return nil }
    if account.isFrozen { return "an order of the frozen account \(order.account) takes effect" }
    guard order.voidAge != 0, order.firstStamp(at: item.entry.stamp) <= account.unfrozenAt else { return nil }
    return "the void order \(order.firstDot) has outlived a freeze of account \(order.account)"
  }

  private mutating func open(_ dot: Dot, _ order: Order) -> String? {
    ownerByOpenOrder[dot] = order.account
    accounts[order.account, default: Account()].openOrders += 1
    guard let account = accounts[order.account], let cap = account.cap, account.openOrders > cap else { return nil }
    return "account \(order.account) has \(account.openOrders) open orders, and a cap of \(cap)"
  }

  private mutating func close(_ order: Dot) {
    if let owner = ownerByOpenOrder.removeValue(forKey: order) { accounts[owner]?.openOrders -= 1 }
  }

  private mutating func trade(_ fill: Fill) -> String? {
    let market = marketsByDot[fill.instrument] ?? Market()
    marketsByDot[fill.instrument, default: market].lastTradeTicks = fill.priceTicks
    guard market.status == .trading else { return "\(fill) is in a book that is \(market.status)" }
    if taker?.order != fill.taker { taker = (fill.taker, market.lastTradeTicks) }
    guard let reference = taker?.referenceTicks else { return nil }
    for bound in PriceBound.allCases where bound.isOfFills && bound.side == fill.takerSide {
      guard let factor = market.terms.bands[bound] else { continue }
      let excess = Int128(fill.priceTicks) * 1_000_000 - Int128(reference) * Int128(factor.millionths)
      guard bound.isUpper ? excess > 0 : excess < 0 else { continue }
      return "a fill at \(fill.priceTicks) is outside the band: \(bound.word) is \(factor) of \(reference)"
    }
    return nil
  }
}
