import OrderBook
import TestSupport
import Testing

@testable import Flow

/// Reads a file as a user does: if it is refused, once more with the options that the refusal shows.
func readAsAdvised(
  _ text: String, columns: String? = nil, timeFormat: String? = nil
) throws -> (operations: [FlowOperation], options: String?) {
  func read(_ reading: FileReading, _ units: FlowUnits) throws(FlowFileError) -> [FlowOperation] {
    withoutLines(
      try FlowFile.read(Array(text.utf8), units: units == FlowUnits() ? nil : units, reading: reading).operations)
  }
  let reading = try FileReading(columns: columns, timeFormat: timeFormat)
  let refusal: FlowFileError
  do throws(FlowFileError) { return (try read(reading, FlowUnits()), nil) } catch { refusal = error }
  let shown = FlowFile.options(after: refusal, reading: reading, units: FlowUnits()) {
    (reading, units) throws(FlowFileError) in _ = try read(reading, units)
  }
  guard let shown = shown?.text else { throw refusal }
  let words = shown.split(separator: " ").map(String.init)
  func value(_ option: String) -> String? { words.firstIndex(of: option).map { words[$0 + 1] } }
  func size(_ option: String) -> Increment? {
    value(option).flatMap { Increment(mantissa: 1, scale: UInt8($0.count - 2)) }
  }
  let next = try FileReading(columns: value("--columns") ?? columns, timeFormat: timeFormat)
  return (try read(next, FlowUnits(tick: size("--tick"), lot: size("--lot"))), shown)
}

@Suite("Flow file: files of other tools", .takesTurns)
struct ForeignFileTests {
  private func failure(_ text: String) -> FlowFileError? {
    #expect(throws: FlowFileError.self) { try FlowFile.parse(Array(text.utf8)) }
  }

  @Test(arguments: ["symbol", "Ticker", "instrument id", "symbol_id", "asset", "stock_code", "trading_pair"])
  func twoInstrumentsNeverShareABook(column: String) throws {
    let one = "op,id,\(column),side,price,qty\nL,1,AAA,B,100,5\nC,1,,,,\nL,2, aaa,S,99,5\n"
    #expect(try FlowFile.parse(Array(one.utf8)).count == 3)
    let error = failure(one + "L,3,BBB,S,99,5\n")
    #expect(error?.line == 5 && error?.column == column && error?.value == "BBB")
    #expect(error?.problem == .secondInstrument(first: "aaa"))
    func windows1252(_ letters: [UInt8]) -> [UInt8] {
      Array("op,id,\(column),side,price,qty\n".utf8)
        + letters.enumerated().flatMap { Array("L,\($0 + 1),CAF".utf8) + [$1] + Array(",B,100,5\n".utf8) }
    }
    #expect(try FlowFile.parse(windows1252([0xC9, 0xC9])).count == 2)
    #expect(throws: FlowFileError.self) { try FlowFile.parse(windows1252([0xC9, 0xC8])) }
  }

  @Test func allMissingColumnsAreNamed() {
    let error = failure("venue,time,op,id\nx,1,L,1\n")
    #expect(error?.reason.hasPrefix("the header lacks 'side', 'price', 'qty'") == true)
  }

  private static let orders = "L,1,S,205,60\nL,2,S,206,9\nM,3,B,,4\n"
  private static let whole = orders + "A,2,,207,8\nC,1,,,\n"

  private func expect(_ text: String, gives rows: String, with options: String? = nil) throws {
    let result = try readAsAdvised(text.replacing(" / ", with: "\n") + "\n")
    let header = rows.hasPrefix("op") ? "" : "op,id,side,price,qty\n"
    let clean = withoutLines(try FlowFile.parse(Array((header + rows).utf8)))
    #expect(result.operations == clean, "\(text)")
    #expect(result.options == options, "\(text)")
  }

  @Test func usualNamesAndWordsNeedNoOption() throws {
    for text in [
      "op,id,side,price,qty / Limit,1,sell,205,60 / LIMIT,2,ask,206,9 / market,3,buy,,4 / amend,2,,207,8 / cancel,1,,,",
      "ts,action,order_id,side,order_type,price,quantity / 9,ADD,1,SELL,LIMIT,205,60 / 10,ADD,2,SELL,LIMIT,206,9 / "
        + "10,ADD,3,BUY,MARKET,0,4 / 11,MODIFY,2,SELL,LIMIT,207,8 / 12,CANCEL,1,SELL,LIMIT,205,60",
      "command,id,is_buy,type,price,size,new_price,new_size / new,a,0,limit,205,60,, / new,b,false,limit,206,9,0,0 / "
        + "new,c,True,market,-,4,, / update,b,,,206,9,207,8 / delete,a,-,-,-,-,-,-",
      "Type,OrderId,Price,Volume / SELL,1,205,60 / SellLimit,2,206,9 / BUY,3,MKT,4 / MODIFY,2,207,8 / CANCEL,1",
      "event,id,orig_id,side,px,qty,tif / NEW_LIMIT,1,,S,205,60,GTC / NEW_LIMIT,2,,S,206,9,GTC / "
        + "NEW_MARKET,3,,B,,4,GTC / MODIFY,4,2,S,207,8,GTC / CANCEL_ORDER,5,1,,,,",
    ] {
      try expect(text, gives: Self.whole)
    }
    try expect("side,price,shares / sell,205,60 / sell,206,9 / buy,,4", gives: Self.orders)
    try expect(
      "action,id,new_order_id,side,price,qty / add,1,,B,5,9 / replace,1,2,B,6,9 / cancel,2,,,,",
      gives: "L,1,B,5,9\nR,1,,6,9\nC,1,,,\n")
    try expect(
      "type,id,side,price,qty / ioc,1,B,5,9 / FOK,2,B,5,9 / stop,3,S,4,9 / post_only,4,B,3,9",
      gives: "op,id,side,price,qty,stop,post_only\nI,1,B,5,9,,\nF,2,B,5,9,,\nM,3,S,,9,4,\nL,4,B,3,9,,1\n")
    try expect(
      "action,id,account,side,price,qty / add,1,7,B,5,9 / cancel,1,,,,",
      gives: "op,id,side,price,qty,account\nL,1,B,5,9,7\nC,1,,,,7\n")
  }

  @Test func aRefusalShowsTheOptionsThatReadTheFile() throws {
    try expect(
      "op,id,side,price,qty / A,1,S,205,60 / A,2,S,206,9 / A,3,B,0,4 / M,2,S,207,8 / X,1,S,205,60", gives: Self.whole,
      with: "--columns add=A,market=0,amend=M,cancel=X")
    try expect(
      "type,id,side,price,qty / N,1,1,205,60 / N,2,1,206,9 / N,3,0,,4 / U,2,1,207,8 / T,1,1,205,4 / D,1,1,,",
      gives: Self.whole, with: "--columns add=N,sell=1,buy=0,amend=U,skip_row=T,cancel=D")
    try expect(
      "limit 1 sell 60 205 / limit 2 sell 9 206 / market 3 buy 4 0 / modify 2 sell 8 207 / cancel 1", gives: Self.whole,
      with: "--columns op,id,side,qty,price")
    try expect(
      "what,id,side,cost,qty / limit,1,S,205,60 / limit,2,S,206,9 / market,3,B,,4", gives: Self.orders,
      with: "--columns type=what,price=cost")
    try expect(
      "what,id,side,price,qty,desk / add,1,S,205,60,a1 / cancel,1,S,205,60,a2", gives: "L,1,S,205,60\nC,1,,,\n",
      with: "--columns op=what,skip=desk")
    try expect(
      "side,price,qty / S,2.5,6 / S,2.125,0.5", gives: "L,1,S,2500,60\nL,2,S,2125,5\n", with: "--tick 0.001 --lot 0.1")
    try expect(
      "op,id,side,price,qty / L,7,S,5,1 / C,x7,,,", gives: "L,1,S,5,1\nC,1000000000000000002,,,\n",
      with: "--columns text_id=id")
    try expect(
      "action,id,side,price,qty / A,1,S,9,6 / C,1,S,9,2 / C,1,,,", gives: "L,1,S,9,6\nP,1,,,2\nC,1,,,\n",
      with: "--columns add=A,reduce=C")
    try expect("symbol,side,price,qty / A,S,5,1 / B,B,6,1", gives: "L,1,S,5,1\n", with: "--columns only=A")
    try expect(
      "op,id,user,side,price,qty / L,1,7,S,5,1 / L,1,8,S,5,1",
      gives: "op,id,side,price,qty,account\nL,1,S,5,1,7\nL,1,S,5,1,8\n", with: "--columns account=user")
  }

  @Test(arguments: [
    ("op,id,side,price,qty / L,1,S,9,6 / X,1,S,9,6", "id"), ("op,id,side,price,qty / L,1,S,9,6 / X,,S,,", "side"),
    ("op,id,side,price,qty / L,1,S,9,6 / C,1,,,2", "qty"), ("op,id,side,price,qty / L,1,S,9,6 / A,1,B,9,6", "side"),
    ("type,id,side,price,size / limit,1,S,9,6 / cancel,1,S,9,2", "size"),
    ("type,id,side,price,qty / limit,1,S,9,6 / modify,1,S,9,0", "qty"),
    ("op,id,side,price,qty,display / L,1,S,9,6,2 / A,1,,9,6,3", "display"),
    ("op,id,side,price,qty,type / L,1,S,9,6,limit / L,2,S,9,6,market", "type"),
    ("op,id,side,price,qty,min_qty / L,1,S,9,6,0 / L,2,S,9,6,3", "min_qty"),
    ("op,id,side,price,qty,new_price / L,1,S,9,6, / L,2,S,9,6,8", "new_price"),
    ("op,id,side,price,qty,time / L,1,S,9,6,10.5 / L,2,S,9,6,9.75", "time"),
    ("op,id,side,price,qty,time / L,1,S,9,6,10:00:00 / L,2,S,9,6,9:59:59", "time"),
    ("type,id,side,price,qty,stop_price / limit,1,S,9,6, / stop,2,S,9,6,8", "price"),
    ("type,id,side,price,qty / limit,1,S,9,6 / iceberg,2,S,9,6", "display"),
    ("type,side,price,qty / limit,S,9,6 / cancel,S,9,6", "id"),
  ])
  func aValueThatCouldChangeTheResultIsRefused(text: String, column: String) {
    let error = failure(text.replacing(" / ", with: "\n") + "\n")
    #expect(error?.line == 3 && error?.column == column, "\(error as Any)")
  }

  @Test(arguments: ["is_limit", "condition", "ref_id", "code", "time_condition", "updated_size"])
  func anotherProgramsUnknownColumnIsRefused(column: String) {
    let error = failure("action,id,side,price,qty,\(column)\nadd,1,S,9,6,1\nadd,2,B,9,6,0\n")
    #expect(error?.line == 1 && error?.column == column, "\(error as Any)")
  }

  @Test func aNameThatContainsTimeOrDateMayCount() throws {
    try expect(
      "update_type,id,side,price,qty,updated_price,order_time_in_force / add,1,S,9,6,,GTC / modify,1,S,9,6,8, / "
        + "add,2,B,9,1,,IOC",
      gives: "op,id,side,price,qty,tif\nL,1,S,9,6,GTC\nA,1,,8,6,\nL,2,B,9,1,IOC\n")
  }

  @Test func aWordForACancelKeepsTheCheckOfItsQuantity() throws {
    let text = "op,id,side,price,qty\nL,1,S,9,6\nX,1,S,9,2\n"
    for columns in [nil, "cancel=X"] {
      #expect(try readAsAdvised(text, columns: columns).operations.map(\.kind) == [.limit, .partialCancel])
    }
    #expect(try readAsAdvised(text, columns: "cancel_whole=X").operations.map(\.kind) == [.limit, .cancel])
  }

  @Test(arguments: [
    ("op,id,side,price,qty / L,1,S,9,6 / X,2,,,", "cancel_all=X"),
    ("op,id,side,price,qty / L,1,S,9,6 / M,1,B,9,6", "market=M"),
    ("side,price,qty,market / S,9,6,false / B,9,6,true", "is_market=market"),
    ("side,price,qty,book / S,9,6,bids / B,9,6,asks", "skip=book"),
    ("side,price,qty,desk,code / S,9,6,1,1 / B,9,6,2,2", "'desk', 'code'"),
  ])
  func aGuessNamesItsAlternative(text: String, words: String) {
    #expect(failure(text.replacing(" / ", with: "\n") + "\n")?.reason.contains(words) == true)
  }

  @Test func theGuessesBehindAProposalAreShown() throws {
    let text = "op,id,side,price,qty\nL,1,S,9,6\nX,1,S,9,2\n"
    let error = try #require(failure(text))
    let shown = FlowFile.options(after: error, reading: FileReading(), units: FlowUnits()) {
      (reading, _) throws(FlowFileError) in _ = try FlowFile.read(Array(text.utf8), reading: reading)
    }
    #expect(shown?.guesses.first?.reason.contains("cancel_whole=X") == true)
  }

  @Test(arguments: [
    ("time", "23:59:59", "00:00:01"), ("time", "86399.5", "0.5"), ("time", "17", "0"), ("flags", "128", "128"),
    ("cancelled", "", "true"),
  ])
  func aValueThatCannotChangeTheResultNeedsNoOption(column: String, first: String, second: String) throws {
    try expect("op,id,side,price,qty,\(column) / L,1,S,9,6,\(first) / C,1,,,,\(second)", gives: "L,1,S,9,6\nC,1,,,\n")
  }

  @Test func aColumnWithOneValueNeedsNoOption() throws {
    try expect("op,id,side,price,qty,user / L,1,S,9,6,al / X,,,,,al", gives: "L,1,S,9,6\nX,,,,\n")
    try expect("side,price,qty,venue / S,9,6,XNAS / S,8,6,XNAS", gives: "L,1,S,9,6\nL,2,S,8,6\n")
    #expect(failure("op,id,side,price,qty,user\nL,1,S,9,6,al\nX,,,,,al\nL,2,S,9,6,bo\n")?.column == "user")
    #expect(failure("side,price,qty,terms\nS,9,6,AON\nB,9,5,AON\n")?.column == "terms")
  }

  @Test func timesRunForwardsInAnyColumn() throws {
    for column in ["created_at", "order_time"] {
      #expect(failure("op,id,side,price,qty,\(column)\nL,1,S,9,6,5\nL,2,S,9,6,4\n")?.column == column)
    }
    let days = "date,time,id,side,price,qty\n2025-01-02,15:00,1,S,9,6\n2025-01-03,10:00,2,S,9,6\n"
    let late = days + "2025-01-03,09:00,3,S,9,6\n"
    #expect(try readAsAdvised(days).options == nil)
    #expect(failure(late)?.column == "time")
    #expect(try readAsAdvised(late, columns: "time=date").operations.map(\.id) == [1, 3, 2])
  }

  @Test func aCancelWithTheTimeZeroIsNotSortedAboveItsOrder() throws {
    let text = "op,id,side,price,qty,time\nL,1,S,9,6,5\nC,1,,,,0\n"
    #expect(try readAsAdvised(text, columns: "time=time").operations.map(\.kind) == [.limit, .cancel])
  }

  @Test func namesThatDoNotFitAllRowsAreNotProposed() {
    let error = #expect(throws: FlowFileError.self) { try readAsAdvised("BUY GFD 1000 10 order1\nCANCEL order1\n") }
    #expect(error?.problem == .noHeader)
  }

  @Test func aSpreadsheetsErrorIsNoComment() {
    #expect(failure("id,op,side,price,qty\n1,L,B,5,1\n# a remark\n#REF!,L,S,5,1\n")?.line == 4)
  }

  @Test func namedTimesSortTheRows() throws {
    func ids(_ times: [String], columns: String? = nil, timeFormat: String? = nil) throws -> [UInt64] {
      let rows = times.enumerated().map { "L,\($0 + 1),B,5,1,\($1)\n" }.joined()
      return try readAsAdvised("op,id,side,price,qty,time\n" + rows, columns: columns, timeFormat: timeFormat)
        .operations.map(\.id)
    }
    #expect(try ids(["3", "1", "1", "2"]) == [1, 2, 3, 4])
    #expect(try ids(["3", "1", "", "1", "2"], columns: "time=time") == [2, 3, 4, 5, 1])
    #expect(try ids(["3", "2", "2", "1"], columns: "time=time") == [4, 3, 2, 1])
    #expect(try ids(["02/01/25", "01/02/25", "03/01/25"], timeFormat: "%d/%m/%y") == [1, 3, 2])
    let error = #expect(throws: FlowFileError.self) { try ids(["02/01/2025"], columns: "time=time") }
    #expect(error?.reason.hasSuffix("--time-format %d/%m/%Y or --time-format %m/%d/%Y") == true)
  }

  @Test(
    arguments: [
      ("quantity=size", nil, "lacks a column that --columns names"), ("cost=size2", nil, "unknown name 'cost'"),
      ("only=AAA", nil, "no row has the instrument"), (nil, "ms", "no column has times"), (nil, "%Q", "must be"),
    ] as [(String?, String?, String)])
  func anOptionThatDoesNotFitIsRefused(columns: String?, timeFormat: String?, words: String) {
    let error = #expect(throws: FlowFileError.self) {
      let reading = try FileReading(columns: columns, timeFormat: timeFormat)
      return try FlowFile.read(Array("op,id,side,price,qty,size2\nL,1,B,5,1,\n".utf8), reading: reading)
    }
    #expect(error?.reason.contains(words) == true, "\(error as Any)")
  }

  @Test func quotesAreBlamedOnlyInAHeader() {
    #expect(failure("17 created {\"price\": \"1\", \"size\": \"2\"}\n")?.problem == .noHeader)
    #expect(failure("\"op,id,side,price,qty\nL,1,B,1,1\n")?.problem == .openQuote)
  }
}
