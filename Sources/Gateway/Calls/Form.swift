import Glibc

/// The URL-encoded parameters of a request, from its query string and its body: names and values, percent-encoded and
/// joined by `&`.
///
/// Names and values stay in the received bytes, and are decoded into strings only when they are read.
struct Form {
  private struct Field {
    /// In `text`.
    let name, value: Range<Int>
    var isRead = false

    var nameCount: Int { name.upperBound &- name.lowerBound }
  }

  /// A small set of parameter names. A field is compared with them in place, without a copy.
  struct Names {
    /// Each after its length.
    fileprivate let bytes: [UInt8]

    init(_ names: Set<String>) { bytes = names.flatMap { [UInt8($0.utf8.count)] + $0.utf8 } }
  }

  /// The query string or the body.
  struct Part {
    /// The signature's pair, with the `&` that joins it.
    fileprivate var unsigned = 0..<0
    /// Name of the first value that cannot be decoded.
    fileprivate(set) var malformed: String?
  }

  /// The signed bytes of a request: the ranges before, between and after the signatures. It allocates no array.
  struct Signed: RandomAccessCollection {
    fileprivate let text: [UInt8]
    fileprivate let ranges: (Range<Int>, Range<Int>, Range<Int>)

    var startIndex: Int { 0 }
    var endIndex: Int { 3 }

    subscript(place: Int) -> ArraySlice<UInt8> { text[place == 0 ? ranges.0 : place == 1 ? ranges.1 : ranges.2] }
  }

  /// The query and the body as they were sent, then the names and values that needed decoding.
  private var text: [UInt8] = []
  private var sentCount = 0
  /// In their order, but a signature is the first of its part: a second one belongs to the signed text.
  private var fields: [Field] = []
  /// Names that stand without a value, as `orders` does in `?orders&timestamp=…`, or that cannot be decoded.
  var emptyNames: [String] = []
  private(set) var query = Part()
  private(set) var body = Part()

  /// Room for the parameters of a usual order.
  private static let usualFields = 12

  /// - Parameter queryCount: the length of the query string. The bytes after it are the body.
  init(_ sent: [UInt8], queryCount: Int? = nil) {
    guard !sent.isEmpty else { return }
    (text, sentCount) = (sent, sent.count)
    fields.reserveCapacity(Self.usualFields)
    let middle = queryCount ?? sent.count
    sent.withUnsafeBufferPointer { bytes in
      query = split(0..<middle, of: bytes)
      body = split(middle..<bytes.count, of: bytes)
    }
  }

  init(decoded pairs: [(String, String)]) {
    for (name, value) in pairs { if value.isEmpty { emptyNames.append(name) } else { add(name, value) } }
  }

  // MARK: Fields

  var places: Range<Int> { fields.indices }
  func name(at index: Int) -> String { string(fields[index].name) }
  func value(at index: Int) -> String { string(fields[index].value) }
  func isRead(at index: Int) -> Bool { fields[index].isRead }

  /// The signed bytes: the text as it was sent, without the signatures.
  var signed: Signed {
    let between = query.unsigned.upperBound..<body.unsigned.lowerBound
    return Signed(text: text, ranges: (0..<query.unsigned.lowerBound, between, body.unsigned.upperBound..<sentCount))
  }

  /// The first value with this name, which counts as read from now on.
  mutating func read(_ name: String) -> String? {
    guard let place = place(of: name) else { return nil }
    fields[place].isRead = true
    return value(at: place)
  }

  /// As `read`, without a string.
  mutating func read<Value>(_ name: String, _ body: (UnsafeRawBufferPointer) -> Value) -> Value? {
    guard let place = place(of: name) else { return nil }
    fields[place].isRead = true
    return text.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[fields[place].value])) }
  }

  /// Requests have few fields: looking through them all is faster than a table.
  func place(of name: String) -> Int? {
    var name = name
    return name.withUTF8 { wanted in
      text.withUnsafeBufferPointer { text in
        guard let start = text.baseAddress, let name = wanted.baseAddress else { return nil }
        return fields.withUnsafeBufferPointer { fields in
          fields.firstIndex {
            $0.nameCount == wanted.count && memcmp(start + $0.name.lowerBound, name, wanted.count) == 0
          }
        }
      }
    }
  }

  /// The names of the fields that are not among these, in their order.
  func names(otherThan known: Names) -> [String] {
    var others: [String] = []
    text.withUnsafeBufferPointer { text in
      known.bytes.withUnsafeBufferPointer { known in
        guard let text = text.baseAddress, let names = known.baseAddress else { return }
        for field in fields {
          let (name, count) = (text + field.name.lowerBound, field.name.count)
          var index = 0
          while index < known.count, Int(known[index]) != count || memcmp(names + index + 1, name, count) != 0 {
            index += 1 + Int(known[index])
          }
          if index == known.count { others.append(string(field.name)) }
        }
      }
    }
    return others
  }

  /// The names that come again with another value, in their order. Its time grows with the square of the fields.
  var contradictedNames: [String] {
    var names: [String] = []
    text.withUnsafeBufferPointer { text in
      for (index, field) in fields.enumerated() {
        let first = fields[..<index].first {
          $0.nameCount == field.nameCount && text[$0.name].elementsEqual(text[field.name])
        }
        if let first, !text[first.value].elementsEqual(text[field.value]) { names.append(string(field.name)) }
      }
    }
    return names
  }

  private func string(_ range: Range<Int>) -> String {
    text.withUnsafeBufferPointer { String(decoding: UnsafeBufferPointer(rebasing: $0[range]), as: UTF8.self) }
  }

  // MARK: Parsing

  private mutating func split(_ range: Range<Int>, of bytes: UnsafeBufferPointer<UInt8>) -> Part {
    var part = Part(unsigned: range.lowerBound..<range.lowerBound)
    let (firstField, isAllPlain) = (fields.count, bytes.isPlain(range))
    var start = range.lowerBound
    while start < range.upperBound {
      let end = bytes.end(of: start..<range.upperBound, at: "&")
      let name = start..<bytes.end(of: start..<end, at: "=")
      let value = min(name.upperBound + 1, end)..<end
      if !value.isEmpty, part.unsigned.isEmpty, name.count == 9, bytes[name].elementsEqual("signature".utf8) {
        fields.insert(Field(name: name, value: value), at: firstField)
        part.unsigned = start == range.lowerBound ? start..<min(end + 1, range.upperBound) : (start - 1)..<end
      } else if !value.isEmpty, isAllPlain || bytes.isPlain(start..<end) {
        fields.append(Field(name: name, value: value))
      } else if !value.isEmpty, let name = Self.decoded(bytes[name]) {
        if let value = Self.decoded(bytes[value]) { add(name, value) } else { part.malformed = part.malformed ?? name }
      } else if !name.isEmpty {
        emptyNames.append(Self.decoded(bytes[name]) ?? string(name))
      }
      start = end + 1
    }
    return part
  }

  private mutating func add(_ name: String, _ value: String) {
    let (start, middle) = (text.count, text.count + name.utf8.count)
    text += name.utf8
    text += value.utf8
    fields.append(Field(name: start..<middle, value: middle..<text.count))
  }

  /// - Returns: nil if an escape is not whole, or the result is no UTF-8.
  static func decoded(_ text: some Collection<UInt8>) -> String? {
    guard text.contains(where: { $0 == UInt8(ascii: "%") || $0 == UInt8(ascii: "+") }) else {
      return String(utf8: text)
    }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(text.count)
    var rest = text[...]
    while let byte = rest.popFirst() {
      switch byte {
      case UInt8(ascii: "+"): bytes.append(UInt8(ascii: " "))
      case UInt8(ascii: "%"):
        guard let high = rest.popFirst()?.hexadecimalDigit, let low = rest.popFirst()?.hexadecimalDigit else {
          return nil
        }
        bytes.append(high << 4 | low)
      default: bytes.append(byte)
      }
    }
    return String(utf8: bytes)
  }
}

extension UnsafeBufferPointer<UInt8> {
  /// The place of the first such character in a range, or else the range's end.
  func end(of range: Range<Int>, at character: Unicode.Scalar) -> Int {
    guard let start = baseAddress, let found = memchr(start + range.lowerBound, Int32(character.value), range.count)
    else { return range.upperBound }
    return UnsafeRawPointer(found) - UnsafeRawPointer(start)
  }

  /// Whether a range is ASCII without escapes.
  fileprivate func isPlain(_ range: Range<Int>) -> Bool {
    end(of: range, at: "%") == range.upperBound && end(of: range, at: "+") == range.upperBound
      && UnsafeBufferPointer(rebasing: self[range]).reduce(0, |) < 0x80
  }
}
