/// Places single orders.
actor OrderRoutes: LoopActor {
  private let sessions: AccountSessions
  private let admission: OrderAdmission
  private let credit: CreditCheck
  private let repeats: RepeatFinder
  private let marketData: MarketData
  private let access: Access
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(
    _ sessions: AccountSessions, _ admission: OrderAdmission, _ credit: CreditCheck, _ repeats: RepeatFinder,
    _ marketData: MarketData, _ access: Access
  ) {
    (self.sessions, self.admission, self.credit) = (sessions, admission, credit)
    (self.repeats, self.marketData, self.access) = (repeats, marketData, access)
  }

  func placeOrder(_ call: Call) async throws(APIError) -> Answer {
    let market = try await marketData.market(call)
    let request = try admission.orderRequest(call, market)
    let first = repeats.mayHaveForgotten(request) ? try await repeats.forgottenOrder(request) : nil
    call.onLookedUp?()
    let answer =
      if let first { try request.answer(repeating: first, in: market) } else { try await place(request, market) }
    call.parameters.warn(of: answer.missingStops, market)
    return answer
  }

  /// As `placeOrder` without a task, which would cost as much as the rest. An order needs none if its instrument and
  /// its account's session are at hand, no credit is checked, and its id needs no lookup. Call it on the event loop.
  /// - Parameter reply: called once, on the event loop, if this returns true.
  /// - Returns: false if the call needs `placeOrder`; then nothing has happened.
  nonisolated func placeOrderDirectly(_ call: Call, reply: @escaping AnswerHandler) -> Bool {
    executor.checkIsolated()
    guard let name = call.parameters["symbol"], let market = marketData.catalog.liveMarket(name),
      !credit.applies(in: market), let account = call.account?.account, let session = sessions.readySession(account)
    else { return false }
    do throws(APIError) {
      try access.check(call)
      let request = try admission.orderRequest(call, market)
      if repeats.mayHaveForgotten(request) { return false }
      guard let placement = try admission.admit(request, market, session) else { throw .funds }
      let reply = request.order.isStop ? Self.warning(call.parameters, market, before: reply) : reply
      session.send(placement.submission) { [self] completion in
        if let answer = placement.answer(ifTakenBy: completion) { return reply(.success(answer)) }
        executor.spawn { _ in
          do throws(APIError) {
            reply(.success(try await self.answer(placement, completion, session)))
          } catch {
            reply(.failure(error))
          }
        }
      }
      sessions.writeEarlyIfMany(after: session)
    } catch {
      reply(.failure(error))
    }
    return true
  }

  private static func warning(
    _ parameters: Parameters, _ market: Market, before reply: @escaping AnswerHandler
  ) -> AnswerHandler {
    { result in
      if case .success(let answer) = result { parameters.warn(of: answer.missingStops, market) }
      reply(result)
    }
  }

  /// - Parameter counted: the account's orders in these ten seconds, if this one is among them already.
  func place(_ request: OrderRequest, _ market: Market, counted: Int? = nil) async throws(APIError) -> Answer {
    let session = try await credit.session(request.order.account, forOrder: request.order.type, in: market)
    guard let placement = try admission.admit(request, market, session, counted: counted) else {
      let first = try await repeats.first(repeatedByUnpaid: request, market, session)
      return try request.answer(repeating: first, in: market)
    }
    return try await answer(placement, await session.submit(placement.submission), session)
  }

  private func answer(
    _ placement: Placement, _ completion: InFlightCommand.Completion, _ session: AccountSession
  ) async throws(APIError) -> Answer {
    if let answer = placement.answer(ifTakenBy: completion) { return answer }
    switch completion {
    case .final(let entry, _, let wasSentBefore):
      guard let rejected = entry.state(of: entry.entry) else { throw .timeout }
      let (original, trades) = try await repeats.original(repeatedBy: rejected, session.account)
      // The gateway's own copy, after a move to another node, is no repeat of the client's.
      return placement.answer(original, trades, isRepeat: !wasSentBefore)
    case .taken(let acceptance):
      guard placement.submission.acceptsTentative else { throw .timeout }
      let taken = AccountOrder(tentative: placement.order, acceptance, placement.market.instrument.symbol)
      // The answer is tentative, so it promises nothing if the lookup fails.
      let found = try? await repeats.first(named: placement.givenID, in: session)
      let first = found ?? session[.client(placement.givenID)] ?? taken
      guard first.dot == taken.dot || first.hasTerms(of: taken) else { throw .duplicate }
      return placement.answer(first, [], isRepeat: first.dot != taken.dot)
    case .failed(let error): throw error
    }
  }
}
