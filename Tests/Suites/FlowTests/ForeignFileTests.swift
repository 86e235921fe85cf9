import Flow
import TestSupport
import Testing

@Suite("Flow file: files of other tools", .takesTurns)
struct ForeignFileTests {
  private func failure(_ text: String) -> FlowFileError? {
    #expect(throws: FlowFileError.self) { try FlowFile.parse(Array(text.utf8)) }
  }

  @Test(arguments: ["symbol", "Ticker", "instrument id"])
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
    let error = failure("venue,time,side,price,amount\nx,1,ask,10,5\n")
    #expect(error?.reason.hasPrefix("the header lacks 'op', 'id', 'qty'") == true)
  }

  @Test func quotesAreBlamedOnlyInAHeader() {
    #expect(failure("17 created {\"price\": \"1\", \"size\": \"2\"}\n")?.problem == .noHeader)
    #expect(failure("\"op,id,side,price,qty\nL,1,B,1,1\n")?.problem == .openQuote)
  }
}
