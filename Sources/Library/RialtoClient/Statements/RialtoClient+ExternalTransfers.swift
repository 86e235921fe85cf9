extension RialtoClient {
  /// The most transfers that one search reads from a node of 0.7.0.
  private static let filteredTransfersMax: UInt64 = 50_000

  /// A page of an account's deposits or withdrawals, newest first, and the length of the whole list.
  package func externalTransfers(
    _ search: ExternalTransferSearch
  ) async throws(ClientError) -> (records: [TransferRecord], total: UInt64) {
    do throws(ClientError) {
      guard case .externalTransfers(let records, let total) = try await askAboutMovements(.externalTransfers(search))
      else { throw .mismatchedAnswer }
      return (records, total)
    } catch {
      guard error.refusalCode == .unsupported, search.isStateCurrency != nil else { throw error }
    }
    return try await filteringTransfers(search)
  }

  /// A node of 0.7.0 does not tell state currencies from coins.
  private func filteringTransfers(
    _ search: ExternalTransferSearch
  ) async throws(ClientError) -> (records: [TransferRecord], total: UInt64) {
    var (all, seen, found) = (search, Set<Dot>(), [TransferRecord]())
    (all.isStateCurrency, all.offset, all.count) = (nil, 0, TransferPage.countMax)
    while true {
      let page = try await externalTransfers(all)
      guard page.total <= Self.filteredTransfersMax else {
        throw .requestRefused(
          RequestRefusal(.notReady, "a node of 0.7.0 cannot search this many transfers; ask for a shorter period"))
      }
      // A transfer that arrives meanwhile pushes rows of one page into the next.
      for record in page.records where seen.insert(record.entry).inserted {
        if record.transfer.asset.isStateCurrency == search.isStateCurrency { found.append(record) }
      }
      all.offset += UInt64(page.records.count)
      if page.records.isEmpty || all.offset >= page.total { break }
    }
    return (Array(found.dropFirst(Int(clamping: search.offset)).prefix(search.count)), UInt64(found.count))
  }
}
