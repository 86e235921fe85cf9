import OrderBook
import Primitives
import Storage

extension EntryEffect {
  /// Reads an entry's effect from the history tables.
  init(of dot: Dot, in store: StoreReader) throws(StoreError) {
    self.init()
    var found = Controls()
    if let state = try store.order(dot) {
      listing = try store.listing(state.order.instrument)
      found.rebates = try addMoney(of: state, store)
      let key = OrderKey(stamp: state.changedStamp, origin: state.changedBy.origin)
      if let control = state.rejectCause.flatMap(Control.init) ?? state.cancelCause.flatMap(Control.init) {
        try found.trace(control, state.order.account, state, at: key, store)
      }
    } else if let row = try store.rejection(dot) {
      (rejection, target) = (row.reason, row.target)
      let state = try store.order(row.target)
      if let state, row.reason == .outsidePriceBand { listing = try store.listing(state.order.instrument) }
      if let control = Control(row.reason) {
        try found.trace(control, row.account, state, at: OrderKey(stamp: row.stamp, origin: dot.origin), store)
      }
    } else {
      isDone = try store.hasTakenEffect(dot)
    }
    if found != Controls() { controls = found }
  }

  /// - Returns: the sum of the order's rebates; nil if it has none.
  private mutating func addMoney(of state: OrderState, _ store: StoreReader) throws(StoreError) -> Amount? {
    guard let instrument = listing?.instrument, instrument.funding != nil else { return nil }
    let side = state.order.side
    locked = instrument.lock(side, priceTicks: state.order.priceTicks, lots: state.isHeld ? 0 : state.openLots)
    if let role = state.order.protection.role, role.isLeg, !state.isHeld, state.openLots > 0,
      let other = try store.order(role.otherLeg(of: state.dot)),
      let need = instrument.lock(side, priceTicks: other.order.priceTicks, lots: other.openLots)
    {
      locked = locked.map { max($0, need) }
    }
    var (paid, rebates): (UInt128, UInt128) = (0, 0)
    for fill in try store.fills(of: state.dot) {
      let rate = fill.maker == state.dot ? fill.fees.maker : fill.fees.taker
      if rates.count < OrderOutcome.fillsMax { rates.append(rate) }
      let (ticks, lots) = (fill.priceTicks, fill.quantityLots)
      paid &+= rate.commission(for: side, priceTicks: ticks, quantityLots: lots, in: instrument)?.amount.units ?? 0
      rebates &+= rate.rebate(for: side, priceTicks: ticks, quantityLots: lots, in: instrument)?.amount.units ?? 0
    }
    fees = Amount(units: paid)
    return rebates == 0 ? nil : Amount(units: rebates)
  }
}

/// The account or instrument terms that caused a rejection or a cancellation, by their names in `AdminEntry.terms`.
private enum Control {
  case account([String])
  case instrument(String)
  /// The order's own flag has the same reason as the instrument's status.
  case postOnly
  case band(isOfFills: Bool)

  init?(_ cause: RejectCause) {
    switch cause {
    case .frozen: self = .account(["frozen"])
    case .tooManyOrders: self = .account(["max-open-orders", "max-unbacked-orders"])
    case .offPriceStep: self = .instrument("price-step")
    case .offQuantityStep: self = .instrument("quantity-step")
    case .notTrading: self = .instrument("status")
    case .wouldTrade: self = .postOnly
    case .outsidePriceBand: self = .band(isOfFills: false)
    default: return nil
    }
  }

  init?(_ cause: CancelCause) {
    switch cause {
    case .frozen: self = .account(["frozen"])
    case .delisted: self = .instrument("status")
    case .priceBand: self = .band(isOfFills: true)
    default: return nil
    }
  }
}

extension EntryEffect.Controls {
  /// Finds the changes that were in force at a key.
  /// - Parameter state: the order concerned, if any.
  fileprivate mutating func trace(
    _ control: Control, _ account: AccountID, _ state: OrderState?, at key: OrderKey, _ store: StoreReader
  ) throws(StoreError) {
    let symbol = try store.listing(state?.order.instrument ?? .none)?.instrument.symbol
    let instrument = symbol.map(StoreReader.TermsOwner.instrument)
    func add(_ names: [String], of owner: StoreReader.TermsOwner?) throws(StoreError) {
      guard let owner, let change = try store.lastChange(of: owner, naming: names, through: key) else { return }
      if !changes.contains(change) { changes.append(change) }
    }
    switch control {
    case .account(let names): for name in names { try add([name], of: .account(account)) }
    case .instrument(let name): try add([name], of: instrument)
    case .postOnly:
      try add(["status"], of: instrument)
      changes.removeAll { $0.terms?.hasPrefix("status=post-only") != true }
    case .band(let isOfFills):
      guard let state else { return }
      for bound in PriceBound.allCases where bound.isOfFills == isOfFills && bound.side == state.order.side {
        try add([bound.word, "price-band"], of: instrument)
      }
      let taker = isOfFills ? state.dot : .none
      lastTradeTicks = try store.lastTradeTicks(in: state.order.instrument, before: taker, at: key.stamp)
    }
    changes.sort { $0.number < $1.number }
  }
}
