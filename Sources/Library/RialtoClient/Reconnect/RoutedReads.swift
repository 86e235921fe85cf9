import NIOCore

/// A read of a reconnecting client. It is confined to the router's event loop.
final class RoutedRead<Value: Sendable>: RoutedCall, @unchecked Sendable {
  let ticket: UInt64
  let deadline: NIODeadline
  let isFeed: Bool
  var isCommand: Bool { false }

  private let reply: Reply<Value>
  private let make: (Reply<Value>) -> ClientCall
  private let router: CallRouter
  private var lastError: ClientError?

  init(_ reply: Reply<Value>, isFeed: Bool, _ make: @escaping (Reply<Value>) -> ClientCall, _ router: CallRouter) {
    (self.reply, self.isFeed, self.make, self.router) = (reply, isFeed, make, router)
    ticket = router.takeTickets(1)
    // A query that waits at the node has its timeout extended by that wait.
    var patience: UInt64 = 0
    if case .query(let query, _) = make(reply), case .atLeast(_, let wait)? = query.level { patience = wait }
    deadline = router.deadline + .milliseconds(Int64(clamping: patience))
  }

  func send(on link: NodeLink) {
    guard !reply.isResolved else { return giveUp(.cancelled) }
    let attempt = Reply<Value> { self.finishAttempt($0) }
    if let error = link.outbox.put(make(attempt)) { attempt.resolve(.failure(error)) }
  }

  private func finishAttempt(_ result: Result<Value, ClientError>) {
    guard case .failure(let error) = result, router.mayRetry(self, after: error) else { return finish(result) }
    lastError = error
    router.requeue(self, after: error)
  }

  func giveUp(_ end: ClientError?) {
    finish(.failure(end ?? lastError ?? .timedOut(milliseconds: router.timeouts.requestMilliseconds)))
  }

  private func finish(_ result: Result<Value, ClientError>) {
    router.outbox.release(1)
    reply.resolve(result)
  }
}

/// A market subscription of a reconnecting client. After each reconnect it restarts with snapshots, which tell the
/// reader that there was a gap.
///
/// It is confined to the router's event loop.
final class RoutedMarket: RoutedCall, @unchecked Sendable {
  let ticket: UInt64
  private(set) var deadline: NIODeadline
  var isCommand: Bool { false }

  private let id: UInt64
  private let symbol: Symbol?
  private let content: SubscribeRequest.Content
  private let mailbox: MarketMailbox
  private let router: CallRouter
  /// Nil once a node has agreed.
  private var reply: Reply<Void>?

  init(
    id: UInt64, symbol: Symbol?, content: SubscribeRequest.Content, mailbox: MarketMailbox, _ reply: Reply<Void>,
    _ router: CallRouter
  ) {
    (self.id, self.symbol, self.content, self.mailbox) = (id, symbol, content, mailbox)
    (self.reply, self.router) = (reply, router)
    (ticket, deadline) = (router.takeTickets(1), router.deadline)
  }

  func send(on link: NodeLink) {
    guard router.markets[id] != nil else { return giveUp(.cancelled) }
    let relay = MarketMailbox { result in
      switch result {
      case .success(let event): return self.mailbox.put(event)
      case .failure(let error):
        self.retryOrGiveUp(after: error)
        return false
      }
    }
    // A failure reaches the relay, too.
    let attempt = Reply<Void> { if case .success = $0 { self.answer($0) } }
    let call = ClientCall.subscribe(id: id, symbol: symbol, content: content, mailbox: relay, attempt)
    if let error = link.outbox.put(call) { retryOrGiveUp(after: error) }
  }

  private func answer(_ result: Result<Void, ClientError>) {
    deadline = .distantFuture
    guard let reply = reply.take() else { return }
    router.outbox.release(1)
    reply.resolve(result)
  }

  private func retryOrGiveUp(after error: ClientError) {
    // A node that has fallen silent lets a new attempt time out.
    let isLate = reply == nil && error == .timedOut(milliseconds: router.timeouts.requestMilliseconds)
    if isLate || router.mayRetry(self, after: error) { router.requeue(self, after: error) } else { giveUp(error) }
  }

  func giveUp(_ end: ClientError?) {
    let error = end ?? .timedOut(milliseconds: router.timeouts.requestMilliseconds)
    router.markets[id] = nil
    answer(.failure(error))
    mailbox.finish(error)
  }
}
