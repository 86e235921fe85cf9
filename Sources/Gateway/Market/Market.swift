/// An instrument, with the names and units that the gateway's API uses for it.
struct Market: Hashable, Sendable {
  private(set) var dot: Dot
  private(set) var instrument: Instrument
  /// `BTCUSD` for `BTC-USD`.
  let name: String
  let base: String
  let quote: String
  var status = TradingStatus.trading
  var terms = TradingTerms()

  /// The API has no post-only status, and bots quote only in an instrument that is trading.
  var shownStatus: TradingStatus { status == .postOnly ? .trading : status }

  /// Takes a newer listing of the same instrument.
  mutating func update(_ listing: Listing) {
    (dot, instrument, status, terms) = (listing.dot, listing.instrument, listing.tradingStatus, listing.terms)
  }

  /// Changes of prices may be below zero.
  func price(_ ticks: Int64) -> String { instrument.tick.decimal(ticks) }
  func quantity(_ lots: Int64) -> String { quantity(UInt128(lots.magnitude)) }
  func quantity(_ lots: UInt128) -> String { instrument.lot.decimal(lots) }
  /// - Parameter value: in ticks × lots.
  func money(_ value: UInt128) -> String { Increment.decimal(value, times: moneyFactor, decimals: moneyDecimals) }

  /// As `money`, whose strings are often too long to do without an allocation.
  func write(money value: UInt128, as name: StaticString, to json: inout JSON) {
    Increment.withDecimal(value, times: moneyFactor, decimals: moneyDecimals) {
      json.string(name, utf8: UnsafeRawBufferPointer($0))
    }
  }

  private var moneyFactor: UInt128 { UInt128(instrument.tick.mantissa) * UInt128(instrument.lot.mantissa) }
  var quantityDecimals: Int { Int(instrument.lot.scale) }
  var moneyDecimals: Int { Int(instrument.tick.scale) + Int(instrument.lot.scale) }

  var isFunded: Bool { instrument.funding != nil }
  var makerFee: FeeRate { instrument.funding?.makerFee ?? .zero }
  var takerFee: FeeRate { instrument.funding?.takerFee ?? .zero }
  var minNotional: Amount { instrument.funding?.minNotional ?? .zero }
}

extension AccountOrder {
  func isIn(_ market: Market) -> Bool { instrument == market.dot }
}

/// All instruments, indexed by the names that clients may use. A delisted instrument keeps its names until a new
/// definition reuses them.
struct Markets: Sendable {
  private typealias Kept = SelfRepairing<24, Listing>

  /// Ascending by entry id.
  var includingDelisted: [Market] = []
  /// Their listings. A flipped tick, lot or id would change an order, so each lookup takes those from here.
  private var listings: [Kept] = []
  /// The same without the delisted ones.
  private(set) var all: [Market] = []
  private var byName: [String: Int] = [:]
  private var byDot: [Dot: Int] = [:]
  private var bySymbol: [Symbol: Int] = [:]
  /// Covers every listing that has had a symbol.
  private var places: [Symbol: [Int]] = [:]

  init() {}

  /// - Parameter listings: where two symbols would share a name, the first has it, and the other keeps its separator.
  ///   That holds after the first is delisted, so that no instrument changes its name.
  init(_ listings: [Listing]) {
    for (index, listing) in listings.enumerated() {
      let instrument = listing.instrument
      let symbol = instrument.symbol.description
      let pair = instrument.symbol.pairNames
      let short = pair.map { $0.base + $0.quote } ?? symbol
      let name = self[short].map { $0.instrument.symbol == instrument.symbol } == false ? symbol : short
      let freeNames = [name, symbol].filter { self[$0]?.status ?? .delisted == .delisted }
      for key in freeNames { byName[key] = index }
      if self[instrument.symbol]?.status ?? .delisted == .delisted { bySymbol[instrument.symbol] = index }
      byDot[listing.dot] = index
      self.listings.append(Kept(listing))
      places[instrument.symbol, default: []].append(index)
      // A symbol that is no pair is quoted in ISO 4217's code for no currency.
      includingDelisted.append(
        Market(
          dot: listing.dot, instrument: instrument, name: name,
          base: instrument.funding?.base.description ?? pair?.base ?? symbol,
          quote: instrument.funding?.quote.description ?? pair?.quote ?? "XXX", status: listing.tradingStatus,
          terms: listing.terms))
    }
    all = includingDelisted.filter { $0.status != .delisted }
  }

  /// By either form of the name.
  subscript(_ name: String) -> Market? { byName[name].map(market) }
  subscript(_ dot: Dot) -> Market? { byDot[dot].map(market) }
  subscript(_ symbol: Symbol) -> Market? { bySymbol[symbol].map(market) }
  /// As streams call it: in lower case.
  func stream(_ name: some StringProtocol) -> Market? { self[name.uppercased()] }

  private func market(at index: Int) -> Market {
    var market = includingDelisted[index]
    market.update(listings[index].value)
    return market
  }

  /// The other instruments that have had its symbol.
  func namesakes(of market: Market) -> [Market] {
    places[market.instrument.symbol, default: []].map(self.market).filter { $0.dot != market.dot }
  }

  /// The order's own instrument if that has had the symbol of `market`; else `market`.
  func namesake(of market: Market, with order: AccountOrder) -> Market {
    guard let own = self[order.instrument], own.instrument.symbol == market.instrument.symbol else { return market }
    return own
  }

  /// Whether another instrument has taken its symbol.
  func isReplaced(_ dot: Dot) -> Bool {
    guard all.count < includingDelisted.count, let index = byDot[dot] else { return false }
    return bySymbol[includingDelisted[index].instrument.symbol] != index
  }
}
