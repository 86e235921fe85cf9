import Formats

/// The line that a person is typing: it turns the bytes of keys into edits, and renders the line. It does no I/O.
struct LineEditor {
  enum Event: Equatable {
    case line(String)
    /// Ctrl-D on an empty line.
    case endOfInput
  }

  static let prompt = "> "
  static let historyMax = 100

  private enum Escape {
    case none
    case begun
    /// After `ESC [` or `ESC O`, with the first digits of its parameters.
    case sequence([UInt8])
  }

  /// UTF-8. It may be one byte over the limit, so that a long line is refused and not shortened.
  private var text: [UInt8] = []
  private var cursor = 0
  private var escape = Escape.none
  /// The lines above and below the one that is shown; the nearest is last.
  private var older: [[UInt8]] = []
  private var newer: [[UInt8]] = []
  private var history: [[UInt8]] = []

  mutating func press(_ byte: UInt8) -> Event? {
    switch exchange(&escape, with: .none) {
    case .begun where byte == UInt8(ascii: "[") || byte == UInt8(ascii: "O"): escape = .sequence([])
    case .sequence(let digits) where (0x20..<0x40).contains(byte): escape = .sequence(digits.prefix(1) + [byte])
    case .sequence(let digits) where (0x40..<0x7f).contains(byte):
      let name = (byte == UInt8(ascii: "~") ? digits : []) + [byte]
      if let key = Self.controlKeys[String(decoding: name, as: UTF8.self)] { edit(key) }
    case .none, .begun, .sequence:
      switch byte {
      case 0x1b: escape = .begun
      case 0x0a, 0x0d: return .line(enter())
      case 0x04 where text.isEmpty: return .endOfInput
      case 0x09: insert(0x20)
      case 0x7f: edit("H")
      case ..<0x20: edit(Unicode.Scalar(byte + 0x40))
      default: insert(byte)
      }
    }
    return nil
  }

  /// The letter that does with Ctrl what an arrow, Home, End or Delete does, by the end of that key's sequence.
  private static let controlKeys: [String: Unicode.Scalar] = [
    "A": "P", "B": "N", "C": "F", "D": "B", "H": "A", "1~": "A", "7~": "A", "F": "E", "4~": "E", "8~": "E", "3~": "D",
  ]

  /// - Parameter key: the letter that was pressed with Ctrl.
  private mutating func edit(_ key: Unicode.Scalar) {
    let left = text[..<cursor].lastIndex(where: Self.beginsCharacter) ?? 0
    let right = text[cursor...].dropFirst().firstIndex(where: Self.beginsCharacter) ?? text.count
    switch key {
    case "A": cursor = 0
    case "E": cursor = text.count
    case "B": cursor = left
    case "F": cursor = right
    case "H": remove(left..<cursor)
    case "D": remove(cursor..<right)
    case "U": remove(0..<cursor)
    case "K": remove(cursor..<text.count)
    case "W":
      let end = text[..<cursor].lastIndex { $0 != 0x20 } ?? 0
      let space = text[..<end].lastIndex(of: 0x20) ?? -1
      remove(space + 1..<cursor)
    case "P": if let line = older.popLast() { newer.append(show(line)) }
    case "N": if let line = newer.popLast() { older.append(show(line)) }
    default: break
    }
  }

  private static func beginsCharacter(_ byte: UInt8) -> Bool { byte & 0xc0 != 0x80 }

  private mutating func insert(_ byte: UInt8) {
    guard text.count <= InputLines.bytesMax else { return }
    text.insert(byte, at: cursor)
    cursor += 1
  }

  private mutating func remove(_ range: Range<Int>) {
    text.removeSubrange(range)
    cursor = range.lowerBound
  }

  /// - Returns: the line that was shown before.
  private mutating func show(_ line: [UInt8]) -> [UInt8] {
    cursor = line.count
    return exchange(&text, with: line)
  }

  private mutating func enter() -> String {
    let line = show([])
    if !line.isEmpty, line != history.last { history = history.suffix(Self.historyMax - 1) + [line] }
    (older, newer) = (history, [])
    return String(decoding: line, as: UTF8.self)
  }

  /// The text that draws the prompt and the line on an empty row, and places the cursor.
  ///
  /// A long line scrolls sideways and never wraps, so erasing one row removes it. No character has more columns than
  /// bytes.
  func row(columns: Int) -> String {
    let room = max(1, columns - Self.prompt.count - 1)
    let visible = text[max(0, cursor - room)...].prefix(room)
    func drawn(_ bytes: ArraySlice<UInt8>) -> String { Self.prompt + String(decoding: bytes, as: UTF8.self).printable }
    return drawn(visible) + (cursor == visible.endIndex ? "" : "\r" + drawn(visible[..<cursor]))
  }
}
