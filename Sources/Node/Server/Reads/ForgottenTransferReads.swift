import RialtoClient
import Storage

/// The part of a query for transfers that only the history tables can answer, because the book has forgotten them.
struct ForgottenTransferSearch: Sendable {
  enum Target: Sendable {
    /// With `of`, only a transfer that this account has made: another account may have used the id since.
    case one(TransferID, owner: AccountID?, of: AccountID?)
    case page(AccountID, count: Int)
  }

  /// The result of a search in one node's history tables.
  struct Finding: Sendable {
    /// Newest first. Nothing that the query wants is missing between these rows, or after them.
    var page = TransferPage(records: [], next: nil)
    /// The numbers of missing rows that may belong to the answer.
    var gap: ClosedRange<UInt64>?
  }

  let target: Target
  /// The number of the newest row to search, from 1.
  let last: UInt64

  /// - Parameter finalEntries: tables with this many entries have every final transfer.
  /// - Throws: `HistoryGap.behind`.
  func run(in store: StoreReader, finalEntries: UInt64) throws -> Finding {
    let newest = try store.newestTransferNumber()
    guard newest >= last || store.counts().entries >= finalEntries else {
      throw HistoryGap.behind(entries: finalEntries)
    }
    let last = min(last, newest)
    let gap = try store.transferGaps().first { $0.lowerBound <= last }
    let floor = gap?.upperBound ?? 0
    guard floor < last else { return Finding(page: TransferPage(records: [], next: last), gap: gap) }
    switch target {
    case .one(let id, let owner, let account):
      guard let row = try store.transfer(id, owner: owner, of: account, through: last), row.number > floor else {
        return Finding(gap: gap)
      }
      return Finding(page: TransferPage(records: [row.record], next: nil))
    case .page(let account, let count):
      guard let start = try store.transfers(downFrom: last, count: 1).first else { return Finding(gap: last...last) }
      // One more than the page holds: the next page begins with it.
      let rows = try store.transfers(of: account, downFrom: start, count: count + 1).filter { $0.number > floor }
      let next = rows.dropFirst(count).first?.number ?? gap?.upperBound
      return Finding(
        page: TransferPage(records: rows.prefix(count).map(\.record), next: next), gap: rows.count < count ? gap : nil)
    }
  }

  /// Asks another member, which answers from its own tables.
  func ask(_ peer: RialtoClient) async throws -> TransferPage {
    switch target {
    case .one(let id, let owner, let account):
      let record =
        if let account {
          try await peer.transfer(id: id, owner: owner, of: account)
        } else {
          try await peer.transfer(id: id, owner: owner)
        }
      return TransferPage(records: record.map { [$0] } ?? [], next: nil)
    case .page(let account, let count): return try await peer.transfers(of: account, before: last, count: count)
    }
  }
}

/// Serves the searches for forgotten transfers: from this node's history tables, or else from another member.
final class ForgottenTransferReads: NodePart {
  let driver: ReplicaDriver
  private let finalFeed: FinalFeed
  private let orderReads: OrderReads

  init(_ driver: ReplicaDriver, _ finalFeed: FinalFeed, _ orderReads: OrderReads) {
    (self.driver, self.finalFeed, self.orderReads) = (driver, finalFeed, orderReads)
  }

  /// - Parameter then: gets a page that is whole, or that ends at a gap and has a `next`; or else why there is none.
  func run(
    _ search: ForgottenTransferSearch, _ read: ClientRead,
    then: @escaping (Result<TransferPage, RequestRefusal>) -> Void
  ) {
    finalFeed.collectFinal()
    let entries = replica.finalEntries
    let history = HistoryRead(read) { .record(MoneyAnswer.transfers(try await search.ask($0)).bytes) }
    orderReads.readTables(.listRows, history) {
      try search.run(in: $0, finalEntries: entries)
    } then: { [self] finding in
      guard let gap = finding.gap else { return then(.success(finding.page)) }
      guard read.call.session.name != ClientSession.peerName else { return then(.failure(.lacks(transfers: gap))) }
      orderReads.askPeers(for: read.call, history.forward) { outcome in
        if case .record(let bytes)? = outcome.value, case .transfers(let page)? = try? MoneyAnswer(bytes: bytes) {
          return then(.success(page))
        }
        then(finding.page.records.isEmpty ? .failure(.lacks(transfers: gap)) : .success(finding.page))
      }
    }
  }
}

extension RequestRefusal {
  /// Its code is not `notFound`, which would tell a client that the transfer does not exist.
  static func lacks(transfers gap: ClosedRange<UInt64>) -> RequestRefusal {
    RequestRefusal(
      .notReady,
      "the answer may depend on the forgotten transfers \(gap.lowerBound.grouped) to \(gap.upperBound.grouped), which "
        + "this node's history lacks and no other member has supplied; retry later, or ask another node")
  }
}
