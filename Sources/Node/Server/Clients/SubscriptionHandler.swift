import Replica
import RialtoClient

/// Starts and ends the subscriptions of clients, and publishes market data updates.
final class SubscriptionHandler: NodePart {
  let driver: ReplicaDriver
  private let sessions: ClientSessions
  private let market: MarketSubscriptions
  private let followers: FinalSubscriptions
  private let reads: Gatekeeper

  init(
    _ driver: ReplicaDriver, _ sessions: ClientSessions, _ market: MarketSubscriptions, _ followers: FinalSubscriptions,
    _ reads: Gatekeeper
  ) {
    (self.driver, self.sessions, self.market, self.followers) = (driver, sessions, market, followers)
    self.reads = reads
  }

  func subscribe(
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
    if let account = session.confinement, count(confinedTo: account) >= ClientSession.accountSubscriptionsMax {
      return call.refuse(.tooMany, "at most \(ClientSession.accountSubscriptionsMax) subscriptions per account")
    }
    if content.isDisjoint(with: [.levels, .trades]) {
      return reads.admit(ReadNeeds(book: .whole), call) { [followers] _ in
        followers.add(call, content, isResumable: isResumable, after: after, draft: draft)
      }
    }
    // The snapshot includes all earlier changes, so the new subscriber must not get them again.
    publishMarket()
    let subscription = market.add(call, request)
    call.answer(.subscribed)
    publish(MarketRound(replica.listings), to: subscription)
  }

  func unsubscribe(_ number: UInt64, _ session: ClientSession) {
    session.cancelIfWaiting(subscription: number)
    market.remove(session, number)
    followers.remove(session, number)
  }

  func unsubscribeAll(_ session: ClientSession) {
    market.remove(session)
    followers.remove(session)
  }

  /// Sends what a ping's answer must follow: a subscriber that gets the pong has seen every earlier change.
  func catchUp(_ session: ClientSession) {
    if market.count(of: session) > 0 { publishMarket() }
    followers.sendWaiting()
  }

  private func count(confinedTo account: AccountID) -> Int {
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
    for listing in round.listings {
      let messages = subscription.messages(of: round, listing, &replica)
      // The round may have met damage. The next turn then drops all subscribers.
      guard replica.healthState.serves else { return }
      for message in messages { subscription.call.session.send(message) }
    }
  }
}
