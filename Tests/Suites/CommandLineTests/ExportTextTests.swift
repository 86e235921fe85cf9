import Formats
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Exporting

/// The fast paths that write, divide and compare exported rows give the same text as the plain ones.
@Suite(.takesTurns) struct ExportTextTests {
  private func row(_ layout: RowWriter.Layout, _ put: (inout RowWriter) -> Void) -> String {
    var writer = RowWriter(layout, columns: ["a"])
    put(&writer)
    writer.endRow()
    return writer.takeText()
  }

  @Test func everyCharacterGetsItsEscape() {
    for code in UInt8.min...UInt8.max {
      let letter = String(Character(Unicode.Scalar(code)))
      for text in [letter, letter + "a", "a" + letter, ""] {
        let (csv, json) = (row(.csv) { $0.put(text: text) }, row(.jsonLines) { $0.put(text: text) })
        #expect(csv == "\(text.csvField)\n")
        #expect(json == "{\"a\":\(JSON(string: text).text.printable)}\n")
      }
    }
  }

  @Test func valuesReadAsTheirDescriptions() {
    let id = Dot(origin: OriginIndex(UInt32.max), sequence: UInt64.max)
    let rows = [row(.jsonLines) { $0.put(id: id) }, row(.jsonLines) { $0.put(number: UInt64.max) }]
    #expect(rows == ["{\"a\":\"\(id)\"}\n", "{\"a\":\(UInt64.max)}\n"])
    var writer = RowWriter(.csv, columns: [])
    for milliseconds in [0, 7, 1_700_000_000_040, 1_700_000_000_999, 1_700_000_001_305] as [UInt64] {
      let time = writer.time(milliseconds: milliseconds)
      #expect(time == UTCTime(milliseconds: milliseconds).description)
    }
    for type in OrderType.allCases { #expect(type.exportedName == String(describing: type)) }
    for status in OrderStatus.allCases { #expect(status.exportedName == String(describing: status)) }
  }

  @Test func onlyWholeLinesWithoutControlsAreLines() {
    for text in ["", "\n", "a\né\n"] { #expect(RowWriter.isLines(text)) }
    for text in ["a", "a\nb", "a\u{1b}\n", "\ta\n"] { #expect(!RowWriter.isLines(text)) }
    for before in 0..<40 {
      let (start, end) = (
        String(repeating: "é", count: before / 2) + (before % 2 == 0 ? "" : "a"), "a long enough line\n"
      )
      #expect(RowWriter.isLines(start + "\n" + end) && !RowWriter.isLines(start + "\u{1f}" + end), "\(before)")
    }
  }

  @Test func piecesEndWithALine() throws {
    var pieces: [String] = []
    try ExportText.forEachPiece(of: "a\nbb\nc\ndddd\ne\nffffff\ng\n", bytesMax: 5) {
      pieces.append(String(decoding: $0, as: UTF8.self))
    }
    #expect(pieces == ["a\nbb\n", "c\n", "dddd\n", "e\n", "ffffff\ng\n"])
  }

  /// Returns the next row of each page after the skip. The left page follows row 10.
  private func afterSkip(_ one: String, _ other: String, after number: UInt64 = 10) -> [String] {
    var (left, right) = (ExportLines(one, after: 10), ExportLines(other, after: number))
    left.skipRows(sharedWith: &right)
    let rows: [(number: UInt64, line: String)?] = [left.next(), right.next()]
    return rows.map { row in row.map { "\($0.number) \($0.line)" } ?? "end" }
  }

  @Test func onlyIdenticalRowsAreSkipped() {
    #expect(afterSkip("a\nb\n", "a\nb\n") == ["end", "end"])
    #expect(afterSkip("a\nb\nc\n", "a\nx\nc\n") == ["12 b", "12 x"])
    #expect(afterSkip("a\nb\n", "a\nbb\n") == ["12 b", "12 bb"])
    #expect(afterSkip("a\nbb\n", "a\nb\n") == ["12 bb", "12 b"])
    #expect(afterSkip("a\nb\n", "a\n") == ["12 b", "end"])
    #expect(afterSkip("", "a\n") == ["end", "11 a"])
    #expect(afterSkip("a\n", "a\n", after: 11) == ["11 a", "12 a"])
  }
}
