import Flow
import OrderBook
import Primitives

/// Why operations of a flow had no effect: the first one for each reason that its row explains.
package struct ReplayRejections {
  /// By raw value of the reason.
  private var first: [FlowOperation?]

  package init() {
    first = [FlowOperation?](repeating: nil, count: 1 + Int(RejectReason.allCases.map(\.rawValue).max() ?? 0))
  }

  package mutating func add(_ reason: RejectReason, _ operation: FlowOperation) {
    if first[Int(reason.rawValue)] == nil { first[Int(reason.rawValue)] = operation }
  }

  /// A sentence for each reason, with the line of the file.
  package func notes(reusesIDs: Bool) -> [String] {
    RejectReason.allCases.compactMap { reason in
      first[Int(reason.rawValue)].flatMap { operation in
        Self.text(reason, operation, reusesIDs).map { "\(operation.line): \($0)" }
      }
    }
  }

  package static let rule =
    "an id stands for one order, for \(Limits.clientOrderIDWindowMilliseconds / 60_000) minutes; "
    + "--reuse-ids lets it be used again once its order has ended"

  private static func text(_ reason: RejectReason, _ operation: FlowOperation, _ reusesIDs: Bool) -> String? {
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
    case .invalidCombination: return "tif, stop, display and post_only of this row do not go together"
    case .unknownInstrument, .stale, .unknownOrder, .notOwner, .notOpen, .wouldTrade, .instrumentExists,
      .tooManyInstruments, .sealed, .unsupported, .clientTimeAhead, .insufficientFunds, .belowMinimum, .notTrading,
      .invalidAmount, .invalidTransfer, .invalidInstrument, .notFunded, .tooManyAssets, .tooManyTransfers,
      .tooManyCancelAfters:
      return nil
    }
  }
}
