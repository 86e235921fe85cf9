import OrderBook
import Primitives

/// Answers from the index by account. Each is nil if the file has no complete and sound index; plain SQL answers then.
extension StoreReader {
  func indexedOrders(
    of account: AccountID, in instrument: Dot, _ stamps: ClosedRange<Stamp>, from number: UInt64, byNumber: Bool,
    count: Int, fromEnd: Bool
  ) throws(StoreError) -> [OrderState]? {
    try withIndex { state in
      var search = PostingSearch(key: state.keys.key(account, instrument))
      (search.stamps, search.numbers) = (stamps.lowerBound.value...stamps.upperBound.value, number ... .max)
      (search.isByNumber, search.isFromEnd) = (byNumber, fromEnd)
      return try orders(search, in: .orders, state, count: count) {
        $0.account == account && $0.instrument.stored == instrument.stored
      }
    }
  }

  /// - Returns: the order that the id stands for, or no order.
  func indexedOrders(of account: AccountID, named id: ClientOrderID) throws(StoreError) -> [OrderState]? {
    try withIndex { state in
      let key = state.keys.key(account, id)
      var search = PostingSearch(key: key)
      search.isFromEnd = true
      var best: [OrderState] = []
      while let newest = try orders(
        search, in: .clientIDs, state, count: 1, where: { $0.account == account && $0.clientOrderID == id }
      ).first {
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
    try withIndex { state in
      let wanted = Set(instruments)
      var search = PostingSearch(among: instruments.map { state.keys.key(account, $0) })
      (search.numbers, search.isByNumber, search.isFromEnd) = (numbers, true, fromEnd)
      return try search.rows(in: chunks(.fills), count: count) { number, _ in
        guard let found = try ownedFill(number), wanted.contains(found.fill.instrument) else { return nil }
        return found.maker.account == account || found.taker.account == account ? found : nil
      }
    }
  }

  /// Whether a block of a complete index is lost, or fails its checksum.
  /// - Complexity: O(postings).
  func isIndexDamaged() throws(StoreError) -> Bool {
    guard try IndexState.read(from: database)?.isComplete == true else { return false }
    let isRead = try withIndex { _ in
      var none: [Posting] = []
      for chunks in PostingList.allCases.map(chunks) {
        for block in try chunks.blocks(where: { _ in true }) {
          try chunks.read(block, keys: .max ... .max, into: &none)
        }
      }
      return true
    }
    return isRead == nil
  }

  private func orders(
    _ search: PostingSearch, in list: PostingList, _ state: IndexState, count: Int, where isMeant: (Order) -> Bool
  ) throws -> [OrderState] {
    try search.rows(in: chunks(list), count: count) { key, posting in
      guard let found = try order(PackedDot.decode(key) ?? .none), isMeant(found.order) else { return nil }
      // A snapshot or a fetch may have replaced the row. Then it has another posting, too.
      var current = NewPostings(state)
      current.add(found)
      return (list == .orders ? current.orders : current.clientIDs).first == posting ? found : nil
    }
  }

  private func chunks(_ list: PostingList) -> PostingChunks { PostingChunks(list: list, database: database) }

  private func withIndex<Value>(_ body: (IndexState) throws -> Value) throws(StoreError) -> Value? {
    guard let state = try IndexState.read(from: database), state.isComplete else { return nil }
    do {
      return try body(state)
    } catch {
      guard StoreError(error) == .damagedIndex else { throw StoreError(error) }
      return nil
    }
  }
}
