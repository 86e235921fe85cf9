import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Flow

private let header =
  "op,id,side,price,qty,account,expire,asset,amount,to_account,status,base,quote,maker_fee,taker_fee,min_notional\n"
private let definition = "T,,,0.01,0.001,,,,,,,BTC,USD,0.001,0.002,5\n"
private let sample =
  header + definition + """
    D,d1,,,,7,,USD,1000.000000000000000001,,,,,,,
    W,2,,,,7,,USD,0.5,,,,,,,
    Y,p-1,,,,7,,USD,3,8,,,,,,
    U,,,,,,,,,,cancel_only,,,0,,7.5
    K,,,,,7,0,,,,,,,,,
    Q,3,S,,,7,,,12.5,,,,,,,
    L,4,B,100.25,0.500,7,,,,,,,,,,

    """

@Suite("Flow file: rows about money", .takesTurns)
struct LedgerRowTests {
  private let usd = Asset("USD")!
  private let account = AccountID(7)

  @Test func rowsBecomeCommands() throws {
    let content = try read(sample)
    let funding = try Funding(
      base: Asset("BTC")!, quote: usd, makerFee: FeeRate(decimal: "0.001"), takerFee: FeeRate(decimal: "0.002"),
      minNotional: Amount(decimal: "5"))
    #expect(content.units.funding == funding && content.notes.isEmpty)
    let dot = Dot(origin: OriginIndex(0), sequence: 1)
    let commands = content.operations.map {
      $0.command(instrument: dot, account: AccountID(1), targetStamp: .zero, clientTimeMilliseconds: 1)
    }
    func transfer(_ kind: Transfer.Kind, _ amount: String, _ id: String) throws -> EngineCommand {
      .transfer(Transfer(kind, try Amount(decimal: amount), usd, account: account, id: TransferID(id)!))
    }
    let minimum = try Amount(decimal: "7.5")
    let expected: [EngineCommand] = try [
      transfer(.deposit, "1000.000000000000000001", "d1"), transfer(.withdrawal, "0.5", "2"),
      transfer(.payment(to: AccountID(8)), "3", "p-1"),
      .change(InstrumentChange(instrument: dot, status: .cancelOnly, makerFee: .zero, minNotional: minimum)),
      .cancelAfter(CancelAfter(account: account, milliseconds: 0)),
    ]
    #expect(Array(commands.prefix(5)) == expected)
    guard case .order(let order) = commands[5] else { throw FlowFileError(line: 8, column: nil, .empty) }
    #expect(order.quoteValue == 1_250_000 && order.type == .market && order.side == .sell && order.quantityLots == 0)
  }

  @Test func aRowTurnsOnExactFees() throws {
    let start = "op,id,side,price,qty,fee_rounding\nU,,,,,"
    let written = String(decoding: FlowFile.write(try read(start + "exact\n").operations), as: UTF8.self)
    #expect(written.contains(",min_notional,fee_rounding\n") && written.hasSuffix(",exact\n"))
    #expect(throws: FlowFileError.self) { try read(start + "up\n") }
  }

  @Test func aFileIsWrittenAsItWasRead() throws {
    let content = try read(sample)
    #expect(String(decoding: FlowFile.write(content.operations, units: content.units), as: UTF8.self) == sample)
  }

  @Test(arguments: ["007", "7", "7.0", "1e3", "-1", "18446744073709551615", "123456789012345678901234567890"])
  func aTransferKeepsItsIDByteForByte(id: String) throws {
    let content = try read(header + "D,\(id),,,,7,,USD,1,,,,,,,\n")
    #expect(content.operations.map(\.transfer?.id) == [TransferID(id)])
  }

  @Test func aSpreadsheetsSpellingMeansTheSame() throws {
    let plain = try read("op,id,side,price,qty,account,asset,amount\nD,1000,,,,7,USD,1234.5\n")
    let saved = try read("Op;ID;Side;Price;Qty;Account;Asset;Amount\nd; 1000 ;;NA;;7,0; usd ;1.234,50\n")
    #expect(plain.operations == saved.operations)
  }

  @Test(
    arguments: [
      ("D,d1,,,,7,,USD,-1,,,,,,,", "amount", "above 0"), ("D,d1,,,,7,,USD,0,,,,,,,", "amount", "above 0"),
      ("D,d1,,,,7,,USD,100000000000000000001,,,,,,,", "amount", "up to 10^20"),
      ("D,d1,,,,7,,USD,0.0000000000000000001,,,,,,,", "amount", "not a multiple"),
      ("D,d1,,,,7,,USD,1.23457e+06,,,,,,,", "amount", "rounded"), ("D,d1,,,5,7,,USD,,,,,,,,", "amount", "is empty"),
      ("D,d1,,,,,,USD,1,,,,,,,", "account", "is empty"), ("D,,,,,7,,USD,1,,,,,,,", "id", "is empty"),
      ("D,d1,,,,7,,$,1,,,,,,,", "asset", "such as USD"), ("D,d1,,,,7,,USD,1,8,,,,,,", "to_account", "means nothing"),
      ("D,1.2E+11,,,,7,,USD,1,,,,,,,", "id", "letters, digits"),
      ("D,d1,,,,7,,USD,1", "to_account", "ends before"), ("Y,p,,,,7,,USD,1,7,,,,,,", "to_account", "that pays"),
      ("U,,,,,,,,,,,,,,,", "status", "is empty"), ("U,,,,,,,,,,halted,,,,,", "status", "cancel_only"),
      ("U,,,,,,,,,,,,,1.5,,", "maker_fee", "from 0 to 1"), ("K,,,,,7,,,,,,,,,,", "expire", "is empty"),
      ("K,,,,,7,86400001,,,,,,,,,", "expire", "86400000"), ("Q,1,B,,,7,,,0.000001,,,,,,,", "amount", "out of range"),
      ("M,1,B,,1,7,,,100,,,,,,,", "amount", "means nothing"),
    ])
  func badRowsAreRefusedByLineAndColumn(row: String, column: String, words: String) {
    let error = #expect(throws: FlowFileError.self) { try read(header + definition + row + "\n") }
    #expect(error?.line == 3 && error?.column == column && error?.reason.contains(words) == true, "\(error as Any)")
  }

  @Test(
    arguments: [
      ("T,,,0.01,,,,,,,,BTC,USD,,,", "a tick and a lot"), ("T,,,1,1,,,,,,,BTC,,,,", "'quote'"),
      ("T,,,1,1,,,,,,,BTC,btc,,,", "base asset"), ("T,,,0.0000000001,0.000000001,,,,,,,BTC,USD,,,", "18 decimals"),
      ("Q,1,B,,,7,,,100,,,,,,,", "tick and lot"),
    ])
  func moneyNeedsAWholeDefinition(row: String, words: String) {
    let error = #expect(throws: FlowFileError.self) { try read(header + row + "\n") }
    #expect(error?.line == 2 && error?.reason.contains(words) == true, "\(error as Any)")
  }

  @Test func anAssetThatTheInstrumentLacksIsNamed() throws {
    let content = try read(header + definition + "D,d1,,,,7,,USD.,1,,,,,,,\n")
    #expect(content.notes == ["line 3 moves 'USD.', which is neither BTC nor USD"])
  }

  @Test func anExportOfOrdersKeepsItsOwnAmountAndStatus() throws {
    let content = try read("op,id,side,price,qty,amount,status,amount\nL,1,B,5,2,10,FILLED,x\n")
    #expect(content.operations == [FlowOperation(.limit, id: 1, priceTicks: 5, quantityLots: 2, line: 2)])
    #expect(content.notes == ["op L ignores amount, status; first in line 2"])
  }
}
