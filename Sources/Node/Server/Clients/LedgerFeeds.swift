import RialtoClient

/// Produces the updates for one subscriber to an account's funds, by comparing successive reads of the final book.
struct FundsFeed {
  let account: AccountID
  /// Whether a final entry may have changed a balance since the last look.
  var isStale = true
  /// Nil before the first look.
  private var sent: [Balance]?
  private var transfers: [TransferRecord] = []
  /// The updates of an earlier look, until the finality of their newest transfer is stored.
  private var held: (updates: [FundsUpdate], newest: Stamp)?

  init(account: AccountID) { self.account = account }

  mutating func append(_ records: [TransferRecord]) {
    transfers += records.filter { $0.concerns(account) }
    isStale = isStale || !transfers.isEmpty
  }

  /// - Parameter unstoredFrom: `Replica.oldestUnstoredTransfer`.
  mutating func look(at book: borrowing MatchingEngine, stamp: Stamp, unstoredFrom: Stamp?) -> [FundsUpdate] {
    if let held, let unstoredFrom, held.newest >= unstoredFrom { return [] }
    let (earlier, newest) = (held.take()?.updates ?? [], transfers.last?.stamp)
    let updates = changes(in: book, stamp: stamp)
    guard let newest, let unstoredFrom, newest >= unstoredFrom else { return earlier + updates }
    (held, isStale) = ((updates, newest), true)
    return earlier
  }

  private mutating func changes(in book: borrowing MatchingEngine, stamp: Stamp) -> [FundsUpdate] {
    let now = book.balances(of: account)
    defer { (sent, transfers, isStale) = (now, [], false) }
    let (before, assets) = (Set(sent ?? []), Set(now.map(\.asset)))
    let emptied = (sent ?? []).filter { !assets.contains($0.asset) }.map {
      Balance(account: account, asset: $0.asset, free: .zero, locked: .zero)
    }
    let changed = (now.filter { !before.contains($0) } + emptied).sorted { $0.asset < $1.asset }
    guard sent == nil || !changed.isEmpty || !transfers.isEmpty else { return [] }
    return parts(changed, transfers, rowsMax: FundsUpdate.rowsMax) {
      FundsUpdate(stamp: stamp, balances: $0, transfers: $1, isTruncated: $2)
    }
  }
}

/// Produces the updates for one subscriber to the catalog, by comparing successive reads of the final book.
struct CatalogFeed {
  /// Whether a final entry may have changed the catalog since the last look.
  var isStale = true
  /// Nil before the first look.
  private var sentListings: [Dot: Listing]?
  private var sentAssets: Set<Asset> = []

  mutating func markStale(ifNewAssetIn records: [TransferRecord]) {
    isStale = isStale || records.contains { $0.rejectCause == nil && !sentAssets.contains($0.transfer.asset) }
  }

  mutating func look(at book: borrowing MatchingEngine) -> [CatalogUpdate] {
    let (listings, assets) = (book.listings, book.assets)
    let byDot = Dictionary(listings.map { ($0.dot, $0) }) { first, _ in first }
    defer { (sentListings, sentAssets, isStale) = (byDot, Set(assets), false) }
    let changed = listings.filter { sentListings?[$0.dot]?.isIdentical(to: $0) != true }
    let added = assets.filter { !sentAssets.contains($0) }
    guard sentListings == nil || !changed.isEmpty || !added.isEmpty else { return [] }
    return parts(changed, added, rowsMax: CatalogUpdate.rowsMax, CatalogUpdate.init(listings:assets:isTruncated:))
  }
}

/// Cuts two lists into as many updates as it takes, one at least.
private func parts<First, Second, Update>(
  _ first: [First], _ second: [Second], rowsMax: Int, _ make: ([First], [Second], _ isTruncated: Bool) -> Update
) -> [Update] {
  let count = max(first.count, second.count, 1)
  return stride(from: 0, to: count, by: rowsMax).map { start in
    make(
      Array(first.dropFirst(start).prefix(rowsMax)), Array(second.dropFirst(start).prefix(rowsMax)),
      start + rowsMax < count)
  }
}
