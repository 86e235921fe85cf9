import Formats
import RialtoClient

/// One instrument and its book.
extension MarketData {
  /// The market that a call's `symbol` names, once instruments are known.
  package func market(_ call: Call) async throws(APIError) -> Market {
    try await market(try call.parameters.text("symbol"))
  }

  /// The market of an instrument, which may have been defined a moment ago.
  package func market(_ instrument: InstrumentName) async throws(APIError) -> Market {
    if catalog.markets[instrument] == nil { try await synchronize(withInstruments: true) }
    guard let known = catalog.markets[instrument] else { throw .symbol }
    return known
  }

  package func market(_ name: String) async throws(APIError) -> Market {
    if let known = catalog.liveMarket(name) { return known }
    // It may have been defined a moment ago.
    try await synchronize(withInstruments: true)
    guard let known = catalog.markets[name] else { throw .symbol }
    return known
  }

  /// The first price that a taker meets; 0 if there is none.
  func bestTicks(of market: Market, for taker: Side) async throws(APIError) -> Int64 {
    try await synchronizeBooks()
    let book = book(of: market)
    return (taker == .buy ? book.asks : book.bids).best?.priceTicks ?? 0
  }

  func depth(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    guard try call.parameters.symbolStatus() ?? asked.shownStatus == asked.shownStatus else { throw .otherStatus }
    let limit = try call.parameters.limit(default: 100, max: ClientLimits.levelsPerSideMax)
    try await synchronizeBooks()
    return asked.depth(of: book(of: asked), limit: limit)
  }
}

extension Parameters {
  package func symbolStatus() throws(APIError) -> TradingStatus? {
    try word("symbolStatus", APINames.symbolStatuses, else: .symbolStatus)
  }
}
