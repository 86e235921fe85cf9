/// Incrementally converts the bytes of a market recording, which may be UTF-16 or JSON, to CSV in UTF-8.
struct RecordingText {
  private let order: FlowText.ByteOrder?
  private var json: RecordingJSON?

  /// - Parameter start: the file's first bytes.
  /// - Throws: for a file that is no text.
  init(_ start: [UInt8]) throws(FlowFileError) {
    if start.starts(with: "ARROW1".utf8) || start.starts(with: "FEA1".utf8) {
      let advice = "convert it with `freqtrade convert-data --format-from feather --format-to json`"
      throw FlowFileError(line: 1, column: nil, .foreign("in the Feather format; " + advice))
    }
    order = FlowText.byteOrder(start)
    // Blanks and byte order marks may come first.
    let first = start.first { $0 > UInt8(ascii: " ") && $0 < 0x80 }
    if first == UInt8(ascii: "[") || first == UInt8(ascii: "{") {
      json = RecordingJSON(start)
    } else {
      _ = try FlowText.utf8(Array(start.prefix(64)))
    }
  }

  /// The number of the first line of the CSV. Errors name the rows of JSON, so a header made from its keys is line 0.
  var firstLine: Int { json?.hasHeader == true ? 0 : 1 }

  /// - Precondition: only the last piece has an odd length.
  mutating func convert(_ bytes: [UInt8], isLast: Bool) throws(FlowFileError) -> [UInt8] {
    let text = order.map { FlowText.utf8(bytes, from: $0) } ?? bytes
    return try json?.convert(text, isLast: isLast) ?? text
  }
}
