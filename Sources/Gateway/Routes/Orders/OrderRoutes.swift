import Formats
import RialtoClient

/// Placing and querying orders.
extension Trading {
  // MARK: Placing

  func placeOrder(_ call: Call) async throws(APIError) -> Answer {
    let market = try await marketData.market(call)
    let answer = try await place(try orderRequest(call, market), market)
    call.parameters.warn(of: answer.missingStops, market)
    return answer
  }

  /// As `placeOrder` without a task, which would cost as much as the rest. An order needs none if its instrument and
  /// its account's session are at hand, and no credit is checked.
  /// - Parameter tell: called once, on the event loop, if this returns true.
  /// - Returns: false if the call needs `placeOrder`; then nothing has happened.
  func placeOrderDirectly(_ call: Call, tell: @escaping AnswerHandler) -> Bool {
    guard let name = call.parameters["symbol"], let market = catalog.liveMarket(name), !checksCredit(in: market),
      let account = call.account?.account, let session = readySession(account)
    else { return false }
    do throws(APIError) {
      try access.check(call)
      let request = try orderRequest(call, market)
      guard let placement = try admit(request, market, session) else { throw .funds }
      let tell = request.order.isStop ? Self.warning(call.parameters, market, before: tell) : tell
      let submission = Submission(
        .order(placement.order), market.instrument.symbol, withinMilliseconds: request.finalWithinMilliseconds
      ) { @Sendable [self] completion in
        if let answer = placement.answer(ifTakenBy: completion) { return tell(.success(answer)) }
        Task(executorPreference: executor) { await self.conclude(placement, completion, session, tell: tell) }
      }
      submission.acceptsTentative = request.acceptsTentative
      session.send(submission)
      session.sendEarlyIfMany()
    } catch {
      tell(.failure(error))
    }
    return true
  }

  /// `placeOrderDirectly` through `assumeIsolated`, without the two closures which that allocates for the same cast.
  nonisolated func placeOrderOnLoop(_ call: Call, tell: @escaping AnswerHandler) -> Bool {
    preconditionIsolated()
    return Self.placeWithoutIsolation(self, DirectOrder(call: call, tell: tell))
  }

  /// The cast would wrap a closure among the arguments in another one.
  private struct DirectOrder {
    let call: Call
    let tell: AnswerHandler
  }

  private static let placeWithoutIsolation = unsafeBitCast(
    { $0.placeOrderDirectly($1.call, tell: $1.tell) } as @Sendable (isolated Trading, DirectOrder) -> Bool,
    to: (@Sendable (Trading, DirectOrder) -> Bool).self)

  private static func warning(
    _ parameters: Parameters, _ market: Market, before tell: @escaping AnswerHandler
  ) -> AnswerHandler {
    { result in
      if case .success(let answer) = result { parameters.warn(of: answer.missingStops, market) }
      tell(result)
    }
  }

  private func conclude(
    _ placement: Placement, _ completion: Submission.Completion, _ session: AccountSession, tell: AnswerHandler
  ) async {
    do throws(APIError) {
      tell(.success(try await answer(placement, completion, session)))
    } catch {
      tell(.failure(error))
    }
  }

  func orderRequest(_ call: Call, _ market: Market) throws(APIError) -> OrderRequest {
    var request = try OrderRequest(
      call.parameters, market, account: try call.signer(), nowMilliseconds: catalog.clock.nowMilliseconds)
    if request.order.clientOrderID.isNone { request.order.clientOrderID = clientID(signing: call) }
    return request
  }

  /// An id from the signature, so that replaying the request at any node places nothing twice. None with demo keys.
  func clientID(signing call: Call) -> ClientOrderID {
    access.signature(call.parameters).map { ClientOrderID($0.word0 | 1 << 63) } ?? .none
  }

  /// - Parameter counted: the account's orders in these ten seconds, if this one is among them already.
  func place(_ request: OrderRequest, _ market: Market, counted: Int? = nil) async throws(APIError) -> Answer {
    let session = try await session(request.order.account, forOrder: request.order.type, in: market)
    guard let placement = try admit(request, market, session, counted: counted) else {
      let (first, trades) = try await first(repeatedByUnpaid: request, market, session)
      var answer = Answer(first.placed(market, request.responseType, trades))
      answer.missingStops = MissingStop.all(in: [first.detail], asked: [request.order], isRepeat: true)
      return answer
    }
    let completion = await submit(
      .order(placement.order), market, holding: placement.hold, within: request.finalWithinMilliseconds,
      acceptsTentative: request.acceptsTentative, session)
    return try await answer(placement, completion, session)
  }

  /// The account's session, once the gateway knows all that `admit` needs.
  func session(
    _ account: AccountID, forOrder type: OrderType, in market: Market
  ) async throws(APIError) -> AccountSession {
    guard checksCredit(in: market) else { return try await session(account) }
    if type == .market { try await marketData.synchronizeBooks() }
    return try await sessionWithBalances(account)
  }

  /// The ledger checks the orders of a funded instrument.
  func checksCredit(in market: Market) -> Bool { configuration.checksFunds && !market.isFunded }

  /// - Parameter ended: so many open orders are about to be cancelled.
  func checkRoom(for id: ClientOrderID, in session: AccountSession, without ended: Int = 0) throws(APIError) {
    if let refusal = session.refusal(without: ended) { throw refusal }
    try checkName(id, in: session)
  }

  func checkName(_ id: ClientOrderID, in session: AccountSession) throws(APIError) {
    // An open order without an id goes by such a name.
    if let dot = APINames.entry(named: id), session.book[.dot(dot)]?.detail.clientOrderID.isNone == true {
      throw .duplicate
    }
  }

  /// Counts an order as the node will, which enforces the account's orders a second.
  func countPace(in session: AccountSession) {
    if let limit = access.accountLimits[session.account]?.ordersPerSecond,
      session.pace.refusal(of: session.account, perSecond: limit, now: .now()) == nil
    {
      session.pace.count(perSecond: limit, now: .now())
    }
  }

  /// Checks and counts an order of any protocol. The caller must send it before it suspends.
  /// - Returns: nil if the account's credit does not cover it.
  func admit(
    _ request: OrderRequest, _ market: Market, _ session: AccountSession, counted: Int? = nil
  ) throws(APIError) -> Placement? {
    var order = request.order
    try checkRoom(for: order.clientOrderID, in: session)
    let hold = checksCredit(in: market) ? hold(for: order, market, in: session) : (0, 0)
    // An open order that is sent again has been paid for, and the book rejects any other one with its id.
    if hold == nil, session.book[.client(order.clientOrderID)] == nil { return nil }
    let count = if let counted { counted } else { try access.countOrders(1, of: order.account) }
    if counted == nil { countPace(in: session) }
    // With an id it can be sent again.
    if order.clientOrderID.isNone { order.clientOrderID = accounts.makeClientOrderID() }
    return Placement(order, of: request, in: market, hold: hold ?? (0, 0), orderCount: count)
  }

  private func answer(
    _ placement: Placement, _ completion: Submission.Completion, _ session: AccountSession
  ) async throws(APIError) -> Answer {
    if let answer = placement.answer(ifTakenBy: completion) { return answer }
    switch completion {
    case .final(let entry, _, let wasSentBefore):
      guard let rejected = entry.state(of: entry.entry) else { throw .timeout }
      let (original, trades) = try await original(repeatedBy: rejected, session.account)
      // The gateway's own copy, after a move to another node, is no repeat of the client's.
      return placement.answer(original, trades, isRepeat: !wasSentBefore)
    case .taken(let acceptance):
      guard placement.acceptsTentative else { throw .timeout }
      let taken = AccountOrder(tentative: placement.order, acceptance, placement.market.instrument.symbol)
      let first = await first(named: placement.givenID, in: session) ?? taken
      guard first.dot == taken.dot || first.hasTerms(of: taken) else { throw .duplicate }
      return placement.answer(first, [], isRepeat: first.dot != taken.dot)
    case .failed(let error): throw error
    }
  }

  /// An order that the account cannot pay for is never sent, but it may repeat one that has ended.
  func first(
    repeatedByUnpaid request: OrderRequest, _ market: Market, _ session: AccountSession
  ) async throws(APIError) -> (AccountOrder, [AccountTrade]) {
    guard let first = await first(named: request.order.clientOrderID, in: session) else { throw .funds }
    let asked = AccountOrder(tentative: request.order, Acceptance(dot: .none, stamp: .zero), market.instrument.symbol)
    guard first.hasTerms(of: asked) else { throw .duplicate }
    let final = try? await ask(session.account) { (client) throws(ClientError) in
      try await client.finalOrder(.dot(first.dot))
    }
    guard final != nil || first.detail.isFinal || request.acceptsTentative else { throw .timeout }
    return (final?.order ?? first, final?.trades ?? [])
  }

  /// The order that has a client order id, as far as that is known before the book has said so.
  func first(named id: ClientOrderID, in session: AccountSession) async -> AccountOrder? {
    if id.isNone { return nil }
    if let open = session.book[.client(id)] { return open }
    let ended = try? await ask(session.account) { (client) throws(ClientError) in
      try await client.finalOrder(.client(id))?.order
    }
    if let ended, ended.detail.rejectCause == nil, holdsClientID(placedAt: ended.detail.stamp) {
      return ended
    }
    return session[.client(id)]
  }

  /// The current state of the order that a rejected one repeats, and the trades that it made on arrival.
  /// - Throws: the reason of any other rejection.
  func original(
    repeatedBy order: AccountOrder, _ account: AccountID
  ) async throws(APIError) -> (AccountOrder, [AccountTrade]) {
    guard let reason = order.detail.rejectCause else { throw .timeout }
    guard reason == .repeated else { throw await error(for: reason, of: order.detail) }
    // The order exists, so no error may say that nothing has happened.
    let first = try? await ask(account) { (client) throws(ClientError) in
      try await client.finalOrder(.dot(order.refersTo))
    }
    guard let first else {
      let found = try? await ask(account) { (client) throws(ClientError) in
        try await client.find(.dot(order.refersTo), isOpen: false)
      }
      // To send it again would not help.
      guard let lack = found?.lack else { throw .timeout }
      throw .duplicate(of: order.refersTo, because: lack)
    }
    if let reason = first.order.detail.rejectCause { throw await error(for: reason, of: first.order.detail) }
    return first
  }

  // MARK: Queries

  func order(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let naming = try OrderNaming(call.parameters)
    let account = try call.signer()
    let found = try await confirming(naming, of: account) { () throws(APIError) in
      try await awaitOrder(naming.references, of: account)
    }
    guard let order = found else { throw .unknownOrder }
    let own = catalog.markets.namesake(of: market, with: order)
    guard naming.fits(order, own) else { throw .unknownOrder }
    return order.json(own, due: order.detail.stamp)
  }
}

extension Call {
  /// The account whose key signed the call.
  package func signer() throws(APIError) -> AccountID {
    guard let account else { throw .noKey }
    return account.account
  }
}
