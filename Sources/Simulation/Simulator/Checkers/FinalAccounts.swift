import OrderBook
import Primitives

/// An independent model of all balances, computed only from final entries and their events. Amounts are signed, in
/// units of 10^-18.
///
/// The model shares no arithmetic with the engine or the oracle. It tracks what each account owns, and what the
/// account's open orders need locked. The free balance is the difference. A held order needs nothing, and the two legs
/// of an OCO list together need the larger of their two amounts.
struct FinalAccounts {
  private struct Key: Hashable {
    var account: AccountID
    var asset: Asset
  }

  private struct Holding {
    let key: Key
    var owned: Int128 = 0
    var needed: Int128 = 0
  }

  private struct Terms {
    var funding: Funding
    var lotUnits: Int128
    /// The value of one tick times one lot.
    var valueUnits: Int128
  }

  private struct OpenOrder {
    var account: AccountID
    var instrument: Dot
    var side: Side
    /// 0 without a limit: such a buy locks nothing.
    var limitTicks: Int64
    var lots: Int64 = 0
    var isHeld = false
    var otherLeg: Dot?
  }

  private var holdings: [Holding] = []
  /// Deposits less withdrawals.
  private var supplies: [(asset: Asset, units: Int128)] = []
  /// Looked up only, like the five below.
  private var holdingByKey: [Key: Int] = [:]
  private var termsByInstrument: [Dot: Terms] = [:]
  private var openOrderByDot: [Dot: OpenOrder] = [:]
  private var openCountByAccount: [AccountID: Int] = [:]
  private var makerFeeByAccount: [AccountID: FeeRate] = [:]
  private var takerFeeByAccount: [AccountID: FeeRate] = [:]
  /// The holdings that have changed since the last look for an overdraft.
  private var touched: [Int] = []

  var isEmpty: Bool { holdings.isEmpty }

  func owner(ofOpen order: Dot) -> AccountID? { openOrderByDot[order]?.account }
  func openOrders(of account: AccountID) -> Int { openCountByAccount[account] ?? 0 }

  /// How many lots the free balance of the order's account covers at a price; `.max` if they need nothing.
  func coveredLots(of order: Order, at ticks: Int64) -> Int64 {
    guard let terms = termsByInstrument[order.instrument], order.side == .sell || ticks != 0 else { return .max }
    let key = Key(account: order.account, asset: order.side == .buy ? terms.funding.quote : terms.funding.base)
    let free = holdingByKey[key].map { holdings[$0].owned - holdings[$0].needed } ?? 0
    return Int64(clamping: free / (order.side == .buy ? Int128(ticks) * terms.valueUnits : terms.lotUnits))
  }

  // MARK: Events

  /// Takes the next event of an entry.
  /// - Returns: what is wrong with it.
  mutating func follow(_ event: EngineEvent, of item: FinalEntry) -> String? {
    switch event {
    case .sized(let dot, let lots): open(dot, item, lots: lots)
    case .accepted(let dot): if openOrderByDot[dot] == nil { open(dot, item, lots: nil) }
    case .cancelled(let dot, _, _), .expired(let dot, _): set(dot, lots: 0)
    case .reduced(let dot, _, let lots): set(dot, lots: lots)
    case .amended(let dot, _, let ticks, let lots, _): set(dot, lots: lots, ticks: ticks)
    case .adjusted(let dot, let ticks, let lots, _): change(dot) { ($0.limitTicks, $0.lots) = (ticks, lots) }
    case .filled(let fill): return settle(fill) ?? overdraft()
    case .instrumentDefined, .done: carryOut(item)
    case .held(let dot): change(dot) { $0.isHeld = true }
    case .released(let dot): change(dot) { $0.isHeld = false }
    case .waiting, .triggered, .rested, .refreshed, .rejected, .tracking: break
    }
    return nil
  }

  /// Describes a free balance that is below 0. An order that ends at once may need anything until it has ended.
  mutating func overdraft() -> String? {
    defer { touched.removeAll(keepingCapacity: true) }
    guard let index = touched.first(where: { holdings[$0].owned < holdings[$0].needed }) else { return nil }
    let holding = holdings[index]
    let hint = holding.key.account == .fees ? "; the fees that it got may differ from their rates" : ""
    return "account \(holding.key.account) owns \(Self.text(holding.owned)) \(holding.key.asset), and its open orders "
      + "need \(Self.text(holding.needed))" + hint
  }

  private mutating func carryOut(_ item: FinalEntry) {
    switch item.entry.command {
    case .instrument(let instrument)?:
      guard let funding = instrument.funding else { return }
      let (tick, lot) = (instrument.tick, instrument.lot)
      termsByInstrument[item.dot] = Terms(
        funding: funding, lotUnits: Self.units(Int128(lot.mantissa), scale: Int(lot.scale)),
        valueUnits: Self.units(Int128(tick.mantissa) * Int128(lot.mantissa), scale: Int(tick.scale + lot.scale)))
    case .change(let change)?:
      if let fee = change.makerFee { termsByInstrument[change.instrument]?.funding.makerFee = fee }
      if let fee = change.takerFee { termsByInstrument[change.instrument]?.funding.takerFee = fee }
    case .account(let change)?:
      makerFeeByAccount[change.account] = change.makerFee.applied(to: makerFeeByAccount[change.account])
      takerFeeByAccount[change.account] = change.takerFee.applied(to: takerFeeByAccount[change.account])
    case .transfer(let transfer)?:
      let units = Int128(transfer.amount.units)
      switch transfer.kind {
      case .deposit: move(units, transfer.asset, from: nil, to: transfer.account)
      case .withdrawal: move(units, transfer.asset, from: transfer.account, to: nil)
      case .payment(let payee): move(units, transfer.asset, from: transfer.account, to: payee)
      }
    default: break
    }
  }

  private mutating func settle(_ fill: Fill) -> String? {
    guard let maker = openOrderByDot[fill.maker], let taker = openOrderByDot[fill.taker] else {
      return "\(fill) is of an order that is not open"
    }
    set(fill.maker, lots: fill.makerOpenLots)
    set(fill.taker, lots: fill.takerOpenLots)
    guard let terms = termsByInstrument[fill.instrument] else { return nil }
    let sides = [(maker, taker, fill.fees.maker, fill.fees.taker), (taker, maker, fill.fees.taker, fill.fees.maker)]
    for (order, other, rate, otherRate) in sides {
      let isBuy = order.side == .buy
      let steps = Int128(fill.quantityLots) * Int128(isBuy ? 1 : fill.priceTicks)
      let (asset, step) = isBuy ? (terms.funding.base, terms.lotUnits) : (terms.funding.quote, terms.valueUnits)
      let fee = (steps * step * Int128(rate.billionths) + 999_999_999) / 1_000_000_000
      move(steps * step, asset, from: other.account, to: order.account)
      move(fee, asset, from: order.account, to: .fees)
      guard otherRate.isNegative else { continue }
      let rebate = steps * step * Int128(-otherRate.signedBillionths) / 1_000_000_000
      if rebate > fee {
        return "account 0 pays a rebate of \(Self.text(rebate)) \(asset) from a fee of \(Self.text(fee))"
      }
      move(rebate, asset, from: .fees, to: other.account)
    }
    let rates = rates(maker: maker.account, taker: taker.account, terms)
    return fill.fees == rates ? nil : "\(fill) has other rates or rounding than those in force, \(rates)"
  }

  private func rates(maker: AccountID, taker: AccountID, _ terms: Terms) -> FillFees {
    let takerFee = takerFeeByAccount[taker] ?? terms.funding.takerFee
    let least = FeeRate(signedBillionths: -takerFee.signedBillionths) ?? .zero
    let makerFee = max(least, makerFeeByAccount[maker] ?? terms.funding.makerFee)
    return FillFees(maker: makerFee.exact(true), taker: takerFee.exact(true))
  }

  // MARK: Orders

  /// - Parameter lots: nil for the quantity that the order names.
  private mutating func open(_ dot: Dot, _ item: FinalEntry, lots: Int64?) {
    guard let order = item.order(dot) else { return }
    let legs = order.protection.listKind == .oto ? [] : item.listed.suffix(2).map(\.dot)
    openOrderByDot[dot] = OpenOrder(
      account: order.account, instrument: order.instrument, side: order.side, limitTicks: order.priceTicks,
      otherLeg: legs.contains(dot) ? legs.first { $0 != dot } : nil)
    openCountByAccount[order.account, default: 0] += 1
    if lots ?? order.quantityLots > 0 { set(dot, lots: lots ?? order.quantityLots) }
  }

  /// An order with no lots has ended.
  private mutating func set(_ dot: Dot, lots: Int64, ticks: Int64? = nil) {
    change(dot) {
      $0.lots = lots
      if let ticks, $0.limitTicks != 0 { $0.limitTicks = ticks }
    }
  }

  private mutating func change(_ dot: Dot, _ body: (inout OpenOrder) -> Void) {
    guard let before = openOrderByDot[dot] else { return }
    var order = before
    body(&order)
    openOrderByDot[dot] = order.lots == 0 ? nil : order
    if order.lots == 0 { openCountByAccount[order.account, default: 0] -= 1 }
    guard let terms = termsByInstrument[order.instrument] else { return }
    func need(_ order: OpenOrder) -> Int128 {
      let unitsOfLot = order.side == .buy ? Int128(order.limitTicks) * terms.valueUnits : terms.lotUnits
      return order.isHeld ? 0 : Int128(order.lots) * unitsOfLot
    }
    let shared = order.otherLeg.flatMap { openOrderByDot[$0] }.map(need) ?? 0
    let index = touch(order.account, order.side == .buy ? terms.funding.quote : terms.funding.base)
    holdings[index].needed += max(need(order), shared) - max(need(before), shared)
  }

  // MARK: Money

  /// Nil is the outside.
  private mutating func move(_ units: Int128, _ asset: Asset, from payer: AccountID?, to payee: AccountID?) {
    for (account, change) in [(payer, -units), (payee, units)] {
      if let account {
        let index = touch(account, asset)
        holdings[index].owned += change
      } else if let index = supplies.firstIndex(where: { $0.asset == asset }) {
        supplies[index].units -= change
      } else {
        supplies.append((asset, -change))
      }
    }
  }

  private mutating func touch(_ account: AccountID, _ asset: Asset) -> Int {
    let key = Key(account: account, asset: asset)
    let index = holdingByKey[key] ?? holdings.count
    if index == holdings.count {
      holdingByKey[key] = index
      holdings.append(Holding(key: key))
    }
    touched.append(index)
    return index
  }

  /// Compares with all balances of a book that has applied the same entries.
  func difference(from balances: [Balance]) -> String? {
    // A balance that has wrapped around reads as negative.
    func signed(_ amount: Amount) -> Int128 { Int128(truncatingIfNeeded: amount.units) }
    for supply in supplies {
      var sum: Int128 = 0
      for balance in balances where balance.asset == supply.asset {
        sum &+= signed(balance.free) &+ signed(balance.locked)
      }
      guard sum != supply.units else { continue }
      return "all accounts hold \(Self.text(sum)) \(supply.asset), but deposits less withdrawals are "
        + Self.text(supply.units)
    }
    for balance in balances where balance.account == .fees {
      let due = holdingByKey[Key(account: .fees, asset: balance.asset)].map { holdings[$0].owned } ?? 0
      let excess = signed(balance.free) &+ signed(balance.locked) &- due
      if excess != 0 { return "the fees differ from their rates by \(Self.text(excess)) \(balance.asset)" }
    }
    for balance in balances {
      let key = Key(account: balance.account, asset: balance.asset)
      let holding = holdingByKey[key].map { holdings[$0] } ?? Holding(key: key)
      let (free, locked) = (signed(balance.free), signed(balance.locked))
      guard free != holding.owned - holding.needed || locked != holding.needed else { continue }
      return "account \(key.account) has \(Self.text(free)) \(key.asset) free and \(Self.text(locked)) locked, but it "
        + "owns \(Self.text(holding.owned)) and its open orders need \(Self.text(holding.needed))"
    }
    // No holding is negative, so equal sums leave no room for a balance that the book lacks.
    return nil
  }

  private static func units(_ mantissa: Int128, scale: Int) -> Int128 {
    var units = mantissa
    for _ in 0..<abs(Amount.decimals - scale) { units = scale < Amount.decimals ? units * 10 : units / 10 }
    return units
  }

  private static func text(_ units: Int128) -> String { (units < 0 ? "-" : "") + "\(Amount(units: units.magnitude))" }
}
