/// Public trades, as calls have them.
extension MarketData {
  /// `trades`, and `historicalTrades`, which is the same.
  func trades(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    let window = try call.parameters.window(first: "fromId")
    try await synchronizeBooks()
    let rows = try await SymbolHistory(asked, catalog.markets, for: call).rows(window, by: \StoredFill.number) {
      (market) throws(APIError) in try await self.trades(of: market, window)
    }
    return JSON.array { json in for (market, trade) in rows { json.element { market.write(trade, to: &$0) } } }
  }

  func aggregateTrades(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    let window = try call.parameters.window(first: "fromId")
    if window.first > 0, window.since > 0 { throw .exclusive("fromId", "startTime") }
    try await synchronizeBooks()
    let rows = try await SymbolHistory(asked, catalog.markets, for: call).rows(window, by: \AggregateTrade.first) {
      (market) throws(APIError) in
      window.isFromEnd ? try await self.newestRows(of: market, window) : try await self.rows(of: market, from: window)
    }
    return JSON.array { json in for (market, row) in rows { json.element { market.write(row, to: &$0) } } }
  }
}
