import NIOCore
import Replica
import RialtoClient
import Transport

/// Authorises each request of a client, and routes it to its handler.
final class RequestRouter: NodePart {
  let driver: ReplicaDriver
  private let sessions: ClientSessions
  private let access: AccessControl
  private let orders: OrderIntake
  private let batcher: Batcher
  private let followers: FinalSubscriptions
  private let reads: Gatekeeper
  private let hashReads: BookHashReads
  private let commands: CommandHandler
  private let queries: QueryRouter
  private let subscriptions: SubscriptionHandler

  init(
    _ driver: ReplicaDriver, _ sessions: ClientSessions, _ access: AccessControl, _ orders: OrderIntake,
    _ batcher: Batcher, _ followers: FinalSubscriptions, _ reads: Gatekeeper, _ hashReads: BookHashReads,
    _ commands: CommandHandler, _ queries: QueryRouter, _ subscriptions: SubscriptionHandler
  ) {
    (self.driver, self.sessions, self.access, self.orders) = (driver, sessions, access, orders)
    (self.followers, self.reads, self.hashReads, self.commands) = (followers, reads, hashReads, commands)
    (self.batcher, self.queries, self.subscriptions) = (batcher, queries, subscriptions)
  }

  func closeSession(_ connection: Connection) {
    guard let link = sessions[connection]?.link else { return }
    driver.meter.begin(.clients)
    // One pass over the reads serves all lanes.
    for session in Array(link.lanes.values) { close(session) }
    reads.removeClosed()
  }

  private func close(_ session: ClientSession) {
    sessions.close(session)
    subscriptions.unsubscribeAll(session)
    if !phase.isStopping { driver.input(.sessionClosed(session.id)) }
    orders.noteClosed(session)
  }

  func receive(_ frame: Frame, on connection: Connection) {
    guard let (request, session) = sessions.request(in: frame, on: connection) else {
      if frame.type != Request.Kind.lane.rawValue { driver.scheduleTurn() }
      return
    }
    session.dropIfSlow()
    let waitingBefore = orders.waitingCommands
    defer { batcher.scheduleTurn(after: request, waitingBefore: waitingBefore) }
    guard access.permits(request, session) else { return }
    let draft = followers.draft(for: request, of: session.account)
    guard
      draft != nil || followers.awaitsTimes(for: request, of: session.account)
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
      if let subscription, !session.endWait(ofSubscription: subscription) {
        subscriptions.unsubscribe(subscription, session)
      }
    }
    func refuse() {
      if let subscription { _ = session.endWait(ofSubscription: subscription) }
      // No answer could refuse a ping.
      if isPing { serve(request, session) } else { session.refuse(request.numbers.first, .noTurn) }
    }
    if let subscription { session.beginWait(ofSubscription: subscription) }
    let isTaken = reads.inSlice(of: session, after: draft) { [self] in
      let awaitsTimes = followers.awaitsTimes(for: request, of: session.account)
      guard awaitsTimes || request.subscribesToMarket || isPing && session.awaitsSubscription else { return run() }
      let needs = awaitsTimes ? ReadNeeds.orderTimes : hashReads.needs(of: .wrong)
      reads.admit(needs, for: session, { _ in run() }, orElse: { _ in refuse() })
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
      subscriptions.subscribe(
        request, ClientCall(session: session, number: number), isResumable: true, after: after, draft: draft)
    case .submit(let submit): commands.receive(submit, session)
    case .query(let number, let query): queries.receive(query, ClientCall(session: session, number: number))
    case .subscribe(let request):
      subscriptions.subscribe(request, ClientCall(session: session, number: request.request), draft: draft)
    case .unsubscribe(let number): subscriptions.unsubscribe(number, session)
    case .ping(let nonce):
      subscriptions.catchUp(session)
      session.send(.pong(nonce: nonce))
    case .ownUpdates(let isOn): session.setReports(isOn)
    }
  }
}
