/// Reads a file of candles or trades incrementally, because the file may be larger than memory.
package struct RecordingReader {
  static let lineBytesMax = 1 << 20
  /// Pieces are collected up to this size, so that the first one holds the header and enough rows to check it.
  static let pieceBytesMin = 1 << 16
  package static let prices = "a price from 0.00000001 to 10 billion"
  static let priceMax: UInt128 = 1_000_000_000_000_000_000

  /// After `finish`: what was assumed, changed or left out. The recording's `grid` adds the rows with odd times.
  package private(set) var warnings: [String] = []
  private let pair: RecordedPair
  private var unconverted: [UInt8] = []
  /// The text from the first row that is not complete yet, and the number of its first line.
  private var unread: (text: [UInt8], line: Int) = ([], 1)
  private var text: RecordingText?
  private var rows: RecordingRows?

  /// - Parameter pair: such as `BTC-USDT`. It selects the rows of a file that has several symbols.
  package init(pair: String = "") { self.pair = RecordedPair(pair) }

  /// Rows with prices so far.
  package var rowCount: Int { rows?.count ?? 0 }
  package var pointCount: Int { rows?.points.count ?? 0 }
  /// Names the column taken for each role.
  package var columnSummary: String { rows?.columns.summary ?? "" }

  /// A price in the units of a recording; nil unless it is one of `prices`, without thousands separators.
  package static func price(_ text: String) -> Int64? {
    var text = text
    guard !text.contains(","), let number = text.withUTF8({ try? FlowNumber($0, habit: .point) }), !number.isNegative,
      let units = number.rounded(decimals: Recording.decimals), (1...priceMax).contains(units)
    else { return nil }
    return Int64(units)
  }

  package mutating func append(_ bytes: ArraySlice<UInt8>) throws(FlowFileError) {
    unconverted += bytes
    if unconverted.count >= Self.pieceBytesMin { try readPiece(isLast: false) }
  }

  /// After the last piece.
  package mutating func finish() throws(FlowFileError) -> Recording {
    try readPiece(isLast: true)
    guard let result = try rows?.finish() else { preconditionFailure("the last piece finds the columns, or throws") }
    warnings = result.warnings
    return result.recording
  }

  private mutating func readPiece(isLast: Bool) throws(FlowFileError) {
    var piece = exchange(&unconverted, with: [])
    if !isLast, piece.count % 2 == 1 { unconverted = [piece.removeLast()] }
    if text == nil { text = try RecordingText(piece) }
    var all = exchange(&unread.text, with: [])
    all += try text?.convert(piece, isLast: isLast) ?? []
    // A carriage return at the very end may be followed by a line feed.
    let end =
      isLast ? all.count : all.dropLast(all.last == 13 ? 1 : 0).lastIndex { $0 == 10 || $0 == 13 }.map { $0 + 1 }
    // JSON may shrink to a few rows, which are too few to check the columns against.
    if let end, isLast || rows != nil || all.count >= Self.pieceBytesMin / 4 {
      let position = try all.withUnsafeBufferPointer { buffer in
        Result { () throws(FlowFileError) in try readRows(UnsafeBufferPointer(rebasing: buffer[..<end]), isLast) }
      }.get()
      all.removeFirst(position)
    }
    guard all.count <= Self.lineBytesMax else {
      let reason = "the row has more than \(Self.lineBytesMax >> 20) MiB; is a quote not closed?"
      throw FlowFileError(line: unread.line, column: nil, .other(reason))
    }
    unread.text = all
  }

  /// - Returns: how many bytes belong to complete rows.
  private mutating func readRows(_ bytes: UnsafeBufferPointer<UInt8>, _ isLast: Bool) throws(FlowFileError) -> Int {
    var lines = FlowRows(bytes, firstLine: rows == nil ? text?.firstLine ?? 1 : unread.line)
    do throws(FlowFileError) {
      if rows == nil { rows = try RecordingRows(reading: &lines, pair: pair) }
      try rows?.read(&lines, isLast: isLast)
    } catch var error {
      // The header of JSON is part of its first row.
      error.line = max(error.line, 1)
      throw error
    }
    unread.line = lines.nextLine
    return lines.position
  }
}
