import Replica
import RialtoClient
import Storage
import Synchronization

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
      guard read.call.session.name != ClientSession.peerName else {
        return then(finding.gap.map { .failure(.lacks(transfers: $0)) } ?? .success(finding.page))
      }
      guard let gap = finding.gap else { return confirm(finding.page, isOwn: true, search, read.call, then: then) }
      orderReads.askPeers(for: read.call, history.forward) { [self] outcome in
        if case .record(let bytes)? = outcome.value, case .transfers(let page)? = try? MoneyAnswer(bytes: bytes) {
          return confirm(page, isOwn: false, search, read.call, then: then)
        }
        then(finding.page.records.isEmpty ? .failure(.lacks(transfers: gap)) : .success(finding.page))
      }
    }
  }

  /// Passes on a withdrawal that was looked up only if a majority of the members has the same row. Money leaves the
  /// venue on that answer, and a row on a damaged disk is not checked against the book's hash.
  /// - Parameter isOwn: whether the page comes from this node's history tables.
  private func confirm(
    _ page: TransferPage, isOwn: Bool, _ search: ForgottenTransferSearch, _ call: ClientCall,
    then: @escaping (Result<TransferPage, RequestRefusal>) -> Void
  ) {
    guard case .one = search.target, page.records.first?.transfer.kind == .withdrawal else {
      return then(.success(page))
    }
    let hasVote = isOwn && replica.viewValue.members.contains { [own = replica.member] in $0.origin == own }
    let needed = replica.viewValue.view.majority - (hasVote ? 1 : 0)
    guard needed > 0 else { return then(.success(page)) }
    let votes = Atomic(0)
    orderReads.askPeers(for: call) { peer in
      guard try await search.ask(peer).records == page.records else { return nil }
      return votes.add(1, ordering: .relaxed).newValue == needed ? .record([]) : nil
    } then: { outcome in
      then(outcome.value == nil ? .failure(.unconfirmedWithdrawal) : .success(page))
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

  fileprivate static let unconfirmedWithdrawal = RequestRefusal(
    .notReady,
    "the book has forgotten this withdrawal, and no majority of the members has confirmed this node's record of it; "
      + "retry, or ask another node. If all members are up, check this node's history with `rialto verify`")
}
