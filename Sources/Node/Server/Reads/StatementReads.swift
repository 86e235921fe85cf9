import Formats
import Membership
import Replica
import RialtoClient
import Storage
import Synchronization

/// Serves the pages of statements, and the lists of deposits and withdrawals. It reads the history tables off the event
/// loop.
final class StatementReads: NodePart {
  /// `--keep` moves the start of history. A refusal names a time that lasts this long, or half the age that is kept.
  private static let adviceMillisecondsMax: UInt64 = 600_000

  let driver: ReplicaDriver
  private let payouts: PayoutLock
  private let retention: HistoryRetention
  private let quorum: QuorumReads
  private let orderReads: OrderReads
  private let forgotten: ForgottenTransferReads

  init(
    _ driver: ReplicaDriver, _ payouts: PayoutLock, _ retention: HistoryRetention, _ quorum: QuorumReads,
    _ orderReads: OrderReads, _ forgotten: ForgottenTransferReads
  ) {
    (self.driver, self.payouts, self.retention) = (driver, payouts, retention)
    (self.quorum, self.orderReads, self.forgotten) = (quorum, orderReads, forgotten)
  }

  func answer(_ range: MovementRange, _ read: ClientRead) {
    let (call, ids) = (read.call, configuration.genesis.tradeIDs)
    orderReads.readHistory(.bulkRows, HistoryRead(.movements(range), read)) {
      try MovementReader(store: $0, range: range, tradeIDs: ids, sums: $1).answer()
    } then: { [self] answer in
      guard case .historyBegins(let stamp, _) = answer else { return call.answer(.record(answer.bytes)) }
      let margin = min(Self.adviceMillisecondsMax, (configuration.keepMilliseconds ?? 0) / 2)
      let lasting = max(stamp, retention.cutoff(atMilliseconds: configuration.wallClock() + margin))
      guard call.session.name == ClientSession.peerName else { return forward(range, call, own: (stamp, lasting)) }
      call.answer(.record(MoneyAnswer.historyBegins(stamp, lasting: lasting).bytes))
    }
  }

  /// Sends the page from the first member that has it, or else reports the earliest time that any member has.
  ///
  /// A busy member may have the page, so the client is advised to retry.
  private func forward(_ range: MovementRange, _ call: ClientCall, own: (begins: Stamp, lasting: Stamp)) {
    let earliest = Mutex(own)
    orderReads.askPeers(for: call) { client in
      let answer = try await client.askAboutMovements(.movements(range))
      guard case .historyBegins(let begins, let lasting) = answer else { return .record(answer.bytes) }
      earliest.withLock { $0 = (min($0.begins, begins), min($0.lasting, lasting)) }
      return nil
    } then: { outcome in
      if let answer = outcome.value { return call.answer(answer) }
      guard !outcome.wasAnyBusy else {
        return call.refuse(.busy, "a member that may have this history is busy; retry in a moment")
      }
      let (begins, lasting) = earliest.withLock { ($0.begins.utcText, $0.lasting.utcText) }
      var text = "the trades or transfers before \(begins) are not kept"
      if !outcome.unreachable.isEmpty {
        text += " by the members that answered"
        text += " (\(outcome.unreachable.count.counted("member")) did not answer, and may have them)"
      }
      if lasting != begins { text += ", and --keep is about to drop more" }
      call.refuse(.notFound, text + "; ask for a statement since \(lasting)")
    }
  }

  func answer(_ search: ExternalTransferSearch, _ read: ClientRead) {
    let call = read.call
    if !search.isDeposit, payouts.withheldSince != nil, !call.session.booksPaidOut { return call.refuse(.withheld) }
    let entries = replica.finalEntries
    let newest = replica.withBook { book -> Stamp in
      let numbers = book.transferNumbers(of: search.account, below: book.rememberedTransfers.upperBound, count: 1)
      guard let number = numbers.first else { return book.newestForgottenStamp ?? .zero }
      return book.transfer(number: number)?.stamp ?? Stamp(.max)
    }
    let history = HistoryRead(read) { peer in
      let page = try await peer.externalTransfers(search)
      return .record(MoneyAnswer.externalTransfers(page.records, total: page.total).bytes)
    }
    orderReads.readHistory(.listRows, history) { store, _ -> Result<ExternalPage, RequestRefusal> in
      guard store.historyPosition.stamp > newest || store.counts().entries >= entries else {
        throw HistoryGap.behind(entries: entries)
      }
      if let gap = try store.transferGaps().first, let begins = try store.transfersBeginning(),
        search.since <= begins.milliseconds
      {
        return .failure(.lacks(transfers: gap))
      }
      let found = try store.externalTransfers(
        of: search.account, isDeposit: search.isDeposit, from: Stamp(milliseconds: search.since),
        through: Stamp(search.until << 16 | 0xffff), asset: search.asset, isStateCurrency: search.isStateCurrency,
        id: search.id, offset: search.offset, count: search.count)
      return .success(ExternalPage(records: found.records, total: found.total, through: store.historyPosition.stamp))
    } then: { [self] result in
      switch result {
      case .success(let page):
        let verdict = replica.withBook { page.compare(with: $0, search) }
        guard verdict != .contradicts else { return call.refuse(.contradictsBook) }
        send(page, isOwn: true, needsVote: verdict == .undecided, search, read)
      case .failure(let lack):
        guard call.session.name != ClientSession.peerName else { return call.refuse(lack) }
        orderReads.askPeers(for: call, history.forward) { [self] outcome in
          guard case .record(let bytes)? = outcome.value,
            case .externalTransfers(let records, let total)? = try? MoneyAnswer(bytes: bytes)
          else { return call.refuse(lack) }
          let page = ExternalPage(records: records, total: total, through: Stamp(.max))
          send(page, isOwn: false, needsVote: true, search, read)
        }
      }
    }
  }

  private func send(
    _ page: ExternalPage, isOwn: Bool, needsVote: Bool, _ search: ExternalTransferSearch, _ read: ClientRead
  ) {
    func finish(unless refusal: RequestRefusal?) {
      if let refusal { return read.call.refuse(refusal) }
      let answer = QueryAnswer.record(MoneyAnswer.externalTransfers(page.records, total: page.total).bytes)
      if page.total > 0 { read.call.answer(answer) } else { quorum.deny(read) { read.call.answer(answer) } }
    }
    guard needsVote, read.call.session.name != ClientSession.peerName else { return finish(unless: nil) }
    // The others may have newer transfers already.
    var same = search
    same.until = min(search.until, max(search.since, page.through.milliseconds))
    let booksPaidOut = read.call.session.booksPaidOut
    forgotten.confirm(read, isOwn: isOwn, isEmpty: page.total == 0) { [same] peer in
      if booksPaidOut { try await peer.bookPaidOutWithdrawals() }
      let (records, total) = try await peer.externalTransfers(same)
      return records == page.records && total == page.total
    } then: {
      finish(unless: $0)
    }
  }
}

/// The deposits or withdrawals that one node's history tables give for a search.
private struct ExternalPage: Sendable {
  let records: [TransferRecord]
  let total: UInt64
  /// The timestamp of the newest entry in those tables.
  let through: Stamp

  enum Verdict { case agrees, contradicts, undecided }

  /// How many of an account's newest transfers are compared on the event loop.
  private static let comparedMax = 4_096

  /// Whether the book has the same records, as far as it remembers them, and none that the history tables lack.
  func compare(with book: borrowing MatchingEngine, _ search: ExternalTransferSearch) -> Verdict {
    let forgotten = book.newestForgottenStamp
    for record in records where record.stamp > forgotten ?? .zero {
      guard book.transfer(record.transfer.id, owner: nil) == record else { return .contradicts }
    }
    let (known, isWhole) = candidates(in: book, search)
    let wanted = known.filter { search.matches($0) && $0.stamp < through }
    guard total >= wanted.count else { return .contradicts }
    return isWhole && forgotten.map { $0.milliseconds < search.since } ?? true ? .agrees : .undecided
  }

  /// The remembered transfers among which the search's results lie, unless there are too many.
  private func candidates(
    in book: borrowing MatchingEngine, _ search: ExternalTransferSearch
  ) -> (records: [TransferRecord], isWhole: Bool) {
    if let id = search.id { return (book.transfer(id, owner: nil).map { [$0] } ?? [], true) }
    let end = book.rememberedTransfers.upperBound
    let newest = book.transferNumbers(of: search.account, below: end, count: Self.comparedMax).compactMap {
      book.transfer(number: $0)
    }
    return (newest, newest.count < Self.comparedMax || newest.contains { $0.stamp.milliseconds < search.since })
  }
}

extension ExternalTransferSearch {
  fileprivate func matches(_ record: TransferRecord) -> Bool {
    let (transfer, time) = (record.transfer, record.stamp.milliseconds)
    return record.rejectCause == nil && transfer.kind == (isDeposit ? .deposit : .withdrawal)
      && transfer.account == account && asset ?? transfer.asset == transfer.asset && since <= time && time <= until
      && (isStateCurrency == nil || isStateCurrency == transfer.asset.isStateCurrency)
  }
}

extension RequestRefusal {
  static let contradictsBook = RequestRefusal(
    .notReady, "this node's history contradicts its book; ask another node, and check this one with `rialto verify`")
}

extension HistoryRead {
  fileprivate init(_ query: MoneyQuery, _ read: ClientRead) {
    self.init(read) { .record(try await $0.record(.money(query))) }
  }
}
