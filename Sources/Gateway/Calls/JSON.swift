/// Writes JSON text, and escapes every string.
///
/// ```swift
/// JSON.object { json in
///   json["symbol"] = "BTCUSD"
///   json[time: "updateTime"] = milliseconds
///   json.array("bids") { for level in bids { $0.element(level) } }
/// }
/// ```
struct JSON: Hashable, Sendable {
  /// A time in the text.
  private struct TimeMark: Hashable, Sendable {
    /// The offset behind its last digit.
    var end: Int
    /// It is the last instant of an interval.
    let isClosing: Bool
  }

  /// Times are in milliseconds.
  private(set) var utf8: [UInt8] = []
  private var times: [TimeMark] = []
  private var needsComma = false

  static func object(_ body: (inout JSON) -> Void) -> JSON {
    var json = JSON()
    json.utf8.reserveCapacity(768)
    json.enclose("{", "}", body)
    return json
  }

  static func array(_ body: (inout JSON) -> Void) -> JSON {
    var json = JSON()
    json.enclose("[", "]", body)
    return json
  }

  init() {}

  /// - Parameter text: JSON already, such as a value that comes back as it was sent.
  init(_ text: some Sequence<UInt8>) { utf8 = Array(text) }

  /// Text that is JSON already.
  static func raw(_ text: StaticString) -> JSON {
    var json = JSON()
    json.append(text)
    return json
  }

  /// The finished text with its times in a client's unit. Clocks here count milliseconds, so this only adds digits.
  func converted(to unit: TimeUnit) -> JSON {
    if unit == .millisecond { return self }
    var json = JSON()
    var start = 0
    for time in times {
      json.utf8 += utf8[start..<time.end]
      json.append(time.isClosing ? "999" : "000")
      start = time.end
    }
    json.utf8 += utf8[start...]
    return json
  }

  // MARK: Members of an object

  /// Names are those of the interface: none needs an escape.
  subscript(_ name: StaticString) -> String {
    @available(*, unavailable) get { "" }
    set {
      key(name)
      text(newValue)
    }
  }
  subscript(_ name: StaticString) -> Int {
    @available(*, unavailable) get { 0 }
    set {
      key(name)
      number(newValue)
    }
  }
  subscript(_ name: StaticString) -> UInt64 {
    @available(*, unavailable) get { 0 }
    set {
      key(name)
      number(newValue)
    }
  }
  subscript(_ name: StaticString) -> Bool {
    @available(*, unavailable) get { false }
    set {
      key(name)
      append(newValue ? "true" : "false")
    }
  }

  /// Milliseconds since 1970. Write every time this way, since a client may want microseconds.
  subscript(time name: StaticString, isClosing isClosing: Bool = false) -> UInt64 {
    @available(*, unavailable) get { 0 }
    set {
      key(name)
      time(newValue, isClosing: isClosing)
    }
  }
  /// The same for a time that is -1 until it has come.
  subscript(time name: StaticString) -> Int {
    @available(*, unavailable) get { 0 }
    set {
      key(name)
      time(newValue, isClosing: false)
    }
  }

  mutating func null(_ name: StaticString) {
    key(name)
    append("null")
  }
  mutating func object(_ name: StaticString, _ body: (inout JSON) -> Void) {
    key(name)
    enclose("{", "}", body)
  }
  mutating func array(_ name: StaticString, _ body: (inout JSON) -> Void) {
    key(name)
    enclose("[", "]", body)
  }
  mutating func member(_ name: StaticString, _ value: JSON) {
    key(name)
    append(value)
  }

  // MARK: Elements of an array

  mutating func element(_ value: String) {
    comma()
    text(value)
  }
  mutating func element(_ value: some BinaryInteger) {
    comma()
    number(value)
  }
  mutating func element(_ value: JSON) {
    comma()
    append(value)
  }
  mutating func element(time milliseconds: UInt64, isClosing: Bool = false) {
    comma()
    time(milliseconds, isClosing: isClosing)
  }
  mutating func element(_ body: (inout JSON) -> Void) {
    comma()
    enclose("{", "}", body)
  }
  mutating func list(_ body: (inout JSON) -> Void) {
    comma()
    enclose("[", "]", body)
  }

  // MARK: Text

  private mutating func comma() {
    if needsComma { utf8.append(UInt8(ascii: ",")) }
    needsComma = true
  }

  private mutating func key(_ name: StaticString) {
    comma()
    utf8.append(UInt8(ascii: "\""))
    append(name)
    utf8.append(UInt8(ascii: "\""))
    utf8.append(UInt8(ascii: ":"))
  }

  private mutating func enclose(_ start: Unicode.Scalar, _ end: Unicode.Scalar, _ body: (inout JSON) -> Void) {
    utf8.append(UInt8(ascii: start))
    needsComma = false
    body(&self)
    utf8.append(UInt8(ascii: end))
    needsComma = true
  }

  private mutating func append(_ text: StaticString) {
    utf8.append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
  }

  private mutating func append(_ value: JSON) {
    for time in value.times { times.append(TimeMark(end: utf8.count + time.end, isClosing: time.isClosing)) }
    utf8 += value.utf8
  }

  private mutating func time(_ milliseconds: some BinaryInteger, isClosing: Bool) {
    number(milliseconds)
    // 0 and -1 stand for no time in either unit.
    if milliseconds > 0 { times.append(TimeMark(end: utf8.count, isClosing: isClosing)) }
  }

  private mutating func number(_ value: some BinaryInteger) { utf8.append(contentsOf: String(value).utf8) }

  private mutating func text(_ value: String) {
    utf8.append(UInt8(ascii: "\""))
    for byte in value.utf8 {
      switch byte {
      case UInt8(ascii: "\""), UInt8(ascii: "\\"): utf8 += [UInt8(ascii: "\\"), byte]
      case 0..<0x20:
        let digits = Array("0123456789abcdef".utf8)
        append("\\u00")
        utf8 += [digits[Int(byte >> 4)], digits[Int(byte & 15)]]
      default: utf8.append(byte)
      }
    }
    utf8.append(UInt8(ascii: "\""))
  }
}
