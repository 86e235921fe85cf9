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
      guard try !store.transfers(downFrom: last, count: 1).isEmpty else { return Finding(gap: last...last) }
      // One more than the page holds: the next page begins with it.
      let rows = try store.transfers(of: account, downFrom: last, count: count + 1).filter { $0.number > floor }
      let next = rows.dropFirst(count).first?.number ?? gap?.upperBound
      return Finding(
        page: TransferPage(records: rows.prefix(count).map(\.record), next: next), gap: rows.count < count ? gap : nil)
    }
  }

  /// Asks another member, which answers from its own tables.
  /// - Parameter booksPaidOut: the client records lost withdrawals, so a set-back withholds no answer from it.
  func ask(_ peer: RialtoClient, booksPaidOut: Bool) async throws -> TransferPage {
    if booksPaidOut { try await peer.bookPaidOutWithdrawals() }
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
  private let orderReads: OrderReads
  private let quorum: QuorumReads

  init(_ driver: ReplicaDriver, _ orderReads: OrderReads, _ quorum: QuorumReads) {
    (self.driver, self.orderReads, self.quorum) = (driver, orderReads, quorum)
  }

  /// - Parameter then: gets a page that is whole, or that ends at a gap and has a `next`; or else why there is none.
  func run(
    _ search: ForgottenTransferSearch, _ read: ClientRead,
    then: @escaping (Result<TransferPage, RequestRefusal>) -> Void
  ) {
    let (entries, booksPaidOut) = (replica.finalEntries, read.call.session.booksPaidOut)
    let history = HistoryRead(read) {
      .record(MoneyAnswer.transfers(try await search.ask($0, booksPaidOut: booksPaidOut)).bytes)
    }
    orderReads.readHistory(.listRows, history) { store, _ in
      try search.run(in: store, finalEntries: entries)
    } then: { [self] finding in
      guard read.call.session.name != ClientSession.peerName else {
        return then(finding.gap.map { .failure(.lacks(transfers: $0)) } ?? .success(finding.page))
      }
      guard let gap = finding.gap else { return confirm(finding.page, .own, search, read, then: then) }
      orderReads.askPeers(for: read.call, history.forward) { [self] outcome in
        if case .record(let bytes)? = outcome.value, case .transfers(let page)? = try? MoneyAnswer(bytes: bytes) {
          return confirm(page, .peer, search, read, then: then)
        }
        guard case .page(let account, _) = search.target, case let count = finding.page.records.count, count > 0 else {
          return then(.failure(.lacks(transfers: gap)))
        }
        let shorter = ForgottenTransferSearch(target: .page(account, count: count), last: search.last)
        confirm(finding.page, .ownUpToGap, shorter, read, then: then)
      }
    }
  }

  private enum Source { case own, ownUpToGap, peer }

  private func confirm(
    _ page: TransferPage, _ source: Source, _ search: ForgottenTransferSearch, _ read: ClientRead,
    then: @escaping (Result<TransferPage, RequestRefusal>) -> Void
  ) {
    let booksPaidOut = read.call.session.booksPaidOut
    confirm(read, isOwn: source != .peer, isEmpty: page.records.isEmpty) { peer in
      let other = try await search.ask(peer, booksPaidOut: booksPaidOut)
      return other.records == page.records && (other.next == page.next || source == .ownUpToGap)
    } then: {
      then($0.map { .failure($0) } ?? .success(page))
    }
  }

  /// Checks consecutive rows of this node's history tables: against the book, or by a vote if it has forgotten them.
  func confirm(_ rows: [NumberedTransfer], _ read: ClientRead, then: @escaping (RequestRefusal?) -> Void) {
    let first = replica.withBook { $0.rememberedTransfers.lowerBound }
    let old = rows.filter { $0.number <= first }
    let fits = replica.withBook { book in
      rows.dropFirst(old.count).allSatisfy { book.transfer(number: Int($0.number) - 1) == $0.record }
    }
    guard fits else { return then(.contradictsBook) }
    guard let last = old.last?.number else { return then(nil) }
    confirm(read, isOwn: true, isEmpty: false) { peer in
      try await NumberedTransfer.page(downFrom: last, count: old.count, peer).map(\.record)
        == old.reversed().map(\.record)
    } then: {
      then($0)
    }
  }

  /// Asks whether a majority of the members has the same answer. No hash covers a single row or an index, so a damaged
  /// disk could change a forgotten transfer, or hide it.
  /// - Parameters:
  ///   - isOwn: whether the answer comes from this node's history tables.
  ///   - isEmpty: the caller MUST then send the answer through `QuorumReads.deny`.
  ///   - then: gets nil if the answer may be sent.
  func confirm(
    _ read: ClientRead, isOwn: Bool, isEmpty: Bool, agrees: @escaping @Sendable (RialtoClient) async throws -> Bool,
    then: @escaping (RequestRefusal?) -> Void
  ) {
    // The others may have a transfer that is not final here yet. So the vote on a denial waits for the second look.
    if isEmpty, quorum.looksAgain(read) { return then(nil) }
    let hasVote = isOwn && replica.viewValue.members.contains { [own = replica.member] in $0.origin == own }
    let needed = replica.viewValue.view.majority - (hasVote ? 1 : 0)
    guard needed > 0 else { return then(nil) }
    let votes = Atomic(0)
    orderReads.askPeers(for: read.call) { peer in
      guard try await agrees(peer) else { return nil }
      return votes.add(1, ordering: .relaxed).newValue == needed ? .record([]) : nil
    } then: { outcome in
      then(outcome.value == nil ? .unconfirmedHistory : nil)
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

  fileprivate static let unconfirmedHistory = RequestRefusal(
    .notReady,
    "the answer depends on transfers that the book has forgotten, and no majority of the members has confirmed it; "
      + "retry, or ask another node. If all members are up, check this node's history with `rialto verify`")
}
