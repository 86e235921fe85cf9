import ArgumentParser
import CommandSupport
import Formats
import Reports
import RialtoClient

extension TradingStatus: WordArgument {}

/// The fee rounding that an admin can choose with `--fees`.
enum FeeRounding: String, CaseIterable, ExpressibleByArgument {
  case exact
}

/// The options for the fees and the minimum order value of a funded instrument.
struct TermsOptions: ParsableArguments {
  @Option(help: ArgumentHelp("Fee rate of a resting order: 0.001 is 0.1 % of what it receives.", valueName: "rate"))
  var makerFee: String?
  @Option(help: ArgumentHelp("Fee rate of an incoming order.", valueName: "rate")) var takerFee: String?
  @Option(
    help: ArgumentHelp(
      "Minimum order value: the lowest price × quantity of an order, in the quote asset.", valueName: "amount"))
  var minNotional: String?

  var isEmpty: Bool { makerFee == nil && takerFee == nil && minNotional == nil }

  /// A change of no instrument yet.
  func parsed() throws -> InstrumentChange {
    InstrumentChange(
      instrument: .none, makerFee: try makerFee.map { try parseFeeRate($0, "--maker-fee") },
      takerFee: try takerFee.map { try parseFeeRate($0, "--taker-fee") },
      minNotional: try minNotional.map { try parseAmount($0, "--min-notional", mayBeZero: true) })
  }
}

extension Funding {
  /// Without fees or a minimum.
  /// - Parameters:
  ///   - base: nil takes the first part of a symbol such as `BTC-USD`.
  ///   - quote: nil takes the second.
  init(for symbol: Symbol, base: String? = nil, quote: String? = nil, advice: String) throws {
    guard let base = base ?? symbol.assetNames?.base, let quote = quote ?? symbol.assetNames?.quote else {
      throw CommandError("\(symbol) does not name two assets, as BTC-USD does", advice: advice)
    }
    self.init(base: try parseAsset(base), quote: try parseAsset(quote))
  }

  /// `maker fee 0.001  taker fee 0.002  minimum 5 USD`
  var terms: [String] { ["maker fee \(makerFee)", "taker fee \(takerFee)", "minimum \(minNotional) \(quote)"] }
}

extension Instrument {
  /// Whether it takes a fee that depends on the sizes of the fills.
  var roundsFees: Bool { funding.map { !$0.hasExactFees && max($0.makerFee, $0.takerFee) > .zero } ?? false }

  var roundedFeesWarning: String? {
    guard roundsFees, let funding else { return nil }
    return "warning: a buyer's fee is rounded up to a whole lot, \(lot.decimal(Int64(1))) \(funding.base), so small "
      + "fills pay more than the rate. Run `rialto instrument set \(symbol) --fees exact`."
  }
}

extension RialtoClient {
  package func symbolsWithRoundedFees() async throws -> [String] {
    try await listings(level: .tentative).filter { $0.tradingStatus != .delisted && $0.instrument.roundsFees }
      .map(\.instrument.symbol.description)
  }
}

extension Listing {
  var priceStep: String { instrument.tick.decimal(terms.priceStepTicks) }
  var quantityStep: String { instrument.lot.decimal(terms.quantityStepLots) }

  /// The steps and bounds that bind something.
  var stepsAndBands: [String] {
    var parts: [String] = []
    if terms.priceStepTicks > 1 { parts.append("price step \(priceStep)") }
    if terms.quantityStepLots > 1 { parts.append("quantity step \(quantityStep)") }
    if let width = terms.bands.width { return parts + ["price band \(width)"] }
    return parts + PriceBound.allCases.compactMap { bound in terms.bands[bound].map { "\(bound.word) \($0)" } }
  }

  /// An instrument that trades without money has neither status nor fees in it.
  var line: String {
    var parts = [
      "\(instrument.symbol)", "tick \(instrument.tick.decimal(Int64(1)))", "lot \(instrument.lot.decimal(Int64(1)))",
      "\(dot)",
    ]
    if tradingStatus != .trading || instrument.funding != nil { parts.append(tradingStatus.word) }
    if let funding = instrument.funding { parts += ["funded: \(funding.base) for \(funding.quote)"] + funding.terms }
    if instrument.roundsFees { parts.append("fees rounded up") }
    return (parts + stepsAndBands).joined(separator: "  ")
  }

  var json: JSONLine {
    let funding = instrument.funding
    let rounding: String? = funding.map { $0.hasExactFees ? "exact" : "rounded" }
    var line = JSONLine([
      "symbol": instrument.symbol.description, "tick": instrument.tick.decimal(Int64(1)),
      "lot": instrument.lot.decimal(Int64(1)), "dot": dot.description, "status": tradingStatus.word,
      "funded": funding != nil, "base": funding?.base.description, "quote": funding?.quote.description,
      "maker_fee": funding?.makerFee.description, "taker_fee": funding?.takerFee.description,
      "min_notional": funding?.minNotional.description, "fees": rounding, "price_step": priceStep,
      "quantity_step": quantityStep, "price_band": terms.bands.width?.description,
    ])
    for bound in PriceBound.allCases { line.add(bound.word.replacing("-", with: "_"), terms.bands[bound]?.description) }
    return line
  }
}
