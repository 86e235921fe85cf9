import EventLog
import OrderBook
import Primitives

/// Serves clusters with nodes of 0.1.0. Their entries have no age, so a node logs only those void commands again that
/// may take effect, and looks up the other orders in its book.
extension Replica {
  /// - Returns: nil if the command is not logged again.
  mutating func copyUnderFirstRules(_ command: EngineCommand, first: Stamp, at stamp: Stamp) -> EngineCommand? {
    guard case .order(var order) = command else { return command.isResubmittable ? command : nil }
    let isOver = order.expiry != .zero && order.expiry <= stamp
    guard order.isResubmittable, !isOver, first >= stamp || order.cancellableSince(at: stamp) != nil else {
      lookUpLater(order.firstDot, command)
      return nil
    }
    order.voidAge = 0
    return .order(order)
  }

  /// The order that has a void order's id. If its entry has left memory, the id alone makes the void one a repeat.
  func original(of order: Order) -> Dot? {
    guard !order.clientOrderID.isNone,
      let dot = orderedLog.engine.order(account: order.account, clientOrderID: order.clientOrderID)
    else { return nil }
    guard case .command(.order(var other))? = entry(dot)?.payload else { return dot }
    (other.firstDot, other.voidAge) = (order.firstDot, order.voidAge)
    other.clientTimeMilliseconds = order.clientTimeMilliseconds
    return other == order ? dot : nil
  }
}
