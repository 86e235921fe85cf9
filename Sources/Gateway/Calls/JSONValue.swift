/// Parsed JSON from a client. Each value keeps its original text, because a signature covers a number digit by digit.
struct JSONValue: Hashable, Sendable {
  indirect enum Content: Hashable, Sendable {
    /// In their order; a name may come twice.
    case object([Member])
    case array([JSONValue])
    case string(String)
    case number, boolean, null
  }
  struct Member: Hashable, Sendable {
    var name: String
    var value: JSONValue
  }
  let content: Content
  /// From the first character of the value to its last.
  let source: ArraySlice<UInt8>

  /// - Returns: nil if it is no JSON, or nested too deeply.
  init?(_ text: [UInt8]) {
    var scanner = JSONScanner(text)
    guard let value = scanner.document() else { return nil }
    self = value
  }

  fileprivate init(_ content: Content, _ source: ArraySlice<UInt8>) {
    self.content = content
    self.source = source
  }

  /// The first member of this name.
  subscript(_ name: String) -> JSONValue? {
    guard case .object(let members) = content else { return nil }
    return members.first { $0.name == name }?.value
  }

  /// A string's decoded content; for any other value, its source text.
  var text: String {
    if case .string(let text) = content { text } else { String(decoding: source, as: UTF8.self) }
  }
}

private struct JSONScanner {
  static let depthMax = 16

  private let text: [UInt8]
  private var position = 0

  init(_ text: [UInt8]) { self.text = text }

  mutating func document() -> JSONValue? {
    guard let value = value(depth: 0) else { return nil }
    skipSpace()
    return position == text.count ? value : nil
  }

  private var next: UInt8? { position < text.count ? text[position] : nil }

  private mutating func skipSpace() {
    while let byte = next, byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09 { position += 1 }
  }

  private mutating func accept(_ byte: Unicode.Scalar) -> Bool {
    guard next == UInt8(ascii: byte) else { return false }
    position += 1
    return true
  }

  private mutating func value(depth: Int) -> JSONValue? {
    skipSpace()
    let start = position
    let content: JSONValue.Content?
    switch next {
    case UInt8(ascii: "{"): content = depth < Self.depthMax ? object(depth: depth + 1) : nil
    case UInt8(ascii: "["): content = depth < Self.depthMax ? array(depth: depth + 1) : nil
    case UInt8(ascii: "\""): content = string().map { .string($0) }
    case UInt8(ascii: "t"): content = word("true", .boolean)
    case UInt8(ascii: "f"): content = word("false", .boolean)
    case UInt8(ascii: "n"): content = word("null", .null)
    default: content = number()
    }
    return content.map { JSONValue($0, text[start..<position]) }
  }

  private mutating func object(depth: Int) -> JSONValue.Content? {
    var members: [JSONValue.Member] = []
    position += 1
    skipSpace()
    if accept("}") { return .object([]) }
    repeat {
      skipSpace()
      guard next == UInt8(ascii: "\""), let name = string() else { return nil }
      skipSpace()
      guard accept(":"), let value = value(depth: depth) else { return nil }
      members.append(JSONValue.Member(name: name, value: value))
      skipSpace()
    } while accept(",")
    return accept("}") ? .object(members) : nil
  }

  private mutating func array(depth: Int) -> JSONValue.Content? {
    var elements: [JSONValue] = []
    position += 1
    skipSpace()
    if accept("]") { return .array([]) }
    repeat {
      guard let value = value(depth: depth) else { return nil }
      elements.append(value)
      skipSpace()
    } while accept(",")
    return accept("]") ? .array(elements) : nil
  }

  private mutating func word(_ word: StaticString, _ content: JSONValue.Content) -> JSONValue.Content? {
    let bytes = UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
    guard text[position...].starts(with: bytes) else { return nil }
    position += bytes.count
    return content
  }

  // MARK: Numbers

  private mutating func number() -> JSONValue.Content? {
    _ = accept("-")
    if !accept("0") { guard digits() else { return nil } }
    if accept(".") { guard digits() else { return nil } }
    if accept("e") || accept("E") {
      if !accept("+") { _ = accept("-") }
      guard digits() else { return nil }
    }
    return .number
  }

  /// - Returns: false if there is none.
  private mutating func digits() -> Bool {
    let start = position
    while let byte = next, (48...57).contains(byte) { position += 1 }
    return position > start
  }

  // MARK: Strings

  private mutating func string() -> String? {
    position += 1
    let start = position
    while let byte = next, byte != UInt8(ascii: "\""), byte != UInt8(ascii: "\\"), byte >= 0x20 { position += 1 }
    if accept("\"") { return String(utf8: text[start..<(position - 1)]) }
    var bytes = Array(text[start..<position])
    while let byte = next, byte >= 0x20 {
      position += 1
      switch byte {
      case UInt8(ascii: "\""): return String(utf8: bytes)
      case UInt8(ascii: "\\"):
        guard let character = escaped() else { return nil }
        bytes += UTF8.encode(character)!
      default: bytes.append(byte)
      }
    }
    return nil
  }

  private mutating func escaped() -> Unicode.Scalar? {
    guard let byte = next else { return nil }
    position += 1
    switch byte {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return Unicode.Scalar(byte)
    case UInt8(ascii: "b"): return "\u{8}"
    case UInt8(ascii: "f"): return "\u{c}"
    case UInt8(ascii: "n"): return "\n"
    case UInt8(ascii: "r"): return "\r"
    case UInt8(ascii: "t"): return "\t"
    case UInt8(ascii: "u"):
      guard let first = codeUnit() else { return nil }
      guard UTF16.isLeadSurrogate(first) else { return Unicode.Scalar(first) }
      guard accept("\\"), accept("u"), let second = codeUnit(), UTF16.isTrailSurrogate(second) else { return nil }
      return UTF16.decode(UTF16.EncodedScalar([first, second]))
    default: return nil
    }
  }

  private mutating func codeUnit() -> UInt16? {
    guard position + 4 <= text.count else { return nil }
    var unit: UInt16 = 0
    for byte in text[position..<(position + 4)] {
      guard let digit = byte.hexadecimalDigit else { return nil }
      unit = unit << 4 | UInt16(digit)
    }
    position += 4
    return unit
  }
}
