/// Parsed JSON. Each value keeps its original text: a price must stay exact, and a signature covers every digit.
package struct JSONValue: Hashable, Sendable {
  package indirect enum Content: Hashable, Sendable {
    /// In their order; a name may come twice.
    case object([Member])
    case array([JSONValue])
    case string(String)
    case number, boolean, null
  }
  package struct Member: Hashable, Sendable {
    package var name: String
    package var value: JSONValue
  }
  package let content: Content
  /// From the first character of the value to its last.
  package let source: ArraySlice<UInt8>

  /// - Returns: nil if it is no JSON, or nested too deeply.
  package init?(_ text: [UInt8]) {
    var scanner = JSONScanner(text)
    guard let value = scanner.document() else { return nil }
    self = value
  }

  package struct SyntaxError: Error {
    /// The number of bytes that were read before the text stopped being JSON.
    package let offset: Int
  }

  /// Reads values that follow one another, as in JSON Lines.
  package static func sequence(_ text: [UInt8]) throws(SyntaxError) -> [JSONValue] {
    var scanner = JSONScanner(text)
    guard let values = scanner.sequence() else { throw SyntaxError(offset: scanner.position) }
    return values
  }

  fileprivate init(_ content: Content, _ source: ArraySlice<UInt8>) {
    self.content = content
    self.source = source
  }

  /// The first member of this name.
  package subscript(_ name: String) -> JSONValue? {
    guard case .object(let members) = content else { return nil }
    return members.first { $0.name == name }?.value
  }

  /// A string's decoded content; for any other value, its source text.
  package var text: String {
    if case .string(let text) = content { text } else { String(decoding: source, as: UTF8.self) }
  }
}

private struct JSONScanner {
  static let depthMax = 16

  private let text: [UInt8]
  private(set) var position = 0

  init(_ text: [UInt8]) { self.text = text }

  mutating func document() -> JSONValue? {
    guard let value = value(depth: 0) else { return nil }
    skipSpace()
    return position == text.count ? value : nil
  }

  mutating func sequence() -> [JSONValue]? {
    var values: [JSONValue] = []
    repeat {
      guard let value = value(depth: 0) else { return nil }
      values.append(value)
      skipSpace()
    } while position < text.count
    return values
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

extension String {
  /// Nil if it is no UTF-8.
  ///
  /// Most of what clients send is ASCII, which `String(validating:as:)` takes several times as long for.
  @inlinable package init?(utf8 bytes: some Collection<UInt8>) {
    if bytes.allSatisfy({ $0 < 0x80 }) {
      self.init(decoding: bytes, as: UTF8.self)
    } else {
      self.init(validating: bytes, as: UTF8.self)
    }
  }
}

extension UInt8 {
  /// This character's value as a hexadecimal digit of either case.
  @inlinable package var hexadecimalDigit: UInt8? {
    switch self {
    case 48...57: self - 48
    case 65...70: self - 55
    case 97...102: self - 87
    default: nil
    }
  }
}
