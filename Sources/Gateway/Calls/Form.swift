/// A query or a body: names and values, percent-encoded and joined by `&`.
struct Form {
  /// Decoded, in their order, without the signature.
  private(set) var pairs: [(String, String)] = []
  /// Names that stand without a value, as `orders` does in `?orders&timestamp=…`, or that cannot be decoded.
  private(set) var flags: [String] = []
  /// Hexadecimal digits, as they were sent.
  private(set) var signature: String?
  /// The signed bytes: the text as it was sent, without the signature's pair and the `&` that joined it.
  private(set) var signed: [ArraySlice<UInt8>] = []
  /// Name of the first value that cannot be decoded.
  private(set) var malformed: String?

  /// Room for the parameters of a usual order.
  private static let usualPairs = 12

  init(_ text: [UInt8]) {
    guard !text.isEmpty else { return }
    pairs.reserveCapacity(Self.usualPairs)
    text.withUnsafeBufferPointer { bytes in
      var start = 0
      while start < bytes.count {
        var (end, equals) = (start, Int.max)
        var isPlain = true
        while end < bytes.count, case let byte = bytes[end], byte != UInt8(ascii: "&") {
          if byte == UInt8(ascii: "=") { equals = min(equals, end) }
          if byte == UInt8(ascii: "%") || byte == UInt8(ascii: "+") || byte >= 0x80 { isPlain = false }
          end += 1
        }
        let name = UnsafeBufferPointer(rebasing: bytes[start..<min(equals, end)])
        let value = UnsafeBufferPointer(rebasing: bytes[(equals < end ? equals + 1 : end)..<end])
        if signature == nil, !value.isEmpty, name.count == 9, name.elementsEqual("signature".utf8) {
          signature = String(decoding: value, as: UTF8.self)
          signed = start == 0 ? [text[end...].dropFirst()] : [text[..<(start - 1)], text[end...]]
        } else {
          take(name, value, isPlain: isPlain)
        }
        start = end + 1
      }
    }
    if signature == nil { signed = [text[...]] }
  }

  /// - Parameter isPlain: both are ASCII without escapes.
  private mutating func take(_ name: UnsafeBufferPointer<UInt8>, _ value: UnsafeBufferPointer<UInt8>, isPlain: Bool) {
    if value.isEmpty { return flags.append(Self.decoded(name) ?? String(decoding: name, as: UTF8.self)) }
    if isPlain { return pairs.append((String(decoding: name, as: UTF8.self), String(decoding: value, as: UTF8.self))) }
    guard let name = Self.decoded(name) else { return flags.append(String(decoding: name, as: UTF8.self)) }
    if let value = Self.decoded(value) { pairs.append((name, value)) } else { malformed = malformed ?? name }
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

extension String {
  /// Nil if it is no UTF-8.
  ///
  /// Most of what clients send is ASCII, which `String(validating:as:)` takes several times as long for.
  init?(utf8 bytes: some Collection<UInt8>) {
    if bytes.allSatisfy({ $0 < 0x80 }) {
      self.init(decoding: bytes, as: UTF8.self)
    } else {
      self.init(validating: bytes, as: UTF8.self)
    }
  }
}

extension UInt8 {
  /// This character's value as a hexadecimal digit of either case.
  var hexadecimalDigit: UInt8? {
    switch self {
    case 48...57: self - 48
    case 65...70: self - 55
    case 97...102: self - 87
    default: nil
    }
  }
}
