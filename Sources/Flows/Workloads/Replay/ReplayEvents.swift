import OrderBook
import Primitives

/// The events of a replay for a person to read: one CSV line for each, in order.
///
/// | column | |
/// |---|---|
/// | `operation` | the operation that was being applied; the file's first one is 1, and a list counts once |
/// | `event` | the name of an `EngineEvent` |
/// | `order` | file id of the order concerned; of a fill, the maker; of a rejection or `done`, the row's id |
/// | `price` | of a fill; of an amended order, its limit price |
/// | `qty` | lots traded, cancelled, expired, or taken off; newly displayed, if refreshed; the order's, if sized |
/// | `open` | lots of the order that are open after the event |
/// | `reason` | why it was cancelled or rejected |
/// | `other` | file id of the taker; of a rejection, the order concerned, if there is one |
/// | `other_open` | lots of the taker that are open after the fill |
///
/// The ticks that let queued orders enter after the last row continue the numbers of the operations.
enum ReplayEvents {
  static let header = "operation,event,order,price,qty,open,reason,other,other_open"

  /// - Parameter id: the file id of the operation that made an entry; nil for one that no operation made.
  static func line(_ event: EngineEvent, operation: Int, id: (Dot) -> String?) -> String {
    func line(
      _ word: String, _ order: Dot, price: Int64? = nil, quantity: Int64? = nil, open: Int64? = nil,
      reason: String = "", other: Dot = .none, otherOpen: Int64? = nil
    ) -> String {
      func text(_ number: Int64?) -> String { number.map { "\($0)" } ?? "" }
      return "\(operation),\(word),\(id(order) ?? ""),\(text(price)),\(text(quantity)),\(text(open)),\(reason),"
        + "\(other.isNone ? "" : id(other) ?? ""),\(text(otherOpen))"
    }
    return switch event {
    case .accepted(let order): line("accepted", order)
    case .waiting(let order, let open): line("waiting", order, open: open)
    case .triggered(let order): line("triggered", order)
    case .tracking(let order): line("tracking", order)
    case .held(let order): line("held", order)
    case .released(let order): line("released", order)
    case .rested(let order, let open): line("rested", order, open: open)
    case .refreshed(let order, let visible): line("refreshed", order, quantity: visible)
    case .filled(let fill):
      line(
        "filled", fill.maker, price: fill.priceTicks, quantity: fill.quantityLots, open: fill.makerOpenLots,
        other: fill.taker, otherOpen: fill.takerOpenLots)
    case .cancelled(let order, let reason, let open):
      line("cancelled", order, quantity: open, open: 0, reason: "\(reason)")
    case .expired(let order, let open): line("expired", order, quantity: open, open: 0)
    case .reduced(let order, let lots, let open): line("reduced", order, quantity: lots, open: open)
    case .amended(let order, _, let price, let open, let reduced):
      line("amended", order, price: price, quantity: reduced, open: open)
    case .adjusted(let order, let price, let open, let reduced):
      line("adjusted", order, price: price, quantity: reduced, open: open)
    case .rejected(let entry, let reason, let order): line("rejected", entry, reason: "\(reason)", other: order)
    case .instrumentDefined(let entry, _): line("instrumentDefined", entry)
    case .sized(let order, let lots): line("sized", order, quantity: lots)
    case .done(let entry): line("done", entry)
    }
  }
}
