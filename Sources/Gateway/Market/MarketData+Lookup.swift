/// One instrument and its book.
extension MarketData {
  /// The market that a call's `symbol` names, once instruments are known.
  func market(_ call: Call) async throws(APIError) -> Market {
    try await market(try call.parameters.text("symbol"))
  }

  /// The market of an instrument, which may have been defined a moment ago.
  func market(_ instrument: Dot) async throws(APIError) -> Market {
    if catalog.markets[instrument] == nil { try await synchronize(withInstruments: true) }
    guard let known = catalog.markets[instrument] else { throw await unknownSymbol() }
    return known
  }

  func market(_ name: String) async throws(APIError) -> Market {
    if let known = catalog.liveMarket(name) { return known }
    // It may have been defined a moment ago.
    try await synchronize(withInstruments: true)
    guard let known = catalog.markets[name] else { throw await unknownSymbol() }
    return known
  }

  func json(_ list: ListDetail) async throws(APIError) -> JSON { list.json(try await market(list.instrument)) }
}
