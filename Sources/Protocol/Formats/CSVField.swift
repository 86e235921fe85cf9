extension String {
  /// The text as one field of a CSV file (RFC 4180) that a spreadsheet does not run.
  ///
  /// Text that begins like a formula gets an apostrophe in front. Negative numbers stay numbers. Many spreadsheets
  /// split rows at semicolons, and then ignore the field's quotes, so a formula after a semicolon also gets an
  /// apostrophe. Tabs and line ends become escapes.
  package var csvField: String {
    let (space, quote, semicolon) = (UInt8(ascii: " "), UInt8(ascii: "\""), UInt8(ascii: ";"))
    func beginsFormula(_ byte: UInt8?) -> Bool { byte.map("=+-@".utf8.contains) == true }
    var text = printable
    let isNumber = text.utf8.first == UInt8(ascii: "-") && text.utf8.dropFirst().allSatisfy("0123456789.".utf8.contains)
    if !isNumber, beginsFormula(text.utf8.first { $0 != space }) { text = "'" + text }
    if text.utf8.contains(semicolon) {
      let cells = Array(text.utf8).split(separator: semicolon, omittingEmptySubsequences: false)
      var bytes = Array(cells[0])
      for cell in cells.dropFirst() {
        bytes.append(semicolon)
        // A spreadsheet drops the quotes at the start of a cell.
        if beginsFormula(cell.first { $0 != space && $0 != quote }) { bytes.append(UInt8(ascii: "'")) }
        bytes += cell
      }
      text = String(decoding: bytes, as: UTF8.self)
    }
    guard text.utf8.contains(where: ",\"".utf8.contains) else { return text }
    return "\"" + String(decoding: text.utf8.flatMap { $0 == quote ? [$0, $0] : [$0] }, as: UTF8.self) + "\""
  }
}
