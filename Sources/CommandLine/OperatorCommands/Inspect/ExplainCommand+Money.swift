import CommandSupport
import EventLog
import Formats
import Inspect
import OrderBook
import Primitives

/// An order's locks, fees and rebates, the reason for its end, and the outcome of a command that is no order.
extension ExplainCommand.Lifecycle {
  var order: Order? {
    if case .command(.order(let order)) = entry.payload { order } else { nil }
  }

  /// The word that begins the report.
  var title: String { order == nil ? "entry" : "order" }

  /// `done` or `rejected (…)` for a command that is not an order; nil if the history tables do not record its outcome.
  var commandStatus: String? { effect?.rejection.map { "rejected (\($0))" } ?? (effect?.isDone == true ? "done" : nil) }

  /// The lines for an entry that has no order in the history tables.
  var commandLines: [String] {
    guard case .command(let command) = entry.payload else {
      return ["not an order, so the history tables have no status for it"]
    }
    if let list, commandStatus == "done" { return ["now            placed; \(list.progress)"] }
    if let commandStatus { return ["now            \(commandStatus)"] + reasonLines }
    switch command {
    case .order: return ["not final yet: nothing is in the history tables"]
    case .lockPayouts, .reconcile: return ["the history tables have no status for it; see `rialto status`"]
    case .replace:
      let order = Dot(origin: dot.origin, sequence: dot.sequence + 1)
      return ["it has the outcome of its new order; see `rialto explain \(order)`"]
    case .rememberTransfers: return ["a setting; see `rialto funds retention` and `rialto export admin`"]
    case .rememberIDs:
      return ["a setting, so the history tables have no status for it; see `rialto client-ids`"]
    case .instrument, .transfer, .change, .cancelAfter, .account, .list:
      return ["not in the history tables: it is not final yet, or older than the snapshot that they began with"]
    case .cancel, .amend, .cancelAll, .tick, .adoptRules:
      return ["not an order, so the history tables have no status for it"]
    }
  }

  /// Explains the reasons that concern money or an operator's controls.
  var reasonLines: [String] {
    var words: String?
    if let outcome, outcome.status == .cancelled {
      words = CancelCause(known: outcome.reason).flatMap { list?.words(for: $0, of: dot) ?? Self.words($0) }
    } else if let reason = outcome.flatMap({ RejectCause(known: $0.reason) }) ?? effect?.rejection {
      words = self.words(reason)
    }
    var lines = words.map { ["because        \($0)"] } ?? []
    for change in effect?.controls?.changes ?? [] {
      let author = change.author.map { " by \($0)" } ?? ""
      lines.append(
        "terms          \(change.terms ?? ""); set\(author) in entry \(change.entry), \(EntryText.time(change.stamp))")
    }
    if let lastTrade { lines.append("last trade     \(lastTrade)") }
    return lines
  }

  private var lastTrade: String? {
    effect?.controls?.lastTradeTicks.map { (effect?.listing?.instrument).price($0) }
  }

  private static func words(_ reason: CancelCause) -> String? {
    switch reason {
    case .insufficientFunds: "the account's free balance did not pay for the rest"
    case .delisted: "its instrument was delisted"
    case .cancelAfter: "the account did not renew its cancel-after in time"
    case .frozen: "an admin froze its account"
    case .priceBand: "its next fill was further from the last trade than the instrument's band allowed"
    case .tooManySteps: "it needed more fills and self-trade preventions than one order may have"
    case .stopsWaiting: "it would have traded ahead of another account's stop, which waited with its own account's"
    case .otherLeg, .workingOrderEnded, .releaseUnfunded, .releaseRefused: reason.explanation
    default: nil
    }
  }

  private func words(_ reason: RejectCause) -> String? {
    var (isTransfer, isSigned) = (false, false)
    if case .command(.transfer) = entry.payload { isTransfer = true }
    if case .command(let command) = entry.payload { isSigned = command.requestID != 0 }
    let first = effect?.target ?? .none
    switch reason {
    case .repeated where isTransfer: return "entry \(first) is the same transfer; its outcome stands"
    case .repeated where isSigned: return "entry \(first) is the same signed request, and has taken effect"
    case .duplicateID where isTransfer: return "entry \(first) took that id for a different transfer"
    case .sealed where list != nil: return "the book never takes a void list, so place it again"
    case .repeated where list != nil && order == nil: return "entry \(first) is the same list; its outcome stands"
    case .invalidTrail, .invalidList, .legPrices, .onlyReducible:
      return reason.explanation(account: AccountID(0))?.message
    case .insufficientFunds: return "the account's free balance did not cover it at its position in the log" + needText
    case .belowMinimum: return "it was worth less than the instrument's minimum, or than one lot"
    case .notTrading: return "the instrument was cancel-only or delisted"
    case .invalidAmount: return "the amount is 0, or takes the asset above \(Amount.max)"
    case .invalidTransfer: return "a transfer needs an id, and cannot pay its own account"
    case .invalidInstrument: return "base and quote are the same, or tick × lot is no whole number of 10^-18"
    case .notFunded: return "only a funded instrument has fees and a minimum"
    case .tooManyAssets: return "the ledger holds \(Limits.assetsMax.grouped) assets at most"
    case .tooManyTransfers: return "the ledger had no id left for this kind of transfer"
    case .tooManyOrders: return "the account had as many open orders, or orders that lock nothing, as its terms allow"
    case .tooManyAccounts: return "no further account can get its own fees and caps"
    case .frozen: return "an admin had frozen the account"
    case .offPriceStep: return "its price or stop price was no multiple of the instrument's price step"
    case .offQuantityStep: return "its quantity or display was no multiple of the instrument's quantity step"
    case .outsidePriceBand: return "its limit price was further from the last trade than the instrument's band allowed"
    case .wouldTrade: return "it would have traded at once, and the order or its instrument was post-only"
    case .invalidTerms: return "a step or bound is out of range, or a rate is negative and no account's maker rate"
    case .tooManyCancelAfters: return "\(Limits.cancelAftersMax.grouped) accounts at most can have a cancel-after"
    default: return nil
    }
  }

  /// Empty where the need depended on the book.
  private var needText: String {
    guard let order, list == nil, order.quoteValue == 0, order.side == .sell || order.priceTicks > 0,
      let instrument = effect?.listing?.instrument, let asset = lockedAsset,
      let amount = instrument.lock(order.side, priceTicks: order.priceTicks, lots: order.quantityLots)
    else { return "" }
    return ": it needed \(amount) \(asset)"
  }

  private var funding: Funding? { order == nil ? nil : effect?.listing?.instrument.funding }
  /// A rebate is in this asset, too.
  private var lockedAsset: Asset? {
    funding.map { order?.side == .buy ? $0.quote : $0.base }
  }
  private var feeAsset: Asset? { funding.map { order?.side == .buy ? $0.base : $0.quote } }

  var moneyLines: [String] {
    var lines: [String] = []
    if let locked = effect?.locked, let asset = lockedAsset, outcome?.status.isTerminal == false {
      let note =
        outcome?.wait?.isHeld == true ? " while it is held" : list?.sharesLock(dot) == true ? ", for both legs" : ""
      lines.append("locks          \(locked) \(asset)\(note)")
    }
    if let fees = effect?.fees, let asset = feeAsset, outcome?.fillsTotal ?? 0 > 0 {
      lines.append("fees           \(fees) \(asset)")
    }
    if let rebates = effect?.controls?.rebates, let asset = lockedAsset {
      lines.append("rebates        \(rebates) \(asset)")
    }
    return lines
  }

  var moneyMembers: KeyValuePairs<String, (any JSONMember)?> {
    let rebates = effect?.controls?.rebates
    let changes = (effect?.controls?.changes ?? []).map {
      JSONLine(["entry": "\($0.entry)", "stamp": "\($0.stamp)", "author": $0.author?.label, "terms": $0.terms])
    }
    return [
      "locked": effect?.locked?.description, "locked_asset": lockedAsset?.description,
      "fees": effect?.fees?.description, "fee_asset": feeAsset?.description,
      "refers_to": effect?.target.isNone == false ? effect?.target.description : nil,
      "rebates": rebates?.description, "rebate_asset": rebates == nil ? nil : lockedAsset?.description,
      "changes": changes.isEmpty ? nil : changes, "last_trade": lastTrade,
    ]
  }

  /// The order's fee in one of its fills; nil if its instrument is not funded.
  func fee(of fill: StoredFill, at index: Int) -> (rate: FeeRate, asset: Asset, amount: Amount)? {
    guard let order, let effect, let instrument = effect.listing?.instrument, index < effect.rates.count else {
      return nil
    }
    let rate = effect.rates[index]
    return rate.commission(
      for: order.side, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, in: instrument
    ).map { (rate, $0.asset, $0.amount) }
  }

  func rebate(of fill: StoredFill, at rate: FeeRate) -> (asset: Asset, amount: Amount)? {
    guard let order, let instrument = effect?.listing?.instrument else { return nil }
    return rate.rebate(for: order.side, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, in: instrument)
  }
}
