import RialtoClient

/// `/rialto/v1/instruments`.
extension Trading {
  func instruments() async throws(APIError) -> JSON {
    try await marketData.synchronize(withInstruments: true)
    return .array(catalog.markets.includingDelisted.map(\.listing))
  }

  /// A definition that repeats the instrument's present terms is answered like the first.
  func defineInstrument(_ call: Call) async throws(APIError) -> JSON {
    let instrument = try Instrument(call.parameters)
    try access.refuseReplay(call.parameters, of: try call.signer())
    let outcome = try await execute(.instrument(instrument), as: try call.signer())
    if let rejection = outcome.rejectCause, rejection != .instrumentExists { throw rejection.apiError }
    try? await marketData.synchronize(withInstruments: true)
    guard outcome.rejectCause != nil else { return try listing(of: outcome.acceptance.dot) }
    guard let known = catalog.markets[instrument.symbol], known.instrument == instrument else {
      throw RejectCause.instrumentExists.apiError
    }
    return known.listing
  }

  func changeInstrument(_ call: Call) async throws(APIError) -> JSON {
    let change = try InstrumentChange(call.parameters, of: try await marketData.market(call).dot)
    try access.refuseReplay(call.parameters, of: try call.signer())
    if let rejection = try await execute(.change(change), as: try call.signer()).rejectCause {
      throw rejection.apiError
    }
    // The change has happened, so no error may say that nothing has.
    do { try await marketData.synchronize(withInstruments: true) } catch { throw .timeout }
    return try listing(of: change.instrument)
  }

  private func listing(of dot: Dot) throws(APIError) -> JSON {
    guard let known = catalog.markets[dot] else { throw .timeout }
    return known.listing
  }
}

extension Instrument {
  /// Base and quote of a funded instrument default to the two parts of its symbol.
  init(_ parameters: Parameters) throws(APIError) {
    guard let symbol = Symbol(try parameters.text("symbol")) else {
      throw .illegal("symbol", range: Parameters.symbolRange)
    }
    let tick = try Decimal.increment(try parameters.text("tick"), "tick")
    self.init(symbol: symbol, tick: tick, lot: try Decimal.increment(try parameters.text("lot"), "lot"))
    guard try parameters.flag("funded") == true else {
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
  init(_ parameters: Parameters, of instrument: Dot) throws(APIError) {
    let statuses = Dictionary(uniqueKeysWithValues: TradingStatus.allCases.map { ($0.ownWord, $0) })
    let badStatus = APIError.invalid("status", because: "Send TRADING, CANCEL_ONLY or DELISTED.")
    try self.init(
      instrument: instrument, status: parameters.word("status", statuses, else: badStatus),
      makerFee: parameters.feeRate("makerFee"), takerFee: parameters.feeRate("takerFee"),
      minNotional: parameters.minNotional())
    let badFees = APIError.invalid("fees", because: "Send EXACT. Exact fees cannot be turned off.")
    makesFeesExact = try parameters.word("fees", ["EXACT": true], else: badFees) ?? false
    guard self != InstrumentChange(instrument: instrument) else {
      throw APIError(400, -1102, "Send at least one of 'status', 'makerFee', 'takerFee', 'fees' and 'minNotional'.")
    }
  }
}

extension Parameters {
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
  fileprivate var ownWord: String { self == .cancelOnly ? "CANCEL_ONLY" : description.uppercased() }
}

extension Market {
  fileprivate var listing: JSON {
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
    }
  }
}
