import OrderBook
import Primitives

/// Answers from the index by account. Each is nil if the file has no complete and sound index; plain SQL answers then.
extension StoreReader {
  func indexedOrders(
    of account: AccountID, in instrument: Dot, _ stamps: ClosedRange<Stamp>, from number: UInt64, byNumber: Bool,
    count: Int, fromEnd: Bool
  ) throws(StoreError) -> [OrderState]? {
    try withIndex(.orders) { state in
      var search = PostingSearch(key: state.keys.key(account, instrument))
      (search.stamps, search.numbers) = (stamps.lowerBound.value...stamps.upperBound.value, number ... .max)
      (search.isByNumber, search.isFromEnd) = (byNumber, fromEnd)
      return try orders(search, in: .orders, state, count: count) { found, postings in
        if found.order.account == account, found.order.instrument.stored == instrument.stored { postings.add(found) }
      }
    }
  }

  /// - Returns: the order that the id stands for, or no order.
  func indexedOrders(of account: AccountID, named id: ClientOrderID) throws(StoreError) -> [OrderState]? {
    try withIndex(.clientIDs) { state in
      let key = state.keys.key(account, id)
      var search = PostingSearch(key: key)
      search.isFromEnd = true
      var best: [OrderState] = []
      func post(_ found: OrderState, _ postings: inout NewPostings) throws {
        guard found.order.account == account else { return }
        if try found.order.clientOrderID == id || placedID(ofRenamed: found.dot) == id { postings.add(id, of: found) }
      }
      while let newest = try orders(search, in: .clientIDs, state, count: 1, post).first {
        best = [newest]
        guard newest.namesakeRank > 0 else { break }
        search.keys = key...key + UInt64(newest.namesakeRank - 1)
      }
      return best
    }
  }

  func indexedFills(
    of account: AccountID, in instruments: [Dot], _ numbers: ClosedRange<UInt64>, count: Int, fromEnd: Bool
  ) throws(StoreError) -> [OwnedFill]? {
    try withIndex(.fills) { state in
      let wanted = Set(instruments)
      var search = PostingSearch(among: instruments.map { state.keys.key(account, $0) })
      (search.numbers, search.isByNumber, search.isFromEnd) = (numbers, true, fromEnd)
      return try search.rows(in: chunks(.fills), count: count) { number, _ in
        guard let found = try ownedFill(number), wanted.contains(found.fill.instrument) else { return nil }
        return found.maker.account == account || found.taker.account == account ? found : nil
      }
    }
  }

  /// Nil also unless the index has as many postings as the table's rows must have. So a miss never rests on the
  /// postings alone.
  /// - Parameter read: returns the transfer with this number; nil if it does not match the query.
  func indexedTransfers<Row>(
    _ search: (PostingKeys) -> PostingSearch, count: Int, _ read: (Int64) throws -> Row?
  ) throws(StoreError) -> [Row]? {
    try withIndex(.transfers) { state in
      try search(state.keys).rows(in: countedTransferChunks(), count: count) { number, _ in try read(number) }
    }
  }

  /// A page of transfers, newest first, and the length of their list. It reads no row outside the page.
  /// - Parameter read: as for `indexedTransfers`. The result is nil if a posting of the page has no such row.
  func indexedPage(
    _ makeSearch: (PostingKeys) -> PostingSearch, offset: Int, count: Int, _ read: (Int64) throws -> TransferRecord?
  ) throws(StoreError) -> (records: [TransferRecord], total: UInt64)? {
    try withIndex(.transfers) { state -> (records: [TransferRecord], total: UInt64) in
      var search = makeSearch(state.keys)
      let chunks = try countedTransferChunks()
      let spans = try search.spans(in: chunks)
      let total = spans.reduce(0) { $0 + $1.count }
      guard offset < total else { return ([], UInt64(total)) }
      let rest = offset - search.skipNewest(atMost: offset, of: spans)
      let numbers = try search.rows(in: chunks, count: rest + count) { (number, _) -> Int64? in number }
      var records: [TransferRecord] = []
      for number in numbers.reversed().dropFirst(rest) {
        guard let record = try read(number) else { throw StoreError.damagedIndex }
        records.append(record)
      }
      return (records, UInt64(total))
    }
  }

  // MARK: Checks

  /// Whether a block of a complete list is lost, or fails its checksum.
  /// - Complexity: O(postings).
  func isIndexDamaged() throws(StoreError) -> Bool {
    var none: [Posting] = []
    for list in PostingList.allCases {
      let isDamaged = try fails(list) { _ in
        for block in try chunks(list).blocks(where: { _ in true }) {
          try chunks(list).read(block, keys: .max ... .max, into: &none)
        }
      }
      if isDamaged { return true }
    }
    return false
  }

  /// Whether the list of transfers is complete, and yet has too few or too many postings.
  func miscountsTransferPostings() throws(StoreError) -> Bool {
    try fails(.transfers) { _ in _ = try countedTransferChunks().blocks { _ in false } }
  }

  /// Whether the list of transfers is complete, and yet has other postings than those of the table's rows.
  /// - Complexity: O(transfers). It compares sums of hashes, so it needs no memory.
  func hasWrongTransferPostings() throws(StoreError) -> Bool {
    try fails(.transfers) { state in
      var (difference, postings) = (0, [Posting]())
      _ = try database.rows(TransferPostings.selectSQL) { row in
        TransferPostings(row).forEach(state.keys) { difference &+= $0.hashValue }
      }
      for block in try chunks(.transfers).blocks(where: { _ in true }) {
        postings.removeAll(keepingCapacity: true)
        try chunks(.transfers).read(block, into: &postings)
        for posting in postings { difference &-= posting.hashValue }
      }
      guard difference == 0 else { throw StoreError.damagedIndex }
    }
  }

  /// Whether the list is complete, and the check finds it damaged.
  private func fails(_ list: PostingList, _ check: (IndexState) throws -> Void) throws(StoreError) -> Bool {
    guard try IndexState.read(from: database)?.isComplete(list) == true else { return false }
    return try withIndex(list, check) == nil
  }

  // MARK: Searching

  /// - Parameter post: adds the posting that the search should find for an order, unless the order is not meant.
  private func orders(
    _ search: PostingSearch, in list: PostingList, _ state: IndexState, count: Int,
    _ post: (OrderState, inout NewPostings) throws -> Void
  ) throws -> [OrderState] {
    try search.rows(in: chunks(list), count: count) { key, posting in
      guard let found = try order(PackedDot.decode(key) ?? .none) else { return nil }
      // A snapshot or a fetch may have replaced the row. Then it has another posting, too.
      var current = NewPostings(state)
      try post(found, &current)
      return (list == .orders ? current.orders : current.clientIDs).first == posting ? found : nil
    }
  }

  private func chunks(_ list: PostingList) -> PostingChunks { PostingChunks(list: list, database: database) }

  private func countedTransferChunks() throws(StoreError) -> PostingChunks {
    var chunks = chunks(.transfers)
    let rows = try newestTransferNumber() &- missingTransferCount()
    chunks.expectedCount = Int(truncatingIfNeeded: rows) &* TransferPostings.count
    return chunks
  }

  private func withIndex<Value>(_ list: PostingList, _ body: (IndexState) throws -> Value) throws(StoreError) -> Value?
  {
    guard let state = try IndexState.read(from: database), state.isComplete(list) else { return nil }
    do {
      return try body(state)
    } catch {
      guard StoreError(error) == .damagedIndex else { throw StoreError(error) }
      return nil
    }
  }
}
