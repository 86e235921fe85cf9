import Replica
import RialtoClient

/// Queries about final order lists. Every open list is in memory.
extension OrderLookup {
  func answer(_ query: ListQuery, _ replica: borrowing Replica) throws -> ReadPlan {
    switch query {
    case .one(let reference):
      let found = try list(reference, replica).map { [$0] } ?? []
      let answer = ListPage(found, readModel.state.symbol(of:)).answer
      if found.isEmpty { return .deny(answer) }
      return found.first?.stamp == .zero ? .askPeers(fallback: nil) : .answer(answer)
    case .open(let after):
      listing.prepare(.lists, after: after) { readModel.state.openListKeys(of: account) }
      let (lists, isTruncated) = listing.page(after: after, count: ListPage.countMax) { dot -> ListState? in
        readModel.state.list(dot).flatMap { $0.account == account && !$0.isDone ? $0 : nil }
      }
      if lists.contains(where: { $0.stamp == .zero }) { throw RequestRefusal.lacksTimes }
      var page = ListPage(lists, readModel.state.symbol(of:))
      page.isTruncated = isTruncated
      return .answer(page.answer)
    case .all(let window):
      let recent = RecentRows(
        rows: readModel.state.lists(of: account, changedAfter: admission.history.counts().entries),
        entriesForgotten: readModel.state.entriesForgotten(of: account))
      let symbols = Dictionary(uniqueKeysWithValues: replica.listings.map { ($0.dot, $0.instrument.symbol) })
      return .readHistory(earliest: earliest) { [account] reader in
        let lists = try reader.lists(of: account, window, recent)
        if lists.contains(where: { $0.stamp == .zero }) { throw RequestRefusal.lacksTimes }
        return ListPage(lists) { symbols[$0] }.answer
      }
    }
  }

  /// Nil unless a final entry has placed the order in a list.
  func list(of order: OrderState) throws -> ListState? {
    if order.takenList.isNone { return nil }
    return try readModel.state.list(order.list) ?? admission.history.list(order.list)
  }

  /// The client id of an order's list, whether that is final or not.
  func listClientID(of order: OrderState, _ replica: borrowing Replica) throws -> ClientOrderID {
    guard !order.list.isNone, order.status != .rejected else { return .none }
    if let list = try list(of: order) { return list.clientID }
    guard case .command(.list(let entry))? = replica.entry(order.list)?.payload else { return .none }
    return entry.clientID
  }

  /// - Returns: nil if it is certain that no such list is final.
  private func list(_ reference: OrderReference, _ replica: borrowing Replica) throws -> ListState? {
    var dots: [Dot]
    switch reference {
    case .dot(let dot):
      // The entry of a repeat is another name for the first list.
      let rejection = try admission.history.rejection(dot)
      let first = replica.withBook { $0.order(account: account, named: dot) }
      dots = [dot] + [first, rejection?.reason == .repeated ? rejection?.target : nil].compactMap(\.self)
    case .client(let id):
      let newer = readModel.state.lists(of: account, changedAfter: admission.history.counts().entries)
      let named = try newer.filter { $0.clientID == id } + [admission.history.list(account: account, clientID: id)]
      dots = named.compactMap(\.self).sorted { $0.stamp > $1.stamp }.map(\.dot)
      if let remembered = replica.withBook({ $0.order(account: account, clientOrderID: id) }) {
        dots.insert(remembered, at: 0)
      }
    }
    for dot in dots {
      if let found = try finalList(dot) { return found.account == account ? found : nil }
    }
    if case .dot(let dot) = reference, isStillToCome(dot, replica) { return nil }
    try requireWholeHistory()
    return nil
  }

  private func finalList(_ dot: Dot) throws -> ListState? {
    if let list = readModel.state.list(dot) { return list }
    guard let row = try admission.history.list(dot) else { return nil }
    // Its rows are being dropped or fetched.
    if row.isDone, row.changedStamp <= (try admission.file.historyBeginning()?.stamp ?? .zero) { return nil }
    // Memory has every open list, so this one has ended since its rows were written.
    guard row.isDone || admission.file.counts().entries >= readModel.state.entries else {
      throw HistoryGap.behind(entries: readModel.state.entriesForgotten(of: row.account))
    }
    return row
  }
}

extension ListPage {
  fileprivate init(_ lists: [ListState], _ symbol: (Dot) -> Symbol?) {
    self.init(lists.map { ListDetail($0, symbol($0.instrument)) })
  }

  var answer: QueryAnswer { .record(bytes) }
}
