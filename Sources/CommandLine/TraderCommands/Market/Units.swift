import RialtoClient

extension Instrument {
  /// A value in ticks × lots, as a decimal of the quote currency.
  func quoteAmount(_ value: Int64) -> String {
    amount(ofValue: UInt128(value.magnitude))?.description
      ?? Increment.decimal(
        UInt128(value.magnitude), times: UInt128(tick.mantissa) * UInt128(lot.mantissa),
        decimals: Int(tick.scale + lot.scale))
  }
}

extension Instruments {
  /// All that a node knows, delisted ones too. It leaves out a symbol that has had two ticks or lots.
  ///
  /// To be asked for after what is to be shown: a node that is catching up may have learnt of an order and of its
  /// instrument while it was waited for.
  /// - Parameter live: this symbol means only the instrument that has it now.
  package static func known(
    to client: RialtoClient, live: Symbol? = nil
  ) async throws(ClientError) -> [Symbol: Instrument] {
    let listings = try await client.listings(level: .tentative)
      .filter { $0.tradingStatus != .delisted || $0.instrument.symbol != live }
    var known = [Symbol: Instrument](listings.map { ($0.instrument.symbol, $0.instrument) }) { $1 }
    for instrument in listings.map(\.instrument) {
      guard let kept = known[instrument.symbol] else { continue }
      if kept.tick != instrument.tick || kept.lot != instrument.lot { known[instrument.symbol] = nil }
    }
    return known
  }
}

extension [Listing] {
  /// The instrument of an order. A node that keeps no money names it by its symbol only.
  subscript(order: OrderDetail) -> Listing? {
    first { order.instrument.isNone ? $0.instrument.symbol == order.symbol : $0.dot == order.instrument }
  }
}
