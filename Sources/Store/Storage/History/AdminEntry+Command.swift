import EventLog
import OrderBook
import Primitives

// These texts are stored, verified and exported. The text of an entry that may be in a log MUST NOT change.

extension AdminEntry {
  /// - Parameter changed: the instrument that the entry changes, if it existed then.
  /// - Precondition: the entry `isOfAdmin`.
  init(number: UInt64, _ item: AppliedRun.Item, rejection: RejectCause?, changed: Instrument?) {
    let logged = item.entry
    self.init(number: number, entry: item.dot, stamp: logged.stamp, action: "")
    (author, via, rejectCause) = (logged.author?.key, logged.author?.via, rejection)
    guard case .command(let command) = logged.payload else { preconditionFailure("only commands are an admin's") }
    switch command {
    case .instrument(let instrument): describe(instrument)
    case .change(let change): describe(change, of: changed)
    case .account(let change): describe(change)
    case .transfer(let transfer): describe(transfer)
    case .rememberIDs(let count):
      action = "set-client-ids"
      add("max", count)
    case .rememberTransfers(let seconds):
      action = "set-transfer-retention"
      add("seconds", seconds)
    case .reconcile(let incident):
      action = "reconcile"
      add("since-ms", incident.since.milliseconds)
      add("through-ms", incident.through.milliseconds)
    case .order, .cancel, .amend, .cancelAll, .cancelAfter, .tick, .adoptRules, .list, .lockPayouts, .replace:
      preconditionFailure("these take no author")
    }
  }

  private mutating func describe(_ instrument: Instrument) {
    (action, symbol) = ("define-instrument", instrument.symbol)
    add("tick", instrument.tick.decimal(1 as Int64))
    add("lot", instrument.lot.decimal(1 as Int64))
    guard let funding = instrument.funding else { return }
    add("base", funding.base)
    add("quote", funding.quote)
    add("maker-fee", funding.makerFee)
    add("taker-fee", funding.takerFee)
    add("min-notional", funding.minNotional)
  }

  private mutating func describe(_ change: InstrumentChange, of instrument: Instrument?) {
    (action, symbol) = ("set-instrument", instrument?.symbol)
    if instrument == nil { add("instrument", change.instrument) }
    add("status", change.tradingStatus?.word)
    add("maker-fee", change.makerFee)
    add("taker-fee", change.takerFee)
    if change.makesFeesExact { add("fees", "exact") }
    add("min-notional", change.minNotional)
    add("price-step", change.terms.priceStepTicks.map { (instrument?.tick ?? .one).decimal($0) })
    add("quantity-step", change.terms.quantityStepLots.map { (instrument?.lot ?? .one).decimal($0) })
    describeBands(change.terms)
  }

  /// Eight bounds that follow from one width are written as that width.
  private mutating func describeBands(_ change: TradingTermsChange) {
    let upper = change[.limitBidUp].applied(to: nil)
    let width = upper.flatMap { Multiplier(millionths: $0.millionths &- Multiplier.one.millionths) }
    var even = change
    even.setBands(width: width)
    guard even != change else { return add("price-band", changing: TermChange(to: width)) }
    for bound in PriceBound.allCases { add(bound.word, changing: change[bound]) }
  }

  private mutating func describe(_ change: AccountChange) {
    (action, account) = ("set-account", change.account)
    add("frozen", change.isFrozen.map { $0 ? "yes" : "no" })
    add("maker-fee", changing: change.makerFee)
    add("taker-fee", changing: change.takerFee)
    add("max-open-orders", changing: change.openOrdersMax)
    add("max-unbacked-orders", change.unbackedOrdersMax)
    add("max-payments", change.paymentsMax)
    add("max-refused-payments", change.refusedPaymentsMax)
  }

  private mutating func describe(_ transfer: Transfer) {
    id = transfer.id.isNone ? nil : transfer.id
    guard !transfer.isReconciliation else {
      action = "reconcile"
      // The book records it by this rejection.
      if rejectCause == .invalidAmount { rejectCause = nil }
      return
    }
    (account, asset, amount) = (transfer.account, transfer.asset, transfer.amount)
    switch transfer.kind {
    case .deposit: action = "deposit"
    case .withdrawal: action = "withdrawal"
    case .payment(let to): (action, toAccount) = ("payment", to)
    }
  }

  private mutating func add(_ name: String, _ value: (some CustomStringConvertible)?) {
    guard let value else { return }
    terms = (terms.map { $0 + " " } ?? "") + "\(name)=\(value)"
  }

  private mutating func add(_ name: String, changing change: TermChange<some CustomStringConvertible>) {
    if change != .keep { add(name, change.applied(to: nil)?.description ?? "none") }
  }
}
