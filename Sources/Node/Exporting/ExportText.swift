/// Prepares the text of an export's pages for output.
package enum ExportText {
  /// Repeats each account in lines of JSON as a string. The command does this, so nodes of all versions give the same.
  package static func addingAccountText(to lines: String) -> String {
    // Strings escape their quotes, so only a key can end with a bare quote and a colon. No account ends a row.
    let (comma, colon, ending) = (UInt8(ascii: ","), UInt8(ascii: ":"), Array(#"account""#.utf8)[...])
    var text: [UInt8] = []
    for part in Array(lines.utf8).split(separator: comma, omittingEmptySubsequences: false) {
      text += part
      text.append(comma)
      guard let end = part.firstIndex(of: colon), part[..<end].suffix(ending.count) == ending else { continue }
      let key = String(decoding: part[..<(end - 1)], as: UTF8.self)
      let value = String(decoding: part[(end + 1)...], as: UTF8.self)
      if value != "null" { text += #"\#(key)_text":"\#(value)","#.utf8 }
    }
    return String(decoding: text.dropLast(), as: UTF8.self)
  }

  /// Divides a text into pieces of whole lines. A line longer than `bytesMax` makes one piece with all that follows.
  package static func forEachPiece(of text: String, bytesMax: Int, _ body: ([UInt8]) throws -> Void) throws {
    var text = text
    try text.withUTF8 { (bytes: UnsafeBufferPointer<UInt8>) throws -> Void in
      var start = 0
      while start < bytes.count {
        let newline = bytes[start..<min(start + bytesMax, bytes.count)].lastIndex(of: UInt8(ascii: "\n"))
        let end = (newline ?? bytes.count - 1) + 1
        try body(Array(UnsafeBufferPointer(rebasing: bytes[start..<end])))
        start = end
      }
    }
  }
}
