/// A final event that must be delivered to the subscribers of an account.
enum AccountNews {
  case entry(EntryNews)
  case funds(FundsUpdate)
}

/// A final entry, with the context that the account's session has for it.
struct EntryNews {
  let entry: AccountEntry
  /// The order lists that the entry has started or ended.
  var lists: [ListDetail] = []
  /// The names that it has replaced, by order.
  var formerNames: [Dot: String] = [:]
  /// Its client's name for it, if it is a cancel that has come through this gateway.
  var name: String?
}

/// Publishes an account's order and balance events. Its followers receive the events as they become final, and its
/// watchers also receive tentative states. Belongs to the gateway's event loop.
final class AccountReporter: @unchecked Sendable {
  private let marketData: MarketData
  private let catalog: MarketCatalog
  /// As `GatewayConfiguration.credit`.
  private let credit: UInt64
  /// The number of the last execution report.
  private var reports: UInt64 = 0

  init(_ marketData: MarketData, credit: UInt64) {
    (self.marketData, catalog, self.credit) = (marketData, marketData.catalog, credit)
  }

  func publish(_ news: AccountNews, in session: AccountSession) {
    if session.unreported.isEmpty, knowsMarkets(of: news) { return report(news, in: session) }
    session.unreported.append(news)
    if session.unreported.count == 1 { marketData.executor.spawn { _ in await self.reportBacklog(in: session) } }
  }

  private func knowsMarkets(of news: AccountNews) -> Bool {
    guard case .entry(let news) = news else { return true }
    return news.entry.events.allSatisfy { catalog.markets[$0.order.instrument] != nil }
  }

  /// An instrument was defined a moment ago. News queues until it is known here, so that it stays in order.
  private func reportBacklog(in session: AccountSession, isolation: isolated (any Actor)? = #isolation) async {
    try? await marketData.synchronize(withInstruments: true)
    for news in exchange(&session.unreported, with: []) {
      guard knowsMarkets(of: news) else { return session.loseFollowers() }
      report(news, in: session)
    }
  }

  private func report(_ news: AccountNews, in session: AccountSession) {
    switch news {
    case .entry(let news): report(news, in: session)
    case .funds(let update): report(update, in: session)
    }
  }

  /// Transfers come first: libraries add their change to a balance, and then overwrite it with the position.
  private func report(_ update: FundsUpdate, in session: AccountSession) {
    guard !session.followers.isEmpty else { return }
    let now = catalog.milliseconds
    for record in update.transfers where record.rejectCause == nil {
      let decimals = catalog.assets.decimals(of: record.transfer.asset.description)
      session.publish(.balanceUpdate(record, of: session.account, decimals: decimals, sentMilliseconds: now))
    }
    if update.balances.isEmpty { return }
    let balances = update.balances.map(catalog.assets.balance)
    session.publish(.position(balances, changed: update.stamp, sentMilliseconds: now))
  }

  private func report(_ news: EntryNews, in session: AccountSession) {
    let (entry, lists) = (news.entry, news.lists)
    notifyWatchers(of: session, entry)
    for follower in session.entryFollowers { follower.receive(news, catalog.markets) }
    guard !session.followers.isEmpty else { return }
    let cancel = news.name ?? APINames.name(of: entry.entry)
    var assets: [String] = []
    let now = catalog.milliseconds
    func publishLists(done: Bool) {
      for list in lists where list.isDone == done {
        if let market = catalog.markets[list.instrument] { session.publish(list.event(market, sentMilliseconds: now)) }
      }
    }
    publishLists(done: false)
    for event in entry.events where event.order.detail.rejectCause != .repeated {
      guard let market = catalog.markets[event.order.instrument] else { continue }
      reports += 1
      let report = ExecutionReport(
        event: event, stamp: entry.stamp, cancel: cancel, number: reports, sentMilliseconds: now)
      session.publish(report.json(market))
      if event.kind == .rejected || market.isFunded { continue }
      for asset in [market.base, market.quote] where !assets.contains(asset) { assets.append(asset) }
    }
    publishLists(done: true)
    assets.removeAll(where: catalog.assets.inLedger.contains)
    if assets.isEmpty { return }
    let balances = session.book.balances(assets, catalog.assets, catalog.markets, credit: credit)
    session.publish(.position(balances, changed: entry.stamp, sentMilliseconds: now))
  }

  /// Sends watchers each order's state after an entry. It skips the steps in between, since watchers may already have
  /// seen the last state as tentative.
  private func notifyWatchers(of session: AccountSession, _ entry: AccountEntry) {
    guard !session.watchers.isEmpty else { return }
    var seen: Set<Dot> = []
    let last = entry.events.reversed().map(\.order).filter { seen.insert($0.dot).inserted }
    for order in last.reversed() where order.detail.rejectCause != .repeated { notifyWatchers(of: session, order) }
  }

  /// Sends watchers an order's current state.
  func notifyWatchers(of session: AccountSession, _ order: AccountOrder, isCorrection: Bool = false) {
    guard !session.watchers.isEmpty, let market = catalog.markets[order.instrument] else { return }
    let event = ServerEvent(
      "order", at: catalog.milliseconds,
      JSON.object { json in
        order.writeState(market, to: &json)
        json["correction"] = isCorrection
      })
    for stream in session.watchers { stream.send(event) }
  }
}

extension JSON {
  /// `balanceUpdate`: money has entered or left the account by a transfer.
  static func balanceUpdate(
    _ record: TransferRecord, of account: AccountID, decimals: Int, sentMilliseconds: UInt64
  ) -> JSON {
    let transfer = record.transfer
    return JSON.event("balanceUpdate", at: sentMilliseconds) { json in
      json["a"] = transfer.asset.description
      json["d"] = (transfer.from == account ? "-" : "") + Decimal.padded(transfer.amount.description, to: decimals)
      json[time: "T"] = record.stamp.milliseconds
    }
  }

  /// `outboundAccountPosition`: balances that may have changed.
  static func position(_ balances: [AssetBalance], changed: Stamp, sentMilliseconds: UInt64) -> JSON {
    JSON.event("outboundAccountPosition", at: sentMilliseconds) { json in
      json[time: "u"] = changed.milliseconds
      json.array("B") { for balance in balances { $0.element { balance.write("a", "f", "l", to: &$0) } } }
    }
  }
}
