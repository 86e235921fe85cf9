import RialtoClient

/// Instruments and their books.
extension Gateway {
  /// The market that a call's `symbol` names, once instruments are known.
  func market(_ call: Call) async throws(APIError) -> Market { try await market(try call.parameters.text("symbol")) }

  /// The market of an instrument, which may have been defined a moment ago.
  func market(of order: AccountOrder) async throws(APIError) -> Market {
    if market.markets[order.instrumentName] == nil { try await synchronizeMarket(withInstruments: true) }
    guard let known = market.markets[order.instrumentName] else { throw .symbol }
    return known
  }

  /// Nil if only the node can tell what the name stands for.
  func liveMarket(_ name: String) -> Market? { market.markets[name].flatMap { $0.status == .delisted ? nil : $0 } }

  private func market(_ name: String) async throws(APIError) -> Market {
    if let known = liveMarket(name) { return known }
    // It may have been defined a moment ago.
    try await synchronizeMarket(withInstruments: true)
    guard let known = market.markets[name] else { throw .symbol }
    return known
  }

  /// The instruments that `symbol` or `symbols` names, else all; of them those with the `symbolStatus`. Delisted ones
  /// are among them only if the call asks for them by name or by status.
  /// - Returns: also whether it is the one of `symbol`.
  func markets(_ call: Call) async throws(APIError) -> (markets: [Market], isOne: Bool) {
    let status = try call.parameters.symbolStatus()
    guard call.parameters["symbol"] != nil else {
      var named = try await markets(call.parameters["symbols"])
      if status == .delisted, call.parameters["symbols"] == nil {
        named = market.markets.includingDelisted.filter { !market.markets.isReplaced($0.dot) }
      }
      return (status == nil ? named : named.filter { $0.status == status }, false)
    }
    guard call.parameters["symbols"] == nil else { throw .exclusive("symbol", "symbols") }
    let one = try await market(call)
    guard status ?? one.status == one.status else { throw .otherStatus }
    return ([one], true)
  }

  /// - Parameter text: a list of names in JSON; nil for all instruments.
  private func markets(_ text: String?) async throws(APIError) -> [Market] {
    guard let text else {
      try await synchronizeMarket(withInstruments: true)
      return market.markets.all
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

  func exchangeInfo(_ call: Call) async throws(APIError) -> JSON {
    let (wantsSpot, showsSets) = (
      try call.parameters.wantsSpot(), try call.parameters.flag("showPermissionSets") ?? true
    )
    let named = try await markets(call).markets
    let asked = wantsSpot ? named : []
    let descriptions =
      showsSets && asked == market.markets.all
      ? market.descriptions : asked.map { $0.description(showsPermissionSets: showsSets) }
    return JSON.object { json in
      json["timezone"] = "UTC"
      json[time: "serverTime"] = NodeClock.machineMilliseconds
      json.array("rateLimits") {
        $0.element { limits.writeRequestLimit(count: nil, to: &$0) }
        $0.element { limits.writeOrderLimit(count: nil, to: &$0) }
      }
      json.array("exchangeFilters") { _ in }
      json.array("symbols") { for description in descriptions { $0.element(description) } }
    }
  }

  func depth(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    guard try call.parameters.symbolStatus() ?? asked.status == asked.status else { throw .otherStatus }
    let limit = try call.parameters.limit(default: 100, max: ClientLimits.levelsPerSideMax)
    try await synchronizeMarketData()
    return asked.depth(of: market.book(of: asked), limit: limit)
  }
}

extension Parameters {
  fileprivate func symbolStatus() throws(APIError) -> InstrumentStatus? {
    try word("symbolStatus", APINames.symbolStatuses, else: .symbolStatus)
  }

  /// Whether `permissions`, one or a list, asks for spot instruments, as all are.
  fileprivate func wantsSpot() throws(APIError) -> Bool {
    guard let names = self["permissions"]?.split(whereSeparator: { "[\",] ".contains($0) }) else { return true }
    guard names.allSatisfy({ ["SPOT", "MARGIN", "LEVERAGED"].contains($0) || $0.hasPrefix("TRD_GRP_") }) else {
      throw .invalid("permissions")
    }
    return names.contains("SPOT")
  }
}
