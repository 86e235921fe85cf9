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
    return text.utf8.last ?? newline == newline && text.utf8.allSatisfy { $0 >= 0x20 || $0 == newline }
  }

  /// The length of the text that `takeText` would return.
  package var byteCount: Int { bytes.count }

  /// Returns the rows that were written since the last call.
  package mutating func takeText() -> String {
    seconds = [:]
    return String(decoding: exchange(&bytes, with: []), as: UTF8.self)
  }

  /// A value that needs no quotes. Nil is `null`, or an empty field.
  package mutating func put(bare value: String?) {
    if layout == .jsonElements, column == 0, hasRows { bytes.append(UInt8(ascii: ",")) }
    bytes += prefixes[column]
    column += 1
    bytes += (value ?? (layout == .csv ? "" : "null")).utf8
  }

  /// A string that needs no escapes.
  package mutating func put(_ word: String?) {
    guard let word, layout != .csv else { return put(bare: word) }
    put(bare: "\"")
    bytes += word.utf8
    bytes.append(UInt8(ascii: "\""))
  }

  /// A string that a client has chosen.
  package mutating func put(text: String?) {
    guard let text else { return put(bare: nil) }
    put(bare: layout == .csv ? text.csvField : JSON(string: text).text.printable)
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
    let second = seconds[milliseconds / 1_000] ?? UTCTime.text(seconds: milliseconds / 1_000, "%Y-%m-%dT%H:%M:%S")
    seconds[milliseconds / 1_000] = second
    return "\(second).\(String(1_000 + milliseconds % 1_000).dropFirst())Z"
  }
}
