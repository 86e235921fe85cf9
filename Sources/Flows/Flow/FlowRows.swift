/// Splits a CSV file into rows and fields. It follows RFC 4180, and also accepts the variations that spreadsheets and
/// people write.
///
/// A line ends with LF, CRLF or CR. A quoted field may contain separators, line ends and doubled quotes. Empty lines,
/// and lines that start with `#`, are skipped. A value of this type must not outlive its buffer.
struct FlowRows {
  /// The byte range of a field, without its enclosing quotes.
  typealias Field = Range<Int>

  struct Row {
    /// Fields that it has, of those that were asked for.
    var count: Int
    /// Whether the file ends with it, without a line end.
    var isLast: Bool
  }

  /// Where a row starts, or the empty lines above it.
  typealias Place = (position: Int, line: Int)

  static let comma = UInt8(ascii: ",")
  static let tab = UInt8(ascii: "\t")
  static let semicolon = UInt8(ascii: ";")
  private static let lineFeed = UInt8(ascii: "\n")
  private static let carriageReturn = UInt8(ascii: "\r")
  private static let quote = UInt8(ascii: "\"")
  private static let space = UInt8(ascii: " ")
  private static let hash = UInt8(ascii: "#")
  /// Limits on what is copied from a line of any length: fields of a header, and bytes of a word.
  private static let columnsMax = 16_384
  private static let wordBytesMax = 256
  /// Words that mean "no value", for tools that do not write empty fields.
  private static let missingWords: Set<String> = ["na", "n/a", "nan", "null", "none", "nil"]

  let bytes: UnsafeBufferPointer<UInt8>
  var separator = comma
  private(set) var position = 0
  /// Number of the line on which the row that was read last starts.
  private(set) var line = 1
  private(set) var nextLine: Int
  private var start = 0

  init(_ bytes: UnsafeBufferPointer<UInt8>, firstLine: Int = 1) {
    (self.bytes, nextLine) = (bytes, firstLine)
  }

  // MARK: Rows

  var place: Place {
    get { (position, nextLine) }
    set { (position, nextLine) = newValue }
  }

  /// Reads the next row that is not empty.
  /// - Parameters:
  ///   - slots: for each column, the place in `fields` that gets its field.
  ///   - fields: those of columns that the row lacks stay as they are.
  /// - Returns: nil at the end of the file.
  /// - Throws: for a row with more fields than columns, unless they are empty.
  mutating func next(
    _ slots: UnsafeBufferPointer<Int>, into fields: UnsafeMutableBufferPointer<Field>
  ) throws(FlowFileError) -> Row? {
    guard startRow() else { return nil }
    var count = 0
    var hasMore = true
    while hasMore && count < slots.count {
      fields[slots[count]] = try field()
      count += 1
      hasMore = takeSeparator()
    }
    while hasMore {
      let excess = try field()
      guard isBlank(excess) else {
        throw FlowFileError(
          line: line, column: "\(slots.count + 1)", value: text(excess), .excessField(columns: slots.count))
      }
      hasMore = takeSeparator()
    }
    let isLast = position == bytes.count
    endLine()
    return Row(count: count, isLast: isLast)
  }

  /// All fields of the next row that is not empty; nil at the end of the file.
  mutating func next() throws(FlowFileError) -> [Field]? {
    guard startRow() else { return nil }
    var fields: [Field] = []
    repeat {
      guard fields.count < Self.columnsMax else {
        throw FlowFileError(line: line, column: nil, .foreign("a table of more than \(Self.columnsMax) columns"))
      }
      fields.append(try field())
    } while takeSeparator()
    endLine()
    return fields
  }

  private mutating func startRow() -> Bool {
    while position < bytes.count {
      let first = bytes[position]
      let isComment = first == Self.hash && !startsWithCellError
      if isComment {
        while position < bytes.count, !isLineEnd(bytes[position]) { position += 1 }
      }
      if !isComment && !isLineEnd(first) {
        line = nextLine
        start = position
        return true
      }
      endLine()
    }
    line = nextLine
    return false
  }

  /// A row whose first cell has a spreadsheet's error is no comment.
  private var startsWithCellError: Bool {
    ["#N/A", "#VALUE!", "#REF!", "#DIV/0!", "#NAME?", "#NUM!"].contains { bytes[position...].starts(with: $0.utf8) }
  }

  /// Whether the row that was read last has nothing but blanks, separators and quotes.
  var isBlankRow: Bool {
    bytes[start..<position].allSatisfy { $0 == separator || $0 == Self.quote || $0 <= Self.space }
  }

  /// How many rows follow, at most.
  /// - Throws: `tooLarge` if that many rows of `bytesEach` exceed `memoryBytesMax`.
  func countRows(bytesEach: Int, memoryBytesMax: Int) throws(FlowFileError) -> Int {
    var count = 1
    for index in stride(from: position + 1, to: bytes.count, by: 1) {
      count &+= isLineEnd(bytes[index]) && !isLineEnd(bytes[index &- 1]) ? 1 : 0
    }
    guard count * bytesEach <= memoryBytesMax else {
      throw FlowFileError(line: line, column: nil, .tooLarge(bytes: count * bytesEach))
    }
    return count
  }

  // MARK: Fields

  @inline(__always) private func isLineEnd(_ byte: UInt8) -> Bool {
    byte == Self.lineFeed || byte == Self.carriageReturn
  }

  @inline(__always) private mutating func takeSeparator() -> Bool {
    guard position < bytes.count, bytes[position] == separator else { return false }
    position += 1
    return true
  }

  private mutating func endLine() {
    guard position < bytes.count else { return }
    let isReturn = bytes[position] == Self.carriageReturn
    position += 1
    if isReturn, position < bytes.count, bytes[position] == Self.lineFeed { position += 1 }
    nextLine += 1
  }

  /// The field that starts here; then `position` is at what ends it.
  @inline(__always) private mutating func field() throws(FlowFileError) -> Field {
    let start = position
    if start < bytes.count, bytes[start] == Self.quote || bytes[start] == Self.space { return try quotedField() }
    return plainField(from: start)
  }

  @inline(__always) private mutating func plainField(from start: Int) -> Field {
    var end = position
    while end < bytes.count, bytes[end] != separator, !isLineEnd(bytes[end]) { end += 1 }
    position = end
    return start..<end
  }

  /// A field in quotes, perhaps with blanks around them; or one that only starts with a blank.
  @inline(never) private mutating func quotedField() throws(FlowFileError) -> Field {
    skipBlanks()
    guard position < bytes.count, bytes[position] == Self.quote else { return plainField(from: position) }
    let first = position + 1
    position = first
    var isClosed = false
    while position < bytes.count, !isClosed {
      if bytes[position] == Self.quote {
        position += 1
        isClosed = position == bytes.count || bytes[position] != Self.quote
        if !isClosed { position += 1 }
      } else if isLineEnd(bytes[position]) {
        endLine()
      } else {
        position += 1
      }
    }
    guard isClosed else { throw FlowFileError(line: line, column: nil, value: text(first..<bytes.count), .openQuote) }
    let last = position - 1
    skipBlanks()
    guard position == bytes.count || bytes[position] == separator || isLineEnd(bytes[position]) else {
      let rest = plainField(from: position)
      throw FlowFileError(line: line, column: nil, value: text(rest), .textAfterQuote)
    }
    return first..<last
  }

  private mutating func skipBlanks() {
    while position < bytes.count, bytes[position] == Self.space || bytes[position] == Self.tab,
      bytes[position] != separator
    { position += 1 }
  }

  // MARK: Text

  /// A field without the blanks around it, no-break spaces included.
  func trimmed(_ field: Field) -> Field {
    var field = field
    while let first = bytes[field].first {
      if first <= Self.space {
        field = field.lowerBound + 1..<field.upperBound
      } else if first == 0xc2, field.count > 1, bytes[field.lowerBound + 1] == 0xa0 {
        field = field.lowerBound + 2..<field.upperBound
      } else {
        break
      }
    }
    while let last = bytes[field].last {
      if last <= Self.space {
        field = field.lowerBound..<field.upperBound - 1
      } else if last == 0xa0, field.count > 1, bytes[field.upperBound - 2] == 0xc2 {
        field = field.lowerBound..<field.upperBound - 2
      } else {
        break
      }
    }
    return field
  }

  func isBlank(_ field: Field) -> Bool { field.isEmpty || trimmed(field).isEmpty }

  /// An error in a field of the current row.
  func error(_ column: String, _ field: Field, _ problem: FlowFileError.Problem) -> FlowFileError {
    FlowFileError(line: line, column: column, value: text(trimmed(field)), problem)
  }

  /// Whether a field is blank, or holds what some tools write for nothing.
  @inline(never) func isMissing(_ field: Field) -> Bool {
    let count = trimmed(field).count
    return count == 0 || (2...4).contains(count) && Self.missingWords.contains(word(field))
  }

  /// Nil unless the field says yes or no.
  func flag(_ field: Field) -> Bool? {
    switch word(field) {
    case "0", "false", "no", "0.0": false
    case "1", "true", "yes", "1.0": true
    default: nil
    }
  }

  /// For people: printable, and cut if it is long.
  func text(_ field: Field) -> String { printable(UnsafeBufferPointer(rebasing: bytes[field])) }

  /// For comparisons: without blanks around it, in small letters, with `_` for a hyphen or a blank.
  func word(_ field: Field) -> String { Self.word(bytes[trimmed(field)]) }

  static func word(_ text: some Collection<UInt8>) -> String {
    let small = text.prefix(wordBytesMax).map { byte -> UInt8 in
      switch byte {
      case UInt8(ascii: "A")...UInt8(ascii: "Z"): byte | 0x20
      case Self.space, UInt8(ascii: "-"): UInt8(ascii: "_")
      default: byte
      }
    }
    return String(decoding: small, as: UTF8.self)
  }
}
