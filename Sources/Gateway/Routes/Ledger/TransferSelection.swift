/// Collects one page of either fiat transfers or crypto transfers. A node can list the transfers of one asset or of all
/// assets, so this type reads all assets and filters them.
struct TransferSelection {
  typealias Page = (records: [TransferRecord], total: UInt64)

  /// The most transfers that one request reads.
  static let readMax: UInt64 = 50_000

  private let wanted: ExternalTransferSearch
  private let isOfStateCurrencies: Bool
  private var search: ExternalTransferSearch
  /// A transfer that arrives meanwhile pushes rows of one page into the next.
  private var seen = Set<TransferID>()

  /// Its total counts only among the transfers that were read.
  private(set) var page: Page = ([], 0)
  private(set) var hasReadAll = false

  init(_ wanted: ExternalTransferSearch, ofStateCurrencies: Bool) {
    (self.wanted, search, isOfStateCurrencies) = (wanted, wanted, ofStateCurrencies)
    (search.offset, search.count) = (0, TransferPage.countMax)
  }

  var hasSkippedAny: Bool { seen.count > page.total }

  /// The next query for the node; nil at the end.
  /// - Throws: -1127 if the page lies beyond `readMax`.
  func next() throws(APIError) -> ExternalTransferSearch? {
    // Only the answer about state currencies has a total.
    if hasReadAll || !isOfStateCurrencies && page.total > wanted.offset + UInt64(wanted.count) { return nil }
    if search.offset < Self.readMax { return search }
    if page.records.count == wanted.count { return nil }
    throw APIError(400, -1127, "The period has more than \(Self.readMax) transfers. Ask for a shorter one.")
  }

  mutating func add(_ answer: Page) {
    if search.offset == 0, let newest = answer.records.first { search.until = newest.stamp.milliseconds }
    for record in answer.records where seen.insert(record.transfer.id).inserted {
      guard record.transfer.asset.isStateCurrency == isOfStateCurrencies else { continue }
      if page.total >= wanted.offset, page.records.count < wanted.count { page.records.append(record) }
      page.total += 1
    }
    search.offset += UInt64(answer.records.count)
    hasReadAll = answer.records.isEmpty || search.offset >= answer.total
  }
}
