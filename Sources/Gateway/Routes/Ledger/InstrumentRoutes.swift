/// Serves `/rialto/v1/instruments`.
actor InstrumentRoutes: LoopActor {
  private let sessions: AccountSessions
  private let marketData: MarketData
  private let access: Access
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ marketData: MarketData, _ access: Access) {
    (self.sessions, self.marketData, self.access) = (sessions, marketData, access)
  }

  func instruments() async throws(APIError) -> JSON {
    try await marketData.synchronize(withInstruments: true)
    return .array(marketData.catalog.markets.includingDelisted.map(\.listing))
  }

  /// A definition that repeats the instrument's present terms is answered like the first. Without `funded`, an
  /// instrument is funded if the cluster is secure.
  func defineInstrument(_ call: Call) async throws(APIError) -> JSON {
    let isFunded = try call.parameters.flag("funded") == nil ? await isSecure() : false
    let instrument = try Instrument(call.parameters, isFundedByDefault: isFunded)
    let command = EngineCommand.instrument(instrument).with(requestID: try access.requestID(of: call))
    let outcome = try await sessions.execute(command, for: call)
    if let cause = outcome.rejectCause, cause != .instrumentExists, cause != .repeated { throw cause.apiError }
    try? await marketData.synchronize(withInstruments: true)
    guard let cause = outcome.rejectCause else { return try listing(of: outcome.acceptance.dot) }
    guard let known = marketData.catalog.markets[instrument.symbol], known.instrument == instrument else {
      throw .rejectedRequest(cause)
    }
    return known.listing
  }

  func changeInstrument(_ call: Call) async throws(APIError) -> JSON {
    let change = try InstrumentChange(call.parameters, of: try await marketData.market(call))
    let command = EngineCommand.change(change).with(requestID: try access.requestID(of: call))
    if let rejection = try await sessions.execute(command, for: call).rejectCause { throw .rejectedRequest(rejection) }
    // The change has happened, so no error may say that nothing has.
    do { try await marketData.synchronize(withInstruments: true) } catch { throw .timeout }
    guard let market = marketData.catalog.markets[change.instrument],
      let client = try? await sessions.client(of: call.signer())
    else {
      throw .timeout
    }
    var changed = Listing(dot: market.dot, instrument: market.instrument, status: market.status)
    changed.terms = market.terms
    let warnings = await MarketReview.warnings(after: change, of: changed, at: client) { "\($0.apiName)" }
    for text in warnings { call.parameters.warn(text) }
    return market.listing(with: call.parameters.warnings())
  }

  private func isSecure() async throws(APIError) -> Bool {
    try await marketData.synchronize(withInstruments: true)
    guard let status = try? await marketData.client?.briefStatus() else {
      throw .unavailable("The node did not say whether its cluster is secure; retry, or send 'funded'.")
    }
    return status.isSecure
  }

  private func listing(of dot: Dot) throws(APIError) -> JSON {
    guard let known = marketData.catalog.markets[dot] else { throw .timeout }
    return known.listing
  }
}

extension Instrument {
  /// Base and quote of a funded instrument default to the two parts of its symbol.
  init(_ parameters: Parameters, isFundedByDefault: Bool = false) throws(APIError) {
    guard let symbol = Symbol(try parameters.text("symbol")) else {
      throw .illegal("symbol", range: Parameters.symbolRange)
    }
    let tick = try Decimal.increment(try parameters.text("tick"), "tick")
    self.init(symbol: symbol, tick: tick, lot: try Decimal.increment(try parameters.text("lot"), "lot"))
    guard try parameters.flag("funded") ?? isFundedByDefault else {
      try parameters.refuse(where: ["base", "quote", "makerFee", "takerFee", "minNotional"].contains)
      if parameters["funded"] == nil {
        parameters.warn("Parameter 'funded' was not sent, so the instrument's orders need and move no money.")
      }
      return
    }
    let pair = symbol.assetNames
    guard let base = try parameters.asset("base") ?? pair.flatMap({ Asset($0.base) }) else { throw .missing("base") }
    guard let quote = try parameters.asset("quote") ?? pair.flatMap({ Asset($0.quote) }) else {
      throw .missing("quote")
    }
    funding = try Funding(
      base: base, quote: quote, makerFee: parameters.feeRate("makerFee") ?? .zero,
      takerFee: parameters.feeRate("takerFee") ?? .zero, minNotional: parameters.minNotional() ?? .zero)
    guard isValid else { throw RejectCause.invalidInstrument.apiError }
  }
}

extension InstrumentChange {
  init(_ parameters: Parameters, of market: Market) throws(APIError) {
    let statuses = Dictionary(uniqueKeysWithValues: TradingStatus.allCases.map { ($0.ownWord, $0) })
    let badStatus = APIError.invalid("status", because: "Send TRADING, POST_ONLY, CANCEL_ONLY or DELISTED.")
    try self.init(
      instrument: market.dot, status: parameters.word("status", statuses, else: badStatus),
      makerFee: parameters.feeRate("makerFee"), takerFee: parameters.feeRate("takerFee"),
      minNotional: parameters.minNotional())
    let badFees = APIError.invalid("fees", because: "Send EXACT. Exact fees cannot be turned off.")
    makesFeesExact = try parameters.word("fees", ["EXACT": true], else: badFees) ?? false
    terms = try TradingTermsChange(parameters, of: market.instrument)
    guard self != InstrumentChange(instrument: market.dot) else {
      throw APIError(
        400, -1102,
        "Send at least one of 'status', 'makerFee', 'takerFee', 'fees' and 'minNotional', or a step or band.")
    }
  }
}

extension TradingTermsChange {
  /// A single multiplier overrides `priceBand`.
  fileprivate init(_ parameters: Parameters, of instrument: Instrument) throws(APIError) {
    self.init()
    priceStepTicks = try parameters.step("priceStep", of: instrument.tick, called: "tick")
    quantityStepLots = try parameters.step("quantityStep", of: instrument.lot, called: "lot")
    let width = try parameters.term("priceBand") { (text, name) throws(APIError) in
      try Decimal.multiplier(text, name, range: "above 0 and below 1") { $0.isBandWidth }
    }
    if width != .keep { setBands(width: width.applied(to: nil)) }
    for bound in PriceBound.allCases {
      let range = bound.isUpper ? "from 1 to \(Multiplier.max)" : "above 0 and at most 1"
      let change = try parameters.term("\(bound.apiName)") { (text, name) throws(APIError) in
        try Decimal.multiplier(text, name, range: range, isAllowed: bound.allows)
      }
      if change != .keep { self[bound] = change }
    }
  }
}

extension Parameters {
  /// In ticks or lots; nil if the step stays.
  fileprivate func step(_ name: String, of unit: Increment, called word: String) throws(APIError) -> Int64? {
    let change: TermChange<Int64> = try term(name) { (_, name) throws(APIError) in
      if let step = try count(name, of: unit, isNeeded: true) { return step }
      let size = unit.decimal(1 as Int64)
      throw .invalid(name, because: "Send NONE, or 1 to 2^62 whole \(word)s of \(size).")
    }
    return change == .keep ? nil : change.applied(to: nil) ?? 1
  }

  fileprivate func feeRate(_ name: String) throws(APIError) -> FeeRate? {
    guard let text = self[name] else { return nil }
    return try Decimal.feeRate(text, name)
  }

  fileprivate func minNotional() throws(APIError) -> Amount? {
    guard let text = self["minNotional"] else { return nil }
    return try Decimal.amount(text, "minNotional")
  }
}

extension TradingStatus {
  /// As Rialto's own routes call it.
  fileprivate var ownWord: String { word.uppercased().replacing("-", with: "_") }
}

extension Market {
  fileprivate var listing: JSON { listing(with: Warnings()) }

  fileprivate func listing(with warnings: Warnings) -> JSON {
    JSON.object { json in
      json["symbol"] = instrument.symbol.description
      json["name"] = name
      json["id"] = dot.description
      json["status"] = status.ownWord
      json["tick"] = price(1)
      json["lot"] = quantity(1 as Int64)
      json["funded"] = isFunded
      json["base"] = base
      json["quote"] = quote
      json["makerFee"] = makerFee.description
      json["takerFee"] = takerFee.description
      json["minNotional"] = minNotional.description
      json["fees"] = feeRounding
      json["priceStep"] = price(terms.priceStepTicks)
      json["quantityStep"] = quantity(terms.quantityStepLots)
      json["priceBand"] = terms.bands.width?.description
      for bound in PriceBound.allCases { json[bound.apiName] = terms.bands[bound]?.description }
      warnings.write(to: &json)
    }
  }
}
