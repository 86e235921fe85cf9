extension String {
  /// The text as one field of a CSV file (RFC 4180) that a spreadsheet does not run.
  ///
  /// Text that begins like a formula gets an apostrophe in front. Negative numbers stay numbers.
  package var csvField: String {
    var text = printable
    let isNumber = text.utf8.first == UInt8(ascii: "-") && text.utf8.dropFirst().allSatisfy("0123456789.".utf8.contains)
    if !isNumber, text.utf8.first(where: { $0 != UInt8(ascii: " ") }).map("=+-@".utf8.contains) == true {
      text = "'" + text
    }
    guard text.utf8.contains(where: ",\"".utf8.contains) else { return text }
    let quote = UInt8(ascii: "\"")
    return "\"" + String(decoding: text.utf8.flatMap { $0 == quote ? [$0, $0] : [$0] }, as: UTF8.self) + "\""
  }
}
