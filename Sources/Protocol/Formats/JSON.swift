import Primitives

/// Writes JSON text, and escapes every string. All JSON that the gateway and the commands print comes from here.
///
/// ```swift
/// JSON.object { json in
///   json["symbol"] = "BTCUSD"
///   json[time: "updateTime"] = milliseconds
///   json.array("bids") { for level in bids { $0.element(level) } }
/// }
/// ```
///
/// Nothing here is generic: the gateway calls it for every order, and from another module.
package struct JSON: Hashable, Sendable {
  /// Times are in milliseconds.
  package private(set) var utf8: [UInt8] = []
  private var times = TimeMarks()
  private var needsComma = false

  /// - Parameter utf8: text that is JSON already, such as a value that is echoed to its sender.
  package init(_ utf8: [UInt8] = []) { self.utf8 = utf8 }

  package init(string: String) { element(string) }

  package static func raw(_ text: StaticString) -> JSON {
    var json = JSON()
    json.append(text)
    return json
  }

  package static func object(_ body: (inout JSON) -> Void) -> JSON {
    var json = JSON()
    json.utf8.reserveCapacity(768)
    json.object(nil, body)
    return json
  }

  package static func array(_ body: (inout JSON) -> Void) -> JSON {
    var json = JSON()
    json.array(nil, body)
    return json
  }

  package static func array(_ elements: [JSON]) -> JSON { array { for element in elements { $0.element(element) } } }

  /// Begins a long array that is written bit by bit. Add its elements, then call `endArray`.
  package static func beginArray(reserving bytes: Int) -> JSON {
    var json = raw("[")
    json.utf8.reserveCapacity(bytes)
    return json
  }

  package mutating func endArray() {
    append("]")
    needsComma = true
  }

  package var text: String { String(decoding: utf8, as: UTF8.self) }

  /// The finished text with its times in microseconds. Clocks here count milliseconds, so this only adds digits.
  package var inMicroseconds: JSON {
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

  /// Nil is written as `null`. Names are not escaped.
  package subscript(_ name: StaticString) -> String? {
    @available(*, unavailable) get { nil }
    set { if let newValue { string(name, newValue) } else { literal(name, "null") } }
  }
  package subscript(_ name: StaticString) -> Int {
    @available(*, unavailable) get { 0 }
    set { number(name, UInt64(newValue.magnitude), isNegative: newValue < 0) }
  }
  package subscript(_ name: StaticString) -> UInt64 {
    @available(*, unavailable) get { 0 }
    set { number(name, newValue) }
  }
  package subscript(orNull name: StaticString) -> UInt64? {
    @available(*, unavailable) get { nil }
    set { if let newValue { number(name, newValue) } else { literal(name, "null") } }
  }
  package subscript(_ name: StaticString) -> Bool {
    @available(*, unavailable) get { false }
    set { literal(name, newValue ? "true" : "false") }
  }

  /// Milliseconds since 1970. Write every time this way, since a client may want microseconds.
  package subscript(time name: StaticString, isClosing isClosing: Bool = false) -> UInt64 {
    @available(*, unavailable) get { 0 }
    set { time(name, newValue, isClosing: isClosing) }
  }
  /// The same for a time that is -1 until it has come.
  package subscript(time name: StaticString) -> Int {
    @available(*, unavailable) get { 0 }
    set { if newValue < 0 { self[name] = newValue } else { time(name, UInt64(newValue), isClosing: false) } }
  }

  // MARK: Elements of an array

  package mutating func element(_ value: String) { string(nil, value) }
  package mutating func element(_ value: Int) { number(nil, UInt64(value.magnitude), isNegative: value < 0) }
  package mutating func element(_ value: JSON) { member(nil, value) }
  package mutating func element(_ body: (inout JSON) -> Void) { object(nil, body) }
  package mutating func list(_ body: (inout JSON) -> Void) { array(nil, body) }
  package mutating func element(time milliseconds: UInt64, isClosing: Bool = false) {
    time(nil, milliseconds, isClosing: isClosing)
  }

  // MARK: Values: members if they have a name, elements otherwise

  package mutating func object(_ name: StaticString?, _ body: (inout JSON) -> Void) { enclose(name, "{", "}", body) }
  package mutating func array(_ name: StaticString?, _ body: (inout JSON) -> Void) { enclose(name, "[", "]", body) }

  package mutating func member(_ name: StaticString?, _ value: JSON) {
    begin(name)
    for time in value.times { times.append(end: utf8.count + time.end, isClosing: time.isClosing) }
    utf8 += value.utf8
  }

  /// - Parameter text: JSON already.
  package mutating func literal(_ name: StaticString?, _ text: StaticString) {
    write(name, bytesMax: text.utf8CodeUnitCount) { $0.write(text: text) }
  }

  /// Writes a name that is known only at run time. The next element is its value.
  mutating func key(_ name: String) {
    element(printable: name)
    utf8.append(UInt8(ascii: ":"))
    needsComma = false
  }

  /// Writes a string with the escapes of `printable`, so that it is safe to show in a terminal.
  mutating func element(printable value: String) {
    var quoted = JSON()
    quoted.string(nil, value, escapesControls: false)
    element(JSON(Array(quoted.text.printable.utf8)))
  }

  /// As a `String` that is decoded from these bytes.
  package mutating func string(_ name: StaticString?, utf8 bytes: UnsafeRawBufferPointer) {
    guard bytes.allSatisfy({ $0 < 0x80 }) else { return string(name, String(decoding: bytes, as: UTF8.self)) }
    string(name, valid: bytes.assumingMemoryBound(to: UInt8.self), escapesControls: true)
  }

  private mutating func string(_ name: StaticString?, _ value: String, escapesControls: Bool = true) {
    var value = value
    value.withUTF8 { string(name, valid: $0, escapesControls: escapesControls) }
  }

  private mutating func string(_ name: StaticString?, valid bytes: UnsafeBufferPointer<UInt8>, escapesControls: Bool) {
    guard bytes.allSatisfy({ $0 >= 0x20 && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") }) else {
      return escape(name, bytes, escapesControls: escapesControls)
    }
    write(name, bytesMax: bytes.count + 2) { cursor in
      cursor.write(byte: UInt8(ascii: "\""))
      cursor.write(bytes: bytes)
      cursor.write(byte: UInt8(ascii: "\""))
    }
  }

  private mutating func escape(_ name: StaticString?, _ bytes: UnsafeBufferPointer<UInt8>, escapesControls: Bool) {
    begin(name)
    utf8.append(UInt8(ascii: "\""))
    for byte in bytes {
      switch byte {
      case UInt8(ascii: "\""), UInt8(ascii: "\\"): utf8 += [UInt8(ascii: "\\"), byte]
      case 0..<0x20 where escapesControls: utf8 += ((byte < 16 ? "\\u000" : "\\u00") + String(byte, radix: 16)).utf8
      default: utf8.append(byte)
      }
    }
    utf8.append(UInt8(ascii: "\""))
  }

  private mutating func number(_ name: StaticString?, _ magnitude: UInt64, isNegative: Bool = false) {
    write(name, bytesMax: TextCursor.digitsMax + 1) { cursor in
      if isNegative { cursor.write(byte: UInt8(ascii: "-")) }
      cursor.write(digitsOf: magnitude)
    }
  }

  private mutating func time(_ name: StaticString?, _ milliseconds: UInt64, isClosing: Bool) {
    number(name, milliseconds)
    // 0 means "no time" in either unit.
    guard milliseconds > 0 else { return }
    times.append(end: utf8.count, isClosing: isClosing)
  }

  private mutating func enclose(
    _ name: StaticString?, _ start: Unicode.Scalar, _ end: Unicode.Scalar, _ body: (inout JSON) -> Void
  ) {
    write(name, bytesMax: 1) { $0.write(byte: UInt8(ascii: start)) }
    needsComma = false
    body(&self)
    utf8.append(UInt8(ascii: end))
    needsComma = true
  }

  private mutating func begin(_ name: StaticString?) { write(name, bytesMax: 0) { _ in } }

  /// Writes the comma, the name and a value of at most `bytesMax` bytes.
  @inline(__always) private mutating func write(
    _ name: StaticString?, bytesMax: Int, _ value: (inout TextCursor) -> Void
  ) {
    let hasComma = exchange(&needsComma, with: true)
    utf8.append(atMost: (name?.utf8CodeUnitCount ?? 0) + #","":"#.utf8.count + bytesMax) { cursor in
      if hasComma { cursor.write(byte: UInt8(ascii: ",")) }
      if let name {
        cursor.write(byte: UInt8(ascii: "\""))
        cursor.write(text: name)
        cursor.write(text: "\":")
      }
      value(&cursor)
    }
  }

  private mutating func append(_ text: StaticString) {
    utf8.append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
  }
}
