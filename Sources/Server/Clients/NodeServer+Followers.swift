import OrderBook
import Present
import Primitives
import Replica
import RialtoClient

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
    clients.followers.add(session.id, number, account, &present.state)
    session.say(.answer(request: number, .subscribed))
    if account != nil { return sendWaiting() }
    session.say(.answer(request: number, .inspection(TapeUpdate(through: present.state.fills).bytes)))
  }

  /// Another present has taken the place of `before`. A client whose open orders differ in it has to begin again.
  func refollow(after before: PresentState) {
    for follower in clients.followers.followers {
      guard let account = follower.account else { continue }
      present.state.follow(account)
      guard present.state.openOrders(of: account) != before.openOrders(of: account) else { continue }
      clients.sessions[follower.session]?.drop("this node has learned more about the account's orders; connect again")
    }
  }

  func tellFollowers(_ news: PresentState.News) {
    guard !clients.followers.isEmpty else { return }
    clients.followers.tell(news.changes) { present.state.symbol(of: $0) }
    var fills = clients.followers.followers.contains { $0.account == nil } ? news.fills[...] : []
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
    // A session that is dropped may be gone at once.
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
