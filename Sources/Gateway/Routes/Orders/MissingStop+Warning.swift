extension MissingStop {
  func warning(_ market: Market) -> String {
    let (status, reason) = AccountOrder(detail: order, changed: order.stamp).ending
    let ending = status + (reason.map { " (\($0))" } ?? "")
    let text = text(naming: "\(order.dot.orderNumber)", ending: ending, lot: market.instrument.lot)
    return text.prefix(1).uppercased() + text.dropFirst() + "."
  }
}
