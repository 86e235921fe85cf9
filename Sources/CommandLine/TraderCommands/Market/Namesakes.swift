import RialtoClient

/// Finds the instrument of a trade when a symbol was reused after a delisting. A trade names only the symbol, but
/// instruments with the same symbol never trade at the same time.
struct Namesakes {
  /// The last final trade of each instrument that has one, the oldest first.
  private var ends: [(stamp: Stamp, instrument: Instrument)] = []
  /// The instruments that may have tentative trades.
  private var open: [Instrument] = []

  /// Call it after reading the trades. It leaves out a symbol whose history the node lacks.
  init(of symbols: Set<Symbol>, at client: RialtoClient) async throws(ClientError) {
    guard !symbols.isEmpty else { return }
    let listings = try await client.listings(level: .tentative)
    let closed = Set(try await client.listings(level: .final).filter { $0.tradingStatus == .delisted }.map(\.dot))
    for symbol in symbols {
      let namesakes = listings.filter { $0.instrument.symbol == symbol }
      do {
        for listing in namesakes {
          guard let last = try await client.tradeHistory(of: listing.dot, HistoryWindow(count: 1)).last else {
            continue
          }
          ends.append((last.stamp, listing.instrument))
        }
        open += namesakes.filter { !closed.contains($0.dot) }.map(\.instrument)
      } catch {
        guard case .requestRefused = error else { throw error }
        ends.removeAll { $0.instrument.symbol == symbol }
      }
    }
    ends.sort { $0.stamp < $1.stamp }
  }

  /// - Returns: nil if the instrument cannot be determined.
  func instrument(of trade: MarketTrade) -> Instrument? {
    if let end = ends.first(where: { $0.instrument.symbol == trade.symbol && $0.stamp >= trade.stamp }) {
      return end.instrument
    }
    let candidates = open.filter { $0.symbol == trade.symbol }
    return candidates.count == 1 ? candidates[0] : nil
  }
}
