import RialtoClient

/// An account's terms in the shapes of the trading API. The gateway keeps no copy of them.
extension Trading {
  /// The signer's terms, once the node has every change that is final anywhere. Bots ask once, and keep the answer.
  private func confirmedTerms(_ call: Call) async throws(APIError) -> AccountTerms {
    let account = try call.signer()
    if try await client(of: account).features.contains(.shares) { try await requireMajority(for: account) }
    return try await conditions(of: account).usage.terms
  }

  /// The market of `symbol`, with the terms that the signer's node has now.
  private func currentMarket(_ call: Call) async throws(APIError) -> Market {
    let known = try await marketData.market(call)
    let listing = try await conditions(of: try call.signer(), in: known.dot).listing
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
