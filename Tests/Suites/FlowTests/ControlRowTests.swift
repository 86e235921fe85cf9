import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Flow

private let start = """
  op,id,side,price,qty,account,frozen,maker_fee,taker_fee,max_open_orders,status,price_step,price_band,fill_ask_down
  T,,,0.01,0.001,,,,,,,,,

  """

@Suite("Flow file: rows of an operator's controls", .takesTurns)
struct ControlRowTests {
  @Test func rowsBecomeCommands() throws {
    let content = try read(start + "N,,,,,7,yes,-0.0001,off,0,,,,\nU,,,,,,,,,,post-only,,,\nG,,,,,,,,,,,0.5,0.05,off\n")
    let account = AccountChange(
      account: AccountID(7), isFrozen: true, makerFee: .set(try FeeRate(signedDecimal: "-0.0001")), takerFee: .remove,
      openOrdersMax: .set(0))
    var market = InstrumentChange(instrument: Dot("0-1")!)
    let status = InstrumentChange(instrument: market.instrument, status: .postOnly)
    market.terms.priceStepTicks = 50
    market.terms.setBands(width: Multiplier(millionths: 50_000))
    market.terms[.fillAskDown] = .remove
    let commands = content.operations.map {
      $0.command(instrument: market.instrument, account: AccountID(1), targetStamp: .zero, clientTimeMilliseconds: 1)
    }
    #expect(commands == [.account(account), .change(status), .change(market)] && content.notes.isEmpty)
  }

  @Test func eachBoundHasTheColumnOfItsName() {
    #expect(LedgerColumn.ofBounds.map(\.rawValue) == PriceBound.allCases.map { $0.word.replacing("-", with: "_") })
  }

  @Test(arguments: 1...40 as ClosedRange<UInt64>) func anySpellingOfAnyChangeReadsBack(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let operations = (0..<5).flatMap { _ in [accountRow(&random), statusRow(&random), gridRow(&random)] }
    let units = FlowUnits(tick: Increment(mantissa: 5, scale: 2), lot: Increment(mantissa: 1, scale: 8))
    var speller = Speller(seed: seed)
    for file in [FlowFile.write(operations, units: units), speller.file(operations)] {
      #expect(try FlowFile.parse(file).map(\.terms) == operations.map(\.terms))
    }
  }

  @Test(
    arguments: [
      ("N,,,,,,yes,,,,,,,", "account", "whose terms"), ("N,,,,,7,,,,,,,,", "frozen", "is empty"),
      ("N,,,,,7,maybe,,,,,,,", "frozen", "maybe"), ("N,,,,,7,,-1.5,,,,,,", "maker_fee", "-1 to 1"),
      ("N,,,,,7,,,-0.1,,,,,", "taker_fee", "0 to 1"), ("N,,,,,7,yes,none,,,,,,", "maker_fee", "write off"),
      ("N,,,,,7,,,,-1,,,,", "max_open_orders", "-1"), ("N,,,,,7,no,,,,,1,,", "price_step", "means nothing"),
      ("U,,,,,,,-0.1,,,,,,", "maker_fee", "0 to 1"), ("G,,,,,,yes,,,,,1,,", "frozen", "means nothing"),
      ("G,,,,,,,,,,,0.015,,", "price_step", "multiple of 0.01"), ("G,,,,,,,,,,,0,,", "price_step", "ticks"),
      ("G,,,,,,,,,,,,0,", "price_band", "above 0"), ("G,,,,,,,,,,,,5,", "price_band", "below 1"),
      ("G,,,,,,,,,,,,,1.05", "fill_ask_down", "up to 1"), ("G,,,,,,,,,,,,,", "price_step", "is empty"),
      ("G,,,,,,,,,,trading,1,,", "status", "means nothing"),
      ("U,,,,,,,,,,trading,1,,\nG,,,,,,,,,,,1,,", "price_step", "means nothing"),
    ])
  func badRowsAreRefusedByLineAndColumn(row: String, column: String, words: String) {
    let error = #expect(throws: FlowFileError.self) { try read(start + row + "\n") }
    #expect(error?.line == 3 && error?.column == column && error?.reason.contains(words) == true, "\(error as Any)")
  }

  @Test func aFileWithoutControlsKeepsItsOwnColumnsOfTheseNames() throws {
    let text = "op,id,side,price,qty,account,frozen,asset,amount,frozen\nD,d,,,,7,0.5,USD,1,x\n"
    #expect(try read(text).notes == ["op D ignores frozen; first in line 2"])
    let error = #expect(throws: FlowFileError.self) { try read(text + "L,1,B,1,1,7,0,USD,,\n") }
    #expect(error?.column == "asset")
  }

  @Test(arguments: ["5", "0.01", "none"]) func anUpdateSkipsAColumnOfSteps(value: String) throws {
    let content = try read("op,id,side,price,qty,status,price_step\nU,,,,,trading,\(value)\nL,1,B,1,1,,\(value)\n")
    #expect(content.operations[0].terms == .change(InstrumentChange(instrument: .none, status: TradingStatus.trading)))
    #expect(!content.notes.isEmpty && content.notes.allSatisfy { $0.contains("price_step") })
  }

  private func term<Value>(
    _ range: ClosedRange<Int>, _ random: inout SeededGenerator, _ value: (Int) -> Value?
  ) -> TermChange<Value> {
    random.chance(1, of: 3) ? .keep : TermChange(to: random.chance(1, of: 3) ? nil : value(random.pick(range)))
  }

  private func accountRow(_ random: inout SeededGenerator) -> FlowOperation {
    var change = AccountChange(account: AccountID(random.below(9)), isFrozen: random.chance(1, of: 2))
    change.makerFee = term(0...2_000_000_000, &random) { FeeRate(signedBillionths: Int32($0 - 1_000_000_000)) }
    change.takerFee = term(0...1_000_000_000, &random) { FeeRate(billionths: UInt32($0)) }
    change.openOrdersMax = term(0...5_000, &random) { UInt64($0) }
    return FlowOperation(.accountChange, id: 0, account: change.account, terms: .account(change))
  }

  private func statusRow(_ random: inout SeededGenerator) -> FlowOperation {
    let status = TradingStatus.allCases[random.pick(0...3)]
    return FlowOperation(.change, id: 0, terms: .change(InstrumentChange(instrument: .none, status: status)))
  }

  private func gridRow(_ random: inout SeededGenerator) -> FlowOperation {
    var change = InstrumentChange(instrument: .none)
    change.terms.priceStepTicks = term(1...5_000, &random) { Int64($0) }.applied(to: nil)
    change.terms.quantityStepLots = term(1...5_000, &random) { Int64($0) }.applied(to: nil)
    for bound in PriceBound.allCases {
      let range = bound.isUpper ? 1_000_000...1_000_000_000 : 1...1_000_000
      change.terms[bound] = term(range, &random) { Multiplier(millionths: UInt32($0)) }
    }
    return FlowOperation(.gridChange, id: 0, terms: .change(change))
  }
}
