/// Serves an account's balances and terms in the formats of the trading API. The gateway does not cache the terms.
actor AccountRoutes: LoopActor {
  private let sessions: AccountSessions
  private let freshness: Freshness
  private let credit: CreditCheck
  private let marketData: MarketData
  /// When the node last said that funds are not locked.
  private var unlockedAt: Int64?
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ credit: CreditCheck, _ marketData: MarketData) {
    (self.sessions, self.freshness, self.credit, self.marketData) = (sessions, freshness, credit, marketData)
  }

  func account(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.signer()
    let omitsZero = try call.parameters.flag("omitZeroBalances") ?? false
    // Assets of new instruments are listed as well.
    try await marketData.synchronize(withInstruments: true)
    let funds = try await sessions.ask(account) { try await $0.funds() }
    let terms = try await sessions.conditions(of: account).usage.terms
    marketData.catalog.add(ledgerAssets: funds.balances.map(\.asset))
    let isLocked = try await areFundsLocked(for: account)
    let session =
      marketData.catalog.assets.onCredit.isEmpty
      ? try await sessions.session(account) : try await credit.sessionWithBalances(account)
    let balances = balances(funds.balances, session).filter {
      !omitsZero || $0.total != .zero || $0.locked != .zero
    }
    // The ledger does not know when a balance changed last.
    let changed = funds.balances.isEmpty ? session.changed : funds.stamp
    let scopes = call.account?.scopes ?? []
    return JSON.object { json in
      marketData.catalog.markets.writeHighestCommissions(under: terms, to: &json)
      json["canTrade"] = !isLocked && !terms.isFrozen && scopes.allows(.orders)
      json["canWithdraw"] = !isLocked && !terms.isFrozen && scopes.contains(.admin)
      json["canDeposit"] = scopes.contains(.admin)
      json["brokered"] = false
      json["requireSelfTradePrevention"] = false
      json["preventSor"] = true
      json[time: "updateTime"] = changed.milliseconds
      json["accountType"] = "SPOT"
      json.array("balances") {
        for balance in balances { $0.element { balance.write("asset", "free", "locked", to: &$0) } }
      }
      json.array("permissions") { $0.element("SPOT") }
      json["uid"] = account.value
      json.object("rialto") { json in
        json.array("ledgerAssets") { for name in marketData.catalog.assets.inLedger.sorted() { $0.element(name) } }
        json.write(cancelTime: funds.deadline?.milliseconds)
        terms.writeControls(to: &json)
        json["accountText"] = account.description
      }
    }
  }

  /// Whether the cluster awaits a reconciliation. A status is costly, so a "no" holds for a second.
  private func areFundsLocked(for account: AccountID) async throws(APIError) -> Bool {
    if marketData.catalog.assets.inLedger.isEmpty { return false }
    let now = Uptime.milliseconds
    if let unlockedAt, now - unlockedAt < 1_000 { return false }
    let status = try await sessions.ask(account) { try await $0.briefStatus() }
    unlockedAt = status.awaitsReconciliation ? nil : now
    return status.awaitsReconciliation
  }

  /// One for every asset, ascending.
  /// - Parameter held: the account's money in the ledger.
  private func balances(_ held: [Balance], _ session: AccountSession) -> [AssetBalance] {
    let assets = marketData.catalog.assets
    let money = held.map(assets.balance)
    let known = Dictionary((money + credit.balances(in: session, assets.onCredit)).map { ($0.asset, $0) }) { first, _ in
      first
    }
    return assets.names.map { known[$0] ?? AssetBalance(asset: $0, decimals: assets.decimals(of: $0), total: .zero) }
  }

  // MARK: Terms

  /// The signer's terms, once the node has every change that is final anywhere. Bots ask once, and keep the answer.
  private func confirmedTerms(_ call: Call) async throws(APIError) -> AccountTerms {
    let account = try call.signer()
    try await freshness.requireMajority(for: account)
    return try await sessions.conditions(of: account).usage.terms
  }

  /// The market of `symbol`, with the terms that the signer's node has now.
  private func currentMarket(_ call: Call) async throws(APIError) -> Market {
    let known = try await marketData.market(call)
    let listing = try await sessions.conditions(of: try call.signer(), in: known.dot).listing
    return try await marketData.market(known, under: listing)
  }

  func accountStatus(_ call: Call) async throws(APIError) -> JSON {
    let terms = try await confirmedTerms(call)
    return JSON.object { $0["data"] = terms.isFrozen ? "Frozen" : "Normal" }
  }

  func commissions(_ call: Call) async throws(APIError) -> JSON {
    let terms = try await confirmedTerms(call)
    return try await currentMarket(call).commissions(under: terms)
  }

  func tradeFees(_ call: Call) async throws(APIError) -> JSON {
    let terms = try await confirmedTerms(call)
    let asked = try await call.parameters["symbol"] == nil ? marketData.currentMarkets(call) : [currentMarket(call)]
    return JSON.array { json in
      for market in asked {
        let fees = market.fees(under: terms)
        json.element {
          $0["symbol"] = market.name
          $0["makerCommission"] = fees.maker.description
          $0["takerCommission"] = fees.taker.description
        }
      }
    }
  }

  /// `myFilters`.
  func accountFilters(_ call: Call) async throws(APIError) -> JSON {
    let terms = try await confirmedTerms(call)
    let market = try await currentMarket(call)
    return JSON.object { json in
      json.array("exchangeFilters") { json in
        guard let cap = terms.openOrdersMax else { return }
        json.element {
          $0["filterType"] = "EXCHANGE_MAX_NUM_ORDERS"
          $0["maxNumOrders"] = cap
        }
      }
      json.array("symbolFilters", market.filters)
      json.array("assetFilters") { _ in }
    }
  }
}
