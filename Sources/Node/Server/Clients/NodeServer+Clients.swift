import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Transport
import Wire

/// Routes the requests of clients.
extension NodeServer {
  func closeSession(_ connection: Connection) {
    guard let link = sessions[connection]?.link else { return }
    meter.begin(.clients)
    // One pass over the reads serves all lanes.
    for session in Array(link.lanes.values) { close(session) }
    reads.removeClosed()
  }

  private func close(_ session: ClientSession) {
    sessions.close(session)
    market.remove(session)
    followers.remove(session)
    if !phase.isStopping { driver.input(.sessionClosed(session.id)) }
    orders.noteClosed(session)
  }

  func receiveRequest(_ frame: Frame, on connection: Connection) {
    guard let (request, session) = sessions.request(in: frame, on: connection) else {
      if frame.type != Request.Kind.lane.rawValue { driver.scheduleTurn() }
      return
    }
    session.dropIfSlow()
    let waitingBefore = orders.waitingCommands
    // Orders that join others need no turn: one is set for those.
    defer { if !gathers(allOf: request, after: waitingBefore) { driver.scheduleTurn() } }
    guard access.permits(request, session) else { return }
    let draft = followers.draft(for: request, of: session.account)
    guard
      draft != nil
        || request.takesSlice(isConfined: session.confinement != nil, awaitsSubscription: session.awaitsSubscription)
        || request.subscribesToMarket && !hashReads.isReady()
    else { return serve(request, session) }
    serveInSlice(request, session, draft: draft)
  }

  private func serveInSlice(_ request: Request, _ session: ClientSession, draft: OpeningDraft?) {
    let subscription = request.subscription
    let isPing = if case .ping = request { true } else { false }
    func run() {
      serve(request, session, draft: draft)
      if let subscription, !session.endWait(ofSubscription: subscription) { unsubscribe(subscription, session) }
    }
    func refuse() {
      if let subscription { _ = session.endWait(ofSubscription: subscription) }
      // No answer could refuse a ping.
      if isPing { serve(request, session) } else { session.refuse(request.numbers.first, .noTurn) }
    }
    if let subscription { session.beginWait(ofSubscription: subscription) }
    let isTaken = reads.inSlice(of: session, after: draft) { [self] in
      guard request.subscribesToMarket || isPing && session.awaitsSubscription else { return run() }
      reads.admit(hashReads.needs(of: .wrong), for: session, { _ in run() }, orElse: { _ in refuse() })
    }
    if !isTaken { refuse() }
  }

  private func serve(_ request: Request, _ session: ClientSession, draft: OpeningDraft? = nil) {
    switch request {
    case .features, .lane: break
    case .closeLane:
      guard session.lane != 0 else { return session.drop("the client has closed its first lane") }
      // This passes over all reads and subscriptions, so a customer's key may not repeat it without end.
      if session.confinement != nil, !session.link.takeLaneClosing() {
        session.link.lanes[0]?.drop("at most \(ClientLink.laneClosingsMax) lanes may be closed in a second")
        return
      }
      close(session)
      reads.removeClosed()
    case .followAccount(let number, let after):
      let request = SubscribeRequest(request: number, symbol: nil, content: .accountOrders)
      subscribe(request, ClientCall(session: session, number: number), isResumable: true, after: after, draft: draft)
    case .submit(let submit):
      if let refusal = payouts.olderReconciliationRefusal(submit) {
        return session.refuse(submit.firstRequest, refusal)
      }
      receive(payouts.withLoggableReconciliation(submit), session)
    case .query(let number, let query): receive(query, ClientCall(session: session, number: number))
    case .subscribe(let request):
      subscribe(request, ClientCall(session: session, number: request.request), draft: draft)
    case .unsubscribe(let number): unsubscribe(number, session)
    case .ping(let nonce):
      // A subscriber that gets the pong has seen every earlier change of the book.
      if market.count(of: session) > 0 { publishMarket() }
      followers.sendWaiting()
      session.send(.pong(nonce: nonce))
    case .ownUpdates(let isOn): session.setReports(isOn)
    }
  }

  private func receive(_ submit: SubmitRequest, _ session: ClientSession) {
    func refuse(_ code: RefusalCause, _ text: String) {
      session.refuse(submit.firstRequest, count: submit.engineCommands.count, RequestRefusal(code, text))
    }
    let account = session.account
    guard session.claimNumbers(of: submit) else { return refuse(.malformed, "request numbers must ascend") }
    guard submit.engineCommands.hasWholeLists else { return refuse(.malformed, RequestRefusal.partOfList.text) }
    if let outage = phase.outage { return refuse(.storage, outage.text) }
    // A restore would keep these commands.
    if !lostDisks.names.isEmpty, let text = lostDisks.lastingObstacle { return refuse(.notReady, text) }
    if let foreign = submit.engineCommands.first(where: { !$0.mayBeSent(by: account) }) {
      if foreign == .tick || foreign.isAdoption || foreign.locksPayouts {
        return refuse(.malformed, "only nodes log ticks and locks, and adopt rules; leave the command out")
      }
      access.count(.scope, from: session.connection)
      return refuse(.wrongAccount, "this connection acts for account \(account); a command names another one")
    }
    if let text = payouts.withdrawalRefusal(submit.engineCommands, of: session) { return refuse(.unsupported, text) }
    var runs = access.runsWithinLimits(submit, session) {
      replica.openOrderCount(of: account) + orders.count(of: account)
    }
    let all = submit.engineCommands.indices
    if let refusal = memory.refusal { runs = refuseOrders(in: runs ?? [all], of: submit, session, with: refusal) }
    let author = access.author(of: submit, session)
    guard let runs else { return orders.add(all, of: submit, from: session, author: author) }
    for run in runs { orders.add(run, of: submit, from: session, author: author) }
  }

  /// Whether the request has only added orders that wait for more. If so, a turn is set for them.
  private func gathers(allOf request: Request, after waitingBefore: Int) -> Bool {
    guard case .submit(let submit) = request, orders.waitingCommands == waitingBefore + submit.engineCommands.count
    else {
      return false
    }
    return gathersOrders()
  }

  func gathersOrders() -> Bool { driver.waits(until: orders.holdOrders(replica.round, at: .now())) }

  /// The submissions that a ready node takes now: none while it gathers more, or while a commit is under way. If a
  /// commit lasts, it refuses them.
  func takeOrders() -> [Submission] {
    let isCommitting = runtime.isCommitting && !phase.isStopping
    let stalled = "this node's disk is stalled; retry on another node"
    if isCommitting, disk.syncer.busyMilliseconds >= OrderIntake.holdMillisecondsMax {
      refuse(orders.takeAll(), stalled)
    } else if orders.waitingCommands > Limits.tentativeEntriesMax {
      refuse(orders.takeExcess(), isCommitting ? stalled : "too many commands wait at this node; retry later")
    }
    // A second batch could not leave before the commit that has waited for its round.
    if gathersOrders() || (isCommitting || runtime.isWriteHeld) && !life.isAboutToStop { return [] }
    return orders.takeBatch(at: .now(), isLast: life.isAboutToStop) { replica.tryOut($0, room: $1) }
  }

  private func refuse(_ submissions: [Submission], _ text: String) {
    let refusal = RequestRefusal(.notReady, text)
    for submission in submissions {
      sessions[submission.session]?.refuse(submission.firstRequest, count: submission.commands.count, refusal)
    }
  }

  /// The submissions that a node which is not ready refuses now. It holds the others while it expects to write soon.
  func takeRefused(now: NIODeadline) -> [Submission] {
    let staysMember = configuration.wantsMembership && !life.leaving.isUnderWay && !life.leaving.isHandingOver
    guard staysMember, !phase.isStopping, replica.healthState.serves, !health.isFetchingLog(replica),
      replica.hearsMajority || orders.isHolding
    else { return orders.takeUnheld(now: now, mayHold: nil) }
    return orders.takeUnheld(now: now) { [sessions] in sessions[$0.session]?.features.contains(.reroutes) != true }
  }

  // MARK: Subscriptions

  private func subscribe(
    _ request: SubscribeRequest, _ call: ClientCall, isResumable: Bool = false, after: UInt64? = nil,
    draft: OpeningDraft?
  ) {
    let (session, content) = (call.session, request.content)
    if content == .ownRejections {
      session.subscribeToRejections()
      return call.answer(.subscribed)
    }
    guard replica.healthState.serves else { return call.refuse(.rebuilding) }
    if let outage = phase.outage { return call.refuse(.storage, outage.text) }
    if content.contains(.accountOrders), content != .accountOrders || request.symbol != nil {
      return call.refuse(.unsupported, "a subscription to an account's orders takes neither a symbol nor market data")
    }
    if let symbol = request.symbol, replica.instrument(symbol) == nil {
      return call.refuse(.unknownSymbol, "no instrument \(symbol)")
    }
    guard market.count(of: session) + followers.count(of: session) < ClientSession.subscriptionsMax else {
      return call.refuse(.tooMany, "at most \(ClientSession.subscriptionsMax) subscriptions per connection")
    }
    if let account = session.confinement,
      subscriptions(confinedTo: account) >= ClientSession.accountSubscriptionsMax
    {
      return call.refuse(.tooMany, "at most \(ClientSession.accountSubscriptionsMax) subscriptions per account")
    }
    if content.isDisjoint(with: [.levels, .trades]) {
      if let refusal = readiness.fetchingRefusal { return call.refuse(refusal) }
      finalFeed.collectFinal()
      return followers.add(call, content, isResumable: isResumable, after: after, draft: draft)
    }
    // The snapshot includes all earlier changes, so the new subscriber must not get them again.
    publishMarket()
    let subscription = market.add(call, request)
    call.answer(.subscribed)
    publish(MarketRound(replica.listings), to: subscription)
  }

  private func unsubscribe(_ number: UInt64, _ session: ClientSession) {
    session.cancelIfWaiting(subscription: number)
    market.remove(session, number)
    followers.remove(session, number)
  }

  private func subscriptions(confinedTo account: AccountID) -> Int {
    let own = sessions.all.filter { $0.confinement == account }.flatMap(\.link.lanes.values)
    return own.reduce(market.count(confinedTo: account)) { $0 + followers.count(of: $1) }
  }

  /// Sends every subscriber the changes since the last round, including those that the time alone has caused.
  func publishMarket() {
    guard let round = market.takeRound(&replica) else { return }
    for subscription in market.subscriptions {
      subscription.call.session.dropIfSlow()
      publish(round, to: subscription)
    }
  }

  private func publish(_ round: MarketRound, to subscription: MarketSubscription) {
    // An older client keeps an instrument's tick and lot as long as its connection, and would show wrong prices.
    if !subscription.call.session.features.contains(.money), let symbol = subscription.redefinedSymbol(in: round) {
      return subscription.call.session.drop("\(symbol) was delisted and defined again; reconnect")
    }
    for listing in round.listings {
      let messages = subscription.messages(of: round, listing, &replica)
      for message in messages { subscription.call.session.send(message) }
    }
  }
}

extension EngineCommand {
  /// Whether a connection that acts for this account may send it. The key's scopes decide about others' transfers.
  fileprivate func mayBeSent(by sender: AccountID) -> Bool {
    switch self {
    case .order, .cancel, .amend, .cancelAll, .cancelAfter, .list: account == sender
    case .instrument, .change, .transfer, .rememberIDs, .account, .reconcile: true
    case .tick, .adoptRules, .lockPayouts: false
    }
  }
}
