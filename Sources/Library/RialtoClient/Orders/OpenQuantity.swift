extension OrderUpdate {
  /// The lots that are open now. For an order that has ended, `openLots` keeps the last open quantity.
  package var openNow: Int64 { state.isTerminal ? 0 : openLots }
}

extension OrderDetail {
  package var openNow: Int64 { status.isTerminal ? 0 : openLots }
}
