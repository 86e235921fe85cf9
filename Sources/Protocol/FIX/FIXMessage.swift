/// A received FIX message whose length and checksum are valid.
package struct FIXMessage: Equatable, Sendable {
  package struct Field: Equatable, Sendable {
    package let tag: Int32
    fileprivate let start, end: UInt16
  }

  /// From MsgType (35) to the field before the checksum.
  private let bytes: [UInt8]
  package let fields: [Field]
  /// Nil for one that Rialto does not know.
  package let type: FIXMessageType?
  let isVersion44: Bool

  /// - Returns: nil unless the body is a row of fields that begins with MsgType.
  /// - Precondition: the body has at most 65,535 bytes.
  init?(body bytes: [UInt8], isVersion44: Bool) {
    var fields: [Field] = []
    fields.reserveCapacity(24)
    var index = 0
    while index < bytes.count {
      guard let tag = Self.readTag(bytes, &index) else { return nil }
      let start = index
      if let last = fields.last, last.tag == Self.lengthTag(ofData: tag) {
        guard let length = Int(digits: bytes[Int(last.start)..<Int(last.end)]) else { return nil }
        index += length
      } else {
        while index < bytes.count, bytes[index] != fieldEnd { index += 1 }
      }
      guard index < bytes.count, bytes[index] == fieldEnd else { return nil }
      fields.append(Field(tag: tag, start: UInt16(start), end: UInt16(index)))
      index += 1
    }
    guard let first = fields.first, first.tag == FIXTag.msgType.rawValue else { return nil }
    type = FIXMessageType(rawValue: String(decoding: bytes[Int(first.start)..<Int(first.end)], as: UTF8.self))
    (self.bytes, self.fields, self.isVersion44) = (bytes, fields, isVersion44)
  }

  /// Reads up to and including the equals sign. A negative tag is invalid, but does not garble its message.
  private static func readTag(_ bytes: [UInt8], _ place: inout Int) -> Int32? {
    let isNegative = bytes[place] == UInt8(ascii: "-")
    if isNegative { place += 1 }
    let start = place
    var tag: Int32 = 0
    while place < min(bytes.count, start + 9), let digit = bytes[place].digit {
      tag = tag * 10 + Int32(digit)
      place += 1
    }
    guard place > start, place < bytes.count, bytes[place] == UInt8(ascii: "=") else { return nil }
    place += 1
    return isNegative ? -tag : tag
  }

  /// A data field may hold any bytes, so the field before it gives its length.
  private static func lengthTag(ofData tag: Int32) -> Int32? {
    switch tag {
    case 89: 93
    case 91, 96, 213, 349, 351, 353, 355, 357, 359, 361, 363, 365, 446, 619, 622: tag - 1
    default: nil
    }
  }

  var byteCount: Int { bytes.count }

  package subscript(_ field: Field) -> ArraySlice<UInt8> { bytes[Int(field.start)..<Int(field.end)] }

  /// The first value of a tag.
  package subscript(_ tag: FIXTag) -> ArraySlice<UInt8>? { field(tag).map { self[$0] } }

  private func field(_ tag: FIXTag) -> Field? {
    let number = tag.rawValue
    return fields.first { $0.tag == number }
  }

  /// The values of a tag in all entries of its group.
  package func all(_ tag: FIXTag) -> [ArraySlice<UInt8>] { fields.filter { $0.tag == tag.rawValue }.map { self[$0] } }

  package func has(_ tag: FIXTag) -> Bool { field(tag) != nil }
  package func text(_ tag: FIXTag) -> String? { self[tag].map { String(decoding: $0, as: UTF8.self) } }
  package func integer(_ tag: FIXTag) -> Int? { self[tag].flatMap { Int(digits: $0) } }
  package func time(_ tag: FIXTag) -> FIXTime? { self[tag].flatMap { FIXTime($0) } }
  package func isSet(_ flag: FIXTag) -> Bool { self[flag]?.first == UInt8(ascii: "Y") }
}

/// However it is printed, its password is not.
extension FIXMessage: CustomStringConvertible, CustomReflectable {
  package var description: String { "a FIX message of \(bytes.count) bytes" }
  package var customMirror: Mirror { Mirror(self, children: []) }
}
