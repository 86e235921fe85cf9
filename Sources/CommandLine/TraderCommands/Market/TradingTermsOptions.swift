import ArgumentParser
import CommandSupport
import RialtoClient

/// The options for an instrument's status, steps and price bands. Only `instrument set` accepts them, not `define`.
struct TradingTermsOptions: ParsableArguments {
  @Option(help: "The new status.") var status: TradingStatus?
  @Option(help: ArgumentHelp("New prices must be multiples of this; none resets it to the tick.", valueName: "size"))
  var priceStep: String?
  @Option(help: ArgumentHelp("New quantities must be multiples of this; none resets it to the lot.", valueName: "size"))
  var quantityStep: String?
  @Option(
    help: ArgumentHelp(
      "Set all the factors below at once: 0.05 is a band of 5 % around the last trade, and none removes the band.",
      valueName: "width"))
  var priceBand: String?
  @Option(help: help(.limitBidDown)) var limitBidDown: String?
  @Option(help: help(.limitBidUp)) var limitBidUp: String?
  @Option(help: help(.limitAskDown)) var limitAskDown: String?
  @Option(help: help(.limitAskUp)) var limitAskUp: String?
  @Option(help: help(.fillBidDown)) var fillBidDown: String?
  @Option(help: help(.fillBidUp)) var fillBidUp: String?
  @Option(help: help(.fillAskDown)) var fillAskDown: String?
  @Option(help: help(.fillAskUp)) var fillAskUp: String?

  private static func help(_ bound: PriceBound) -> ArgumentHelp {
    let price = bound.isOfFills ? "fill price of an incoming" : "limit price of a"
    return ArgumentHelp(
      "\(bound.isUpper ? "Highest" : "Lowest") \(price) \(bound.side.word), as a factor of the last trade.",
      valueName: "factor")
  }

  /// In the order of `PriceBound.allCases`.
  private var multipliers: [String?] {
    [limitBidDown, limitBidUp, limitAskDown, limitAskUp, fillBidDown, fillBidUp, fillAskDown, fillAskUp]
  }

  var isEmpty: Bool { status == nil && ([priceStep, quantityStep, priceBand] + multipliers).allSatisfy { $0 == nil } }

  /// A single multiplier overrides that of `--price-band`.
  func parsed(for instrument: Instrument) throws -> TradingTermsChange {
    var change = TradingTermsChange()
    change.priceStepTicks = priceStep?.lowercased() == "none" ? 1 : try instrument.ticks(priceStep, "--price-step")
    change.quantityStepLots =
      quantityStep?.lowercased() == "none" ? 1 : try instrument.lots(quantityStep, "--quantity-step")
    let width = try Self.multiplier(priceBand, "price-band", "a width above 0 and below 1, such as 0.05 for 5 %") {
      $0.isBandWidth
    }
    if width != .keep { change.setBands(width: width.applied(to: nil)) }
    for (bound, text) in zip(PriceBound.allCases, multipliers) where text != nil {
      let range = bound.isUpper ? "from 1 to \(Multiplier.max), such as 1.05" : "above 0 and up to 1, such as 0.95"
      change[bound] = try Self.multiplier(text, bound.word, "a factor \(range)", bound.allows)
    }
    return change
  }

  private static func multiplier(
    _ text: String?, _ option: String, _ expected: String, _ isAllowed: (Multiplier) -> Bool
  ) throws -> TermChange<Multiplier> {
    try TermChange(option: text) { text in
      var flaw = "is out of range"
      do throws(DecimalError) {
        let multiplier = try Multiplier(decimal: text)
        if isAllowed(multiplier) { return multiplier }
      } catch {
        flaw = "\(error)"
      }
      throw CommandError("--\(option): '\(text)' \(flaw)", advice: "give \(expected), or none")
    }
  }
}
