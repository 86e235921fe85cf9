import Flow
import OrderBook
import Primitives

/// Explains why operations of a flow were rejected. For each reason that an operation's row can explain, it keeps the
/// first such operation.
package struct ReplayRejections: Sendable {
  /// The state of the instrument at the time when the book processed a row.
  struct Market: Sendable {
    var status = TradingStatus.trading
    var terms = TradingTerms()
    var lastTradeTicks: Int64 = 0

    init() {}
  }

  /// By twice the raw value of the reason; one more for a transfer.
  private var first: [(operation: FlowOperation, market: Market)?]

  init() {
    first = Array(repeating: nil, count: 2 + 2 * Int(RejectCause.allCases.map(\.rawValue).max() ?? 0))
  }

  mutating func add(_ reason: RejectCause, _ operation: FlowOperation, in market: Market = Market()) {
    let index = 2 * Int(reason.rawValue) + (operation.kind.isTransfer ? 1 : 0)
    if first[index] == nil { first[index] = (operation, market) }
  }

  /// A sentence for each reason, with the line of the file.
  package func notes(reusesIDs: Bool) -> [String] {
    first.enumerated().compactMap { place, found in
      guard let (operation, market) = found, let reason = RejectCause(known: UInt8(place / 2)) else { return nil }
      if operation.kind.isList { return "\(operation.line): \(Self.text(reason, list: operation, reusesIDs))" }
      let text =
        operation.transfer.map { Self.text(reason, $0) } ?? Self.text(reason, operation, in: market)
        ?? Self.text(reason, operation, reusesIDs)
      return text.map { "\(operation.line): \($0)" }
    }
  }

  package static let rule =
    "an id stands for one order, for \(Limits.clientOrderIDWindowMilliseconds / 60_000) minutes; "
    + "--reuse-ids lets it be used again once its order has ended"

  private static func text(_ reason: RejectCause, _ transfer: Transfer) -> String {
    let money = "\(transfer.amount) \(transfer.asset)"
    let usedUp = "transfer \(transfer.id) is rejected, and its id is used up"
    return switch reason {
    case .repeated: "transfer \(transfer.id) was sent before, and its first outcome stands"
    case .duplicateID: "id \(transfer.id) belongs to another transfer; give this one a new id"
    case .insufficientFunds: "\(usedUp): account \(transfer.account) did not have \(money) free"
    case .frozen: "\(usedUp): account \(transfer.account) was frozen"
    case .invalidAmount: "transfer \(transfer.id) would take the supply of \(transfer.asset) above 10^20"
    case .tooManyAssets: "\(transfer.asset) is one more than the limit of \(Limits.assetsMax.grouped) assets"
    case .tooManyTransfers: "the ledger has reached its limit of transfer ids"
    default: "transfer \(transfer.id) is rejected: \(reason)"
    }
  }

  private static func text(_ reason: RejectCause, list: FlowOperation, _ reusesIDs: Bool) -> String {
    let cause =
      switch reason {
      case .legPrices: "its legs are in the wrong order, or the last trade is not strictly between them"
      case .repeated: "the same list was placed before"
      case .duplicateID: "its id, or that of one of its orders, is taken" + (reusesIDs ? "" : "; \(rule)")
      case .insufficientFunds: "the account's free money does not cover it; deposit more in a row D above it"
      case .invalidTrail: trailRule
      default: "\(reason)"
      }
    return "list \(list.id) is rejected with all its orders: \(cause)"
  }

  private static var trailRule: String {
    let range = Protection.trailingBasisPointsRange
    return "trail_bps must be \(range.lowerBound) to \(range.upperBound)"
  }

  /// Nil unless the instrument's controls explain the reason.
  private static func text(_ reason: RejectCause, _ operation: FlowOperation, in market: Market) -> String? {
    switch reason {
    case .offPriceStep: return "a price is not a multiple of price_step, \(market.terms.priceStepTicks) ticks"
    case .offQuantityStep: return "a quantity is not a multiple of quantity_step, \(market.terms.quantityStepLots) lots"
    case .outsidePriceBand:
      let band = market.terms.bands.limitPrices(of: operation.side, lastTradeTicks: market.lastTradeTicks)
      let bound = operation.priceTicks < band.lowerBound ? "starts at \(band.lowerBound)" : "ends at \(band.upperBound)"
      // An amend's row has no side.
      return "the price is outside the band around the last trade, \(market.lastTradeTicks) ticks"
        + (operation.kind.isOrder ? "; the band \(bound)" : "")
    case .wouldTrade where market.status == .postOnly:
      return "order \(operation.id) would trade, and the instrument is post-only by a row U above"
    default: return nil
    }
  }

  private static func text(_ reason: RejectCause, _ operation: FlowOperation, _ reusesIDs: Bool) -> String? {
    switch reason {
    case .invalidPrice:
      guard !(1...Limits.priceTicksMax).contains(operation.priceTicks) else {
        return "order \(operation.id) is a stop without a limit price"
      }
      return "price \(operation.priceTicks) is out of range: a price is 1 to \(Limits.priceTicksMax) ticks"
    case .invalidQuantity:
      return "quantity \(operation.quantityLots) is out of range: a quantity is 1 to \(Limits.quantityLotsMax) lots"
    case .duplicateID:
      return reusesIDs
        ? "id \(operation.id) is taken by an order that is still open"
        : "id \(operation.id) is taken by another order: \(rule)"
    case .repeated:
      return reusesIDs
        ? "the same order is open already, with id \(operation.id)"
        : "the same order was placed before, with id \(operation.id): \(rule)"
    case .notionalOverflow: return "price times quantity is 2^96 or more"
    case .invalidDisplay:
      return "display \(operation.displayLots) is out of range: it is at most the quantity, and at least a "
        + "\(Limits.icebergSlicesMax)th of it"
    case .invalidExpiry: return "an order with tif GTD needs an expire above 0"
    case .invalidStop:
      return "stop \(operation.stopPriceTicks) is out of range: it is 1 to \(Limits.priceTicksMax) ticks"
    case .invalidTrail: return "\(trailRule), and is \(operation.trailingBasisPoints)"
    case .onlyReducible:
      return "order \(operation.id) trails or is in a list, so only a lower quantity is possible; use op A or P"
    case .invalidCombination: return "tif, stop, display and post_only of this row do not go together"
    case .insufficientFunds:
      return "the account's free money does not cover order \(operation.id); deposit more in a row D above it"
    case .belowMinimum: return "order \(operation.id) is worth less than min_notional, or than one lot"
    case .notTrading: return "the instrument is cancel-only or delisted, by a row U above"
    case .notFunded: return "only a funded instrument has fees and a minimum; name base and quote in a first row T"
    case .frozen: return "its account is frozen, by a row N above"
    case .tooManyOrders:
      return "its account has reached its max_open_orders, or has \(AccountTerms().unbackedOrdersMax) stop buys and "
        + "held orders that lock no money"
    case .tooManyCancelAfters: return "more than \(Limits.cancelAftersMax.grouped) accounts have a cancel-after"
    default: return nil
    }
  }
}
