import EventLog
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// Clients that follow what becomes final.
extension NodeServer {
  /// So much may wait on a connection before it gets more of its account's open orders.
  private static let queuedBytesMax = Limits.clientQueueBytesMax / 4

  /// Begins with the open orders of the client's account, or the number of the last trade.
  func follow(_ request: SubscribeRequest, _ session: ClientSession) {
    let number = request.request
    let account = request.content == .accountOrders ? session.account : nil
    guard !isFetchingLog else { return session.refuse(number, .fetchingLog) }
    collectFinal()
    replica.keepsFinalRun = true
    clients.followers.add(session.id, number, account, trades: replica.status.finalFills)
    guard let account else {
      session.say(.answer(request: number, .subscribed))
      return session.say(.answer(request: number, .inspection(TapeUpdate(through: clients.followers.trades).bytes)))
    }
    if clients.followers.ledger.follows(account) { return open(nil, number, session) }
    onceTablesHaveFinal(for: session, number) { [self] session in
      readFile(for: session, number) { store in
        try store.withTables { (try AccountHistory(of: account, store).ledger(), try store.fillsMissing()) }
      } then: { [self] read, session in
        complete(read.0, fillsMissing: read.1, number, session)
      }
    }
  }

  /// When orders came that were open in the snapshot with which this node began, and what they had traded, is asked of
  /// others.
  private func complete(_ ledger: AccountLedger, fillsMissing: UInt64, _ number: UInt64, _ session: ClientSession) {
    let orders = ledger.openOrders(of: session.account).filter { $0.detail.stamp == .zero }
    guard !orders.isEmpty, (try? mayAskOthers(for: session)) ?? false else { return open(ledger, number, session) }
    let id = session.id
    askOthers(for: session.account) { client in
      try await client.pasts(of: orders, through: fillsMissing)
    } then: { [self] pasts, _, _ in
      guard let session = clients.sessions[id] else { return }
      var ledger = ledger
      ledger.complete(with: pasts ?? [:])
      open(ledger, number, session)
    }
  }

  /// - Parameter ledger: nil if somebody follows the account already.
  private func open(_ ledger: AccountLedger?, _ number: UInt64, _ session: ClientSession) {
    collectFinal()
    guard clients.followers.open(session.id, number, ledger) else {
      clients.followers.remove(session.id, number)
      return session.refuse(
        number, .busy, "too much became final while open orders were read; retry in a few seconds or on another node")
    }
    session.say(.answer(request: number, .subscribed))
    sendWaiting()
  }

  /// These entries have become final.
  func tellFollowers(_ run: AppliedRun) {
    guard !clients.followers.isEmpty else { return }
    var fills = clients.followers.take(run)[...]
    sendWaiting()
    while let last = fills.prefix(TapeUpdate.tradesMax).last {
      let bytes = TapeUpdate(through: last.number, trades: Array(fills.prefix(TapeUpdate.tradesMax))).bytes
      fills = fills.dropFirst(TapeUpdate.tradesMax)
      for follower in clients.followers.followers where follower.account == nil {
        clients.sessions[follower.session]?.say(.answer(request: follower.number, .inspection(bytes)))
      }
    }
  }

  /// Tells followers of orders what waits for them, as far as their connections have room.
  func sendWaiting() {
    // Whoever is dropped may be gone at once.
    for place in clients.followers.followers.indices where place < clients.followers.followers.count {
      let follower = clients.followers.followers[place]
      guard !follower.waiting.isEmpty, let session = clients.sessions[follower.session] else { continue }
      guard follower.waiting.count <= follower.waitingMax else {
        session.drop("too slow: \(follower.waiting.count) updates of orders wait to be read")
        continue
      }
      while session.connection.queuedBytes < Self.queuedBytesMax,
        let update = clients.followers.next(place, follower.session, follower.number)
      {
        session.say(.answer(request: follower.number, .inspection(update.bytes)))
      }
    }
  }
}
