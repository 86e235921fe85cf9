/// A query or a body: names and values, percent-encoded and joined by `&`.
struct Form {
  /// Decoded, in their order, without the signature.
  private(set) var pairs: [(String, String)] = []
  /// Names that stand without a value, as `orders` does in `?orders&timestamp=…`.
  private(set) var flags: [String] = []
  /// Hexadecimal digits, as they were sent.
  private(set) var signature: String?
  /// The signed bytes: the text as it was sent, without the signature's pair and the `&` that joined it.
  private(set) var signed: [ArraySlice<UInt8>]
  /// Name of the first value that cannot be decoded.
  private(set) var malformed: String?

  init(_ text: [UInt8]) {
    signed = [text[...]]
    var start = 0
    while start < text.count {
      let end = text[start...].firstIndex(of: UInt8(ascii: "&")) ?? text.count
      take(start..<end, of: text)
      start = end + 1
    }
  }

  private mutating func take(_ pair: Range<Int>, of text: [UInt8]) {
    let equals = text[pair].firstIndex(of: UInt8(ascii: "=")) ?? pair.upperBound
    let (name, value) = (text[pair.lowerBound..<equals], text[equals..<pair.upperBound].dropFirst())
    if value.isEmpty { return flags.append(String(decoding: name, as: UTF8.self)) }
    if signature == nil, name.elementsEqual("signature".utf8) {
      signature = String(decoding: value, as: UTF8.self)
      signed =
        pair.lowerBound == 0
        ? [text[pair.upperBound...].dropFirst()] : [text[..<(pair.lowerBound - 1)], text[pair.upperBound...]]
    } else if let name = Self.decoded(name) {
      if let value = Self.decoded(value) { pairs.append((name, value)) } else { malformed = malformed ?? name }
    }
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
