/// Incrementally converts the bytes of a market recording to CSV in UTF-8. In a JSON array of arrays, each inner array
/// becomes one line.
struct RecordingText {
  private static let lineFeed = UInt8(ascii: "\n")

  private let order: FlowText.ByteOrder?
  private let isJSON: Bool
  /// Open brackets, and rows that have ended.
  private var json = (depth: 0, rows: 0)

  /// - Parameter start: the file's first bytes.
  /// - Throws: for a file that is no text.
  init(_ start: [UInt8]) throws(FlowFileError) {
    if start.starts(with: "ARROW1".utf8) || start.starts(with: "FEA1".utf8) {
      let advice = "convert it with `freqtrade convert-data --format-from feather --format-to json`"
      throw FlowFileError(line: 1, column: nil, .foreign("in the Feather format; " + advice))
    }
    order = FlowText.byteOrder(start)
    // Blanks and byte order marks may come first.
    isJSON = start.first { $0 > UInt8(ascii: " ") && $0 < 0x80 } == UInt8(ascii: "[")
    if !isJSON { _ = try FlowText.utf8(Array(start.prefix(64))) }
  }

  /// - Precondition: only the last piece has an odd length.
  mutating func convert(_ bytes: [UInt8], isLast: Bool) throws(FlowFileError) -> [UInt8] {
    let text = order.map { FlowText.utf8(bytes, from: $0) } ?? bytes
    guard isJSON else { return text }
    var lines: [UInt8] = []
    lines.reserveCapacity(text.count)
    // A space may be part of a time.
    for byte in text where byte > UInt8(ascii: " ") || byte == UInt8(ascii: " ") && json.depth == 2 {
      switch (json.depth, byte) {
      case (0...1, UInt8(ascii: "[")): json.depth += 1
      case (1, UInt8(ascii: "]")): json.depth = 0
      case (1, UInt8(ascii: ",")), (0, 0x80...): break
      case (2, UInt8(ascii: "]")):
        json = (1, json.rows + 1)
        lines.append(Self.lineFeed)
      case (2, _) where byte != UInt8(ascii: "["): lines.append(byte)
      default: throw error("JSON must be an array of rows such as [time, open, high, low, close, volume]")
      }
    }
    guard !isLast || json.depth == 0 else { throw error("the JSON ends before its last ']'; is the file cut off?") }
    return lines
  }

  private func error(_ reason: String) -> FlowFileError {
    FlowFileError(line: json.rows + 1, column: nil, .other(reason))
  }
}
