/// Instruments, their terms and their books.
extension MarketData {
  /// How long a call waits for an instrument's current terms, before it takes the last known ones.
  private static let termsTimeoutMilliseconds = 500

  /// The instruments that `symbol` or `symbols` names, else all; of them those with the `symbolStatus`. Delisted ones
  /// are among them only if the call asks for them by name or by status.
  /// - Returns: also whether it is the one of `symbol`.
  func markets(_ call: Call) async throws(APIError) -> (markets: [Market], isOne: Bool) {
    let status = try call.parameters.symbolStatus()
    guard call.parameters["symbol"] != nil else {
      var named = try await markets(call.parameters["symbols"])
      if status == .delisted, call.parameters["symbols"] == nil {
        named = catalog.markets.includingDelisted.filter { !catalog.markets.isReplaced($0.dot) }
      }
      return (status == nil ? named : named.filter { $0.shownStatus == status }, false)
    }
    guard call.parameters["symbols"] == nil else { throw .exclusive("symbol", "symbols") }
    let one = try await market(call)
    guard status ?? one.shownStatus == one.shownStatus else { throw .otherStatus }
    return ([one], true)
  }

  /// The same with the terms that the node has now. If no node answers, named instruments keep the last known ones.
  func currentMarkets(_ call: Call) async throws(APIError) -> [Market] {
    guard call.parameters["symbol"] != nil, call.parameters["symbols"] == nil else {
      if client != nil, call.parameters["symbols"] != nil { try? await synchronize(withInstruments: true) }
      return try await markets(call).markets
    }
    let status = try call.parameters.symbolStatus()
    let known = try await market(call)
    let one = try await market(known, under: await listingIfPrompt(of: known.dot))
    guard status ?? one.shownStatus == one.shownStatus else { throw .otherStatus }
    return [one]
  }

  /// A known market with the terms of a newer listing, if there is one.
  func market(_ known: Market, under listing: Listing?) async throws(APIError) -> Market {
    var current = known
    if let listing { current.update(listing) }
    guard current.status == .delisted, known.status != .delisted else { return current }
    // Another instrument may have taken its name.
    try await synchronize(withInstruments: true)
    return catalog.markets[known.name] ?? current
  }

  private func listingIfPrompt(of instrument: Dot) async -> Listing? {
    guard let client else { return nil }
    let query = Task { try await client.conditions(of: nil, in: instrument, level: .tentative) }
    let timeout = Task {
      try await Task.sleep(for: .milliseconds(Self.termsTimeoutMilliseconds))
      query.cancel()
    }
    defer { timeout.cancel() }
    return try? await query.value.listing
  }

  /// - Parameter text: a list of names in JSON; nil for all instruments.
  private func markets(_ text: String?) async throws(APIError) -> [Market] {
    guard let text else {
      try await synchronize(withInstruments: true)
      return catalog.markets.all
    }
    let list = text.filter { !$0.isWhitespace }
    guard list.count > 4, list.hasPrefix("[\""), list.hasSuffix("\"]") else {
      throw .illegal("symbols", range: "^\\[\"[A-Z0-9./_-]{1,16}\"(,\"[A-Z0-9./_-]{1,16}\")*\\]$")
    }
    var named: [Market] = []
    for name in list.dropFirst(2).dropLast(2).split(separator: "\",\"", omittingEmptySubsequences: false) {
      named.append(try await market(String(name)))
    }
    return named
  }

  func exchangeInfo(_ call: Call, limits: JSON) async throws(APIError) -> JSON {
    let (wantsSpot, showsSets) = (
      try call.parameters.wantsSpot(), try call.parameters.flag("showPermissionSets") ?? true
    )
    let named = try await currentMarkets(call)
    let asked = wantsSpot ? named : []
    let descriptions =
      showsSets && asked == catalog.markets.all
      ? catalog.descriptions : asked.map { $0.description(showsPermissionSets: showsSets) }
    return JSON.object { json in
      json["timezone"] = "UTC"
      json[time: "serverTime"] = NodeClock.machineMilliseconds
      json.member("rateLimits", limits)
      json.array("exchangeFilters") { _ in }
      json.array("symbols") { for description in descriptions { $0.element(description) } }
    }
  }

  func depth(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    guard try call.parameters.symbolStatus() ?? asked.shownStatus == asked.shownStatus else { throw .otherStatus }
    let limit = try call.parameters.limit(default: 100, max: ClientLimits.levelsPerSideMax)
    try await synchronizeBooks()
    return asked.depth(of: book(of: asked), limit: limit)
  }

  func executionRules(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await currentMarkets(call)
    return JSON.object { json in
      json.array("symbolRules") { json in
        for market in asked {
          json.element {
            $0["symbol"] = market.name
            $0.array("rules", market.terms.bands.writeRule)
          }
        }
      }
    }
  }

  func referencePrice(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    guard let price = try await referencePrice(of: asked) else {
      throw APIError(400, -2043, "This symbol doesn't have a reference price.")
    }
    return JSON.object { json in
      json["symbol"] = asked.name
      json["referencePrice"] = price
      json[time: "timestamp"] = catalog.milliseconds
    }
  }
}

extension Parameters {
  /// Whether `permissions`, one or a list, asks for spot instruments, as all are.
  fileprivate func wantsSpot() throws(APIError) -> Bool {
    guard let names = self["permissions"]?.split(whereSeparator: { "[\",] ".contains($0) }) else { return true }
    guard names.allSatisfy({ ["SPOT", "MARGIN", "LEVERAGED"].contains($0) || $0.hasPrefix("TRD_GRP_") }) else {
      throw .invalid("permissions")
    }
    return names.contains("SPOT")
  }

  func symbolStatus() throws(APIError) -> TradingStatus? {
    try word("symbolStatus", APINames.symbolStatuses, else: .symbolStatus)
  }
}
