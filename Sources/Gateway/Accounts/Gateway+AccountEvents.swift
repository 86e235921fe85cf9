import RialtoClient

/// What clients are told of their orders and balances as it becomes final.
extension Gateway {
  /// From the return on, `sink` gets the account's events (executionReport, outboundAccountPosition), without wrapper:
  /// whoever asked wraps them.
  func follow(_ account: AccountID, _ sink: any EventSink) async throws(APIError) {
    // Balances are told as well.
    try await countedRoom(account).follow(sink)
  }

  func unfollow(_ account: AccountID, _ sink: any EventSink) { accounts.all[account]?.unfollow(sink) }

  /// Tells the followers of an account what an entry did to its orders.
  /// - Parameter cancel: what the entry is called, if it is a cancel.
  func tell(_ entry: AccountEntry, cancel: String, in room: AccountSession) {
    if room.untold.isEmpty, knowsMarkets(of: entry) { return report(entry, cancel, in: room) }
    room.untold.append((entry, cancel))
    if room.untold.count == 1 { Task { await tellUntold(in: room) } }
  }

  private func knowsMarkets(of entry: AccountEntry) -> Bool {
    entry.events.allSatisfy { market.markets[$0.order.detail.symbol] != nil }
  }

  /// An instrument was defined a moment ago. What comes until it is known waits, so that everything keeps its order.
  private func tellUntold(in room: AccountSession) async {
    try? await synchronizeMarket(withInstruments: true)
    let entries = room.untold
    room.untold = []
    for (entry, cancel) in entries {
      guard knowsMarkets(of: entry) else { return room.loseFollowers() }
      report(entry, cancel, in: room)
    }
  }

  private func report(_ entry: AccountEntry, _ cancel: String, in room: AccountSession) {
    tellWatchers(of: room, entry)
    guard !room.followers.isEmpty else { return }
    var assets: [String] = []
    let now = market.milliseconds
    for event in entry.events where event.order.detail.rejectReason != .repeated {
      guard let market = market.markets[event.order.detail.symbol] else { continue }
      let report = ExecutionReport(
        event: event, stamp: entry.stamp, cancel: cancel, number: accounts.nextReport(), sentMilliseconds: now)
      room.tell(report.json(market))
      if event.kind == .rejected { continue }
      for asset in [market.base, market.quote] where !assets.contains(asset) { assets.append(asset) }
    }
    if assets.isEmpty { return }
    room.tell(.position(balances(in: room, assets), changed: entry.stamp, sentMilliseconds: now))
  }
}

extension JSON {
  /// `outboundAccountPosition`: balances that may have changed.
  static func position(_ balances: [Balance], changed: Stamp, sentMilliseconds: UInt64) -> JSON {
    JSON.object { json in
      json["e"] = "outboundAccountPosition"
      json[time: "E"] = sentMilliseconds
      json[time: "u"] = changed.milliseconds
      json.array("B") { json in
        for balance in balances {
          json.element { json in
            json["a"] = balance.asset
            json["f"] = balance.free.text(decimals: balance.decimals)
            json["l"] = balance.locked.text(decimals: balance.decimals)
          }
        }
      }
    }
  }
}
