import Primitives

/// Reads a file of candles or trades. CSV is read incrementally, because the file may be larger than memory.
package struct RecordingReader {
  static let lineBytesMax = 1 << 20
  /// Pieces are collected up to this size, so that the first one holds the header and enough rows to check it.
  static let pieceBytesMin = 1 << 16
  package static let prices = "a price from 0.00000001 to 10 billion"
  static let priceMax: UInt128 = 1_000_000_000_000_000_000

  /// After `finish`: what was assumed, changed or left out. The recording's `grid` adds the rows with odd times.
  package private(set) var warnings: [String] = []
  private let pair: RecordedPair
  private let reading: FileReading
  private var unconverted: [UInt8] = []
  /// The text from the first row that is not complete yet, and the number of its first line.
  private var unread: (text: [UInt8], line: Int) = ([], 1)
  private var text: SavedText?
  /// The text so far, if the file is JSON.
  private var json: [UInt8]?
  /// An estimate of the memory that `finish` will need to convert JSON.
  package private(set) var conversionBytes = 0
  private var rows: RecordingRows?

  /// - Parameter pair: such as `BTC-USDT`. It selects the rows of a file that has several symbols.
  package init(pair: String = "", reading: FileReading = FileReading()) {
    (self.pair, self.reading) = (RecordedPair(pair), reading)
  }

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
    let piece = exchange(&unconverted, with: [])
    var decoder = text ?? SavedText(start: piece)
    var converted = decoder.utf8(piece, isLast: isLast)
    let isFirst = exchange(&text, with: decoder) == nil
    if isFirst, let first = converted.first(where: { $0 > UInt8(ascii: " ") }), "[{".utf8.contains(first) { json = [] }
    if json != nil {
      try collectJSON(converted)
      guard isLast else { return }
      let table = try RecordingJSON(json.take() ?? [])
      // Errors name the rows of JSON, so a header made from its keys is line 0.
      (converted, unread.line) = (table.csv[...], table.hasHeader ? 0 : 1)
    }
    var all = exchange(&unread.text, with: [])
    all += converted
    // A carriage return at the very end may be followed by a line feed.
    let end =
      isLast ? all.count : all.dropLast(all.last == 13 ? 1 : 0).lastIndex { $0 == 10 || $0 == 13 }.map { $0 + 1 }
    if let end {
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

  private mutating func collectJSON(_ piece: ArraySlice<UInt8>) throws(FlowFileError) {
    guard (json?.count ?? 0) + piece.count <= RecordingJSON.bytesMax else {
      let reason = "a recording in JSON may have \(RecordingJSON.bytesMax >> 20) MiB; split it, or save it as CSV"
      throw FlowFileError(line: 1, column: nil, .other(reason))
    }
    json?.append(contentsOf: piece)
    conversionBytes += RecordingJSON.memoryBytes(for: piece)
  }

  /// - Returns: how many bytes belong to complete rows.
  private mutating func readRows(_ bytes: UnsafeBufferPointer<UInt8>, _ isLast: Bool) throws(FlowFileError) -> Int {
    var lines = FlowRows(bytes, firstLine: unread.line)
    do throws(FlowFileError) {
      if rows == nil { rows = try RecordingRows(reading: &lines, pair: pair, reading) }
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
