import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Flow

private func parse(_ text: String) throws(FlowFileError) -> [FlowOperation] {
  withoutLines(try FlowFile.parse(Array(text.utf8)))
}

private func failure(_ bytes: [UInt8], units: FlowUnits? = nil) -> FlowFileError? {
  do throws(FlowFileError) {
    _ = try FlowFile.read(bytes, units: units)
    return nil
  } catch {
    return error
  }
}

private let header = "op,id,side,price,qty\n"
private let order = [FlowOperation(.limit, id: 1, priceTicks: 23_647, quantityLots: 200_000_000)]

@Suite("Flow file: as people and tools write it", .takesTurns)
struct FlowSpellingTests {
  @Test("any spelling of a file gives the same operations", arguments: (1...100).inDebugOnly(20))
  func spellings(seed: UInt64) throws {
    var generator = SeededGenerator(seed: seed)
    let operations = (0..<60).map { FlowColumnTests.arbitrary(&generator, line: $0 + 2) }
    var speller = Speller(seed: seed)
    let bytes = speller.file(operations)
    #expect(withoutLines(try FlowFile.parse(bytes)) == withoutLines(operations), "seed \(seed)")
  }

  @Test(
    "one order",
    arguments: [
      "op,id,side,price,qty\nL,1,B,23647.0,2e+08\n", "op, id, side, price, qty\nL, 1, B, 23647, 200000000\n",
      "\"op\",\"id\",\"side\",\"price\",\"qty\"\n\"L\",1,\"B\",23647,2e+08\n",
      "op;id;side;price;qty\r\nL;1;B;23647;200000000\r\n", "op;id;side;price;qty\nL;1;B;23647,0;200.000.000\n",
      "OP\tID\tSide\tPrice\tQty\nl\t1\tbuy\t23647\t2.0E8\n", "sep=;\nop;id;side;price;qty\nL;1;bid;23647;200000000\n",
      ",op,id,side,price,quantity,\n0,L,1,b,23647,\"200,000,000\",\n",
      "op,id,side,price,qty\n,,,,\n\n   \n# L,2,B,1,1\nL,1,B,23647,200000000\n,,,,\n",
      "\"op\" \"id\" \"side\" \"price\" \"qty\"\n\"1\" \"L\" 1 \"B\" 23647 2e+08\n",
      "\"op\",\"Order ID\",\"side\",\"price\",\"qty\"\n\"1\",\"L\",1,\"B\",23647,2e+08\n",
      "Orders of May\n\nid,op,price,qty,side\n1,L,23647,200000000,B",
      "op,id,side,price,qty,note\nL,1,B,23647,200000000,\"first\nof \"\"two\"\"\"\n",
      "op,id,side,price,qty\nL,1,B,23647,200 000 000\n", "op,id,side,price,qty\nL,1,B,+23647,200'000'000\n",
    ])
  func oneOrder(text: String) throws {
    #expect(try parse(text) == order)
  }

  @Test("lines are counted as an editor shows them")
  func lines() throws {
    let text = "\u{feff}title\r\rop,id,side,price,qty,note\r\nL,1,B,1,1,\"a\nb\"\n\nL,2,B,1,1,\n"
    #expect(try FlowFile.parse(Array(text.utf8)).map(\.line) == [4, 7])
  }

  @Test("unknown columns are named once")
  func unknownColumns() throws {
    let content = try FlowFile.read(Array("op,id,colour,side,price,qty,,x\nC,1,red,,,,,\n".utf8))
    #expect(content.notes == ["skipped unknown columns: 'colour', column 7, which has no name, 'x'"])
    #expect(withoutLines(content.operations) == [FlowOperation(.cancel, id: 1)])
    #expect(try FlowFile.read(Array(header.utf8)).notes.isEmpty)
  }

  @Test("a row may end after what its operation needs, unless a field may be missing or the file be cut off")
  func shortRows() {
    #expect(throws: Never.self) { try parse(header + "C,1\nL,1,B,1,1\n") }
    #expect(failure(Array((header + "L,1,B,1,1\nC,1").utf8))?.problem == .missingField)
    #expect(failure(Array((header + "A,1,,10\n").utf8))?.column == "qty")
  }

  @Test(
    "what can be read in two ways is refused, with both",
    arguments: [
      "L,1,B,\"1,234\",1\n", "L,1,B,1.000,1\n", "L,1,B,1.234,1\n", "L,1,B,1.5.5,1\n", "L,1,B,\"12,34,567\",1\n",
      "L,1,B,\"1.000.000\",1\nL,2,B,1,\"1,000,000\"\n", "L,1.23457E+11,B,1,1\n", "\"L,1,B,1,1\n", "\"L\"x,1,B,1,1\n",
    ])
  func ambiguous(rows: String) {
    #expect(failure(Array((header + rows).utf8)) != nil)
  }

  @Test(
    "a number that a program may have rounded is refused",
    arguments: [
      // C, twice; R; MATLAB; %e; a float; PHP; doubles.
      "5.99906e+06", "1.23457e+11", "1.234568e+12", "5.9991e+06", "2.000000e+08", "1.2345679E9", "1.8854651151673E+18",
      "1.8854651151672937e+18", "1.8854651151672937E18", "1.885465115167294e+18",
      // Cells of a spreadsheet.
      "1.23E+05", "2.00E+08", "1.23E+11", "1.23457E+11", "1.88504E+18", "1E+11", "1.7E+12", "1.23E+005",
    ])
  func rounded(number: String) throws {
    for (row, column) in [("L,\(number),B,1,1", "id"), ("L,1,B,\(number),1", "price"), ("L,1,B,1,\(number)", "qty")] {
      let error = try #require(failure(Array((header + "L,9,B,1,1\n" + row + "\n").utf8)))
      #expect(
        error.description
          == "3: column '\(column)': '\(number)' may have been rounded by a program; save the column as whole numbers "
          + "with all digits, no exponents")
    }
    let german = "op;id;side;price;qty\nL;1;B;1;\(number.replacing(".", with: ","))\n"
    #expect(failure(Array(german.utf8))?.column == "qty")
  }

  @Test(
    "a number with an exponent is read if it has all its digits, or fewer than programs round to",
    arguments: [
      ("2e+08", 200_000_000), ("1e+16", 10_000_000_000_000_000), ("2E+08", 200_000_000), ("2.0E8", 200_000_000),
      ("1.5e+06", 1_500_000), ("1.5E+06", 1_500_000), ("2.5e3", 2_500), ("1.25e+08", 125_000_000),
      ("1.23E8", 123_000_000), ("1.23E+8", 123_000_000), ("1.234e+10", 12_340_000_000),
      // Nothing is left out.
      ("1.25e+02", 125), ("1.23E+02", 123), ("5.999055e+06", 5_999_055), ("5.9990551E7", 59_990_551),
      ("1.000000e+06", 1_000_000), ("2.000000000000000000e+08", 200_000_000), ("0.00E+00", 0),
    ])
  func exponents(number: String, value: Int64) throws {
    #expect(try parse(header + "L,1,B,1,\(number)\n").map(\.quantityLots) == [value])
    #expect(try parse(header + "C,\(number),,,\n").map(\.id) == [UInt64(value)])
  }

  @Test("another number of the file tells what a mark means")
  func oneHabit() throws {
    #expect(try parse(header + "L,1,B,1.000,1\nL,2,B,5.0,1\n").map(\.priceTicks) == [1, 5])
    #expect(try parse(header + "L,1,B,\"1,000\",1\nL,2,B,5.0,1\n").map(\.priceTicks) == [1_000, 5])
    #expect(
      try parse("op;id;side;price;qty\nL;1;B;1.000;1\nL;2;B;5,0;1\n".replacing("1.000", with: "1.000.000"))
        .map(\.priceTicks) == [1_000_000, 5])
    #expect(failure(Array("op;id;side;price;qty\nL;1;B;1.000;1\nL;2;B;5,0;1\n".utf8))?.line == 2)
    #expect(
      try parse("op;id;side;price;qty\nL;1;B;23.360;1.008.604.452\n")
        == [FlowOperation(.limit, id: 1, priceTicks: 23_360, quantityLots: 1_008_604_452)])
    #expect(failure(Array("op;id;side;price;qty\nL;1;B;23.360;1\n".utf8))?.problem == .decimal)
    #expect(failure(Array("op;id;side;price;qty\nL;1;B;23.360;1\nL;1;B;23.36;1\n".utf8))?.problem == .decimal)
  }

  @Test("bytes of Windows-1252 may separate thousands, or stand in a column that is skipped")
  func windows1252() throws {
    func bytes(_ text: String) -> [UInt8] { text.unicodeScalars.map { UInt8($0.value) } }
    let file = bytes("op;id;side;price;qty;Händler\r\nL;1;B;23\u{a0}647;200000000;Zoë\r\n")
    #expect(withoutLines(try FlowFile.parse(file)) == order)
    #expect(failure(bytes(header + "L,1,B,23é647,1\n"))?.column == "price")
  }

  @Test("what is no text, and no flow, is refused")
  func foreignFiles() throws {
    #expect(failure(Array("PK\u{3}\u{4}".utf8))?.problem == .noHeader)
    #expect(failure([0x28, 0xb5, 0x2f, 0xfd, 0])?.problem == .noHeader)
    #expect(failure(Array("[{\"op\":\"L\"}]".utf8))?.problem == .noHeader)
    #expect(failure((header + "L,1,B,1,1\n").utf8.flatMap { [$0, 0] })?.problem == .noHeader)
    #expect(failure(Array("hello world\n".utf8))?.problem == .noHeader)
    #expect(failure(Array("\n \n".utf8))?.problem == .empty)
    #expect(failure([0xff, 0xfe])?.problem == .empty)
  }
}

@Suite("Flow file: decimals", .takesTurns)
struct FlowDecimalTests {
  private func units(_ tick: (UInt64, UInt8), _ lot: (UInt64, UInt8)) -> FlowUnits {
    FlowUnits(tick: Increment(mantissa: tick.0, scale: tick.1), lot: Increment(mantissa: lot.0, scale: lot.1))
  }

  private func read(_ rows: String, _ units: FlowUnits? = nil) throws(FlowFileError) -> [FlowOperation] {
    withoutLines(try FlowFile.read(Array((header + rows).utf8), units: units).operations)
  }

  @Test("prices and quantities are exact counts of ticks and lots")
  func exact() throws {
    let cents = units((1, 2), (1, 8))
    let expected = [FlowOperation(.limit, id: 1, priceTicks: 23_647, quantityLots: 20)]
    for row in [
      "L,1,B,236.47,0.0000002", "L,1,B,236.470,2e-07", "L,1,B,\"236.47\",2.00E-7", "L,1,B, 2.3647e2 ,.0000002",
    ] {
      #expect(try read(row + "\n", cents) == expected, "\(row)")
    }
    #expect(try read("L,1,B,46116860184273879.04,1\n", cents)[0].priceTicks == 1 << 62)
    let quarters = units((25, 2), (100, 0))
    #expect(try read("L,1,B,12.75,300\n", quarters) == [FlowOperation(.limit, id: 1, priceTicks: 51, quantityLots: 3)])
  }

  @Test("the first row may say what a tick and a lot are")
  func unitsRow() throws {
    let expected = [FlowOperation(.limit, id: 1, priceTicks: 23_647, quantityLots: 20)]
    #expect(try read("T,,,0.01,1E-08\nL,1,B,236.47,0.0000002\n") == expected)
    #expect(try read("T,,,0.01,\nL,1,B,236.47,20\n") == expected)
    // Who reads the file may count in smaller ticks.
    #expect(try read("T,,,0.01,1E-08\nL,1,B,236.47,0.0000002\n", units((1, 3), (1, 8)))[0].priceTicks == 236_470)
    #expect(failure(Array((header + "L,1,B,1,1\nT,,,0.01,1\n").utf8))?.line == 3)
    #expect(failure(Array((header + "T,,,0,1\n").utf8))?.column == "price")
  }

  @Test("nothing is rounded, and a decimal without a tick says what is missing")
  func refused() throws {
    let cents = units((1, 2), (1, 8))
    let off = try #require(failure(Array((header + "L,1,B,236.475,1\n").utf8), units: cents))
    #expect(off.description == "2: column 'price': '236.475' is not a multiple of 0.01")
    let decimal = try #require(failure(Array((header + "L,1,B,236.47,20\n").utf8)))
    #expect(
      decimal.description
        == "2: column 'price': '236.47' is not a whole number; prices are in ticks, quantities in lots")
    #expect(failure(Array((header + "L,1,B,46116860184273879.05,1\n").utf8), units: cents)?.column == "price")
    #expect(failure(Array((header + "L,1,B,1e9999,1\n").utf8), units: cents)?.column == "price")
  }

  @Test("a decimal with an exponent lacks digits if it has fewer than its tick or lot")
  func rounded() throws {
    let cents = units((1, 2), (1, 8))
    #expect(try read("L,1,B,2.3647E+02,1.234e-05\n", cents)[0].quantityLots == 1_234)
    #expect(try read("L,1,B,2.36e+02,1.23E-5\n", cents)[0].quantityLots == 1_230)
    #expect(try read("L,1,B,1,1.23E-06\n", cents)[0].quantityLots == 123)
    #expect(failure(Array((header + "L,1,B,2.36E+02,1\n").utf8), units: cents)?.column == "price")
    let lots = try #require(failure(Array((header + "L,1,B,1,1.23E-05\n").utf8), units: cents))
    #expect(lots.description.hasSuffix("save the column as decimals with all digits, no exponents"))
  }

  @Test("a quick look at a decimal gives what a thorough one gives", arguments: 1...20)
  func quickAndThorough(seed: UInt64) throws {
    var generator = SeededGenerator(seed: seed)
    for _ in 0..<500 {
      let scale = UInt8(generator.below(9))
      let increment = try #require(Increment(mantissa: [1, 5, 25, 125][generator.pick(0...3)], scale: scale))
      let text = increment.decimal(Int64(generator.below(1 << 40) >> generator.below(40)))
      let bytes = Array(text.utf8)
      let thorough = try bytes.withUnsafeBufferPointer { try FlowNumber($0, habit: .point).count(of: increment) }
      let quick = bytes.withUnsafeBufferPointer {
        var plain = FlowNumbers(separator: FlowRows.comma)
        return plain.decimal($0, bytes.indices, of: increment)
      }
      #expect(quick == nil || quick == thorough, "\(text) of \(increment)")
    }
  }
}
