import Formats
import TestSupport
import Testing

/// A customer's text in a CSV file, which a spreadsheet may split at commas, semicolons or tabs.
@Suite(.takesTurns) struct CSVFieldTests {
  @Test(arguments: [
    ("a;=1+1;", "a;'=1+1;"), ("=a;+b;-1;@c", "'=a;'+b;'-1;'@c"), ("a; =1", "a;' =1"), (";;=1", ";;'=1"),
    ("a,b;=1", "\"a,b;'=1\""), ("a;\"=1\"", "\"a;'\"\"=1\"\"\""), ("a\t=1", "a\\t=1"), ("a;\r=1", "a;\\r=1"),
  ])
  func noCellBeginsLikeAFormula(text: String, field: String) {
    #expect(text.csvField == field)
  }

  @Test(arguments: ["", ";", "a;b", "a; b-c", "a=b", "é;🦊", "-1.5"])
  func otherTextKeepsItsBytes(text: String) {
    #expect(text.csvField == text)
  }

  @Test func onlyCSVChangesTheText() {
    func row(_ layout: RowWriter.Layout) -> String {
      var writer = RowWriter(layout, columns: ["id"])
      writer.put(text: "a;=1")
      writer.endRow()
      return writer.takeText()
    }
    #expect(row(.csv) == "a;'=1\n")
    #expect(row(.jsonLines) == "{\"id\":\"a;=1\"}\n")
  }
}
