/// A cache of the instruments, the assets and the time, as the node last reported them. Reading it never waits.
///
/// Belongs to the gateway's event loop.
final class MarketCatalog: @unchecked Sendable {
  var clock = NodeClock.machine
  private(set) var markets = Markets()
  /// Counts the changes of `markets`.
  private(set) var revision = 0
  /// Nil until the node has sent them.
  var finalListings: [Listing]?
  private(set) var assets = Assets()
  /// Each instrument's entry in `exchangeInfo`, in the order of `markets`.
  private(set) var descriptions: [JSON] = []

  /// By the node's clock, since 1970.
  var milliseconds: UInt64 { clock.nowMilliseconds }

  /// Whether `markets` is behind the final listings, or rests on entries that may become void.
  var differsFromFinal: Bool { finalListings.map { !knows($0) } ?? false }

  private func knows(_ listings: [Listing]) -> Bool {
    listings.elementsEqual(markets.includingDelisted) {
      $0.dot == $1.dot && $0.instrument == $1.instrument && $0.tradingStatus == $1.status && $0.terms == $1.terms
        && $0.instrument.hasExactFees == $1.instrument.hasExactFees
    }
  }

  func update(from listings: [Listing]) {
    if knows(listings) { return }
    (markets, revision) = (Markets(listings), revision + 1)
    descriptions = markets.all.map { $0.description(showsPermissionSets: true) }
    assets.update(from: markets)
  }

  func add(ledgerAssets: [Asset]) { assets.add(ledgerAssets: ledgerAssets) }

  /// Nil if only the node can resolve the name.
  func liveMarket(_ name: String) -> Market? { markets[name].flatMap { $0.status == .delisted ? nil : $0 } }
}
