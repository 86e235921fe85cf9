import EventLog
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// Questions about what is final of an account, or has been traded.
extension NodeServer {
  func answer(_ question: HistoryQuestion, _ number: UInt64, _ session: ClientSession) {
    guard replica.healthState.serves else { return session.refuse(number, .rebuilding) }
    guard !isFetchingLog else { return session.refuse(number, .fetchingLog) }
    if case .checkpoints(let last) = question {
      return session.say(.answer(request: number, .inspection(checkpoints(through: last).bytes)))
    }
    onceTablesHaveFinal(for: session, number) { [self] session in
      do {
        if case .order(let reference) = question {
          try answer(question, number, session, here: finalOrder(reference, session.account))
        } else if try isAskedInVain(session) {
          session.refuse(number, .notFound, "this node joined from a snapshot and does not know what was before")
        } else if try mayAskOthers(for: session) {
          askOthers(question, number, session) { [self] session in read(question, number, session) }
        } else {
          read(question, number, session)
        }
      } catch {
        session.refuse(number, .storage, "the store cannot be read: \(error)")
      }
    }
  }

  private func checkpoints(through last: UInt64) -> HistoryAnswer {
    let newest = replica.checkpoints.kept.reversed().drop { $0.number > last }.prefix(CheckpointHashes.countMax)
    return .checkpoints(
      newest.reversed().map {
        CheckpointHashes(
          number: $0.number, fills: $0.fills, hash: $0.hash, bookHash: $0.bookHash, logHash: $0.logHash,
          fillsHash: $0.fillsHash)
      })
  }

  /// In a thread of its own: a long list keeps no order waiting.
  private func read(_ question: HistoryQuestion, _ number: UInt64, _ session: ClientSession) {
    let account = session.account
    readFile(for: session, number) { store in
      try store.withTables { try AccountHistory(of: account, store).answer(question)?.bytes ?? [] }
    } then: { bytes, session in
      session.say(.answer(request: number, .inspection(bytes)))
    }
  }

  private func answer(
    _ question: HistoryQuestion, _ number: UInt64, _ session: ClientSession, here: HistoryAnswer
  ) throws {
    // Of an order that was open in the snapshot with which this node began, the time is not here, nor what came before.
    guard case .order(let order, _) = here, order.map({ $0.detail.stamp == .zero }) ?? true,
      try mayAskOthers(for: session)
    else { return session.say(.answer(request: number, .inspection(here.bytes))) }
    askOthers(question, number, session) { session in
      session.say(.answer(request: number, .inspection(here.bytes)))
    }
  }

  /// An order of the account by any of its names, and what it traded as it came.
  private func finalOrder(_ reference: OrderReference, _ account: AccountID) throws -> HistoryAnswer {
    guard let now = try dot(of: reference, account).map({ try present($0, account).dot }),
      let detail = try detail(of: now, withFills: false, isFinal: true, unwritten: nil), detail.isFinal,
      detail.account == account
    else { return .order(nil, []) }
    let history = AccountHistory(of: account, disk.store)
    guard let stored = try disk.store.order(now) else {
      // It was void, and is not sent again.
      return .order(AccountOrder(detail: detail, changed: detail.stamp), [])
    }
    var order = try history.order(stored, detail.symbol)
    if detail.status == .expired, !stored.status.isTerminal {
      // Its date has come, whether or not there is a final entry yet that takes it out of the book.
      order.detail.end(.expired)
      order.changed = order.detail.expiry
    }
    let taken = try disk.store.fills(taker: now, at: stored.stamp, count: HistoryWindow.countMax)
    return .order(order, try taken.map { try history.trade($0, isMaker: false) })
  }

  /// Asks members that know what was before this node joined; if nobody does, `body` answers.
  private func askOthers(
    _ question: HistoryQuestion, _ number: UInt64, _ session: ClientSession,
    otherwise body: @escaping (ClientSession) -> Void
  ) {
    let id = session.id
    askOthers(session, number) { client in
      let bytes = try await client.inspect(question.bytes)
      if case .order(let order, _) = try HistoryAnswer(bytes: bytes), order.map({ $0.detail.stamp == .zero }) ?? true {
        return nil
      }
      return .inspection(bytes)
    } otherwise: { [self] _, _ in
      if let session = clients.sessions[id] { body(session) }
      scheduleTurn()
      return nil
    }
  }
}
