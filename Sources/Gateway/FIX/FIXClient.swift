import FIX

/// An authenticated FIX client. This type admits the client's requests, keeps them in order, and sends it the execution
/// reports of its account.
///
/// Belongs to the gateway's event loop.
///
/// An unknown outcome ends the session: FIX has no message for it, and clients read every reject as "no effect". A
/// request that names the ClOrdID of an unanswered request waits for that answer, because until then the id may belong
/// to an order with another tick size.
final class FIXClient: @unchecked Sendable {
  private static let unansweredMax = CallSession.inFlightMax

  let key: AccountKey
  let compID: String
  let connection: FIXConnection
  let subscriptions: FIXSubscriptions
  let names: FIXOrderNames
  private let router: FIXRouter
  private let sessions: AccountSessions
  private let access: Access
  private let catalog: MarketCatalog
  private let tasks: LoopTasks

  private var unanswered = UnansweredRequests()
  /// A request that names the ClOrdID of an unanswered one, and waits for that answer.
  private var deferred: FIXMessage?
  /// Tasks that no later request may overtake.
  private var holds = 0
  /// The open orders that it has placed or replaced; nil if its key may read all.
  private var ownOrders: Set<Dot>?

  init(
    _ key: AccountKey, compID: String, on connection: FIXConnection, _ router: FIXRouter, _ sessions: AccountSessions,
    _ access: Access, _ marketData: MarketData, _ tasks: LoopTasks, _ names: FIXOrderNames
  ) {
    (self.key, self.compID, self.connection, self.router, self.names) = (key, compID, connection, router, names)
    (self.sessions, self.access, catalog, self.tasks) = (sessions, access, marketData.catalog, tasks)
    subscriptions = FIXSubscriptions(of: key.account, on: connection, marketData, sessions.slicer)
    ownOrders = key.scopes.allows(.read) ? nil : []
  }

  var account: AccountID { key.account }
  var isAnswered: Bool { unanswered.count == 0 && takesRequests }
  /// A mass cancel may be sent again after a move, and must not meet later orders then.
  var takesRequests: Bool {
    unanswered.count < Self.unansweredMax && !unanswered.hasMassCancel && deferred == nil && holds == 0
      && !subscriptions.owesSnapshots
  }

  // MARK: Requests

  /// Continues the work that had to wait.
  func resume() {
    if let message = deferred.take() { serve(message) }
    subscriptions.resume()
  }

  func serve(_ message: FIXMessage) {
    let request = FIXRequest(message, of: self)
    if let named = message.clientOrderID(request.namingTag), unanswered.gives(named) { return deferred = message }
    unanswered.insert(request)
    do throws(APIError) {
      try admit(request)
      try router.dispatch(request)
    } catch {
      refuse(request, error)
    }
  }

  private func admit(_ request: FIXRequest) throws(APIError) {
    let (operation, message) = (request.operation, request.message)
    try access.countRequest(of: connection.address, operation) { _ in key }
    access.noteRequest(of: account)
    guard key.scopes.allows(operation.permission.scopes) else { throw .lacking(operation.permission.scopes) }
    // The refusal of a cancel or replace names its order's status, so that order is found first.
    if !request.changesOrder { try message.checkTags(of: account, catalog.markets) }
    if operation.permission == .orders, message.clientOrderID(.clOrdID) == nil {
      throw .value(of: .clOrdID, mustBe: "at most \(Limits.clientOrderIDBytesMax) bytes")
    }
    try access.checkMemory(for: operation)
    request.holder = try access.begin(operation, of: account)
  }

  /// The asynchronous part of a request. It MUST make sure that the request is completed, or throw.
  typealias Work = @Sendable (isolated LoopExecutor) async throws(APIError) -> Void

  /// Continues a request in a task, while later requests are served.
  func later(_ request: FIXRequest, _ work: @escaping Work) {
    tasks.run { [self] loop in
      do throws(APIError) { try await work(loop) } catch { refuse(request, error) }
    }
  }

  /// Continues a request in a task, for which later requests wait.
  func first(_ request: FIXRequest, _ work: @escaping Work) {
    holds += 1
    later(request) { [self] (loop) throws(APIError) in
      defer {
        holds -= 1
        connection.wake()
      }
      try await work(loop)
    }
  }

  func noteSent(_ request: FIXRequest) { unanswered.noteSent(request) }

  /// - Parameter answer: nil if it has been sent, as the reports of a command's entry have.
  func finish(_ request: FIXRequest, _ answer: FIXBody? = nil) {
    if let answer { connection.send(answer) }
    unanswered.remove(request)
    access.end(request.holder)
    connection.wakeWithAnswer()
  }

  func refuse(_ request: FIXRequest, _ error: APIError) {
    if request.isReported { return finish(request) }
    access.note(error, from: connection.address)
    // FIX has no answer that means "unknown": a client takes any of them for a refusal.
    if error == .timeout, request.operation.permission == .orders {
      let id = request.message.text(.clOrdID) ?? ""
      connection.logOut("The outcome of request \(id) is unknown. Log on again, and ask for your orders.")
    }
    if request.changesOrder { return refuseChange(request, error) }
    // Clients keep their orders by ClOrdID, so a rejection must not call the order that has this one rejected.
    guard request.kind == .newOrder, let first = open(.client(request.id)) ?? request.order, mayRead(first),
      let market = catalog.markets[first.instrument]
    else { return finish(request, request.refusal(error, number: sessions.makeClientOrderID())) }
    let (order, number) = (first.ended(by: names.ending(of: first)), sessions.makeClientOrderID())
    finish(request, FIXBody(duplicate: request.message, of: order, market, id: "R-\(number)", error))
  }

  /// The refusal names the status that the last report has shown.
  private func refuseChange(_ request: FIXRequest, _ error: APIError) {
    var references = request.order.map { [.dot($0.dot)] } ?? request.references
    if request.order == nil, let use = request.earlierUse { references.append(.dot(use.order)) }
    if let order = references.compactMap(open).first ?? request.order {
      request.order = order.ended(by: names.ending(of: order))
      // The client's next request may be in flight, and name the order by this id.
      if !request.id.isNone, error != .duplicate, key.scopes.allows(.orders) {
        names.add(request.id, for: order.dot, of: account, atMilliseconds: catalog.milliseconds)
      }
    }
    finish(request, request.refusal(error, number: sessions.makeClientOrderID()))
  }

  private func open(_ reference: OrderReference) -> AccountOrder? { sessions.all[account]?.book[reference] }

  func mayRead(_ order: AccountOrder) -> Bool { ownOrders?.contains(order.dot) ?? true }

  /// Whether an order was rejected under a ClOrdID that belongs to another one, or may. Only its sender hears of it.
  func isNamesake(_ order: AccountOrder) -> Bool {
    guard let cause = order.detail.rejectCause else { return false }
    let id = order.detail.clientOrderID
    // A sealed copy leaves its id free, so a request with that id may still take effect. Its own outcome answers it.
    if cause == .sealed, unanswered.gives(id) { return true }
    return cause == .duplicateID || cause == .stale || open(.client(id)) != nil
  }

  /// Reports an order from now on, even if the key may not read.
  func adopt(_ order: AccountOrder) { if !order.detail.status.isTerminal { ownOrders?.insert(order.dot) } }
}

extension FIXClient: EntryFollower {
  var unsentBytes: Int { connection.waitingBytes }

  func receive(_ news: EntryNews, _ markets: Markets) {
    for event in news.entry.events where event.isReported && !isNamesake(event.order) {
      let request = unanswered.request(answeredBy: event)
      request?.isReported = true
      guard mayReport(event.order, isAskedFor: request != nil), let market = markets[event.order.instrument] else {
        continue
      }
      var ending: FIXOrderNames.Ending?
      if event.kind == .cancelled, let request { ending = .init(id: request.id, isReplace: request.kind == .replace) }
      if let ending { names.add(ending, of: event.order) }
      if event.kind == .amended, let name = news.formerNames[event.order.dot], let former = ClientOrderID(name) {
        names.add(former, for: event.order.dot, of: account, atMilliseconds: news.entry.stamp.milliseconds)
      }
      connection.send(FIXBody(report: event, of: news, market, ending))
    }
  }

  private func mayReport(_ order: AccountOrder, isAskedFor: Bool) -> Bool {
    guard let isOwn = ownOrders?.contains(order.dot) else { return true }
    if order.detail.status.isTerminal { ownOrders?.remove(order.dot) } else if isAskedFor { adopt(order) }
    return isOwn || isAskedFor || unanswered.hasMassCancel && order.detail.cancelCause == .cancelAll
  }

  func lose() { connection.logOut("Reports were missed. Log on again, and ask for your orders.") }
  func turnAway(because cause: String) { connection.logOut("The node is out of date (\(cause)); use another one.") }
}
