import OrderBook
import Primitives
import TestSupport
import Testing

/// Amounts and fee rates are read exactly or refused by name.
@Suite(.takesTurns) struct AmountTests {
  private static func amount(_ text: String) -> Result<UInt128, DecimalError> {
    Result { () throws(DecimalError) in try Amount(decimal: text).units }
  }

  private static func rate(_ text: String) -> Result<UInt32, DecimalError> {
    Result { () throws(DecimalError) in try FeeRate(decimal: text).billionths }
  }

  @Test func readsExactly() {
    let one: UInt128 = 1_000_000_000_000_000_000
    let examples: [(String, UInt128)] = [
      ("0", 0), ("1", one), ("12.5", 25 * one / 2), (".5", one / 2), ("5.", 5 * one), ("0.000000000000000001", 1),
      ("1." + String(repeating: "0", count: 99), one), (String(repeating: "0", count: 99) + "7", 7 * one),
      ("100000000000000000000", Amount.max.units),
    ]
    for (text, units) in examples { #expect(Self.amount(text) == .success(units), "\(text)") }
    #expect(Self.rate("0.001") == .success(1_000_000))
    #expect(Self.rate("0.000000001") == .success(1))
    #expect(Self.rate("1.0") == .success(1_000_000_000))
  }

  @Test func refusesByName() {
    for text in [
      "", ".", "-", "+1", " 1", "1 ", "1e3", "1,5", "1.2.3", "0x10", "--1", "1_000", "NaN", "١", "1\0", "/", ":",
    ] {
      #expect(Self.amount(text) == .failure(.notANumber), "\(text)")
      #expect(Self.rate(text) == .failure(.notANumber), "\(text)")
    }
    #expect(Self.amount("-0.1") == .failure(.negative))
    #expect(Self.rate("-0.1") == .failure(.negative))
    #expect(Self.amount("0.0000000000000000001") == .failure(.tooPrecise(decimalsMax: 18)))
    #expect(Self.rate("0.0000000001") == .failure(.tooPrecise(decimalsMax: 9)))
    // The second is 2^128 units, which 128 bits would read as 0.
    let large = [
      "100000000000000000000.000000000000000001", "340282366920938463463.374607431768211456",
      String(repeating: "9", count: 200),
    ]
    for text in large { #expect(Self.amount(text) == .failure(.tooLarge(max: "100000000000000000000")), "\(text)") }
    for text in ["1.000000001", "4.294967296"] { #expect(Self.rate(text) == .failure(.tooLarge(max: "1")), "\(text)") }
    #expect(FeeRate(billionths: 1_000_000_001) == nil)
  }

  /// The text is the shortest one that has the value.
  @Test func readsWhatItWrites() throws {
    var generator = SeededGenerator(seed: 1)
    for _ in 0..<2_000 {
      let any = (UInt128(generator.next()) << 64 | UInt128(generator.next())) >> generator.below(128)
      let zeros = try #require(UInt128("1" + String(repeating: "0", count: generator.pick(0...25))))
      let amount = Amount(units: any / zeros * zeros)
      let text = amount.description
      let tooLarge = DecimalError.tooLarge(max: Amount.max.description)
      #expect(Self.amount(text) == (amount <= .max ? .success(amount.units) : .failure(tooLarge)), "\(text)")
      #expect(!text.contains(".") || !(text.hasSuffix("0") || text.hasSuffix(".")), "\(text)")
      let rate = try #require(FeeRate(billionths: UInt32(any % 1_000_000_001)))
      #expect(Self.rate(rate.description) == .success(rate.billionths))
    }
  }

  @Test func aFeeIsTheLeastWholeNumberOfStepsThatCoversItsShare() throws {
    var generator = SeededGenerator(seed: 2)
    for _ in 0..<2_000 {
      let steps = (UInt128(generator.next()) << 64 | UInt128(generator.next())) >> generator.pick(0...127)
      let billionths = [0, 1, 1_000_000_000, UInt32(generator.below(1_000_000_000))][generator.pick(0...3)]
      let fee = try #require(FeeRate(billionths: billionths)).fee(on: steps)
      let (whole, rest) = UInt128(1_000_000_000).dividingFullWidth(steps.multipliedFullWidth(by: UInt128(billionths)))
      #expect(fee <= steps && fee == whole + min(rest, 1), "\(billionths) of \(steps)")
    }
  }

  @Test func aQuoteValueIsTheGreatestThatTheAmountPaysFor() throws {
    var generator = SeededGenerator(seed: 3)
    var found = 0
    for _ in 0..<2_000 {
      let steps = try (0..<2).map { _ in
        try #require(Increment(mantissa: 1 + generator.below(50), scale: UInt8(generator.below(12))))
      }
      let instrument = Instrument(symbol: try #require(Symbol("X")), tick: steps[0], lot: steps[1])
      guard let unit = instrument.amount(ofValue: 1)?.units else { continue }
      let units = (UInt128(generator.next()) << 64 | UInt128(generator.next())) >> generator.below(128)
      let expected = units / unit <= 1 << 62 ? Int64(units / unit) : nil
      #expect(instrument.quoteValue(of: Amount(units: units)) == expected, "\(units) in \(instrument)")
      if expected ?? 0 > 0 { found += 1 }
    }
    #expect(found > 300)
  }

  /// Clients are told `commission`; the ledger must have booked the same.
  @Test func aCommissionIsInTheAssetThatIsReceived() throws {
    let (base, quote) = try (#require(Asset("BTC")), #require(Asset("USD")))
    let instrument = try Instrument(
      symbol: #require(Symbol("BTC-USD")), tick: #require(Increment(mantissa: 1, scale: 2)),
      lot: #require(Increment(mantissa: 1, scale: 3)), funding: Funding(base: base, quote: quote))
    // The fill of `FundsTranscripts.feesComeFromWhatIsReceived`.
    let buyer = try FeeRate(decimal: "0.002").commission(
      for: .buy, priceTicks: 10001, quantityLots: 1001, in: instrument)
    let seller = try FeeRate(decimal: "0.001")
      .commission(for: .sell, priceTicks: 10001, quantityLots: 1001, in: instrument)
    #expect(buyer?.asset == base && buyer?.amount.description == "0.003")
    #expect(seller?.asset == quote && seller?.amount.description == "0.10012")
  }

  @Test func assetsSortAsTheirNames() {
    let names = ["-", "0", "A", "AB", "ABCDEFGH", "ABCDEFGHA", "ABCDEFGHB", "ABCDEFGI", "B", "_"]
    #expect(names.reversed().compactMap { Asset($0) }.sorted().map(\.description) == names)
  }
}
