import EventLog
import Inspect
import OrderBook
import Primitives
import RialtoClient

/// An order's locks and fees, and the outcome of a command that is no order.
extension ExplainCommand.Lifecycle {
  private var order: Order? {
    if case .command(.order(let order)) = entry.payload { order } else { nil }
  }

  /// The word that begins the report.
  var title: String { order == nil ? "entry" : "order" }

  /// `done` or `rejected (…)` for a command that is no order; nil if the tables do not say.
  var commandStatus: String? { effect?.rejection.map { "rejected (\($0))" } ?? (effect?.isDone == true ? "done" : nil) }

  /// The lines for an entry that the tables have no order for.
  var commandLines: [String] {
    guard case .command(let command) = entry.payload else {
      return ["not an order, so the tables have no status for it"]
    }
    if let commandStatus { return ["now            \(commandStatus)"] + reasonLines }
    switch command {
    case .order: return ["not final yet: nothing is in the tables"]
    case .account: return ["a setting, so the tables have no status for it; see `rialto account show`"]
    case .rememberIDs:
      return ["a setting, so the tables have no status for it; see `rialto client-ids`"]
    case .instrument, .transfer, .change, .cancelAfter:
      return ["not in the tables: it is not final yet, or older than the snapshot that they began with"]
    case .cancel, .amend, .cancelAll, .tick, .adoptRules: return ["not an order, so the tables have no status for it"]
    }
  }

  /// Explains the reasons that concern money.
  var reasonLines: [String] {
    var words: String?
    if let outcome, outcome.status == .cancelled {
      words = CancelCause(known: outcome.reason).flatMap(Self.words)
    } else if let reason = outcome.flatMap({ RejectCause(known: $0.reason) }) ?? effect?.rejection {
      words = self.words(reason)
    }
    return words.map { ["because        \($0)"] } ?? []
  }

  private static func words(_ reason: CancelCause) -> String? {
    switch reason {
    case .insufficientFunds: "the account's free balance did not pay for the rest"
    case .delisted: "its instrument was delisted"
    case .cancelAfter: "the account did not renew its cancel-after in time"
    default: nil
    }
  }

  private func words(_ reason: RejectCause) -> String? {
    var isTransfer = false
    if case .command(.transfer) = entry.payload { isTransfer = true }
    let first = effect?.target ?? .none
    switch reason {
    case .repeated where isTransfer: return "entry \(first) is the same transfer; its outcome stands"
    case .duplicateID where isTransfer: return "entry \(first) took that id for a different transfer"
    case .insufficientFunds: return "the account's free balance did not cover it at its place in the log" + needText
    case .belowMinimum: return "it was worth less than the instrument's minimum, or than one lot"
    case .notTrading: return "the instrument was cancel-only or delisted"
    case .invalidAmount: return "the amount is 0, or takes the asset above \(Amount.max)"
    case .invalidTransfer: return "a transfer needs an id, and cannot pay its own account"
    case .invalidInstrument: return "base and quote are the same, or tick × lot is no whole number of 10^-18"
    case .notFunded: return "only a funded instrument has fees and a minimum"
    case .tooManyAssets: return "the ledger holds \(Limits.assetsMax.grouped) assets at most"
    case .tooManyTransfers: return "the ledger holds \(Limits.transfersMax.grouped) transfer ids at most"
    case .tooManyOrders: return "the account had as many orders that lock nothing as its terms allow"
    case .tooManyCancelAfters: return "\(Limits.cancelAftersMax.grouped) accounts at most can have a cancel-after"
    default: return nil
    }
  }

  /// Empty where the need depended on the book.
  private var needText: String {
    guard let order, order.quoteValue == 0, order.side == .sell || order.priceTicks > 0,
      let instrument = effect?.listing?.instrument, let asset = lockedAsset,
      let amount = instrument.lock(order.side, priceTicks: order.priceTicks, lots: order.quantityLots)
    else { return "" }
    return ": it needed \(amount) \(asset)"
  }

  private var lockedAsset: Asset? {
    effect?.listing?.instrument.funding.map { order?.side == .buy ? $0.quote : $0.base }
  }
  private var feeAsset: Asset? { effect?.listing?.instrument.funding.map { order?.side == .buy ? $0.base : $0.quote } }

  var moneyLines: [String] {
    var lines: [String] = []
    if let locked = effect?.locked, let asset = lockedAsset, outcome?.status.isTerminal == false {
      lines.append("locks          \(locked) \(asset)")
    }
    if let fees = effect?.fees, let asset = feeAsset, outcome?.fillsTotal ?? 0 > 0 {
      lines.append("fees           \(fees) \(asset)")
    }
    return lines
  }

  var moneyMembers: KeyValuePairs<String, (any JSONMember)?> {
    [
      "locked": effect?.locked?.description, "locked_asset": lockedAsset?.description,
      "fees": effect?.fees?.description, "fee_asset": feeAsset?.description,
      "refers_to": effect?.target.isNone == false ? effect?.target.description : nil,
    ]
  }

  /// The order's fee in one of its fills; nil if its instrument is not funded.
  func fee(of fill: StoredFill, at place: Int) -> (rate: FeeRate, asset: Asset, amount: Amount)? {
    guard let order, let effect, let instrument = effect.listing?.instrument, place < effect.rates.count else {
      return nil
    }
    let rate = effect.rates[place]
    return rate.commission(
      for: order.side, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, in: instrument
    ).map { (rate, $0.asset, $0.amount) }
  }
}
