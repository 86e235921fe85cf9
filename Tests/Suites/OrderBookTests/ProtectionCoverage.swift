import Oracle
import OrderBook
import Primitives

/// The cases of take-profits, trailing stops and order lists that `CoverageTests` must see.
enum ProtectionCoverage {
  static let triggeredLegEnded = "triggered leg that never enters"

  private static let refusals: [RejectCause] = [
    .invalidList, .unknownInstrument, .invalidTrail, .legPrices, .repeated, .sealed, .duplicateID, .stale,
    .clientTimeAhead, .frozen, .tooManyOrders, .notTrading, .offPriceStep, .offQuantityStep, .outsidePriceBand,
    .belowMinimum, .insufficientFunds, .wouldTrade,
  ]
  private static let endings: [CancelCause] = [.requested, .cancelAll, .cancelAfter, .frozen, .delisted]

  static let required =
    refusals.map { "list rejected: \($0)" } + endings.map { "held order cancelled: \($0)" }
    + [ListKind.oco, .oto, .otoco].map { "\($0) taken" } + [
      triggeredLegEnded, "take-profit triggered", "trailing stop triggered", "tracking begun by a trade",
      "leg triggered at its release", "release by another order", "other leg reduced", "other leg amended",
      "stray order rejected by its origin", "stray order rejected by another origin", "list cancelled before it came",
      "list cancelled by its id", "list cancelled through its copy",
    ]

  static func situation(_ event: EngineEvent, _ entry: Entry, _ before: Oracle) -> String? {
    switch (event, entry.command) {
    case (.done, .list(let list)): return "\(list.kind) taken"
    case (.rejected(entry.dot, let cause, _), .list): return refusals.contains(cause) ? "list rejected: \(cause)" : nil
    case (.rejected(let dot, .invalidList, _), _) where dot.origin != entry.dot.origin:
      return "stray order rejected by another origin"
    case (.rejected(let dot, .invalidList, _), .order) where dot != entry.dot:
      return "stray order rejected by its origin"
    case (.cancelled(let dot, .tombstone, _), .list):
      return before.order(dot) == nil ? "list cancelled before it came" : "list cancelled through its copy"
    case (.cancelled(let dot, .requested, _), .cancel(let cancel))
    where cancel.target == before.order(dot).map { .client($0.listClientID) }:
      return "list cancelled by its id"
    case (.cancelled(let dot, let cause, _), _) where before.order(dot)?.isHeld == true && endings.contains(cause):
      return "held order cancelled: \(cause)"
    case (.triggered(let dot), _):
      guard let order = before.order(dot) else { return nil }
      if order.isHeld { return order.protection.listKind == .otoco ? "leg triggered at its release" : nil }
      return order.isTracking
        ? "trailing stop triggered" : order.protection.isTakeProfit ? "take-profit triggered" : nil
    case (.tracking(let dot), _) where before.order(dot)?.isHeld == false: return "tracking begun by a trade"
    case (.released(let dot), _) where before.order(dot) != nil: return "release by another order"
    case (.reduced(let dot, _, _), _) where before.order(dot)?.protection.listKind == .oco:
      return before.order(dot)?.isWaiting == true ? "other leg reduced" : nil
    case (.amended(let dot, _, _, _, _), .amend(let amend)) where before.order(dot)?.protection.listKind == .oco:
      guard case .dot(let named) = amend.target, before.order(named) != nil else { return nil }
      return named == dot ? nil : "other leg amended"
    default: return nil
    }
  }
}
