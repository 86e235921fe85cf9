import RialtoClient

/// Events about an account's orders and balances, sent as they become final.
extension Gateway {
  /// Tells the followers of an account what an entry did to its orders.
  /// - Parameter cancel: the entry's name, if it is a cancel.
  func publish(_ entry: AccountEntry, cancel: String, in session: AccountSession) {
    if session.unreported.isEmpty, knowsMarkets(of: entry) { return report(entry, cancel, in: session) }
    session.unreported.append((entry, cancel))
    if session.unreported.count == 1 { Task { await reportBacklog(in: session) } }
  }

  private func knowsMarkets(of entry: AccountEntry) -> Bool {
    entry.events.allSatisfy { market.markets[$0.order.detail.symbol] != nil }
  }

  /// An instrument was defined a moment ago. Entries queue until it is known here, so that they stay in order.
  private func reportBacklog(in session: AccountSession) async {
    try? await synchronizeMarket(withInstruments: true)
    for (entry, cancel) in exchange(&session.unreported, with: []) {
      guard knowsMarkets(of: entry) else { return session.loseFollowers() }
      report(entry, cancel, in: session)
    }
  }

  private func report(_ entry: AccountEntry, _ cancel: String, in session: AccountSession) {
    notifyWatchers(of: session, entry)
    guard !session.followers.isEmpty else { return }
    var assets: [String] = []
    let now = market.milliseconds
    for event in entry.events where event.order.detail.rejectReason != .repeated {
      guard let market = market.markets[event.order.detail.symbol] else { continue }
      let report = ExecutionReport(
        event: event, stamp: entry.stamp, cancel: cancel, number: accounts.nextReport(), sentMilliseconds: now)
      session.publish(report.json(market))
      if event.kind == .rejected { continue }
      for asset in [market.base, market.quote] where !assets.contains(asset) { assets.append(asset) }
    }
    if assets.isEmpty { return }
    session.publish(.position(balances(in: session, assets), changed: entry.stamp, sentMilliseconds: now))
  }
}

extension JSON {
  /// `outboundAccountPosition`: balances that may have changed.
  static func position(_ balances: [AssetBalance], changed: Stamp, sentMilliseconds: UInt64) -> JSON {
    JSON.event("outboundAccountPosition", at: sentMilliseconds) { json in
      json[time: "u"] = changed.milliseconds
      json.array("B") { for balance in balances { $0.element { balance.write("a", "f", "l", to: &$0) } } }
    }
  }
}
