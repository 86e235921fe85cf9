import Primitives

/// Writes the rows of exports and statements, as CSV or as JSON objects. Add a value for each column, then end the row.
package struct RowWriter {
  package enum Layout: Sendable {
    case csv
    /// An object on each line.
    case jsonLines
    /// Objects with commas between them, for an array whose brackets the caller writes.
    case jsonElements
  }

  private let layout: Layout
  /// The bytes before each column's value.
  private let prefixes: [[UInt8]]
  private var bytes: [UInt8] = []
  private var column = 0
  private var hasRows = false
  /// Times without their fraction, by second.
  private var seconds: [UInt64: String] = [:]

  package init(_ layout: Layout, columns: [String]) {
    self.layout = layout
    prefixes = columns.enumerated().map { place, name in
      let prefix = layout == .csv ? (place == 0 ? "" : ",") : "\(place == 0 ? "{" : ",")\"\(name)\":"
      return Array(prefix.utf8)
    }
  }

  /// Whether a text consists of whole lines without control characters, so that it may go to a terminal as it is.
  package static func isLines(_ text: String) -> Bool {
    let newline = UInt8(ascii: "\n")
    var text = text
    return text.withUTF8 { bytes in
      guard let base = bytes.baseAddress, let last = bytes.last else { return true }
      // Without a branch or an early exit, the compiler checks many bytes at once. That is ten times as fast.
      var controls: UInt8 = 0
      for index in 0..<bytes.count { controls |= (base[index] < 0x20 ? 1 : 0) ^ (base[index] == newline ? 1 : 0) }
      return controls == 0 && last == newline
    }
  }

  /// The length of the text that `takeText` would return.
  package var byteCount: Int { bytes.count }

  package mutating func reserve(byteCount: Int) { bytes.reserveCapacity(byteCount) }

  /// Returns the rows that were written since the last call.
  package mutating func takeText() -> String {
    seconds = [:]
    return String(decoding: exchange(&bytes, with: []), as: UTF8.self)
  }

  /// A value that needs no quotes. Nil is `null`, or an empty field.
  package mutating func put(bare value: String?) {
    let text = value ?? (layout == .csv ? "" : "null")
    putField(isString: false, bytesMax: text.utf8.count) { $0.write(string: text) }
  }

  package mutating func put(number: UInt64?) {
    guard let number else { return put(bare: nil) }
    putField(isString: false, bytesMax: TextCursor.digitsMax) { $0.write(digitsOf: number) }
  }

  /// A string that needs no escapes.
  package mutating func put(_ word: String?) {
    guard let word else { return put(bare: nil) }
    putField(isString: true, bytesMax: word.utf8.count) { $0.write(string: word) }
  }

  /// The id of an entry or an order, as its description spells it.
  package mutating func put(id: Dot?) {
    guard let id else { return put(bare: nil) }
    putField(isString: true, bytesMax: 2 * TextCursor.digitsMax + 1) { cursor in
      cursor.write(digitsOf: UInt64(id.origin.value))
      cursor.write(byte: UInt8(ascii: "-"))
      cursor.write(digitsOf: id.sequence)
    }
  }

  /// A string that a client has chosen.
  package mutating func put(text: String?) {
    guard let text, !Self.isPlain(text) else { return put(text) }
    put(bare: layout == .csv ? text.csvField : JSON(string: text).text.printable)
  }

  /// Whether the text is a name or a number that no layout would escape.
  private static func isPlain(_ text: String) -> Bool {
    var text = text
    return text.withUTF8 { bytes in
      for byte in bytes {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "A")...UInt8(ascii: "Z"): continue
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"): continue
        default: return false
        }
      }
      return bytes.first != UInt8(ascii: "-")
    }
  }

  /// Writes the next column's prefix, and a value of at most `bytesMax` bytes.
  @inline(__always) private mutating func putField(
    isString: Bool, bytesMax: Int, _ value: (inout TextCursor) -> Void
  ) {
    let prefix = prefixes[column]
    let hasComma = layout == .jsonElements && column == 0 && hasRows
    let hasQuotes = isString && layout != .csv
    column += 1
    // The comma and the quotes take three bytes.
    bytes.append(atMost: prefix.count + bytesMax + 3) { cursor in
      if hasComma { cursor.write(byte: UInt8(ascii: ",")) }
      prefix.withUnsafeBufferPointer { cursor.write(bytes: $0) }
      if hasQuotes { cursor.write(byte: UInt8(ascii: "\"")) }
      value(&cursor)
      if hasQuotes { cursor.write(byte: UInt8(ascii: "\"")) }
    }
  }

  /// Leaves the next column out of this object.
  package mutating func omit() {
    precondition(layout != .csv && column > 0)
    column += 1
  }

  package mutating func endRow() {
    precondition(column == prefixes.count)
    (column, hasRows) = (0, true)
    if layout != .csv { bytes.append(UInt8(ascii: "}")) }
    if layout != .jsonElements { bytes.append(UInt8(ascii: "\n")) }
  }

  /// The description of a `UTCTime`. Most rows share their second with another one, so this is faster.
  package mutating func time(milliseconds: UInt64) -> String {
    let second = secondText(milliseconds / 1_000)
    return String(unsafeUninitializedCapacity: second.utf8.count + ".000Z".utf8.count) { room in
      var cursor = TextCursor(room)
      cursor.write(string: second)
      cursor.write(byte: UInt8(ascii: "."))
      cursor.write(digitsOf: milliseconds / 100 % 10)
      cursor.write(digitsOf: milliseconds / 10 % 10)
      cursor.write(digitsOf: milliseconds % 10)
      cursor.write(byte: UInt8(ascii: "Z"))
      return cursor.count
    }
  }

  private mutating func secondText(_ second: UInt64) -> String {
    if let known = seconds[second] { return known }
    let formatted = UTCTime.text(seconds: second, "%Y-%m-%dT%H:%M:%S")
    seconds[second] = formatted
    return formatted
  }
}
