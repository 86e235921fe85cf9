/// A requested stop or take-profit that does not protect the account: it is closed, or open for less than the requested
/// quantity.
public struct MissingStop: Hashable, Sendable {
  /// The stop order. It is closed, or open for less than `askedLots`.
  public let order: OrderDetail
  public let askedLots: Int64
  /// The request repeated an earlier one, so it placed nothing.
  let isRepeat: Bool

  /// Compares one order, or those of one list, with their request.
  ///
  /// A stop that has just traded in full is not missing, and neither is one whose other leg has. A repeat that finds
  /// either of them is, because its sender may mean a new position.
  /// - Parameter asked: the orders as they were sent; empty if the request named no quantities.
  package static func all(in found: [OrderDetail], asked: [Order] = [], isRepeat: Bool = false) -> [MissingStop] {
    found.filter(\.isStop).compactMap { order in
      let lots = asked.first { $0.protection.role == order.protection.role }?.quantityLots ?? order.quantityLots
      let missing = MissingStop(order: order, askedLots: lots, isRepeat: isRepeat)
      if isRepeat, order.status.isTerminal { return missing }
      guard order.hasEndedUnfilled else { return order.quantityLots < lots ? missing : nil }
      guard order.cancelCause == .otherLeg else { return missing }
      let other = found.first { $0.dot == order.protection.role?.otherLeg(of: order.dot) }
      return order.protection.isTakeProfit || other?.status == .filled ? nil : missing
    }
  }

  /// A sentence without its capital and its full stop.
  /// - Parameters:
  ///   - name: the order's id, as the reader knows it.
  ///   - ending: its status and reason, likewise.
  package func text(naming name: String, ending: String, lot: Increment) -> String {
    let subject = "the \(order.protection.isTakeProfit ? "take-profit" : "stop") \(name)"
    let state =
      order.hasEndedUnfilled || isRepeat && order.status.isTerminal
      ? "is not open: it is \(ending), and has traded \(lot.decimal(order.filledLots))"
      : "covers only \(lot.decimal(order.quantityLots))"
    let advice = isRepeat ? ". This request is a repeat and placed nothing: a new order needs a new client id" : ""
    return "\(subject) \(state) of \(lot.decimal(askedLots))\(advice)"
  }
}

extension OrderDetail {
  package var isStop: Bool { type == .stop || type == .stopLimit }
  package var isStopLoss: Bool { isStop && !protection.isTakeProfit }
  package var hasEndedUnfilled: Bool { status.isTerminal && status != .filled }
}
