import ArgumentParser
import Inspect
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import TraderCommands

/// The orders that the options for take-profits, trailing stops and order lists produce, and the options that are
/// refused.
@Suite("Order list options", .takesTurns)
struct OrderListOptionsTests {
  private let record: InstrumentRecord
  private let account = AccountID(7)

  init() throws {
    var instrument = Instrument(
      symbol: Symbol("BTC-USD")!, tick: Increment(mantissa: 1, scale: 0)!, lot: Increment(mantissa: 1, scale: 3)!)
    instrument.funding = try Funding(
      base: Asset("BTC")!, quote: Asset("USD")!, makerFee: FeeRate(decimal: "0.001"),
      takerFee: FeeRate(decimal: "0.002"))
    record = InstrumentRecord(dot: Dot(origin: OriginIndex(1), sequence: 3), instrument: instrument)
  }

  private func parse(_ line: String) throws -> any ParsableCommand {
    // Parsing from the root would check the options of every subcommand for each line.
    let words = line.split(separator: " ").map(String.init)
    let command = OrderCommand.configuration.subcommands.first { $0._commandName == words[0] } ?? OrderCommand.self
    return try command.parseAsRoot(words.dropFirst() + ["--to", "127.0.0.1:7001"])
  }

  private func list(_ line: String) throws -> OrderList {
    let command = try parse(line)
    return try (command as? OrderOCOCommand)?.list(record, account: account)
      ?? #require(command as? OrderBracketCommand).list(record, account: account)
  }

  private func words(_ orders: [Order]) -> [String] {
    orders.map(EntryText(names: [], instruments: [(record.dot, record.instrument)]).terms)
      .map { $0.replacing(" BTC-USD", with: "") }
  }

  @Test(arguments: [
    ("sell 1 --take-profit 70", "sell 1.000 take-profit at 70"),
    ("sell 1 --take-profit 70 --price 69 --tif ioc", "sell 1.000 take-profit at 70 limit 69 IOC"),
    ("sell 1 --trail 1.5%", "sell 1.000 stop trailing 1.5%"),
    ("buy 1 --trail 0.25% --market", "buy 1.000 stop trailing 0.25%"),
    ("buy 1 --trail 20% --stop 60", "buy 1.000 stop trailing 20% from 60"),
    ("sell 1 --trail 1.05% --take-profit 70 --price 5", "sell 1.000 take-profit trailing 1.05% from 70 limit 5"),
  ])
  func singleOrders(line: String, expected: String) throws {
    let command = try #require(try parse("place " + line) as? OrderPlaceCommand)
    #expect(words([try command.order(record, account: account, nowMilliseconds: 1)]) == [expected])
  }

  @Test(arguments: [
    ("oco sell 1 --price 70 --stop 55", "oco", ["sell 1.000 limit 70, post-only", "sell 1.000 stop at 55"]),
    (
      "oco buy 2 --take-profit 50 --take-profit-limit 51 --trail 1% --stop-limit 80", "oco",
      ["buy 2.000 take-profit at 50 limit 51", "buy 2.000 stop trailing 1% limit 80"]
    ),
    (
      "bracket buy 1 --price 60 --take-profit 70 --stop 55", "otoco",
      ["buy 1.000 limit 60", "sell 1.000 take-profit at 70", "sell 1.000 stop at 55"]
    ),
    (
      "bracket buy 1 --price 60 --post-only --exit-price 70 --trail 2% --exit-quantity 0.9", "otoco",
      ["buy 1.000 limit 60, post-only", "sell 0.900 limit 70, post-only", "sell 0.900 stop trailing 2%"]
    ),
    ("bracket buy 1 --price 60 --exit-price 70", "oto", ["buy 1.000 limit 60", "sell 1.000 limit 70"]),
    (
      "bracket sell 1 --price 60 --stop 62 --stp cancel-both", "oto",
      ["sell 1.000 limit 60, self-trade: cancel both", "buy 1.000 stop at 62, self-trade: cancel both"]
    ),
  ])
  func lists(line: String, kind: String, expected: [String]) throws {
    let list = try list(line)
    #expect(list.kind.description == kind && list.flaw == nil)
    #expect(words(list.orders) == expected)
  }

  @Test(arguments: [
    ("place sell 1 --trail 1.5", "such as 1.5%"), ("place sell 1 --trail 0.09%", "0.1% to 20%"),
    ("place sell 1 --trail 20.01%", "0.1% to 20%"), ("place sell 1 --trail 1.234%", "steps of 0.01%"),
    ("place sell 1 --stop 5 --take-profit 7", "rialto order oco"),
    ("place sell 1 --trail 1% --price 5 --post-only", "--post-only is for limit orders without"),
    ("place buy 1 --trail 1% --market --in-quote", "--in-quote is for --market orders without"),
    ("place sell 1 --take-profit 7 --display 1", "give a --price"),
    ("oco sell 1 --price 70", "Give a stop-loss"), ("oco sell 1 --stop 55", "Give one target"),
    ("oco sell 1 --price 70 --take-profit 71 --stop 55", "Give one target"),
    ("oco sell 1 --price 70 --stop 55 --take-profit-limit 69", "needs --take-profit"),
    ("bracket buy 1 --price 60", "Give an exit"),
    ("bracket buy 1 --price 60 --exit-price 70 --take-profit 70", "Give one target"),
    ("bracket buy 1 --price 60 --take-profit 70 --stop-limit 54", "needs --stop or --trail"),
  ])
  func flaws(line: String, advice: String) {
    let error = #expect(throws: (any Error).self) { try parse(line) }
    let text = error.map { OrderCommand.message(for: $0) } ?? ""
    #expect(text.contains(advice), "\(text)")
  }

  @Test(arguments: [
    ("oco sell 1 --price 55 --stop 70", "--stop 70 must be below --price 55"),
    ("bracket sell 1 --price 60 --take-profit 70 --stop 55", "--stop 55 must be above --take-profit 70"),
    ("oco sell 1 --price 70 --stop 55 --stop-limit 54.5", "stop-limit: 54.5 is not a multiple of 1"),
  ])
  func wrongPricesNameTheirOptions(line: String, message: String) {
    let error = #expect(throws: CommandError.self) { try list(line) }
    #expect(error?.message.contains(message) == true, "\(String(describing: error))")
  }

  private func review(_ options: String, stepLots: Int64 = 1) throws -> ExitReview {
    var listing = Listing(dot: record.dot, instrument: record.instrument, status: TradingStatus.trading)
    listing.terms.quantityStepLots = stepLots
    return try #require(ExitReview(try list("bracket " + options), listing))
  }

  @Test func feesThatLeaveTooLittleForTheExitsAreFound() throws {
    func shortfall(_ options: String, free: String = "0", stepLots: Int64 = 1) throws -> String {
      try review(options, stepLots: stepLots).shortfall(free: Amount(decimal: free), AccountTerms()) ?? "none"
    }
    let buy = "buy 1 --price 60 --stop 55"
    #expect(try shortfall(buy).hasSuffix("so they may shrink to 0.998. Keep 0.002 BTC more free"))
    #expect(try shortfall(buy + " --post-only").contains("shrink to 0.999."))
    #expect(try shortfall(buy, stepLots: 10).contains("shrink to 0.998."))
    #expect(try shortfall(buy, free: "0.002") == "none" && shortfall(buy + " --exit-quantity 0.998") == "none")
    let sell = "sell 1 --price 1000 --take-profit 900 --stop 1100"
    #expect(try shortfall(sell).hasPrefix("the exits need 1100 USD, but the entry leaves only about 998 USD"))
    #expect(try shortfall(sell, free: "102") == "none")
    #expect(try shortfall("sell 1 --price 1000 --trail 5%").hasPrefix("the exits need 1050 USD"))
  }

  @Test func exitsOnTheWrongSideOfTheEntryAreFound() throws {
    #expect(try review("buy 1 --price 60 --take-profit 70 --stop 55").priceWarnings == [])
    #expect(try review("sell 1 --price 60 --exit-price 50 --stop 65").priceWarnings == [])
    #expect(try review("buy 1 --price 60 --stop 60").priceWarnings.first?.hasPrefix("--stop 60 is not below") == true)
    let warning = try review("sell 1 --price 60 --exit-price 61 --stop 65").priceWarnings.first
    #expect(warning?.hasSuffix("so the book may refuse the target") == true)
  }
}
