import OrderBook

extension Symbol {
  private static let separators = "-/_"

  /// The default assets of a funded instrument: `BTC` and `USD` for `BTC-USD`. Nil unless it has exactly two parts.
  package var assetNames: (base: String, quote: String)? {
    pairNames.flatMap { $0.quote.contains { Self.separators.contains($0) } ? nil : $0 }
  }

  /// The parts around the first separator, for display: `A` and `B-C` for `A-B-C`. Nil if it is no pair.
  package var pairNames: (base: String, quote: String)? {
    let parts = description.split(maxSplits: 1, omittingEmptySubsequences: false) { Self.separators.contains($0) }
    return parts.count == 2 && !parts[0].isEmpty && !parts[1].isEmpty ? (String(parts[0]), String(parts[1])) : nil
  }
}
