import Formats
import RialtoClient

/// Something final that the followers of an account must learn.
enum AccountNews {
  case entry(EntryNews)
  case funds(FundsUpdate)
}

/// A final entry, with what the account's session knows about it.
struct EntryNews {
  let entry: AccountEntry
  /// Those that it has started or ended.
  var lists: [ListDetail] = []
  /// The names that it has replaced, by order.
  var formerNames: [Dot: String] = [:]
  /// Its client's name for it, if it is a cancel that has come through this gateway.
  var name: String?
}

/// Events about an account's orders and balances, sent as they become final.
extension Trading {
  /// An account's session, once it receives every change of the account's credit and money.
  func sessionForFollower(_ account: AccountID) async throws(APIError) -> AccountSession {
    try await requireCurrent()
    while true {
      _ = try await sessionWithLists(account)
      let session = try await sessionWithBalances(account)
      try accounts.checkRoom(toFollow: session)
      guard let client = session.client, client.keepsMoney else { return session }
      let funds = session.funds ?? FundsFollower(client, for: session, self)
      session.funds = funds
      if let error = await funds.waitForStart() { throw APIError(reading: error) }
      if session.funds === funds { return session }
    }
  }

  /// An account's session, for an `EntryFollower`.
  func sessionForEntries(_ account: AccountID) async throws(APIError) -> AccountSession {
    try await requireCurrent()
    let session = try await session(account)
    try accounts.checkRoom(toFollow: session)
    return session
  }

  func publish(_ news: AccountNews, in session: AccountSession) {
    if session.unreported.isEmpty, knowsMarkets(of: news) { return report(news, in: session) }
    session.unreported.append(news)
    if session.unreported.count == 1 { Task { await reportBacklog(in: session) } }
  }

  private func knowsMarkets(of news: AccountNews) -> Bool {
    guard case .entry(let news) = news else { return true }
    return news.entry.events.allSatisfy { catalog.markets[$0.order.instrumentName] != nil }
  }

  /// An instrument was defined a moment ago. News queues until it is known here, so that it stays in order.
  private func reportBacklog(in session: AccountSession) async {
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
    for follower in session.entryFollowers { follower.take(news, catalog.markets) }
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
      guard let market = catalog.markets[event.order.instrumentName] else { continue }
      let report = ExecutionReport(
        event: event, stamp: entry.stamp, cancel: cancel, number: accounts.nextReport(), sentMilliseconds: now)
      session.publish(report.json(market))
      if event.kind == .rejected || market.isFunded { continue }
      for asset in [market.base, market.quote] where !assets.contains(asset) { assets.append(asset) }
    }
    publishLists(done: true)
    assets.removeAll(where: catalog.assets.inLedger.contains)
    if assets.isEmpty { return }
    session.publish(.position(credits(in: session, assets), changed: entry.stamp, sentMilliseconds: now))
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
