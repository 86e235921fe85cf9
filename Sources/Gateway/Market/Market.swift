import OrderBook
import RialtoClient

/// An instrument as this interface names and counts it.
struct Market: Hashable, Sendable {
  let dot: Dot
  let instrument: Instrument
  /// `BTCUSD` for `BTC-USD`.
  let name: String
  let base: String
  let quote: String

  /// Changes of prices may be below zero.
  func price(_ ticks: Int64) -> String {
    let size = Increment.decimal(
      UInt128(ticks.magnitude), times: UInt128(instrument.tick.mantissa), decimals: Int(instrument.tick.scale))
    return ticks < 0 ? "-" + size : size
  }
  func quantity(_ lots: Int64) -> String { quantity(UInt128(lots.magnitude)) }
  func quantity(_ lots: UInt128) -> String {
    Increment.decimal(lots, times: UInt128(instrument.lot.mantissa), decimals: quantityDecimals)
  }
  /// - Parameter value: in ticks × lots.
  func money(_ value: UInt128) -> String {
    Increment.decimal(
      value, times: UInt128(instrument.tick.mantissa) * UInt128(instrument.lot.mantissa), decimals: moneyDecimals)
  }

  var quantityDecimals: Int { Int(instrument.lot.scale) }
  var moneyDecimals: Int { Int(instrument.tick.scale) + Int(instrument.lot.scale) }
}

/// All instruments, by the names that clients may use.
struct Markets: Sendable {
  /// In the order in which they were defined.
  private(set) var all: [Market] = []
  private var byName: [String: Int] = [:]
  private var byDot: [Dot: Int] = [:]
  private var bySymbol: [Symbol: Int] = [:]

  init() {}

  /// - Parameter records: where two would share a name, the first has it, and the other keeps its separator.
  init(_ records: [InstrumentRecord]) {
    for record in records {
      let symbol = record.instrument.symbol.description
      let parts = symbol.split(maxSplits: 1, omittingEmptySubsequences: false) { "-/_".contains($0) }
      let isPair = parts.count == 2 && !parts[0].isEmpty && !parts[1].isEmpty
      let short = isPair ? String(parts[0] + parts[1]) : symbol
      let name = byName[short] == nil ? short : symbol
      byDot[record.dot] = all.count
      bySymbol[record.instrument.symbol] = all.count
      for key in [name, symbol] where byName[key] == nil { byName[key] = all.count }
      // A symbol that is no pair is quoted in ISO 4217's code for no currency.
      all.append(
        Market(
          dot: record.dot, instrument: record.instrument, name: name, base: isPair ? String(parts[0]) : symbol,
          quote: isPair ? String(parts[1]) : "XXX"))
    }
  }

  /// By either form of the name.
  subscript(_ name: String) -> Market? { byName[name].map { all[$0] } }
  subscript(_ dot: Dot) -> Market? { byDot[dot].map { all[$0] } }
  subscript(_ symbol: Symbol) -> Market? { bySymbol[symbol].map { all[$0] } }
  /// As streams call it: in lower case.
  func stream(_ name: some StringProtocol) -> Market? { self[name.uppercased()] }
}
