import OrderBook
import TestSupport
import Testing

@testable import Flow

/// When a file is ambiguous, the reader either refuses it or reports its guess.
@Suite(.takesTurns) struct FlowGuessTests {
  /// Fields are separated by `|` here, and rows are filled up with empty ones.
  private func read(_ rows: String..., units: FlowUnits? = nil) throws(FlowFileError) -> FlowContent {
    let lines = (["op|id|side|price|qty|account|stop|display|asset|amount|min_notional"] + rows).map { row in
      row.replacing("|", with: "\t") + String(repeating: "\t", count: 10 - row.count { $0 == "|" }) + "\n"
    }
    return try FlowFile.read(Array((lines.joined() + "D\tz\t\t\t\t7\t\t\tUSD\t1\t\n").utf8), units: units)
  }

  @Test(arguments: ["L|1|B|#|1", "L|1|B|1|#", "L|1|B|1|1||#", "L|1|B|1|9|||#", "D|a||||7|||USD|#", "U||||||||||#"])
  func thousandsAreNotReadAsDecimals(row: String) throws {
    for (tick, number) in [("0,01", "1.500"), ("0.01", "1,500")] {
      let error = #expect(throws: FlowFileError.self) {
        try read("T|||\(tick)|\(tick)", row.replacing("#", with: number))
      }
      #expect(error?.line == 3 && error?.value == number)
    }
    #expect(try read("T|||0.01|0.01", row.replacing("#", with: "1.500")).notes == [])
  }

  @Test(arguments: [",", "\t"]) func aPlainDecimalShowsThatACommaSeparatesThousands(separator: String) throws {
    let text = "op|id|side|price|qty\nL|1|S|72.50|40\nL|2|S|72.75|\"2,500\"\n".replacing("|", with: separator)
    let content = try FlowFile.read(
      Array(text.utf8), units: FlowUnits(tick: Increment(mantissa: 1, scale: 2), lot: .one))
    #expect(content.operations.map(\.quantityLots) == [40, 2_500] && content.notes.isEmpty)
  }

  @Test func aGuessIsNamedIfTheFileShowsNoMarkOrBoth() throws {
    let deposit = "D|a||||7|||USD|1.500"
    #expect(try read(deposit).notes.first?.hasPrefix("line 2: '1.500' may have") == true)
    #expect(try read("T|||0,01|1", "L|1|B|2.25|1", deposit).notes.first?.hasPrefix("line 4: '1.500' may have") == true)
    #expect(try read("T|||1|1,000").notes.first?.hasPrefix("line 2: '1,000' may have") == true)
  }

  @Test(arguments: ["T,,,1,1", "L,1,B,5,1", "M,1,S,,1", "I,1,B,5,1", "C,1,,,", "A,1,,5,", "P,1,,,1", "X,,,,"])
  func aRowNamesEveryColumnOfOtherRows(row: String) throws {
    for column in LedgerColumn.allCases where !row.hasPrefix("T") || !LedgerColumn.ofDefinition.contains(column) {
      // An order with a distance is refused.
      if column == .trail, "LMI".contains(row.prefix(1)) { continue }
      let notes = try FlowFile.read(Array("op,id,side,price,qty,\(column.rawValue)\n\(row),7\n".utf8)).notes
      #expect(notes.first?.hasPrefix("op \(row.prefix(1)) ignores \(column.rawValue); first in line 2") == true)
    }
  }

  @Test func aDateInPlaceOfALifetimeIsNamed() throws {
    let text = "op,id,side,price,qty,tif,expire\nL,1,B,5,1,GTD,60000\nL,2,B,5,1,GTD,1795287243000\n"
    #expect(try FlowFile.read(Array(text.utf8)).notes.first?.hasPrefix("line 3: expire") == true)
  }

  @Test(arguments: [
    ("stop", "A,1,,5,,,4,,"), ("stop", "R,1,B,5,1,,4,,"), ("account", "U,,,,,8,,0.001,"),
    ("trail_bps", "M,1,S,,5,,,,150"),
  ])
  func aValueThatWouldChangeTheResultIsRefused(column: String, row: String) {
    let text = "op,id,side,price,qty,account,stop,maker_fee,trail_bps\n\(row)\n"
    let error = #expect(throws: FlowFileError.self) { try FlowFile.read(Array(text.utf8)) }
    #expect(error?.line == 2 && error?.column == column)
  }

  @Test func ignoredValuesAreNamed() throws {
    #expect(
      try read("L|1|B|5|3|||2", "M|2|B|5|1", "A|1|B|5|3|||2", "C|1|||3").notes == [
        "op A ignores side, display; first in line 4", "op C ignores qty; first in line 5",
        "op M ignores price; first in line 3",
      ])
    #expect(try read("T|||1|0.01", units: FlowUnits(tick: .one, lot: nil)).notes.count == 1)
    #expect(try read("U|||||8|||||5").notes.contains("op U ignores account; first in line 2"))
  }
}
